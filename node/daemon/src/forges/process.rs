//! Runs `skein-node repository` for one job, and leaves neither a process nor a file of it behind.

use std::ffi::OsStr;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde::Serialize;
use serde::de::DeserializeOwned;
use skein_decisions::consumers::ForgeFailure;
use skein_node_cluster::host::Rewriter;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{ChildStdin, Command};

use super::messages::{Job, Report, refused};
use crate::programs::Unfinished;

/// The hidden command of the child.
pub(crate) const COMMAND: &str = "repository";
const TIME_LIMIT: Duration = Duration::from_secs(3_600);
/// Verification runs the repository's statements on whole tables.
const TIME_LIMIT_WITH_ENGINE: Duration = Duration::from_secs(6 * 3_600);
const MAX_REPORT_BYTES: u64 = 64 << 20;

/// Whether the child gets a variable of the node: the search path, proxies, the system's authorities, and Kerberos' settings.
fn is_inherited(name: &OsStr) -> bool {
    let name = name.to_string_lossy().to_uppercase();
    ["PATH", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR"].contains(&&*name)
        || name.starts_with("KRB5")
}

/// Keeps the coding agent, which runs as the same user, from reading this process' memory, environment and pipes.
pub(crate) fn hide_from_agent() -> Result<()> {
    #[cfg(target_os = "linux")]
    rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable)
        .context("the process cannot be hidden from the coding agent")?;
    Ok(())
}

/// A job's folder. A large checkout takes seconds to remove, so a thread does it.
struct Folder(Option<TempDir>);

impl Drop for Folder {
    fn drop(&mut self) {
        let folder = self.0.take();
        tokio::task::spawn_blocking(move || {
            if let Some(Err(error)) = folder.map(TempDir::close) {
                tracing::warn!(%error, "a checkout cannot be removed, and stays until the next start");
            }
        });
    }
}

/// Runs a job. Dropping the future kills the child with all that it has started.
pub(super) async fn run<T: DeserializeOwned>(
    checkouts: &Path,
    job: &Job,
    model: Option<&dyn Rewriter>,
) -> Result<T, ForgeFailure> {
    let limit = if job.engine.is_some() { TIME_LIMIT_WITH_ENGINE } else { TIME_LIMIT };
    let limited = async {
        let mut command = Command::new(crate::worker_program()?.path);
        command.arg0("skein-node").arg(COMMAND);
        let hours = limit.as_secs() / 3_600;
        tokio::time::timeout(limit, supervise(command, checkouts, job, model))
            .await
            .with_context(|| format!("the work on {} was stopped after {hours} h", job.repository))?
    };
    limited.await.unwrap_or_else(|error| Err(refused(&error)))
}

async fn send(input: &mut ChildStdin, message: &(impl Serialize + Sync)) -> Result<()> {
    let line = serde_json::to_string(message)? + "\n";
    input.write_all(line.as_bytes()).await.context("the process for the repository has ended early")
}

async fn supervise<T: DeserializeOwned>(
    mut command: Command,
    checkouts: &Path,
    job: &(impl Serialize + Sync),
    model: Option<&dyn Rewriter>,
) -> Result<Result<T, ForgeFailure>> {
    let folder = std::fs::create_dir_all(checkouts)
        .and_then(|()| tempfile::tempdir_in(checkouts))
        .with_context(|| format!("no folder can be made in {}", checkouts.display()))?;
    command
        .env_clear()
        .envs(std::env::vars_os().filter(|(name, _)| is_inherited(name)))
        .env("HOME", folder.path())
        .env("TMPDIR", folder.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .process_group(0);
    // Variables are dropped in reverse order, so the processes end before their folder is removed.
    let _folder = Folder(Some(folder));
    let mut child = command.spawn().context("the process for the repository cannot be started")?;
    let group = Unfinished::of(&child);
    let (mut input, output) = child.stdin.take().zip(child.stdout.take()).context("the process has no pipes")?;
    let mut output = BufReader::new(output);
    send(&mut input, job).await?;
    loop {
        let mut line = Vec::new();
        (&mut output).take(MAX_REPORT_BYTES).read_until(b'\n', &mut line).await?;
        if line.last() != Some(&b'\n') {
            if line.len() as u64 == MAX_REPORT_BYTES {
                bail!("the scan of the repository has more than {MAX_REPORT_BYTES} bytes");
            }
            drop(group);
            let status = child.wait().await?;
            bail!("the process for the repository ended with {status}; its messages are in the node's log");
        }
        let question = match serde_json::from_slice(&line).context("the process' report cannot be read")? {
            Report::Finished(outcome) => return Ok(outcome),
            Report::Question(question) => question,
            Report::Trying(uses) => {
                model.context("this job has no model")?.note_try(uses);
                continue;
            }
        };
        let reply = model.context("this job has no model")?.rewrite(&question).await;
        send(&mut input, &reply).await?;
    }
}

#[cfg(test)]
mod tests {
    use skein_decisions::consumers::{RewriteQuestion, RewriteReply};
    use skein_model::hash::Hash256;
    use tokio::net::unix::pipe;

    use super::*;

    async fn run_script(script: &str, checkouts: &Path) -> Result<Result<String, ForgeFailure>> {
        let mut command = Command::new("/bin/sh");
        command.args(["-c", &format!("read -r job; {script}")]);
        supervise(command, checkouts, &"job", None).await
    }

    async fn until_empty(checkouts: &Path) {
        while std::fs::read_dir(checkouts).unwrap().next().is_some() {
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn the_child_has_its_own_folder_and_not_the_nodes_environment() {
        let checkouts = tempfile::tempdir().unwrap();
        let script = r#"touch ~/file; echo "{\"Finished\":{\"Ok\":\"$CARGO_MANIFEST_DIR$USER$TMPDIR\"}}""#;
        let folder = run_script(script, checkouts.path()).await.unwrap().unwrap();
        assert_eq!(Path::new(&folder).parent(), Some(checkouts.path()));
        until_empty(checkouts.path()).await;
    }

    #[tokio::test]
    async fn a_crash_is_reported_with_its_status() {
        let checkouts = tempfile::tempdir().unwrap();
        let error = run_script("exit 3", checkouts.path()).await.unwrap_err().to_string();
        assert!(error.contains("exit status: 3"), "{error}");
    }

    #[derive(Default)]
    struct Tries(std::sync::OnceLock<Hash256>);

    #[async_trait::async_trait]
    impl Rewriter for Tries {
        async fn rewrite(&self, _: &RewriteQuestion) -> RewriteReply {
            RewriteReply::default()
        }

        fn note_try(&self, uses: Hash256) {
            self.0.set(uses).unwrap();
        }
    }

    #[tokio::test]
    async fn a_try_counts_although_the_child_crashes() {
        let checkouts = tempfile::tempdir().unwrap();
        let uses = Hash256::of(b"uses");
        let report = serde_json::to_string(&Report::<()>::Trying(uses)).unwrap();
        let mut command = Command::new("/bin/sh");
        command.args(["-c", &format!("read -r job; echo '{report}'; exit 3")]);
        let tries = Tries::default();
        supervise::<String>(command, checkouts.path(), &"job", Some(&tries)).await.unwrap_err();
        assert_eq!(tries.0.get(), Some(&uses));
    }

    #[tokio::test]
    async fn dropping_the_call_kills_the_processes_that_the_child_started() {
        let checkouts = tempfile::tempdir().unwrap();
        let (reader, writer) = std::io::pipe().unwrap();
        let mut errors = pipe::Receiver::from_owned_fd(reader.into()).unwrap();
        let mut command = Command::new("/bin/sh");
        command.args(["-c", "sleep 3600 & echo >&2; wait"]).stderr(writer);
        tokio::select! {
            outcome = supervise::<String>(command, checkouts.path(), &"job", None) => panic!("{outcome:?}"),
            started = errors.read_u8() => started.unwrap(),
        };
        // The pipe ends only when no process holds it any more.
        assert_eq!(errors.read_to_end(&mut Vec::new()).await.unwrap(), 0);
        until_empty(checkouts.path()).await;
    }
}
