//! Stores and loads the pages of large documents.

use serde::de::DeserializeOwned;
use skein_ledger::documents::missing_document;
use skein_model::hash::Hash256;
use skein_model::pages::{Page, PageRef};

use super::{Core, DocumentError, bad};

/// Pages are copied for the store in groups of about this size, so that a large document is never in memory twice.
const STORED_AT_ONCE_BYTES: usize = 3 << 20;

impl Core {
    /// Stores pages durably. The document that names them must be stored next, because the sweep removes pages that none names.
    pub async fn store_pages(&self, pages: Vec<Page>) -> Result<(), DocumentError> {
        let mut group = Vec::new();
        let mut bytes = 0;
        for page in pages {
            bytes += page.stored().len();
            group.push(page.stored().to_vec());
            if bytes >= STORED_AT_ONCE_BYTES {
                self.ledger.blobs().put_many(std::mem::take(&mut group)).await?;
                bytes = 0;
            }
        }
        self.ledger.blobs().put_many(group).await?;
        Ok(())
    }

    /// Loads pages in the order of their references, from other nodes if need be.
    pub async fn pages(&self, what: &'static str, references: &[PageRef]) -> Result<Vec<Page>, DocumentError> {
        let hashes: Vec<Hash256> = references.iter().map(|page| page.hash()).collect();
        if hashes.len() > 1 {
            self.ledger.blobs().prefetch(hashes.clone()).await?;
        }
        let mut pages = Vec::with_capacity(hashes.len());
        for hash in hashes {
            pages.push(as_page(what, hash, &self.stored_bytes(what, hash).await?)?);
        }
        Ok(pages)
    }

    /// Loads one page, and decodes its content.
    pub async fn page<T>(&self, what: &'static str, reference: PageRef) -> Result<T, DocumentError>
    where
        T: DeserializeOwned + Send + 'static,
    {
        let hash = reference.hash();
        self.parsed(what, hash, move |bytes| as_page(what, hash, bytes)?.parse().map_err(|error| bad(what, &error)))
            .await
    }

    /// Fails if a document that was just stored names a page that no node has. No entry may refer to such a document.
    pub(super) async fn ensure_pages(&self, document: Hash256) -> Result<(), DocumentError> {
        if self.ledger.blobs().gather(vec![document]).await?.absent.is_empty() {
            return Ok(());
        }
        Err(DocumentError::Bad(missing_document("the pages of a new document", document)))
    }
}

fn as_page(what: &str, hash: Hash256, blob: &[u8]) -> Result<Page, DocumentError> {
    Page::from_blob(hash, blob).ok_or_else(|| bad(what, &format!("document {hash} is not a page")))
}
