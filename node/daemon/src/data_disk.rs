//! Waits out a data folder that is full or read-only.
//!
//! After a failed write nobody knows what the ledger's file holds, so the node starts again as after a crash. It replaces its own
//! process to do so, and needs no service manager.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::Duration;

/// A node needs this much free space to start.
const ROOM_BYTES: usize = 1 << 20;
const PAUSE: Duration = Duration::from_secs(2);

/// Why the folder of an existing ledger takes no writes for now. Any other error is for the start to report.
pub(crate) fn outage(data_folder: &Path) -> Option<io::Error> {
    let folder = data_folder.join("ledger");
    if !folder.is_dir() {
        return None;
    }
    let probe = folder.join("probe");
    let written = fs::write(&probe, vec![1; ROOM_BYTES]);
    let error = written.and(fs::remove_file(&probe)).err()?;
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::ReadOnlyFilesystem)
        .then_some(error)
}

/// Returns when the folder takes writes. It runs before signals are handled, so any of them ends the wait.
pub(crate) fn wait(data_folder: &Path) {
    let Some(error) = outage(data_folder) else { return };
    tracing::error!(folder = %data_folder.display(), %error, "the data folder takes no writes; the node starts when it does");
    while outage(data_folder).is_some() {
        std::thread::sleep(PAUSE);
    }
}
