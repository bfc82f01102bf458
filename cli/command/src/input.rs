//! Input from the user: documents from files or standard input, confirmations, and Ctrl-C.

use std::io::{IsTerminal, Read};
use std::path::Path;

use anyhow::{Context, Result, bail};
use skein_model::text;
use skein_policy::MAX_DOCUMENT_BYTES as MAX_POLICY_BYTES;
use skein_terminal::Stream;
use tokio::signal::unix::{SignalKind, signal};

use crate::output;

/// A longer file is not read: the longest policy has a sixteenth of it.
const MAX_DOCUMENT_BYTES: u64 = 4 << 20;

/// Opens a file or, for `-`, standard input. Also returns its name for messages.
pub(crate) fn open(file: &Path) -> Result<(String, Box<dyn Read>)> {
    if file == Path::new("-") {
        return Ok(("standard input".to_owned(), Box::new(std::io::stdin())));
    }
    let name = file.display().to_string();
    let opened = std::fs::File::open(file).with_context(|| format!("{name} cannot be read"))?;
    Ok((name, Box::new(opened)))
}

/// Reads a document from a file or, for `-`, from standard input.
pub(crate) fn read_document(file: &Path) -> Result<String> {
    let (name, bytes) = read_at_most(file, MAX_DOCUMENT_BYTES + 1)?;
    if bytes.len() as u64 > MAX_DOCUMENT_BYTES {
        bail!("{name} has more than {MAX_DOCUMENT_BYTES} bytes; a policy has at most {MAX_POLICY_BYTES}");
    }
    text::decode(&bytes).with_context(|| format!("{name} cannot be read"))
}

/// The same for a policy that a node is going to get: what it would not take is refused here.
pub(crate) fn read_policy(file: &Path) -> Result<String> {
    let text = read_document(file)?;
    if text.len() > MAX_POLICY_BYTES {
        bail!("{} has {} bytes; a policy has at most {MAX_POLICY_BYTES}", file.display(), text.len());
    }
    if is_empty(&text) {
        let name = if file == Path::new("-") { "standard input".to_owned() } else { file.display().to_string() };
        bail!("the policy in {name} is empty\nnext: write its rules; `skein docs policy` has examples");
    }
    Ok(text)
}

/// An empty policy is usually the output of a command that failed. Taking it for "no rules" would publish columns unmasked.
fn is_empty(document: &str) -> bool {
    // The policy's parser reports errors of syntax, with their positions.
    skein_policy::read_yaml::<serde_json::Value>(document).is_ok_and(|value| value.is_null())
}

/// A document's file in a suggested command: standard input cannot be read twice.
pub(crate) fn again(file: &Path) -> String {
    if file == Path::new("-") { "FILE".to_owned() } else { file.display().to_string() }
}

/// Asks a person on the terminal; without one the answer must be given beforehand.
pub(crate) fn confirm(question: &str, yes: bool) -> Result<bool> {
    if yes {
        return Ok(true);
    }
    if !std::io::stdin().is_terminal() {
        bail!("{question} Cannot ask for confirmation: standard input is not a terminal\nnext: pass --yes to confirm");
    }
    output::tell(&format!("{} ", output::fitted(&format!("{question} [y/N]"))));
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}

/// Fails unless the question is answered with yes.
pub(crate) fn require_consent(question: &str, yes: bool) -> Result<()> {
    if !confirm(question, yes)? {
        bail!("nothing was done");
    }
    Ok(())
}

/// Whether a person reads the output and can answer, so that a command may go on to the next steps and ask about them.
pub(crate) fn is_dialogue() -> bool {
    output::is_text() && std::io::stdin().is_terminal() && Stream::Out.is_terminal()
}

/// From now on, Ctrl-C prints `message` before it ends the process.
pub(crate) fn on_interrupt(message: &'static str) -> Result<()> {
    /// The exit code that shells give to a command that SIGINT ended.
    const INTERRUPTED: i32 = 130;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let mut interrupts = runtime.block_on(async { signal(SignalKind::interrupt()) })?;
    std::thread::spawn(move || {
        runtime.block_on(interrupts.recv());
        output::tell(&format!("\n{message}\n"));
        std::process::exit(INTERRUPTED)
    });
    Ok(())
}

/// The input's name for messages, and its first bytes.
pub(crate) fn read_at_most(file: &Path, most: u64) -> Result<(String, Vec<u8>)> {
    let (name, input) = open(file)?;
    let mut bytes = Vec::new();
    input.take(most).read_to_end(&mut bytes).with_context(|| format!("{name} cannot be read"))?;
    Ok((name, bytes))
}
