//! Keeps the forges' tokens out of the environment of the programs that a node starts.

use std::ffi::OsStr;
use std::sync::OnceLock;

use skein_model::connection::{Connections, forge_tokens};
use skein_model::secret::Secrets;
use tokio::process::Command;

/// One value for the process, like the environment that it filters.
static WITHHELD: OnceLock<Secrets> = OnceLock::new();

/// Names the connections of this process. Only the first call counts.
pub fn withhold_forge_tokens(connections: &Connections) {
    WITHHELD.get_or_init(|| forge_tokens(connections));
}

/// A command that inherits every variable which contains no forge's token.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for (name, value) in std::env::vars_os() {
        if WITHHELD.get().is_some_and(|tokens| tokens.are_in(&value.to_string_lossy())) {
            command.env_remove(name);
        }
    }
    command
}
