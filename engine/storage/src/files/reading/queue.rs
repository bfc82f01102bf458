//! Opens the files that a reader has stated before their turn.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex};

use skein_model::connection::is_object;

use super::opened::Opened;
use super::remote::{RemoteFile, TAIL_BYTES};
use crate::files::Files;
use crate::scheduler::{OPEN_REQUESTS, Reservation, Transfer};
use crate::threads::lock;

/// A file that is read whole comes in one request up to this size.
const ONE_REQUEST_BYTES: u64 = 8 << 20;

/// A file that a reader will open.
#[derive(Debug)]
pub struct WantedFile {
    location: String,
    /// Its length, if all of it will be read.
    whole: Option<u64>,
}

impl WantedFile {
    /// A file of this length, all of which will be read.
    pub fn whole(location: impl Into<String>, bytes: u64) -> Self {
        Self { location: location.into(), whole: Some(bytes) }
    }

    /// A file whose footer tells which other parts will be read.
    pub fn footer(location: impl Into<String>) -> Self {
        Self { location: location.into(), whole: None }
    }
}

/// The stated files that have not been opened, in order.
#[derive(Debug)]
pub(in crate::files) struct FileQueue(Mutex<VecDeque<Queued>>);

#[derive(Debug)]
struct Queued {
    file: WantedFile,
    opening: Option<(Transfer<RemoteFile>, Reservation)>,
}

impl FileQueue {
    /// Takes the file at `location` if it is among the next ones, and begins to open as many as the budget allows.
    fn take(&self, files: &Files, location: &str) -> Option<Queued> {
        let mut queue = lock(&self.0);
        let position = queue.iter().take(OPEN_REQUESTS).position(|queued| queued.file.location == location)?;
        // The other half is for the ranges of the file that is being read.
        let most = files.limits().window() / 2;
        for Queued { file, opening } in queue.iter_mut().take(OPEN_REQUESTS).filter(|queued| queued.opening.is_none()) {
            let bytes = file.whole.unwrap_or(TAIL_BYTES);
            if files.downloads.held() + bytes > most {
                break;
            }
            // The file is opened again in its turn, and its reader then gets the error.
            let Ok(transfer) = RemoteFile::open(files, &file.location, file.whole) else { break };
            *opening = Some((transfer, files.downloads.reserve_now(bytes)));
        }
        queue.remove(position)
    }
}

impl Files {
    /// The same files for a caller that will open the `wanted` ones in about this order.
    #[must_use]
    pub fn reading(&self, wanted: impl IntoIterator<Item = WantedFile>) -> Self {
        let most = ONE_REQUEST_BYTES.min(self.limits().window() / 4).max(TAIL_BYTES);
        let mut queue = VecDeque::new();
        let mut reads_whole_files = false;
        for WantedFile { location, whole } in wanted {
            reads_whole_files |= whole.is_some();
            if is_object(&location) && self.kept(&location).is_none() {
                queue.push_back(Queued {
                    file: WantedFile { location, whole: whole.filter(|bytes| *bytes <= most) },
                    opening: None,
                });
            }
        }
        Self { queue: Some(Arc::new(FileQueue(Mutex::new(queue)))), reads_whole_files, ..self.clone() }
    }

    pub(in crate::files) fn open_remote(&self, location: &str) -> io::Result<Opened> {
        let transfer = match self.queue.as_ref().and_then(|queue| queue.take(self, location)) {
            Some(Queued { opening: Some((transfer, _)), .. }) => transfer,
            Some(Queued { file, .. }) => RemoteFile::open(self, location, file.whole)?,
            None => RemoteFile::open(self, location, None)?,
        };
        transfer.wait().map(Opened::remote)
    }
}
