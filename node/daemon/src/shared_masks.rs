//! Exchanges masks between the ledgers of `skein copy`, so that one's masks protect their files from the copies of the others.
//!
//! They go through files, because the other ledger may be in use, or a node may have taken it over.

use std::convert::Infallible;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use skein_node_runtime::core::Core;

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

/// Brings the file of this ledger's masks up to date, if it has one.
pub(crate) async fn write(core: &Core, file: Option<&Path>) -> Result<()> {
    let Some(file) = file else { return Ok(()) };
    let masks = serde_json::to_vec(&core.own_masks().await?)?;
    if std::fs::read(file).is_ok_and(|earlier| earlier == masks) {
        return Ok(());
    }
    let draft = file.with_extension("new");
    std::fs::write(&draft, masks)
        .and_then(|()| std::fs::File::open(&draft)?.sync_all())
        .and_then(|()| std::fs::rename(&draft, file))
        .with_context(|| format!("{} cannot be written", file.display()))
}

/// Ends only with an error.
pub(crate) async fn keep_writing(core: &Core, file: Option<&Path>) -> Result<Infallible> {
    if file.is_none() {
        return std::future::pending().await;
    }
    loop {
        let began = tokio::time::Instant::now();
        write(core, file).await?;
        // With thousands of masked tables, this takes a while.
        tokio::time::sleep(INTERVAL.max(began.elapsed() * 20)).await;
    }
}
