//! Lists the folders of a bucket, and decides what becomes of keys with `//`, which the library cannot address.

use std::future::ready;
use std::io;

use futures::stream::LocalBoxStream;
use futures::{StreamExt, TryFutureExt, TryStreamExt};
use object_store::ObjectMeta;
use object_store::path::Path as Key;
use skein_model::connection::in_store;

use super::errors::{double_slash, of_listing};
use super::{Object, ObjectStores};
use crate::files::connector::{EMPTY_NAME, NAMELESS_FOLDER};
use crate::files::prefixes::KeyLister;
use crate::files::stat::Stat;

/// Whether a path has a part that Hive ignores. A partition's column may begin with `_` too.
fn is_hidden(path: &str) -> bool {
    path.split('/').any(|name| name.starts_with(['_', '.']) && !name.contains('='))
}

impl Object {
    /// The path from this folder to an object below it.
    pub(in crate::files) fn path_to(&self, below: &ObjectMeta) -> Option<String> {
        let path = below.location.as_ref().strip_prefix(self.key.as_ref())?;
        let path = if self.key.as_ref().is_empty() { path } else { path.strip_prefix('/')? };
        Some(path.to_owned())
    }

    fn key_of(&self, path: &str) -> object_store::Result<Key> {
        Ok(Key::parse(format!("{}/{path}", self.key))?)
    }

    /// The path under which a recursive listing shows an object. For keys with `//`:
    ///
    /// * `_logs//a`, `day=1//_old` and empty objects are shown in a [`NAMELESS_FOLDER`]. They cannot be opened.
    /// * `day=1//part-0` may have rows, so the listing fails.
    fn listed_path(&self, below: &ObjectMeta) -> object_store::Result<Option<String>> {
        let Some(path) = self.path_to(below) else { return Ok(None) };
        if !path.contains(EMPTY_NAME) {
            Ok(Some(path))
        } else if is_hidden(&path) || below.size == 0 {
            Ok(Some(path.replace(EMPTY_NAME, NAMELESS_FOLDER)))
        } else {
            Err(double_slash(&format!("{}/{path}", self.location.trim_end_matches('/'))))
        }
    }

    fn listed(&self, below: &ObjectMeta) -> object_store::Result<Option<(String, Stat)>> {
        Ok(self.listed_path(below)?.map(|path| (path, Stat::of(below))))
    }
}

impl KeyLister for Object {
    /// The directory buckets of S3 Express list their keys in no order.
    fn has_ranges(&self) -> bool {
        in_store(&self.location).is_some_and(|(root, _)| !root.ends_with("--x-s3") && !root.ends_with("--xa-s3"))
    }

    fn objects(
        &self,
        folder: &str,
        after: Option<&str>,
    ) -> object_store::Result<LocalBoxStream<'_, object_store::Result<(String, Stat)>>> {
        let prefix = self.key_of(folder)?;
        let found = match after {
            Some(after) => self.store.list_with_offset(Some(&prefix), &self.key_of(after)?),
            None => self.store.list(Some(&prefix)),
        };
        let found = found.map_err(of_listing);
        Ok(found.try_filter_map(|meta| ready(self.listed(&meta))).boxed_local())
    }

    async fn children(&self, folder: &str) -> object_store::Result<(Vec<(String, Stat)>, Vec<String>)> {
        let found = self.store.list_with_delimiter(Some(&self.key_of(folder)?)).await.map_err(of_listing)?;
        let names = found.common_prefixes.iter().filter_map(Key::filename).map(str::to_owned).collect();
        let objects = found.objects.iter().filter_map(|meta| self.listed(meta).transpose());
        Ok((objects.collect::<object_store::Result<_>>()?, names))
    }
}

impl ObjectStores {
    /// Everything directly in a folder: objects and names of folders.
    pub(in crate::files) fn list(&self, folder: &Object) -> io::Result<(Vec<ObjectMeta>, Vec<String>)> {
        let found = self.wait(folder, folder.store.list_with_delimiter(Some(&folder.key)).map_err(of_listing))?;
        let folders = found.common_prefixes.iter().filter_map(|key| key.filename().map(str::to_owned)).collect();
        Ok((found.objects, folders))
    }

    /// Everything in a folder and in the folders below it, by the paths from there; at most `most` objects. The folder's own
    /// mark is not in it.
    pub(in crate::files) fn list_below(&self, folder: &Object, most: usize) -> io::Result<Vec<(String, ObjectMeta)>> {
        let below = |meta: ObjectMeta| {
            // One object only shows that the folder exists, and any key will do for that.
            let path = if most == 1 { Ok(folder.path_to(&meta)) } else { folder.listed_path(&meta) };
            ready(path.map(|path| path.map(|path| (path, meta))))
        };
        let found = folder.store.list(Some(&folder.key)).map_err(of_listing);
        self.wait(folder, found.try_filter_map(below).take(most).try_collect())
    }
}
