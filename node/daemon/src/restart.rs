//! Replaces the node's process by a new one with the same id and arguments.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

const ARENA_LIMIT: &str = "MALLOC_ARENA_MAX";

/// Starts the node again. It returns only if that fails.
pub(crate) fn start_again() -> io::Error {
    match own_command() {
        Ok(mut command) => command.exec(),
        Err(error) => error,
    }
}

/// Starts the node again with one arena of the allocator for each core, unless a limit is set already.
///
/// glibc makes up to eight for each core as threads come and go. Each keeps the memory of the largest index or listing that
/// it ever held, so a node would keep growing long after its work has levelled off. glibc reads the limit only at the start.
pub(crate) fn limit_arenas() -> io::Result<()> {
    if !cfg!(target_env = "gnu") || std::env::var_os(ARENA_LIMIT).is_some() {
        return Ok(());
    }
    let cores = crate::configuration::cores();
    Err(own_command()?.env(ARENA_LIMIT, cores.to_string()).exec())
}

fn own_command() -> io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    let mut arguments = std::env::args_os();
    if let Some(name) = arguments.next() {
        command.arg0(name);
    }
    command.args(arguments);
    Ok(command)
}
