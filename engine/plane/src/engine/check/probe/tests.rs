use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;

use serde_json::{Value, json};
use skein_model::connection::{CheckOptions, CheckResult, Connections};
use skein_model::data_plane::{Service, SourceReader, TargetStore};
use skein_model::ids::TableName;

use super::*;
use crate::settings::EngineSettings;

/// A server that answers each request with the status that `status_of` gives for its first line.
fn server(status_of: fn(&str) -> u16) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            let head: Vec<String> =
                stream.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: "));
            stream.read_exact(&mut vec![0; length.map_or(0, |length| length.parse().unwrap())]).unwrap();
            let status = status_of(&head[0]);
            write!(stream.get_mut(), "HTTP/1.1 {status} x\r\nconnection: close\r\ncontent-length: 2\r\n\r\n{{}}")
                .unwrap();
        }
    });
    address
}

fn engine(connection: Value) -> Engine {
    let connections = Connections::from([("it".into(), serde_json::from_value(connection).unwrap())]);
    Engine::new(connections, EngineSettings::default())
}

/// The source in `folder`, which has a further root in a store that answers with `status_of`.
fn source_with_store(folder: &Path, status_of: fn(&str) -> u16) -> Engine {
    fs::create_dir(folder.join("db.db")).unwrap();
    let storage = json!({
        "aws_endpoint": server(status_of),
        "aws_allow_http": "true",
        "aws_access_key_id": "a",
        "aws_secret_access_key": "b",
    });
    engine(
        json!({"kind": "hive-files", "warehouse": folder, "allowedRoots": [folder, "s3://shared"], "storage": storage}),
    )
}

fn request(writes: bool) -> ProbeRequest {
    ProbeRequest { connection: "it".into(), writes, tables: vec![TableName::new("db", "t")], ..ProbeRequest::default() }
}

fn reading_the_store() -> ProbeRequest {
    ProbeRequest { folders: vec!["s3a://shared/t".to_owned()], ..request(false) }
}

async fn class(engine: &Engine, request: ProbeRequest) -> Result<(), Class> {
    engine.probe(request).await.map_err(|failure| failure.class)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_root_that_is_closed_to_listings_is_no_outage() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(class(&source_with_store(folder.path(), |_| 403), reading_the_store()).await, Ok(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_root_that_fails_is_an_outage_only_of_the_tables_in_it() {
    let folder = tempfile::tempdir().unwrap();
    let engine = source_with_store(folder.path(), |_| 400);
    assert_eq!(class(&engine, request(false)).await, Ok(()));
    assert_eq!(class(&engine, reading_the_store()).await, Err(Class::Transient));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_root_with_a_wrong_endpoint_or_wrong_keys_is_no_outage() {
    let refusals: [fn(&str) -> u16; 2] = [|_| 301, |_| 401];
    for status_of in refusals {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(
            class(&source_with_store(folder.path(), status_of), reading_the_store()).await,
            Err(Class::Permanent)
        );
    }
}

#[tokio::test]
async fn a_source_is_unavailable_while_its_folder_is_missing_or_empty() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = folder.path().join("legacy");
    let engine = engine(json!({"kind": "hive-files", "warehouse": warehouse}));
    assert_eq!(class(&engine, request(false)).await, Err(Class::Transient));
    fs::create_dir(&warehouse).unwrap();
    assert_eq!(class(&engine, request(false)).await, Err(Class::Transient));
    fs::create_dir(warehouse.join("another.db")).unwrap();
    assert_eq!(class(&engine, request(false)).await, Ok(()));
}

#[tokio::test]
async fn a_lake_that_takes_no_files_fails_only_the_probe_of_a_writer() {
    let folder = tempfile::tempdir().unwrap();
    let lake = folder.path().join("lake");
    let engine = engine(json!({"kind": "iceberg", "catalogFile": folder.path().join("catalog.db"), "warehouse": lake}));
    fs::write(&lake, "a file takes no files").unwrap();
    assert_eq!(class(&engine, request(true)).await, Err(Class::Transient));
    assert_eq!(class(&engine, request(false)).await, Ok(()));

    fs::remove_file(&lake).unwrap();
    assert_eq!(class(&engine, request(true)).await, Ok(()));
    assert_eq!(fs::read_dir(&lake).unwrap().count(), 0);
}

#[tokio::test]
async fn nothing_is_created_in_a_vacant_lake_that_has_tables() {
    let folder = tempfile::tempdir().unwrap();
    let lake = folder.path().join("lake");
    let engine = engine(json!({"kind": "iceberg", "catalogFile": lake.join("catalog.db"), "warehouse": lake}));
    let file = format!("{}/db/t/data/a", lake.display());
    for is_mount_point in [false, true] {
        if is_mount_point {
            fs::create_dir(&lake).unwrap();
        }
        assert_eq!(engine.require_lake("it".into(), true).await.unwrap_err().unavailable, Some(Service::Target));
        assert_eq!(class(&engine, request(true)).await, Err(Class::Transient));
        let steps = engine.check_connection("it".into(), CheckOptions::default()).await.unwrap();
        assert!(steps.last().unwrap().problem.as_ref().unwrap().why.contains("missing or empty"), "{steps:?}");
        assert!(engine.files().write_new(&file, b"rows").is_err());
        assert_eq!(fs::read_dir(&lake).map(Iterator::count).ok(), is_mount_point.then_some(0));
    }

    engine.require_lake("it".into(), false).await.unwrap();
    engine.files().write_new(&file, b"rows").unwrap();
    engine.require_lake("it".into(), true).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_catalog_that_refuses_the_probe_for_good_leaves_the_verdict_to_the_store() {
    let refusals: [fn(&str) -> u16; 2] = [
        |request| if request.contains("/config") { 200 } else { 403 },
        |request| if request.contains("/config") { 200 } else { 400 },
    ];
    for status_of in refusals {
        let folder = tempfile::tempdir().unwrap();
        let lake = folder.path().join("lake");
        let engine = engine(json!({"kind": "iceberg", "rest": {"uri": server(status_of)}, "warehouse": lake}));
        fs::write(&lake, "a file takes no files").unwrap();
        assert_eq!(engine.probe(request(true)).await.unwrap_err().code(), Code::Io);
        fs::remove_file(&lake).unwrap();
        assert_eq!(class(&engine, request(true)).await, Ok(()));
    }
}

#[test]
fn only_a_refusal_for_good_is_passed_over() {
    let problem = skein_model::problem::Problem::new(Code::CatalogUnavailable, "it", "is", "so");
    assert_eq!(unless_refused::<()>(Err(Failure::permanent(problem.clone()))), Ok(()));
    for failure in [Failure::transient(problem.clone()), Failure::unknown(problem)] {
        assert_eq!(unless_refused::<()>(Err(failure.clone())), Err(failure));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_catalog_that_forbids_commits_to_other_tables_too_is_an_outage() {
    let read_only = |request: &str| match request {
        _ if request.contains("/config") => 200,
        _ if request.starts_with("GET") => 404,
        _ => 403,
    };
    let folder = tempfile::tempdir().unwrap();
    let engine = engine(json!({"kind": "iceberg", "rest": {"uri": server(read_only)}, "warehouse": folder.path()}));
    assert_eq!(class(&engine, request(true)).await, Ok(()));
    let with_others = ProbeRequest { others: vec![TableName::new("db", "other")], ..request(true) };
    assert_eq!(class(&engine, with_others).await, Err(Class::Transient));
}

#[test]
fn the_probe_of_scratch_space_leaves_nothing_and_fails_without_its_folder() {
    let folder = tempfile::tempdir().unwrap();
    let files = Files::new(Default::default());
    probe_scratch(&files, folder.path()).unwrap();
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    assert_eq!(probe_scratch(&files, &folder.path().join("missing")).unwrap_err().code(), Code::Io);
}

#[tokio::test]
async fn a_forge_is_neither_called_nor_said_to_be_checked() {
    let engine = engine(json!({"kind": "gitea", "url": server(|_| 500), "token": "hunter2-hunter2"}));
    engine.identify("it".into()).await.unwrap();
    assert_eq!(class(&engine, request(true)).await, Ok(()));
    let steps = engine.check_connection("it".into(), CheckOptions::default()).await.unwrap();
    assert_eq!(steps, []);
}

#[tokio::test]
async fn the_check_of_a_source_fails_if_all_its_folders_are_empty_and_warns_of_some() {
    let folder = tempfile::tempdir().unwrap();
    let absent = folder.path().join("absent");
    let engine = engine(json!({"kind": "hive-files", "warehouse": folder.path(), "allowedRoots": [absent]}));
    for expected in [CheckResult::Failed, CheckResult::Warning] {
        let mut steps = engine.check_connection("it".into(), CheckOptions::default()).await.unwrap();
        steps.retain(|step| step.step == "folder");
        assert_eq!(Vec::from_iter(steps.iter().map(|step| step.result)), [expected], "{steps:?}");
        fs::write(folder.path().join("_KEEP"), "").unwrap();
    }
}
