//! Footprints and contents of tables in local folders.

use std::fs;

use serde_json::json;
use skein_model::connection::{FolderKind, HiveFiles};
use skein_model::round::{FileId, set_aside_folder};

use super::*;
use crate::HiveSource;
use crate::read::tests::disk;

struct TestWarehouse {
    _folder: tempfile::TempDir,
    root: PathBuf,
    source: Source,
    storage: ConnectionStorage,
}

impl TestWarehouse {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        let config = HiveFiles { layout: Some(FolderKind::Auto), ..HiveFiles::at(root.display().to_string()) };
        let source = Source::Hive(HiveSource::new("legacy".into(), config, disk()));
        let storage = ConnectionStorage { files: disk(), hadoop: Hadoop::default() };
        let warehouse = Self { _folder: folder, root, source, storage };
        warehouse.write("db.db/t/a.csv", "id\n1\n");
        warehouse
    }

    fn location(&self, path: &str) -> String {
        self.root.join(path).display().to_string()
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.root.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn footprints(&self) -> Vec<TableFootprint> {
        self.source.footprints(&self.storage, &Cancel::default()).unwrap()
    }

    /// How many tables but `db.t` use its folder, and how many cannot be read.
    fn users_and_unknown(&self) -> (usize, usize) {
        let key = LocationKey::of(&self.location("db.db/t"));
        let mut others = self.footprints();
        others.retain(|table| table.name != TableName::new("db", "t"));
        let users = others.iter().filter(|table| table.uses.iter().any(|(_, used)| *used == key)).count();
        (users, others.iter().filter(|table| table.problem.is_some()).count())
    }

    fn contents(&self, table: &str, path: &str) -> SourceContents {
        let request = ContentsRequest {
            connection: "legacy".into(),
            dataset: TableName::new("db", table),
            location: self.location(path),
            folders: Vec::new(),
            is_opaque: false,
            listing: None,
        };
        self.source.contents(&self.storage, &request).unwrap()
    }

    fn set_aside(&self, path: &str) {
        let place = self.root.join(path);
        let hidden = PathBuf::from(set_aside_folder(&self.location(path)).unwrap());
        fs::create_dir(&hidden).unwrap();
        fs::rename(&place, hidden.join(place.file_name().unwrap())).unwrap();
    }
}

fn ids(contents: &SourceContents) -> Vec<FileId> {
    contents.files.iter().map(|file| file.id).collect()
}

#[test]
fn every_table_format_in_a_deeper_folder_is_read_or_counts_as_unknown() {
    let delta: fn(&str) -> String = |folder| {
        let metadata = json!({ "id": "one", "schemaString": r#"{"fields":[]}"#, "partitionColumns": [] });
        let add = json!({ "path": format!("file://{folder}/a.csv"), "size": 5, "partitionValues": {} });
        let protocol = json!({ "protocol": { "minReaderVersion": 1 } });
        format!("{protocol}\n{}\n{}", json!({ "metaData": metadata }), json!({ "add": add }))
    };
    let iceberg: fn(&str) -> String = |folder| {
        let metadata = json!({
            "format-version": 2, "table-uuid": "00000000-0000-0000-0000-000000000007", "location": folder,
            "last-sequence-number": 0, "last-updated-ms": 1, "last-column-id": 0, "last-partition-id": 999,
            "current-schema-id": 0, "schemas": [{ "type": "struct", "schema-id": 0, "fields": [] }],
            "default-spec-id": 0, "partition-specs": [{ "spec-id": 0, "fields": [] }],
            "default-sort-order-id": 0, "sort-orders": [{ "order-id": 0, "fields": [] }],
        });
        metadata.to_string()
    };
    let hudi: fn(&str) -> String = |folder| format!("hoodie.bootstrap.base.path=file\\:{folder}\n");
    let paimon: fn(&str) -> String = |folder| json!({ "options": { "data-file.external-paths": folder } }).to_string();
    for (file, referring_to) in [
        ("_delta_log/00000000000000000000.json", delta),
        ("metadata/v1.metadata.json", iceberg),
        (".hoodie/hoodie.properties", hudi),
        ("schema/schema-0", paimon),
    ] {
        let warehouse = TestWarehouse::new();
        warehouse.write("backups/2026-12/t/snapshot/LATEST", "1");
        warehouse.write("backups/2026-12/t/manifest/list", "1");
        assert_eq!(warehouse.users_and_unknown(), (0, 0), "{file}");
        let file = format!("backups/2026-12/t/{file}");
        warehouse.write(&file, &referring_to(&warehouse.location("db.db/t")));
        assert_eq!(warehouse.users_and_unknown(), (1, 0), "{file}");
        warehouse.write(&file, "hoodie.bootstrap.base.path=\\u00e9");
        assert_eq!(warehouse.users_and_unknown(), (0, 1), "{file}");
    }
}

#[test]
fn a_folder_that_is_set_aside_is_no_table_and_its_files_keep_their_ids() {
    let warehouse = TestWarehouse::new();
    warehouse.write("db.db/t/inner/b.csv", "id\n2\n");
    let before = warehouse.contents("t", "db.db/t");
    let inner_before = warehouse.contents("inner", "db.db/t/inner");
    warehouse.set_aside("db.db/t");
    assert!(warehouse.footprints().is_empty());
    let after = warehouse.contents("t", "db.db/t");
    assert!(after.is_set_aside() && !before.is_set_aside());
    assert_eq!((ids(&after), after.files.iter().len()), (ids(&before), 2));
    assert_eq!(ids(&warehouse.contents("inner", "db.db/t/inner")), ids(&inner_before));

    warehouse.write("db.db/.t.skein-retired/of-somebody-else", "rows");
    assert_eq!(warehouse.contents("t", "db.db/t").files.iter().len(), 3);
}

#[test]
fn a_single_file_is_listed_in_its_place_and_where_it_is_set_aside() {
    let warehouse = TestWarehouse::new();
    warehouse.write("db.db/one.csv", "id\n1\n");
    let contents = || warehouse.contents("one", "db.db/one.csv");
    let before = contents();
    assert!(before.has_table && before.files.iter().len() == 1 && before.folders[0].single_file.is_some());
    warehouse.set_aside("db.db/one.csv");
    assert_eq!(warehouse.footprints().len(), 1);
    assert_eq!((contents().files.iter().len(), contents().folders[0].single_file), (1, before.folders[0].single_file));
    warehouse.write("db.db/.one.csv.skein-retired/one.csv", "id\n1\n2\n");
    assert_ne!(contents().folders[0].single_file, before.folders[0].single_file);
}

#[test]
fn only_a_known_manifest_holds_no_rows() {
    let warehouse = TestWarehouse::new();
    let count = |text: &str| {
        warehouse.write("db.db/t/manifest.json", text);
        warehouse.contents("t", "db.db/t").files.iter().filter(|file| file.is_manifest).count()
    };
    assert_eq!(count(r#"{"id": 1, "origin": "t/a.csv"}"#), 0);
    assert_eq!(count(r#"{"assemblyId": "1", "reportKeys": ["t/a.csv"]}"#), 1);
}
