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
use skein_terminal::Stream;

fn main() -> ExitCode {
    skein_terminal::neutralise_panics();
    let arguments = match Arguments::read() {
        Ok(arguments) => arguments,
        Err(error) => {
            // Only the help keeps its colours: an error quotes the arguments.
            let (stream, text) = match error.use_stderr() {
                true => (Stream::Err, skein_terminal::quoting_arguments(&error.render().to_string())),
                false => (Stream::Out, skein_terminal::with_own_styles(&error.render().ansi().to_string())),
            };
            // A reader that went away is no reason to complain.
            let _ = stream.write(&text);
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
