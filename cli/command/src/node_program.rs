//! Where the program `skein-node` is, for the commands that start it.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use anyhow::{Context, Result, bail};

/// A command that runs the program.
pub(crate) fn command() -> Result<Command> {
    static FOUND: OnceLock<PathBuf> = OnceLock::new();
    if let Some(program) = FOUND.get() {
        return Ok(Command::new(program));
    }
    let program = find()?;
    Ok(Command::new(FOUND.get_or_init(|| program)))
}

/// The program: beside this one, or where programs are found. Under `cargo run` it is built first, so that
/// a clone needs one command.
pub(crate) fn find() -> Result<PathBuf> {
    let own = std::env::current_exe().context("this program's own path is not known")?;
    let folder = own.parent().context("this program lies in no folder")?;
    let name = format!("skein-node{}", std::env::consts::EXE_SUFFIX);
    let beside = folder.join(&name);
    if let (Some(cargo), Some(_)) = (std::env::var_os("CARGO"), std::env::var_os("CARGO_MANIFEST_DIR")) {
        crate::output::tell("building skein-node (the first time takes minutes: it contains the engine)\n");
        let mut build = Command::new(cargo);
        build.args(["build", "--bin", "skein-node"]).stdin(Stdio::null());
        if folder.file_name().is_some_and(|name| name == "release") {
            build.arg("--release");
        }
        // What cargo told this program about its own package would look like a changed environment to build scripts that
        // watch these variables (ring's does), and everything above them would be built again.
        for (name, _) in std::env::vars_os() {
            let text = name.to_string_lossy();
            if ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_BIN_", "CARGO_CRATE_"].iter().any(|of| text.starts_with(of)) {
                build.env_remove(&name);
            }
        }
        let status = build.status().context("cargo cannot be started")?;
        if !status.success() {
            bail!("skein-node could not be built ({status})");
        }
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    let elsewhere = std::env::split_paths(&path).map(|folder| folder.join(&name));
    let found = std::iter::once(beside.clone()).chain(elsewhere).find(|place| place.is_file());
    found.with_context(|| format!("{} does not exist\nnext: install skein-node beside skein", beside.display()))
}
