//! What pages load: the stylesheet, two libraries that bring in what changed, and a few lines of our own. All of it is in the binary.
//!
//! An asset's address has the hash of its content, so a browser keeps it for ever and never has an old one.

use std::sync::LazyLock;

use axum::extract::Path;
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use skein_model::hash::Hash256;

/// A part of each file's name that tells its content apart from earlier ones.
const MARK_CHARS: usize = 12;

/// Something that pages load.
pub(super) struct Asset {
    /// Its address.
    pub(super) address: String,
    kind: &'static str,
    /// What is in it.
    pub(super) content: &'static str,
}

impl Asset {
    fn new(name: &str, kind: &'static str, content: &'static str) -> Self {
        let hash = Hash256::of(content.as_bytes()).to_string();
        Self { address: format!("/console/assets/{}-{name}", &hash[..MARK_CHARS]), kind, content }
    }
}

/// The stylesheet of all pages.
pub(super) static STYLE: LazyLock<Asset> = LazyLock::new(|| {
    let content = concat!(
        include_str!("style/base.css"),
        include_str!("style/frame.css"),
        include_str!("style/forms.css"),
        include_str!("style/parts.css"),
        include_str!("style/tables.css"),
        include_str!("style/charts.css"),
        include_str!("style/live.css"),
        include_str!("style/fleet.css"),
        include_str!("style/list.css"),
        include_str!("style/detail.css"),
        include_str!("style/new.css")
    );
    Asset::new("style.css", "text/css; charset=utf-8", content)
});
/// The script of all pages, which also work without it. It must be one file: htmx starts right after its own file has run, and
/// would miss an extension that is still loading.
pub(super) static SCRIPT: LazyLock<Asset> = LazyLock::new(|| {
    let content = concat!(
        include_str!("vendor/htmx.min.js"),
        include_str!("vendor/hx-sse.min.js"),
        include_str!("script/live.js"),
        include_str!("script/times.js"),
        include_str!("script/clocks.js"),
        include_str!("script/drafts.js"),
        include_str!("script/controls.js")
    );
    Asset::new("console.js", "text/javascript; charset=utf-8", content)
});

/// What browsers show beside a page's title.
pub(super) static ICON: LazyLock<Asset> =
    LazyLock::new(|| Asset::new("icon.svg", "image/svg+xml", include_str!("style/icon.svg")));

/// Gives an asset out by its address.
pub(super) async fn asset(Path(name): Path<String>) -> Response {
    let mut all = [&*STYLE, &*ICON, &*SCRIPT].into_iter();
    match all.find(|asset| asset.address.rsplit('/').next() == Some(name.as_str())) {
        Some(asset) => {
            let headers = [(CONTENT_TYPE, asset.kind), (CACHE_CONTROL, "public, max-age=31536000, immutable")];
            (headers, asset.content).into_response()
        }
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_libraries_are_those_that_their_table_names() {
        let table = include_str!("vendor/README.md");
        for library in [include_str!("vendor/htmx.min.js"), include_str!("vendor/hx-sse.min.js")] {
            let sum = Hash256::of(library.as_bytes()).to_string();
            assert!(table.contains(&sum), "{sum}");
        }
    }
}
