//! The command line `skein`.
//!
//! In: arguments, policy files. Out: requests to a node's HTTP API, tables or documents on standard output, progress and
//! errors on standard error. Not here: decisions about data; any other protocol.

mod agent;
mod args;
mod client;
mod commands;
mod demo;
mod dispatch;
mod exit;
mod files;
mod fixes;
mod grammar;
mod input;
mod local;
mod next_step;
mod node_process;
mod node_program;
mod output;
mod progress;
mod watch;

use std::process::ExitCode;

use args::Arguments;
use exit::Exit;

fn main() -> ExitCode {
    skein_terminal::neutralise_panics();
    let arguments = match Arguments::read() {
        Ok(arguments) => arguments,
        Err(error) => {
            let message = error.render();
            skein_terminal::write_usage(error.use_stderr(), &message.to_string(), &message.ansi().to_string());
            return if error.use_stderr() { Exit::Usage } else { Exit::Success }.into();
        }
    };
    output::set_verbose(arguments.verbose);
    output::set_format(arguments.output);
    match dispatch::run(arguments) {
        Ok(exit) => exit,
        Err(error) if output::is_broken_pipe(&error) => Exit::Success,
        Err(error) => {
            output::error(&error);
            Exit::Failure
        }
    }
    .into()
}
