//! A file or an object that is written once and hashed as it is written.
//!
//! In: bytes. Out: a durable file or object with its length and hash. Holds: [`StagedWriter`]. Not here: names.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;

use skein_model::sums::Sum128;
use twox_hash::XxHash3_128;

use super::hdfs::HdfsWriter;
use super::objects::Object;
use super::upload::Upload;
use super::{Files, Opened, Unsynced, folder_of};

/// Bytes that are gathered for one write to a local file. Parquet's writer hands over 8 KiB at a time.
const WRITE_BUFFER_BYTES: usize = 120 * 1024;

/// A new file that is being written. One that is dropped before it is finished is removed.
pub struct StagedWriter {
    files: Files,
    to: To,
    hasher: Box<XxHash3_128>,
    bytes: u64,
}

enum To {
    File { path: PathBuf, file: Option<BufWriter<File>> },
    Object(Box<Upload>),
    Hdfs { location: String, writer: Box<HdfsWriter> },
    Memory { location: String, bytes: Vec<u8> },
}

impl StagedWriter {
    fn new(files: Files, to: To) -> Self {
        Self { files, to, hasher: Box::new(XxHash3_128::new()), bytes: 0 }
    }

    pub(super) fn file(files: Files, path: PathBuf, file: File) -> Self {
        let file = BufWriter::with_capacity(WRITE_BUFFER_BYTES, file);
        Self::new(files, To::File { path, file: Some(file) })
    }

    pub(super) fn object(files: Files, object: Object) -> Self {
        let upload = Upload::new(files.clone(), object);
        Self::new(files, To::Object(Box::new(upload)))
    }

    pub(super) fn hdfs(files: Files, location: &str, writer: HdfsWriter) -> Self {
        Self::new(files, To::Hdfs { location: location.to_owned(), writer: Box::new(writer) })
    }

    pub(super) fn memory(files: Files, location: &str) -> Self {
        Self::new(files, To::Memory { location: location.to_owned(), bytes: Vec::new() })
    }

    /// Forces the file and its folder to the disk; its length and the XXH3-128 of its content.
    ///
    /// # Errors
    /// When the disk or the store refuses; nothing may rely on the file then.
    pub fn finish(self) -> io::Result<(u64, Sum128)> {
        let mut unsynced = Unsynced::new(&self.files);
        let finished = self.finish_into(&mut unsynced)?;
        unsynced.sync()?;
        Ok(finished)
    }

    /// Like [`StagedWriter::finish`], but it is durable only after [`Unsynced::sync`].
    ///
    /// # Errors
    /// As [`StagedWriter::finish`].
    pub fn finish_into(mut self, unsynced: &mut Unsynced) -> io::Result<(u64, Sum128)> {
        match &mut self.to {
            To::File { path, file } => {
                file.as_mut().ok_or_else(finished_before)?.flush()?;
                let (opened, _) = file.take().ok_or_else(finished_before)?.into_parts();
                unsynced.add(opened, self.bytes, folder_of(path)?.to_owned())?;
            }
            To::Object(upload) => unsynced.add_upload(upload.finish()?)?,
            To::Hdfs { location, writer } => {
                writer.finish()?;
                self.files.note_created(location);
            }
            To::Memory { location, bytes } => {
                self.files.keep(location, Opened::loaded(std::mem::take(bytes).into()));
            }
        }
        Ok((self.bytes, Sum128(self.hasher.finish_128())))
    }

    fn place(&self) -> String {
        match &self.to {
            To::File { path, .. } => path.display().to_string(),
            To::Object(upload) => upload.object.location.clone(),
            To::Hdfs { writer, .. } => writer.path().to_owned(),
            To::Memory { location, .. } => location.clone(),
        }
    }
}

fn finished_before() -> io::Error {
    io::Error::other("the file was finished before")
}

impl Write for StagedWriter {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        let written = match &mut self.to {
            To::File { file: Some(file), .. } => file.write(buffer)?,
            To::File { file: None, .. } => return Err(finished_before()),
            To::Object(upload) => upload.write(buffer)?,
            To::Hdfs { writer, .. } => writer.append(buffer).map(|()| buffer.len())?,
            To::Memory { bytes, .. } => bytes.write(buffer)?,
        };
        self.hasher.write(&buffer[..written]);
        self.bytes += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for StagedWriter {
    fn drop(&mut self) {
        if let To::File { path, file } = &mut self.to
            && file.take().map(BufWriter::into_parts).is_some()
            && let Err(error) = fs::remove_file(&*path)
        {
            tracing::debug!(path = %path.display(), %error, "unfinished_file_stays");
        }
    }
}

impl std::fmt::Debug for StagedWriter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StagedWriter").field("place", &self.place()).field("bytes", &self.bytes).finish_non_exhaustive()
    }
}
