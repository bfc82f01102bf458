//! The stored form of a large document: pieces, and a list of them under the document's hash.
//!
//! Pieces are blobs that the list names, just as pages are blobs that a document names. So they are copied, checked and removed by
//! the same code, and no frame or commit holds a whole document. Documents are JSON, and so never begin like a piece or a list.

use ring::digest::{SHA256, digest};
use skein_model::hash::Hash256;
use skein_model::pages;

use crate::ledger::store::NamedBlob;

const PIECE_START: &[u8] = b"\0piece\0";
const LIST_START: &[u8] = b"\0list of pieces\0";

/// Stored as [`LIST_START`], a checksum of the rest, the number of pieces, and the hashes in the order of these fields.
pub(super) struct PieceList {
    document: Hash256,
    pub(super) pieces: Vec<Hash256>,
    /// The pages that the document names.
    pages: Vec<Hash256>,
}

impl PieceList {
    /// `None` for any other blob, and for a damaged list.
    pub(super) fn parse(blob: &[u8]) -> Option<Self> {
        let (checksum, body) = blob.strip_prefix(LIST_START)?.split_first_chunk()?;
        if sha256(body) != Hash256(*checksum) {
            return None;
        }
        let (count, hashes) = body.split_first_chunk()?;
        let mut hashes = hashes.as_chunks().0.iter().copied().map(Hash256);
        let document = hashes.next()?;
        let pieces = hashes.by_ref().take(u64::from_le_bytes(*count) as usize).collect();
        Some(Self { document, pieces, pages: hashes.collect() })
    }

    fn to_blob(&self) -> Vec<u8> {
        let mut body = (self.pieces.len() as u64).to_le_bytes().to_vec();
        body.extend([&self.document].into_iter().chain(&self.pieces).chain(&self.pages).flat_map(|hash| hash.0));
        [LIST_START, &sha256(&body).0, &body].concat()
    }
}

/// The blobs that stand for a document: its pieces, and last their list.
pub(super) fn divide(document: &[u8], piece_bytes: usize) -> Vec<Vec<u8>> {
    let mut blobs: Vec<Vec<u8>> = document.chunks(piece_bytes).map(|piece| [PIECE_START, piece].concat()).collect();
    let pieces = blobs.iter().map(|piece| sha256(piece)).collect();
    blobs.push(PieceList { document: sha256(document), pieces, pages: pages_of(document) }.to_blob());
    blobs
}

/// The bytes of the document that a piece holds.
pub(super) fn content(piece: &[u8]) -> &[u8] {
    piece.strip_prefix(PIECE_START).unwrap_or(piece)
}

pub(super) fn is_piece(blob: &[u8]) -> bool {
    blob.starts_with(PIECE_START)
}

/// Whether these bytes are a page or a piece, which is of no use once nothing names it.
#[must_use]
pub fn is_part(bytes: &[u8]) -> bool {
    is_piece(bytes) || pages::is_page(bytes)
}

/// The hash under which a blob is stored.
pub(super) fn hash_of(blob: &[u8]) -> Hash256 {
    PieceList::parse(blob).map_or_else(|| sha256(blob), |list| list.document)
}

/// Works out a blob's hash, and the blobs that it names.
pub(super) fn name(bytes: Vec<u8>) -> NamedBlob {
    let named = match PieceList::parse(&bytes) {
        Some(list) => [list.pieces, list.pages].concat(),
        None if is_piece(&bytes) => Vec::new(),
        None => pages_of(&bytes),
    };
    let links = (!named.is_empty() || is_part(&bytes)).then_some(named);
    NamedBlob { hash: hash_of(&bytes), bytes, links }
}

fn pages_of(document: &[u8]) -> Vec<Hash256> {
    pages::named_by(document).into_iter().map(pages::PageRef::hash).collect()
}

/// The same value as [`Hash256::of`]. Every node hashes each large plan, and ring is about twice as fast on processors
/// without SHA instructions.
fn sha256(bytes: &[u8]) -> Hash256 {
    let mut hash = [0; 32];
    hash.copy_from_slice(digest(&SHA256, bytes).as_ref());
    Hash256(hash)
}
