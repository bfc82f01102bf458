//! A packed archive that is given out while it grows, with the SHA-256 of every file in it.
//!
//! In: files, one after the other. Out: bytes of a `.tar.gz`, as they come. Holds: what the packer has not let go yet, and the
//! list of sums. The same files give the same bytes: no names of users, no times but those that are given.

use std::io;

use flate2::write::GzEncoder;
use flate2::{Compression, GzBuilder};
use skein_model::hash::Hash256;
use tar::{Builder, EntryType, Header};

/// The file with all sums, in the form of `sha256sum`.
pub(super) const SUMS: &str = "SHA256SUMS";

/// A file on its way into an archive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct File {
    /// Its place below the archive's folder.
    pub(super) path: String,
    pub(super) bytes: Vec<u8>,
    pub(super) executable: bool,
}

impl File {
    pub(super) fn new(path: impl Into<String>, bytes: impl Into<Vec<u8>>) -> Self {
        Self { path: path.into(), bytes: bytes.into(), executable: false }
    }
}

/// An archive that grows.
pub(super) struct Archive {
    /// The one folder that everything is in.
    folder: String,
    /// The time that files carry, seconds since 1970.
    time: u64,
    sums: String,
    builder: Builder<GzEncoder<Vec<u8>>>,
}

impl Archive {
    /// An empty archive.
    pub(super) fn new(folder: String, time: u64) -> Self {
        let packer = GzBuilder::new().mtime(0).write(Vec::new(), Compression::default());
        Self { folder, time, sums: String::new(), builder: Builder::new(packer) }
    }

    /// Adds files.
    pub(super) fn add(&mut self, files: Vec<File>) -> io::Result<()> {
        for file in files {
            self.sums.push_str(&format!("{}  {}\n", Hash256::of(&file.bytes), file.path));
            self.append(&file)?;
        }
        Ok(())
    }

    fn append(&mut self, file: &File) -> io::Result<()> {
        let mut header = Header::new_gnu();
        header.set_entry_type(EntryType::Regular);
        header.set_mode(if file.executable { 0o755 } else { 0o644 });
        header.set_size(file.bytes.len() as u64);
        header.set_mtime(self.time);
        header.set_uid(0);
        header.set_gid(0);
        self.builder.append_data(&mut header, format!("{}/{}", self.folder, file.path), file.bytes.as_slice())
    }

    /// The bytes that are ready.
    pub(super) fn ready(&mut self) -> Vec<u8> {
        std::mem::take(self.builder.get_mut().get_mut())
    }

    /// Adds the list of sums and ends the archive; its last bytes.
    pub(super) fn end(mut self) -> io::Result<Vec<u8>> {
        let sums = File::new(SUMS, std::mem::take(&mut self.sums));
        self.append(&sums)?;
        self.builder.into_inner()?.finish()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::io::Read;

    use flate2::read::GzDecoder;

    use super::*;

    fn packed(files: &[File]) -> Vec<u8> {
        let mut archive = Archive::new("it".to_owned(), 7);
        let mut bytes = Vec::new();
        for file in files {
            archive.add(vec![file.clone()]).unwrap();
            bytes.extend(archive.ready());
        }
        bytes.extend(archive.end().unwrap());
        bytes
    }

    #[test]
    fn what_went_in_comes_out_with_its_sum_and_the_same_files_give_the_same_bytes() {
        let long = format!("{}/{}", "a".repeat(90), "b".repeat(90));
        let files = [File::new("README.md", "read me"), File::new(long.clone(), vec![7; 100_000])];
        let bytes = packed(&files);
        assert_eq!(bytes, packed(&files));
        let mut found = BTreeMap::new();
        for entry in tar::Archive::new(GzDecoder::new(bytes.as_slice())).entries().unwrap() {
            let mut entry = entry.unwrap();
            let mut content = Vec::new();
            entry.read_to_end(&mut content).unwrap();
            assert_eq!((entry.header().mtime().unwrap(), entry.header().uid().unwrap()), (7, 0));
            found.insert(entry.path().unwrap().display().to_string(), content);
        }
        assert_eq!(found[&format!("it/{long}")], vec![7; 100_000]);
        let sums = String::from_utf8(found["it/SHA256SUMS"].clone()).unwrap();
        assert_eq!(sums.lines().next(), Some(&*format!("{}  README.md", Hash256::of(b"read me"))));
        assert_eq!(sums.lines().count(), 2);
    }
}
