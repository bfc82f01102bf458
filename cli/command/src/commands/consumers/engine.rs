//! Sessions of the engine. The client of HiveServer2 is in `skein-node`, which runs once for each.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, bail};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skein_consumers::Options;
use skein_consumers::verify::{EngineSession, Reply, Verifier, cause_of};
use skein_model::connection::LegacyEngine;

use crate::args::EngineArgs;
use crate::progress::Progress;
use crate::{input, node_program, output};

struct Helper {
    process: Child,
    output: BufReader<ChildStdout>,
}

impl Helper {
    fn ask<T: DeserializeOwned>(&mut self, question: &Value) -> Result<T> {
        let (input, mut line) = (self.process.stdin.as_mut().expect("it is piped"), String::new());
        if writeln!(input, "{question}").is_err() || self.output.read_line(&mut line)? == 0 {
            bail!(
                "the session with the engine has ended\nnext: check --hiveserver2 and --timeout; scratch tables named skein_* may be left"
            );
        }
        Ok(serde_json::from_str(&line)?)
    }
}

impl EngineSession for Helper {
    fn run(&mut self, sql: &str, wants_rows: bool) -> Result<Reply> {
        Ok(match self.ask(&json!([sql, wants_rows]))? {
            Reply::Refused(error) if output::is_text() && !output::is_verbose() => Reply::Refused(cause_of(&error)),
            reply => reply,
        })
    }
}

impl Drop for Helper {
    fn drop(&mut self) {
        // This closes its input, and it closes the session. How it ends changes no verdict.
        let _ = self.process.wait();
    }
}

/// Calls `work` with a verifier, if the arguments name an engine.
pub(super) fn with_verifier<T>(
    arguments: &EngineArgs,
    options: &Options,
    work: impl FnOnce(Option<&Verifier<'_>>) -> Result<T>,
) -> Result<T> {
    let Some(server) = &arguments.hiveserver2 else { return work(None) };
    let mut connection: serde_json::Map<String, Value> = match Path::new(server).is_file() {
        true => skein_policy::read_yaml(&input::read_document(Path::new(server))?)
            .with_context(|| format!("{server} is no connection"))?,
        false => [("address".to_owned(), json!(server))].into_iter().collect(),
    };
    connection.remove("kind");
    connection.extend(
        std::env::var("SKEIN_HIVESERVER2_PASSWORD").ok().map(|password| ("password".to_owned(), json!(password))),
    );
    let program = node_program::find()?;
    let connect = || -> Result<Box<dyn EngineSession>> {
        let mut command = Command::new(&program);
        command.args(["sql", &arguments.timeout.to_string()]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().with_context(|| format!("{} cannot be started", program.display()))?;
        let mut helper = Helper { output: BufReader::new(process.stdout.take().expect("it is piped")), process };
        let engine: LegacyEngine = helper.ask(&json!(connection))?;
        if engine != options.engine {
            bail!(
                "the server is {engine}, and the edits are for {}\nnext: give --hive for Hive, and only then",
                options.engine
            );
        }
        Ok(Box::new(helper))
    };
    let progress = std::cell::RefCell::new(Progress::new());
    let progress = |file: &str| progress.borrow_mut().show(&format!("verifying {}", output::one_line(file)));
    work(Some(&Verifier {
        options,
        connect: &connect,
        scratch: arguments.scratch.as_deref(),
        conceals_values: false,
        progress: &progress,
    }))
}
