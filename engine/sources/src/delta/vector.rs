//! Finds the deletion vector that an action names. The reader decodes it.

use std::path::{Path, PathBuf};

use serde::Deserialize;
use uuid::Uuid;

const Z85: &[u8; 85] = b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";
const UUID_CHARACTERS: usize = 20;

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct VectorDescriptor {
    storage_type: String,
    path_or_inline_dv: String,
    offset: Option<u64>,
    pub(super) size_in_bytes: u32,
    pub(super) cardinality: u64,
}

pub(super) enum VectorPlace {
    File(PathBuf),
    Inline(Vec<u8>),
}

impl VectorDescriptor {
    /// Tells the vectors of one data file apart.
    pub(super) fn id(&self) -> String {
        format!("{}{}@{}", self.storage_type, self.path_or_inline_dv, self.offset())
    }

    /// The first byte of a file of vectors is its version.
    pub(super) fn offset(&self) -> u64 {
        self.offset.unwrap_or(1)
    }

    pub(super) fn place(
        &self,
        table: &Path,
        of_uri: impl FnOnce(&str) -> Result<PathBuf, String>,
    ) -> Result<VectorPlace, String> {
        let text = &self.path_or_inline_dv;
        let place = match self.storage_type.as_str() {
            "p" => Some(VectorPlace::File(of_uri(text)?)),
            "u" => relative_path(text).map(|path| VectorPlace::File(table.join(path))),
            "i" => z85(text)
                .and_then(|bytes| Some(VectorPlace::Inline(bytes.get(..self.size_in_bytes as usize)?.to_vec()))),
            other => return Err(format!("a deletion vector has the storage type {other:?}; u, p and i are known")),
        };
        place.ok_or_else(|| format!("the deletion vector \"{text:.60}\" is not Z85 of the expected length"))
    }
}

fn relative_path(text: &str) -> Option<PathBuf> {
    let (folder, encoded) = text.split_at_checked(text.len().checked_sub(UUID_CHARACTERS)?)?;
    let uuid = Uuid::from_slice(&z85(encoded)?).ok()?;
    Some(Path::new(folder).join(format!("deletion_vector_{uuid}.bin")))
}

/// Whether a file is named like one of deletion vectors.
pub(super) fn is_vector_file(name: &str) -> bool {
    let uuid = name.strip_prefix("deletion_vector_").and_then(|rest| rest.strip_suffix(".bin"));
    uuid.is_some_and(|uuid| Uuid::parse_str(uuid).is_ok())
}

/// Five digits of base 85 are four bytes.
fn z85(text: &str) -> Option<Vec<u8>> {
    let (groups, []) = text.as_bytes().as_chunks::<5>() else { return None };
    let add_digit = |number: u32, letter: &u8| {
        let digit = u32::try_from(memchr::memchr(*letter, Z85)?).ok()?;
        number.checked_mul(85)?.checked_add(digit)
    };
    let mut bytes = Vec::with_capacity(groups.len() * 4);
    for group in groups {
        bytes.extend(group.iter().try_fold(0, add_digit)?.to_be_bytes());
    }
    Some(bytes)
}
