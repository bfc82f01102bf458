//! Exchanges masks between the ledgers of `skein copy`, so that one's masks protect their files from the copies of the others.
//!
//! They go through files, because the other ledger may be in use, or a node may have taken it over.

use std::convert::Infallible;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use skein_ledger::State;
use skein_ledger::protection::Protection;
use skein_node_cluster::env::system::SystemEnv;
use skein_node_cluster::ledger::{Ledger, LedgerConfig};
use skein_node_runtime::core::Core;
use skein_node_runtime::core::protection::own_masks;

/// The extension of a copy of the masks of the closed ledger. The file beside it is complete while the two are equal.
const COMPLETE: &str = "complete";

/// A command can be killed at any time, so its masks are not only written when it ends.
const INTERVAL: Duration = Duration::from_millis(100);

/// Records the masks in these files. Each is in the folder of its ledger.
pub(crate) async fn inherit(core: &Core, files: &[PathBuf]) -> Result<()> {
    for file in files {
        let unreadable = || format!("the masks of an earlier copy cannot be read from {}", file.display());
        let masks = serde_json::from_slice(&std::fs::read(file).with_context(unreadable)?).with_context(unreadable)?;
        let origin = file.parent().and_then(Path::file_name).unwrap_or_default();
        core.inherit_masks(&origin.to_string_lossy(), masks).await?;
    }
    Ok(())
}

/// Marks the file as incomplete before its ledger can change. It stays so if the node is killed.
pub(crate) fn begin(file: Option<&Path>) -> Result<()> {
    let Some(mark) = file.map(|file| file.with_extension(COMPLETE)).filter(|mark| mark.exists()) else { return Ok(()) };
    std::fs::remove_file(&mark)
        .and_then(|()| File::open(mark.with_file_name("."))?.sync_all())
        .with_context(|| format!("{} cannot be removed", mark.display()))
}

/// Brings the file of this ledger's masks up to date, if it has one.
pub(crate) async fn update(core: &Core, file: Option<&Path>) -> Result<()> {
    let Some(file) = file else { return Ok(()) };
    loop {
        core.find_all_sources().await?;
        // A new version of a policy can have added unread plans in between.
        if let Some(masks) = own_masks(&core.ledger) {
            return write(&masks, file);
        }
    }
}

fn write(masks: &[Protection], file: &Path) -> Result<()> {
    let masks = serde_json::to_vec(masks)?;
    if std::fs::read(file).is_ok_and(|earlier| earlier == masks) {
        return Ok(());
    }
    let draft = file.with_extension("new");
    std::fs::write(&draft, masks)
        .and_then(|()| File::open(&draft)?.sync_all())
        .and_then(|()| std::fs::rename(&draft, file))
        .with_context(|| format!("{} cannot be written", file.display()))
}

/// Writes the masks of a ledger that is closed, and marks them as complete.
pub(crate) fn complete(ledger: &Ledger<State>, file: Option<&Path>) -> Result<()> {
    let Some(file) = file else { return Ok(()) };
    let masks = own_masks(ledger).context("its node has not read all plans yet\nnext: repeat that copy once")?;
    write(&masks, file)?;
    write(&masks, &file.with_extension(COMPLETE))
}

/// Writes the masks of the ledger in `data` without a node, which would resume its work.
pub(crate) fn rebuild(data: &Path, file: &Path) -> Result<()> {
    let env = SystemEnv::open(data)?.env_without_data_plane();
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let ledger = Ledger::open(&env, LedgerConfig::default()).await?;
        ledger.shutdown().await?;
        complete(&ledger, Some(file))
    })
}

/// Ends only with an error.
pub(crate) async fn keep_writing(core: &Core, file: Option<&Path>) -> Result<Infallible> {
    if file.is_none() {
        return std::future::pending().await;
    }
    loop {
        let began = tokio::time::Instant::now();
        update(core, file).await?;
        // With thousands of masked tables, this takes a while.
        tokio::time::sleep(INTERVAL.max(began.elapsed() * 20)).await;
    }
}
