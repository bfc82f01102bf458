//! `object_store` rejects a whole page of a listing if one of its keys has `//`. So the empty name between such slashes is filled in
//! before the library reads the page.

use object_store::client::{HttpError, HttpResponse};

use super::buffered;

/// Stands for the empty name. Unicode reserves this character for a program's internal use.
pub(in crate::files) const EMPTY_NAME: &str = "\u{fdd0}";
/// Stands for the empty name once a listing has found no data file below it. It is hidden, and sorts just before `/`.
pub const NAMELESS_FOLDER: &str = ".\u{fdd0}";
/// The elements that hold keys. Tokens for the next page can have `//` too, and must not change.
const KEY_TAGS: [&str; 3] = ["<Key>", "<Prefix>", "<Name>"];

pub(super) async fn fill_in(listing: HttpResponse) -> Result<HttpResponse, HttpError> {
    let (listing, body) = buffered(listing).await?;
    match std::str::from_utf8(&body) {
        Ok(page) => Ok(listing.map(|_| filled(page).into())),
        // The library reports it.
        Err(_) => Ok(listing),
    }
}

fn filled(page: &str) -> String {
    let mut filled = String::with_capacity(page.len());
    let mut rest = page;
    while let Some(slash) = rest.find("//") {
        filled.push_str(&rest[..=slash]);
        rest = &rest[slash + 1..];
        let element = &filled[filled.rfind('<').unwrap_or(0)..];
        if KEY_TAGS.iter().any(|tag| element.starts_with(tag)) {
            filled.push_str(EMPTY_NAME);
        }
    }
    filled + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_keys_of_a_page_change() {
        let page = "<R xmlns=\"http://x\"><Key>a/?/?/b</Key><Prefix>a/?/</Prefix><Name>c/?/d/e</Name><NextMarker>a//b</NextMarker></R>";
        assert_eq!(filled(&page.replace('?', "")), page.replace('?', EMPTY_NAME));
    }
}
