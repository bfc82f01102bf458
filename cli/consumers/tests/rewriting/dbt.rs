//! Variants of dbt's graph, with manifests that have only the keys that Skein reads.
//! `tests/suite/end_to_end/consumers/dbt.rs` scans a manifest of dbt itself.

use serde_json::{Value, json};
use skein_consumers::{Options, Scan};
use skein_ledger::consumers::ConsumerState::{self, Fine, Moved, NeedsPerson};

use crate::{files, kept_names, options};

const SOURCES: &str = "sources:\n  - name: music # ours\n    tables:\n      - name: plays\n        columns: [{ name: song }]\n      - name: towns\n";
const MODEL: &str = "{{ config(materialized='view') }}\nselect song from {{ source('music', 'plays') }} {# song #}";

/// A model with its code, and the keys in which its node differs from that of a view in the schema `marts`.
type Model<'a> = (&'a str, &'a str, Value);

fn reads(table: &str) -> Value {
    json!({ "depends_on": { "nodes": [table] } })
}

/// The scan and the rewritten texts of the sources and the models.
fn project(options: &Options, adapter: &str, models: &[Model<'_>]) -> (Scan, Vec<String>) {
    let source = |name: &str| {
        json!({
            "resource_type": "source", "package_name": "p", "original_file_path": "models/sources.yml",
            "source_name": "music", "name": name, "identifier": name, "schema": "music",
        })
    };
    let mut manifest = json!({
        "metadata": { "adapter_type": adapter, "project_name": "p", "generated_at": "2025-01-01T00:00:00.5Z" },
        "sources": { "plays": source("plays"), "towns": source("towns") }, "nodes": {},
    });
    let paths: Vec<String> = models.iter().map(|(name, ..)| format!("models/{name}.sql")).collect();
    for ((name, _, keys), path) in models.iter().zip(&paths) {
        let mut node = json!({
            "resource_type": "model", "package_name": "p", "original_file_path": path, "name": name, "alias": name,
            "schema": "marts", "config": { "materialized": "view" },
        });
        keys.as_object().into_iter().flatten().for_each(|(key, value)| node[key] = value.clone());
        manifest["nodes"][name] = node;
    }
    let manifest = manifest.to_string();
    let mut all = vec![("models/sources.yml", SOURCES)];
    all.extend(paths.iter().zip(models).map(|(path, (_, text, _))| (path.as_str(), *text)));
    all.extend([("dbt_project.yml", "name: p"), ("target/manifest.json", &manifest)]);
    let files = files(&all);
    let scan = Scan::of(&files, options);
    let new = scan.rewritten(&files);
    let again = Scan::of(&new, options).rewritten(&new);
    assert!(again.read.iter().zip(&new.read).all(|(one, other)| one.bytes == other.bytes), "the second run");
    (scan, new.read.iter().map(|file| String::from_utf8_lossy(&file.bytes).into_owned()).collect())
}

fn uses(scan: &Scan) -> Vec<(bool, ConsumerState)> {
    assert!(scan.unread.is_empty(), "{scan:?}");
    scan.uses.iter().map(|one| (one.consumer.writes, one.consumer.state)).collect()
}

#[test]
fn a_source_on_spark_moves_in_its_definition_unless_a_model_that_reads_it_cannot() {
    let (_, new) = project(&options(), "spark", &[("top", MODEL, reads("plays"))]);
    let moved = SOURCES.replace("ours\n", "ours\n    schema: lake.music_v2\n").replace("song", "title");
    assert_eq!(
        new[..2],
        [moved + "        identifier: cities\n", MODEL.replace("select song", "select title AS song")]
    );
    for other in
        ["{{ star(source('music', 'plays')) }}", "select ) from {{ source('music', 'plays') }}", "{{ all_plays() }}"]
    {
        let (scan, new) =
            project(&options(), "spark", &[("top", MODEL, reads("plays")), ("other", other, reads("plays"))]);
        assert_eq!(uses(&scan), [(false, NeedsPerson); 2], "{other}");
        assert_eq!(new[0], SOURCES);
    }
}

#[test]
fn a_read_through_any_jinja_is_one_reader_and_is_fine_if_nothing_changes() {
    for text in [
        "select id from {{ source('music', 'towns') }}",
        "with towns as (select ) from {{ source('music', 'towns') }} towns) select count(*) towns from towns",
        "{{ dbt_utils.union_relations([source('music', 'towns')]) }}",
        "select * from {{ all_towns() }}",
    ] {
        assert_eq!(
            uses(&project(&kept_names(), "athena", &[("a", text, reads("towns"))]).0),
            [(false, Fine)],
            "{text}"
        );
        assert_eq!(
            uses(&project(&options(), "athena", &[("a", text, reads("towns"))]).0),
            [(false, NeedsPerson)],
            "{text}"
        );
    }
}

#[test]
fn a_model_counts_as_moved_only_if_its_settings_keep_the_iceberg_table() {
    let merging = json!({
        "materialized": "incremental", "table_type": "iceberg", "file_format": "iceberg",
        "incremental_strategy": "merge", "unique_key": "id",
    });
    let built = |options: &Options, adapter: &str, name: &str, config: &Value| {
        let (schema, alias) = name.rsplit_once('.').unwrap();
        let keys = json!({ "schema": schema, "alias": alias, "config": config });
        uses(&project(options, adapter, &[("a", "select 1", keys)]).0)
    };
    assert_eq!(built(&kept_names(), "athena", "music.towns", &merging), [(true, Moved)]);
    for (key, value) in [
        ("table_type", Value::Null),
        ("materialized", json!("table")),
        ("incremental_strategy", Value::Null),
        ("incremental_strategy", json!("append")),
        ("unique_key", Value::Null),
        ("unique_key", json!([])),
        ("post-hook", json!([{ "sql": "insert overwrite table {{ this }} select 1" }])),
    ] {
        let mut config = merging.clone();
        config[key] = value;
        assert_eq!(built(&kept_names(), "athena", "music.towns", &config), [(true, NeedsPerson)], "{config}");
    }
    assert_eq!(built(&kept_names(), "athena", "music.plays", &merging), [(true, NeedsPerson)], "its columns change");
    assert_eq!(built(&options(), "spark", "lake.music_v2.cities", &merging), [(true, Moved)]);
    assert_eq!(built(&options(), "spark", "music_v2.cities", &merging), [(true, NeedsPerson)]);
}

#[test]
fn a_write_that_jinja_puts_together_is_listed() {
    let purge = "{% do run_query('delete from ' ~ source('music', 'towns')) %} select 1";
    for keys in [json!({}), reads("towns")] {
        let (scan, _) = project(&kept_names(), "athena", &[("a", purge, keys)]);
        assert!(uses(&scan).contains(&(true, NeedsPerson)), "{scan:?}");
    }
}

#[test]
fn dbts_output_folders_hide_no_job() {
    for settings in ["name: p", "log-path: ./", "target-path: ./", "packages-install-path: ''"] {
        let job = ("logs/load.sql", "INSERT INTO music.towns SELECT 1, 2");
        let log = ("logs/dbt.log.1", "INSERT INTO music.plays SELECT 1, 2");
        let scan = Scan::of(&files(&[("dbt_project.yml", settings), job, log]), &kept_names());
        assert_eq!(Vec::from_iter(scan.uses.iter().map(|one| &one.consumer.file)), [job.0], "{settings}");
        assert!(scan.unread[0].why.contains("is missing"), "{settings}");
    }
}

#[test]
fn a_developers_target_and_a_hook_hide_no_writer() {
    let table = json!({ "schema": "dbt_alice", "config": { "materialized": "table" } });
    let (scan, _) = project(&kept_names(), "athena", &[("people", "select 1", table.clone())]);
    assert!(scan.uses[0].consumer.note.contains("production target"), "{scan:?}");
    assert_eq!(
        uses(&project(&kept_names(), "athena", &[("towns", "select 1", table)]).0),
        [],
        "that table is a source"
    );
    let mut hooked = reads("towns");
    hooked["config"] = json!({ "post-hook": [{ "sql": "delete from {{ source('music', 'towns') }}" }] });
    assert!(uses(&project(&kept_names(), "athena", &[("a", "select 1", hooked)]).0).contains(&(true, NeedsPerson)));
}

#[test]
fn dbts_code_is_never_clean_without_a_manifest() {
    let project = ("dbt_project.yml", "name: p");
    for (all, why) in [
        (&[project][..], "target/manifest.json is missing"),
        (&[project, ("target/manifest.json", "{}")], "not a manifest"),
        (&[("dbt_project.yml", "target-path: out"), ("target/manifest.json", "{}")], "out/manifest.json is missing"),
        (&[("a.sql", "select 1 from {{ ref('a') }}")], "no dbt_project.yml"),
    ] {
        let scan = Scan::of(&files(all), &kept_names());
        assert!(scan.unread[0].why.contains(why), "{scan:?}");
        assert_eq!(scan.unread[0].mark, None);
    }
}
