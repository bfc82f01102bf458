use futures::stream;

use super::*;

/// A store that counts its answers.
struct CountingStore {
    keys: Vec<String>,
    /// The character that `/` is sorted as.
    slash: &'static str,
    requests: Cell<usize>,
    longest_chain: Cell<usize>,
}

fn object(key: &str) -> (String, Stat) {
    (key.trim_end_matches('/').to_owned(), Stat { bytes: u64::from(!key.ends_with('/')), ..Stat::default() })
}

impl CountingStore {
    fn new(mut keys: Vec<String>, slash: &'static str) -> Self {
        keys.sort_by_cached_key(|key| key.replace('/', slash));
        Self { keys, slash, requests: Cell::new(0), longest_chain: Cell::new(0) }
    }

    fn from(&self, key: &str) -> &[String] {
        &self.keys[self.keys.partition_point(|one| one.replace('/', self.slash) < key.replace('/', self.slash))..]
    }

    /// The sorted paths of the objects, and the number of unlisted folders.
    fn list(&self, filter: Option<FolderFilter<'_>>) -> (Vec<String>, usize) {
        self.list_parts(vec![ListingPart::root(filter)], filter)
    }

    fn assert_named_listed_once(&self, folders: impl Iterator<Item = String>) {
        let folders: BTreeSet<String> = folders.collect();
        let is_wanted = |path: &String| path.match_indices('/').any(|(end, _)| folders.contains(&path[..=end]));
        let mut expected: Vec<String> = self.keys.iter().map(|key| object(key).0).filter(is_wanted).collect();
        expected.sort();
        let (mut listed, _) = self.list_parts(ListingPart::named(folders.iter().cloned().collect(), &[]), None);
        // A folder that is listed alone also shows its own mark, which is an empty object.
        listed.retain(|path| !folders.contains(&format!("{path}/")));
        assert_eq!(listed, expected);
    }

    fn beside_partitions(&self) -> Option<ListedFolder> {
        let first = self.keys.iter().take(900).map(|key| object(key)).collect();
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(beside_partitions(self, "n", first)).unwrap()
    }

    fn list_parts(&self, parts: Vec<ListingPart>, filter: Option<FolderFilter<'_>>) -> (Vec<String>, usize) {
        let mut paths = Vec::new();
        let mut unlisted = 0;
        let mut visitor = |entry| {
            match entry {
                BelowFolder::Object(path, _) => paths.push(path),
                BelowFolder::UnlistedFolder(_) => unlisted += 1,
            }
            ControlFlow::Continue(())
        };
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(visit(self, async || (), parts, filter, &mut visitor)).unwrap();
        paths.sort();
        (paths, unlisted)
    }

    fn assert_listed_once(&self) {
        let mut expected: Vec<String> = self.keys.iter().map(|key| object(key).0).collect();
        expected.sort();
        assert!(self.list(None) == (expected, 0));
    }
}

impl KeyLister for CountingStore {
    fn has_ranges(&self) -> bool {
        true
    }

    fn objects(&self, folder: &str, after: Option<&str>) -> Result<LocalBoxStream<'_, Result<(String, Stat)>>> {
        let rest = self.from(after.unwrap_or(folder));
        let start = usize::from(rest.first().map(String::as_str) == after);
        let keys = &rest[start..rest.partition_point(|key| key.starts_with(folder))];
        let answers = keys.chunks(PAGE).zip(1..).flat_map(|(page, chain)| {
            self.requests.set(self.requests.get() + 1);
            self.longest_chain.set(self.longest_chain.get().max(chain));
            page.iter().map(|key| Ok(object(key)))
        });
        Ok(stream::iter(answers).boxed_local())
    }

    async fn children(&self, folder: &str) -> Result<(Vec<(String, Stat)>, Vec<String>)> {
        let below = self.from(folder).iter().take_while(|key| key.starts_with(folder));
        let names: BTreeSet<&str> = below.clone().filter_map(|key| subfolder_of(folder, key)).collect();
        let objects: Vec<_> = below.filter(|key| subfolder_of(folder, key).is_none()).map(|key| object(key)).collect();
        self.requests.set(self.requests.get() + (names.len() + objects.len()).div_ceil(PAGE));
        Ok((objects, names.into_iter().map(str::to_owned).collect()))
    }
}

fn partitioned(files: usize, per_partition: usize) -> Vec<String> {
    (0..files).map(|file| format!("n={}/f{file}", file / per_partition)).collect()
}

#[test]
fn a_large_table_is_listed_in_short_chains_with_few_more_requests() {
    let nested = (0..60_000).map(|file| format!("y={}/n={}/f{file}", file / 20_000, file / 10)).collect();
    let large_first = partitioned(58_000, 10).into_iter().chain((0..2_000).map(|file| format!("a=0/{file}"))).collect();
    for keys in [partitioned(60_000, 10), partitioned(60_000, 1_000), nested, large_first] {
        let store = CountingStore::new(keys, "/");
        store.assert_listed_once();
        assert!(store.requests.get() <= 90, "{:?}", store.requests);
        assert!(store.longest_chain.get() <= 7, "{:?}", store.longest_chain);
    }
}

#[test]
fn small_tables_and_tiny_partitions_cost_no_further_request() {
    for (files, per_partition, requests) in [(900, 10, 1), (20_000, 1, 20)] {
        let store = CountingStore::new(partitioned(files, per_partition), "/");
        store.assert_listed_once();
        assert_eq!(store.requests.get(), requests);
    }
}

#[test]
fn no_key_is_lost_between_ranges_however_the_store_orders_folders() {
    let mut keys: Vec<String> = (0..1_200).map(|file| format!("a={:02}/f{file}", file / 300)).collect();
    for number in 0..200 {
        keys.extend(["/", "/f", "-x/f", "!/f", ".txt", "_empty/", "é/f"].map(|rest| format!("n={number}{rest}")));
    }
    for slash in ["/", "\0", "~"] {
        let store = CountingStore::new(keys.clone(), slash);
        store.assert_listed_once();
        let folders = |number| ["", "-x", "_empty", "_gone"].map(|rest| format!("n={number}{rest}/"));
        store.assert_named_listed_once((0..200).step_by(7).flat_map(folders));
    }
}

#[test]
fn a_filtered_listing_reads_only_the_names_of_other_folders() {
    let store = CountingStore::new(partitioned(60_000, 100), "/");
    let (paths, unlisted) = store.list(Some(&|folder| ["n=7", "n=597", "n=599"].contains(&folder)));
    assert_eq!((paths.len(), unlisted), (300, 597));
    assert_eq!(store.requests.get(), 4);
}

#[test]
fn named_neighbours_share_a_request_and_scattered_folders_take_one_each() {
    let store = CountingStore::new(partitioned(100_000, 1), "/");
    let folder = |number: usize| format!("n={number}/");
    store.assert_named_listed_once((99_950..100_000).map(folder));
    assert_eq!(store.requests.take(), 1);
    store.assert_named_listed_once((99_950..100_000).chain([17]).map(folder));
    assert_eq!(store.requests.take(), 3);
    store.assert_named_listed_once((10_000..100_000).step_by(1_800).map(folder));
    assert_eq!(store.requests.take(), 50);
}

#[test]
fn large_named_neighbours_are_listed_in_short_chains() {
    let store = CountingStore::new(partitioned(35_000, 700), "/");
    store.assert_named_listed_once((0..50).map(|number| format!("n={number}/")));
    assert!(store.longest_chain.get() <= 7, "{:?}", store.longest_chain);
}

#[test]
fn the_entries_beside_partitions_take_one_request_unless_they_are_many() {
    let mut keys = partitioned(5_000, 1);
    keys.extend(["_SUCCESS", "_delta_log/0.json", "snapshot/a", "snapshot/b"].map(str::to_owned));
    let store = CountingStore::new(keys.clone(), "/");
    let listed = store.beside_partitions().unwrap();
    assert_eq!(listed.objects, [object("_SUCCESS")]);
    assert_eq!(listed.folders, ["_delta_log", "snapshot"]);
    assert_eq!(store.requests.get(), 1);
    for large in [".hive-staging", "other"] {
        let all = keys.iter().cloned().chain((0..PAGE).map(|file| format!("{large}/{file}")));
        assert_eq!(CountingStore::new(all.collect(), "/").beside_partitions(), None);
    }
}

#[test]
fn a_store_without_an_order_is_not_listed_by_ranges() {
    let parts = ListingPart::named(vec!["n=1/".to_owned(), "n=2/".to_owned()], &[object("n=2/a"), object("n=1/a")]);
    assert!(matches!(parts[..], [ListingPart::Folder { .. }, ListingPart::Folder { .. }]));
}
