//! Sends a new object in the background while its writer goes on. An existing object with other bytes is never replaced.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use object_store::{GetOptions, MultipartUpload, ObjectStoreExt, PutMode, PutOptions};

use super::Files;
use super::objects::{Object, ObjectStores};
use crate::scheduler::{OPEN_REQUESTS, Transfer};

/// Bytes of every part but the last. Stores take parts from five mebibytes on, and at most ten thousand of them; some want all of
/// one length.
const PART_BYTES: usize = 8 * 1024 * 1024;

/// An object that is being written. Readers see it only when it is complete.
pub(super) struct Upload {
    files: Files,
    pub(super) object: Object,
    waiting: Waiting,
    /// None until the first part is full: small objects are sent in one request.
    parts: Option<Parts>,
}

struct Parts {
    upload: Box<dyn MultipartUpload>,
    sending: VecDeque<Transfer<()>>,
}

/// Buffered bytes that do not fill a part yet.
#[derive(Default)]
struct Waiting(Vec<u8>);

impl Waiting {
    /// Takes in the beginning of `buffer`, as much as fits: the rest is the caller's to write again. The part, if that filled it.
    fn take_in(&mut self, buffer: &[u8]) -> (usize, Option<Vec<u8>>) {
        let taken = buffer.len().min(PART_BYTES - self.0.len());
        self.0.extend_from_slice(&buffer[..taken]);
        let is_full = self.0.len() == PART_BYTES;
        (taken, is_full.then(|| std::mem::replace(&mut self.0, Vec::with_capacity(PART_BYTES))))
    }
}

impl Upload {
    pub(super) fn new(files: Files, object: Object) -> Self {
        Self { files, object, waiting: Waiting::default(), parts: None }
    }

    pub(super) fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        let (taken, full) = self.waiting.take_in(buffer);
        if let Some(part) = full {
            self.send_part(part)?;
        }
        Ok(taken)
    }

    fn send_part(&mut self, part: Vec<u8>) -> io::Result<()> {
        let stores = Arc::clone(&self.files.objects);
        let object = &self.object;
        let parts = match &mut self.parts {
            Some(parts) => parts,
            None => {
                let upload = stores.wait(object, async {
                    check_absent(object).await?;
                    object.store.put_multipart(&object.key).await
                })?;
                self.parts.insert(Parts { upload, sending: VecDeque::new() })
            }
        };
        let reservation = self.files.uploads.wait_for(part.len() as u64);
        let request = parts.upload.put_part(part.into());
        let location = object.location.clone();
        parts.sending.push_back(self.files.objects.scheduler.start(Box::pin(async move {
            let _held = (reservation, stores.scheduler.turn(&location).await);
            request.await.map_err(|error| stores.io_error(error))
        }))?);
        std::iter::from_fn(|| parts.sending.pop_front_if(|part| part.is_finished())).try_for_each(Transfer::wait)
    }

    /// Sends the rest. The object exists when the transfer has succeeded.
    pub(super) fn finish(&mut self) -> io::Result<Transfer<()>> {
        let rest = std::mem::take(&mut self.waiting).0;
        if self.parts.is_none() {
            self.files.keep_upload(&self.object.location, &rest);
            return self.files.send_whole(self.object.clone(), rest.into());
        }
        if !rest.is_empty() {
            self.send_part(rest)?;
        }
        let mut parts = self.parts.take().expect("a part has been sent");
        let stores = Arc::clone(&self.files.objects);
        let location = self.object.location.clone();
        self.files.objects.scheduler.start(Box::pin(async move {
            let completed = parts.complete(&stores, &location).await;
            if completed.is_err() {
                parts.abort(&location).await;
            }
            completed
        }))
    }
}

impl Parts {
    async fn complete(&mut self, stores: &ObjectStores, location: &str) -> io::Result<()> {
        while let Some(part) = self.sending.pop_front() {
            part.finished().await?;
        }
        let _turn = stores.scheduler.turn(location).await;
        self.upload.complete().await.map(drop).map_err(|error| stores.io_error(error))
    }

    async fn abort(&mut self, location: &str) {
        self.sending.clear();
        if self.upload.abort().await.is_err() {
            // The store's answer may repeat the request with its credentials.
            tracing::debug!(location, "unfinished_upload_stays");
        }
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        if let Some(parts) = &mut self.parts {
            let aborted = self.files.objects.scheduler.runtime.wait(parts.abort(&self.object.location));
            aborted.expect("the runtime has begun this upload");
        }
    }
}

impl Files {
    /// Begins to create an object in one request.
    pub(super) fn send_whole(&self, object: Object, bytes: Bytes) -> io::Result<Transfer<()>> {
        // Tiny objects count for more, so that a failed batch does not wait for a long queue of them.
        let least = self.uploads.limit / OPEN_REQUESTS as u64;
        let reservation = self.uploads.wait_for(least.max(bytes.len() as u64));
        let stores = Arc::clone(&self.objects);
        self.objects.scheduler.start(Box::pin(async move {
            let _held = (reservation, stores.scheduler.turn(&object.location).await);
            if create_or_equal(&object, bytes).await.map_err(|error| stores.io_error(error))? {
                return Ok(());
            }
            let message = format!("another object already exists at {}", object.location);
            Err(io::Error::new(io::ErrorKind::AlreadyExists, message))
        }))
    }
}

/// Whether the object now has these bytes. It may have had them before, if the answer to an earlier try was lost.
async fn create_or_equal(object: &Object, bytes: Bytes) -> object_store::Result<bool> {
    match create(object, bytes.clone()).await {
        Err(object_store::Error::AlreadyExists { .. }) => {
            let found = object.get(GetOptions::default()).await?;
            Ok(found.meta.size == bytes.len() as u64 && found.bytes().await? == bytes)
        }
        created => created.map(|()| true),
    }
}

async fn create(object: &Object, bytes: Bytes) -> object_store::Result<()> {
    let options = PutOptions { mode: PutMode::Create, ..PutOptions::default() };
    match object.store.put_opts(&object.key, bytes.clone().into(), options).await {
        // The connection has `aws_conditional_put: disabled`.
        Err(object_store::Error::NotImplemented { .. }) => {
            check_absent(object).await?;
            object.store.put(&object.key, bytes.into()).await.map(drop)
        }
        outcome => outcome.map(drop),
    }
}

/// Each attempt has its own file names, but a node that was restored from a backup can repeat an attempt.
async fn check_absent(object: &Object) -> object_store::Result<()> {
    let found = match object.store.head(&object.key).await {
        // Without the right to list, S3 denies the request for a missing object, and answers that for an existing one.
        Err(object_store::Error::PermissionDenied { .. }) => return Ok(()),
        found => found,
    };
    match object.explain(found).await {
        Ok(_) => Err(object_store::Error::AlreadyExists { path: object.location.clone(), source: "it exists".into() }),
        Err(object_store::Error::NotFound { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_parts_but_the_last_have_one_length_however_the_bytes_come() {
        for length in [1_000_003, PART_BYTES - 1, PART_BYTES, PART_BYTES + 1, 3 * PART_BYTES] {
            let (bytes, mut waiting, mut sent) = (vec![7; length], Waiting::default(), 0);
            for _ in 0..3 {
                let mut rest = bytes.as_slice();
                while !rest.is_empty() {
                    let (taken, part) = waiting.take_in(rest);
                    rest = &rest[taken..];
                    assert!(part.is_none_or(|part| {
                        sent += part.len();
                        part.len() == PART_BYTES
                    }));
                }
            }
            assert_eq!(sent + waiting.0.len(), 3 * length);
            assert!(waiting.0.len() < PART_BYTES);
        }
    }
}
