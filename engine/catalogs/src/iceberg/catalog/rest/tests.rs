use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use skein_engine_storage::files::{Encryption, Vendor};
use skein_model::data_plane::Class;
use skein_model::ids::ConnectionName;
use skein_model::problem::ProblemKind;
use skein_model::secret::Secret;

use super::*;

fn of(config: Config, runtime: Arc<IoRuntime>) -> RestCatalog {
    RestCatalog::new(Files::new(Arc::default()), config, &IcebergTarget::sqlite("", "s3://w"), runtime)
}

/// What the stand-in does with a request.
pub(super) enum Reply {
    Answer(u16, &'static str),
    /// It takes the request and closes the connection.
    Silence,
}

/// A catalog that answers one request after the other as it was told; what it was asked comes through the channel.
pub(super) fn stand_in(replies: Vec<Reply>) -> (RestCatalog, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let uri = format!("http://{}", listener.local_addr().unwrap());
    let (sender, asked) = channel();
    thread::spawn(move || {
        for reply in replies {
            let (stream, _) = listener.accept().unwrap();
            sender.send(request(&stream)).unwrap();
            if let Reply::Answer(status, body) = reply {
                let length = body.len();
                let head = format!("HTTP/1.1 {status} x\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n");
                (&stream).write_all((head + body).as_bytes()).unwrap();
            }
        }
    });
    (of(config(uri), Arc::default()), asked)
}

fn config(uri: String) -> Config {
    let (warehouse, scope) = (Some("w".to_owned()), "catalog".to_owned());
    Config {
        uri,
        warehouse,
        credential: None,
        token: None,
        scope,
        oauth2_uri: None,
        ca_file: None,
        vended_credentials: false,
        managed_locations: false,
        headers: Default::default(),
        login: None,
    }
}

/// Method, path, authorization and body of a request.
fn request(stream: &TcpStream) -> String {
    let mut reader = BufReader::new(stream);
    let (mut line, mut authorization, mut length) = (String::new(), String::new(), 0);
    reader.read_line(&mut line).unwrap();
    loop {
        let mut header = String::new();
        reader.read_line(&mut header).unwrap();
        let Some((name, value)) = header.trim().split_once(": ") else { break };
        match name.to_ascii_lowercase().as_str() {
            "authorization" => authorization = value.to_owned(),
            "polaris-realm" => line = format!("{value}: {line}"),
            "content-length" => length = value.parse().unwrap(),
            _ => {}
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).unwrap();
    let asked = line.trim_end().trim_end_matches(" HTTP/1.1");
    [asked, &authorization, &String::from_utf8(body).unwrap()].join(" ").trim_end().to_owned()
}

pub(super) const CONFIG: Reply =
    Reply::Answer(200, r#"{"defaults": {"prefix": "no"}, "overrides": {"prefix": "a/b"}}"#);
pub(super) const LOADED: &str = r#"{"metadata-location": "s3://w/db/t/metadata/1.json", "metadata": {}}"#;
const TAKEN: Reply =
    Reply::Answer(409, r#"{"error": {"message": "taken", "type": "AlreadyExistsException", "code": 409}}"#);
const MISSING: Reply =
    Reply::Answer(404, r#"{"error": {"message": "no t", "type": "NoSuchTableException", "code": 404}}"#);

fn name() -> TableName {
    TableName::new("db", "t x")
}

fn register(replacing: Option<&str>) -> RegisterRequest {
    RegisterRequest {
        connection: ConnectionName::from("lake"),
        name: name(),
        metadata_location: "s3://w/db/t/metadata/2.json".to_owned(),
        replacing: replacing.map(str::to_owned),
    }
}

fn replace(expected: &str, replacement: Option<&str>) -> ReplaceRequest {
    ReplaceRequest {
        connection: ConnectionName::from("lake"),
        name: name(),
        expected: expected.to_owned(),
        replacement: replacement.map(str::to_owned),
    }
}

#[test]
fn the_prefix_that_the_catalog_overrides_is_in_every_path() {
    let (catalog, asked) = stand_in(vec![CONFIG, Reply::Answer(200, LOADED), MISSING]);
    let loaded = catalog.load(&name()).unwrap().unwrap();
    // No connection has its bucket: it is the table of somebody else.
    assert_eq!((loaded.uuid.0.is_nil(), loaded.tombstone), (true, false));
    assert_eq!(loaded.metadata_location, "s3://w/db/t/metadata/1.json");
    assert_eq!(catalog.load(&name()).unwrap(), None);
    assert_eq!(asked.recv().unwrap(), "GET /v1/config?warehouse=w");
    assert_eq!(asked.recv().unwrap(), "GET /v1/a/b/namespaces/db/tables/t%20x?snapshots=refs");
}

#[test]
fn a_missing_namespace_is_made_and_a_taken_name_is_told() {
    let missing = r#"{"error": {"message": "no db", "type": "NoSuchNamespaceException", "code": 404}}"#;
    let replies =
        vec![CONFIG, Reply::Answer(404, missing), TAKEN, Reply::Answer(200, LOADED), TAKEN, Reply::Answer(200, LOADED)];
    let (catalog, asked) = stand_in(replies);
    assert_eq!(catalog.register(&register(None)).unwrap(), Registered::Now);
    assert_eq!(catalog.register(&register(None)).unwrap(), Registered::NameTaken);
    let asked: Vec<String> = asked.iter().skip(1).collect();
    assert!(asked[0].starts_with("POST /v1/a/b/namespaces/db/register"), "{asked:?}");
    assert!(asked[0].contains(r#""metadata-location":"s3://w/db/t/metadata/2.json""#), "{asked:?}");
    assert!(asked[1].starts_with("POST /v1/a/b/namespaces ") && asked[1].contains(r#"["db"]"#), "{asked:?}");
}

#[test]
fn a_conflict_while_the_name_is_free_is_told_in_the_catalogs_words() {
    let overlap = Reply::Answer(409, r#"{"error": {"message": "the location is in use", "code": 409}}"#);
    let (catalog, _asked) = stand_in(vec![CONFIG, overlap, MISSING]);
    let why = catalog.register(&register(None)).unwrap_err().problem.why;
    assert!(why.contains("the location is in use"), "{why}");
}

#[test]
fn a_change_without_a_clear_answer_is_neither_done_nor_undone() {
    for reply in [Reply::Silence, Reply::Answer(500, "{}"), Reply::Answer(503, ""), Reply::Answer(504, "<html>")] {
        let (catalog, _asked) = stand_in(vec![CONFIG, reply]);
        let failure = catalog.register(&register(None)).unwrap_err();
        assert_eq!(failure.outcome, Outcome::Unknown, "{failure}");
    }
    let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(500, "")]);
    assert_eq!(catalog.load(&name()).unwrap_err().outcome, Outcome::NotDone);
}

#[test]
fn what_never_reached_the_catalog_did_not_happen() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let uri = format!("http://{}", listener.local_addr().unwrap());
    drop(listener);
    let failure = of(config(uri), Arc::default()).register(&register(None)).unwrap_err();
    assert_eq!((failure.outcome, failure.class), (Outcome::NotDone, Class::Transient), "{failure}");
}

#[test]
fn a_name_is_replaced_only_when_it_points_at_what_is_expected() {
    let (catalog, asked) = stand_in(vec![CONFIG, Reply::Answer(200, LOADED)]);
    let found = Some("s3://w/db/t/metadata/1.json".to_owned());
    assert_eq!(catalog.replace(&replace("s3://other", None)).unwrap(), Replaced::Differs { found });
    assert_eq!(asked.iter().count(), 2, "nothing was removed");

    let gone = Reply::Answer(204, "");
    let (catalog, asked) = stand_in(vec![CONFIG, Reply::Answer(200, LOADED), gone, Reply::Answer(200, LOADED)]);
    let with = replace("s3://w/db/t/metadata/1.json", Some("s3://w/db/t/metadata/9.json"));
    assert_eq!(catalog.replace(&with).unwrap(), Replaced::Now);
    let asked: Vec<String> = asked.iter().collect();
    assert_eq!(asked[2], "DELETE /v1/a/b/namespaces/db/tables/t%20x?purgeRequested=false");
    assert!(asked[3].contains("metadata/9.json"), "{asked:?}");
}

#[test]
fn a_failure_after_the_name_was_freed_is_one_after_a_change() {
    let refused = Reply::Answer(400, "{}");
    let replies = vec![CONFIG, Reply::Answer(200, LOADED), Reply::Answer(204, ""), refused];
    let (catalog, _asked) = stand_in(replies);
    let with = replace("s3://w/db/t/metadata/1.json", Some("s3://w/db/t/metadata/9.json"));
    assert_eq!(catalog.replace(&with).unwrap_err().outcome, Outcome::Unknown);
}

#[test]
fn an_unanswered_drop_may_still_arrive() {
    let present = "s3://w/db/t/metadata/1.json";
    for lost in [|| Reply::Silence, || Reply::Answer(504, "")] {
        let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(200, LOADED), lost()]);
        assert_eq!(catalog.replace(&replace(present, None)).unwrap_err().outcome, Outcome::DropInFlight);
        let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(200, LOADED), lost()]);
        assert_eq!(catalog.register(&register(Some(present))).unwrap_err().outcome, Outcome::DropInFlight);
    }
}

#[test]
fn a_credential_is_exchanged_once_and_again_when_its_token_is_refused() {
    let token = |text| Reply::Answer(200, text);
    let (catalog, asked) = stand_in(vec![
        token(r#"{"access_token": "one", "token_type": "bearer", "expires_in": 3600}"#),
        CONFIG,
        Reply::Answer(401, "{}"),
        token(r#"{"access_token": "two", "token_type": "bearer"}"#),
        Reply::Answer(200, LOADED),
    ]);
    let with = Config { credential: Some(Secret::new("id:se:cret")), ..catalog.client.config().clone() };
    let catalog = of(with, Arc::default());
    assert!(catalog.load(&name()).unwrap().is_some());
    let asked: Vec<String> = asked.iter().collect();
    assert!(asked[0].starts_with("POST /v1/oauth/tokens"), "{asked:?}");
    assert!(asked[0].contains("client_id=id") && asked[0].contains("client_secret=se%3Acret"), "{asked:?}");
    assert!(asked[2].ends_with("Bearer one") && asked[4].ends_with("Bearer two"), "{asked:?}");
}

#[test]
fn a_forbidden_token_has_the_kind_of_a_forbidden_request() {
    let (catalog, _asked) = stand_in(vec![Reply::Answer(403, "{}")]);
    let with = Config { credential: Some(Secret::new("id:secret")), ..catalog.client.config().clone() };
    let failure = of(with, Arc::default()).load(&name()).unwrap_err();
    assert_eq!(failure.problem.kind(), Some(ProblemKind::CatalogForbids));
}

#[test]
fn neither_a_refused_token_nor_the_secret_is_shown() {
    let (catalog, _asked) = stand_in(vec![Reply::Answer(200, r#"{"token": "hunter2"}"#)]);
    let with = Config { credential: Some(Secret::new("id:hunter2")), ..catalog.client.config().clone() };
    let catalog = of(with, Arc::default());
    let failure = catalog.load(&name()).unwrap_err();
    assert!(!format!("{failure:?} {catalog:?}").contains("hunter2"));
}

#[test]
fn a_list_is_followed_page_by_page_and_only_over_namespaces_of_one_level() {
    let (catalog, asked) = stand_in(vec![
        CONFIG,
        Reply::Answer(200, r#"{"namespaces": [["db"], ["deep", "er"]], "next-page-token": "p 2"}"#),
        Reply::Answer(200, r#"{"namespaces": [["gone"], ["other"]], "next-page-token": null}"#),
        Reply::Answer(200, r#"{"identifiers": [{"namespace": ["db"], "name": "a"}], "next-page-token": "x"}"#),
        Reply::Answer(200, r#"{"identifiers": [{"namespace": ["db"], "name": "b"}], "next-page-token": ""}"#),
        MISSING,
        Reply::Answer(200, r#"{"identifiers": [{"namespace": ["other"], "name": "c"}]}"#),
    ]);
    let names: Vec<String> = catalog.tables().unwrap().iter().map(|listed| listed.name.to_string()).collect();
    assert_eq!(names, ["db.a", "db.b", "other.c"]);
    let asked: Vec<String> = asked.iter().skip(1).map(|line| line.replace("GET /v1/a/b/namespaces", "")).collect();
    assert_eq!(asked, ["", "?pageToken=p+2", "/db/tables", "/db/tables?pageToken=x", "/gone/tables", "/other/tables"]);
}

#[test]
fn a_list_that_never_ends_and_one_that_is_not_given_are_failures() {
    let page = r#"{"namespaces": [["db"]], "next-page-token": "again"}"#;
    let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(200, page), Reply::Answer(200, page)]);
    assert!(catalog.tables().unwrap_err().to_string().contains("repeats a page"));
    let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(503, "{}")]);
    assert_eq!(catalog.tables().unwrap_err().class, Class::Transient);
}

#[test]
fn a_status_that_may_be_about_one_table_is_no_outage_until_the_probe_fails() {
    for (status, is_outage) in [(503, true), (500, false), (403, false)] {
        let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(status, "{}")]);
        assert_eq!(catalog.load(&name()).unwrap_err().unavailable.is_some(), is_outage, "{status}");
    }
    for (status, works) in [(404, true), (403, true), (400, true), (500, false)] {
        let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(status, "{}")]);
        assert_eq!(catalog.probe_commit(&name()).is_ok(), works, "{status}");
    }
}

#[test]
fn a_forbidden_probe_is_an_outage_only_if_the_catalog_refuses_the_identity_too() {
    for (config, works) in [(CONFIG, true), (Reply::Answer(403, "{}"), false)] {
        let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(403, "{}"), config]);
        assert_eq!(catalog.probe_read(&name()).is_ok(), works);
    }
}

#[test]
fn a_catalog_is_read_only_if_it_forbids_commits_to_all_other_tables() {
    let others = [TableName::new("db", "a"), TableName::new("db", "b")];
    for (second, works) in [(403, false), (409, true), (400, true), (500, true)] {
        for (writes, method) in [(true, "POST"), (false, "GET")] {
            let (catalog, asked) = stand_in(vec![CONFIG, Reply::Answer(403, "{}"), Reply::Answer(second, "{}")]);
            assert_eq!(catalog.probe_rights(&others, writes).is_ok(), works, "{second}");
            assert_eq!(asked.try_iter().skip(1).filter(|request| request.starts_with(method)).count(), 2);
        }
    }
}

#[test]
fn a_catalog_sends_its_callers_to_no_other_machine() {
    for elsewhere in
        ["http://169.254.169.254/", "http://127.0.0.2:1", "http://127.1", "http://u@127.0.0.1", "file:///etc"]
    {
        let config = format!(r#"{{"overrides": {{"uri": "{elsewhere}"}}}}"#);
        let (catalog, asked) = stand_in(vec![Reply::Answer(200, config.leak()), Reply::Answer(200, LOADED)]);
        let failure = catalog.load(&name()).unwrap_err();
        assert!(failure.to_string().contains("another machine"), "{elsewhere}: {failure}");
        assert_eq!(failure.class, Class::Permanent, "{elsewhere}");
        drop(catalog);
        assert_eq!(asked.try_iter().count(), 1, "{elsewhere}");
    }
}

#[test]
fn a_catalog_does_not_say_at_which_other_machine_the_store_is() {
    let vend = |endpoint: &str, storage: &[(&str, &str)]| {
        let answer = format!(
            r#"{{"metadata": {{"location": "s3://w/db/t"}}, "config": {{"s3.access-key-id": "a", "s3.secret-access-key": "x", "s3.endpoint": "{endpoint}"}}}}"#
        );
        let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(200, answer.leak())]);
        let storage = storage.iter().map(|(name, value)| ((*name).to_owned(), Secret::new(*value))).collect();
        let vending = Vending::new(catalog.client.config().clone(), &storage, Arc::default());
        vending.vend(&TableName::new("db", "t"), "s3://w/db/t").map(|_| ()).map_err(|failure| failure.to_string())
    };
    for own in
        ["http://127.0.0.1:9000", "https://s3.eu-central-1.amazonaws.com", "https://w.s3.cn-north-1.amazonaws.com.cn"]
    {
        assert_eq!(vend(own, &[]), Ok(()), "{own}");
    }
    for other in [
        "http://169.254.169.254",
        "http://10.0.0.1:9000",
        "https://amazonaws.com.evil.example",
        "http://s3.amazonaws.com",
    ] {
        assert!(vend(other, &[]).unwrap_err().contains("aws_endpoint"), "{other}");
        assert_eq!(vend(other, &[("AWS_ENDPOINT", "http://10.0.0.1:9000")]), Ok(()), "{other} is not called");
    }
}

#[test]
fn a_prefix_goes_into_addresses_as_the_catalog_gives_it() {
    for (prefix, path) in
        [("main%7Cwork", "main%7Cwork"), ("a%2Fb/c", "a%2Fb/c"), ("/a b/", "a%20b"), ("plain", "plain")]
    {
        let config = format!(r#"{{"defaults": {{"prefix": "{prefix}"}}}}"#);
        let (catalog, asked) = stand_in(vec![Reply::Answer(200, config.leak()), MISSING]);
        assert_eq!(catalog.load(&name()).unwrap(), None);
        let asked: Vec<String> = asked.iter().collect();
        assert_eq!(asked[1], format!("GET /v1/{path}/namespaces/db/tables/t%20x?snapshots=refs"));
    }
}

#[test]
fn tokens_that_end_early_are_renewed_at_any_call_and_more_than_once() {
    let token = || Reply::Answer(200, r#"{"access_token": "t", "token_type": "bearer"}"#);
    let late = || Reply::Answer(419, "{}");
    let replies = vec![
        token(),
        late(),
        token(),
        CONFIG,
        late(),
        token(),
        Reply::Answer(401, "{}"),
        token(),
        late(),
        token(),
        Reply::Answer(200, LOADED),
    ];
    let (catalog, asked) = stand_in(replies);
    let with = Config { credential: Some(Secret::new("id:secret")), ..catalog.client.config().clone() };
    assert_eq!(of(with, Arc::default()).register(&register(None)).unwrap(), Registered::Now);
    assert_eq!(asked.iter().filter(|line| line.contains("/register")).count(), 4);
}

#[test]
fn a_token_that_cannot_be_renewed_leaves_the_work_for_later() {
    let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(419, "{}")]);
    let with = Config { token: Some(Secret::new("fixed")), ..catalog.client.config().clone() };
    let failure = of(with, Arc::default()).register(&register(None)).unwrap_err();
    assert_eq!((failure.class, failure.outcome), (Class::Transient, Outcome::NotDone), "{failure}");
    assert_eq!(failure.problem.kind(), Some(ProblemKind::CredentialsRefused));
}

#[test]
fn a_throttled_read_is_repeated_and_a_throttled_change_is_left_to_its_job() {
    let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(429, "{}"), Reply::Answer(200, LOADED)]);
    assert!(catalog.load(&name()).unwrap().is_some());
    let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(429, "{}")]);
    let failure = catalog.register(&register(None)).unwrap_err();
    assert_eq!((failure.problem.kind(), failure.outcome), (Some(ProblemKind::Throttled), Outcome::NotDone));
    assert!(failure.unavailable.is_some());
}

/// `/v1/config` of a catalog that has these endpoints alone.
fn offering(endpoints: &[Endpoint]) -> Reply {
    let endpoints: Vec<&str> = endpoints.iter().map(|endpoint| endpoint.spelt()).collect();
    Reply::Answer(200, serde_json::json!({ "endpoints": endpoints }).to_string().leak())
}

#[test]
fn a_catalog_that_lacks_an_endpoint_is_refused_by_its_name_before_anything_is_done() {
    use Endpoint::{CreateNamespace, CreateTable, DropTable, LoadTable, RegisterTable};
    let all = [LoadTable, RegisterTable, DropTable, CreateNamespace];
    for (lacking, named) in [(LoadTable, LoadTable), (RegisterTable, CreateTable), (DropTable, DropTable)] {
        let offered: Vec<Endpoint> = all.into_iter().filter(|one| *one != lacking).collect();
        let (catalog, asked) = stand_in(vec![offering(&offered)]);
        let failure = catalog.fit_for(&name()).unwrap_err();
        assert!(failure.to_string().contains(named.spelt()), "{failure}");
        assert_eq!((failure.class, asked.iter().count()), (Class::Permanent, 1));
    }
    let (catalog, _asked) = stand_in(vec![offering(&all)]);
    catalog.fit_for(&name()).unwrap();
    // Who gives out keys does so when a table is begun.
    let (catalog, _asked) = stand_in(vec![offering(&all)]);
    let vended = of(Config { vended_credentials: true, ..catalog.client.config().clone() }, Arc::default());
    assert!(vended.fit_for(&name()).unwrap_err().to_string().contains(CreateTable.spelt()));
}

#[test]
fn a_namespace_that_nobody_can_make_must_be_there() {
    use Endpoint::{DropTable, ListNamespaces, LoadNamespace, LoadTable, RegisterTable};
    let of = |looking, answer| {
        let offered = offering(&[LoadTable, RegisterTable, DropTable, looking]);
        stand_in(vec![offered, answer]).0.fit_for(&name()).map_err(|failure| failure.to_string())
    };
    assert_eq!(of(LoadNamespace, Reply::Answer(200, "{}")), Ok(()));
    assert_eq!(of(ListNamespaces, Reply::Answer(200, r#"{"namespaces": [["db"]]}"#)), Ok(()));
    for (looking, answer) in [(LoadNamespace, MISSING), (ListNamespaces, Reply::Answer(200, r#"{"namespaces": []}"#))] {
        assert!(of(looking, answer).unwrap_err().contains("POST /v1/{prefix}/namespaces"));
    }
}

#[test]
fn what_a_catalog_does_not_have_it_did_not_do() {
    for status in [405, 406, 501] {
        let (catalog, _asked) = stand_in(vec![CONFIG, Reply::Answer(status, "{}")]);
        let failure = catalog.register(&register(None)).unwrap_err();
        assert_eq!((failure.class, failure.outcome), (Class::Permanent, Outcome::NotDone), "{failure}");
        assert!(failure.to_string().contains("register"), "{failure}");
    }
}

#[test]
fn keys_are_asked_for_under_another_name_where_a_tombstone_has_the_tables_own() {
    let tombstone = r#"{"metadata": {"location": "s3://w/db/skein_tombstone_1"}, "config": {}}"#;
    let keys = r#"{"metadata": {"location": "s3://w/db/t"}, "config": {"s3.access-key-id": "a", "s3.secret-access-key": "x"}}"#;
    let (catalog, asked) = stand_in(vec![CONFIG, Reply::Answer(200, tombstone), Reply::Answer(200, keys)]);
    let vending = Vending::new(catalog.client.config().clone(), &Default::default(), Arc::default());
    assert_eq!(vending.vend(&TableName::new("db", "t"), "s3://w/db/t").unwrap().key_id, "a");
    let asked: Vec<String> = asked.iter().collect();
    assert!(
        asked[2].contains(r#""name":"t_skein_staging""#) && asked[2].contains(r#""stage-create":true"#),
        "{asked:?}"
    );
}

#[test]
fn the_keys_of_a_folder_beside_the_tables_own_come_with_the_table_that_lies_there() {
    let table = r#"{"metadata": {"location": "s3://w/db/t_skein_1"}, "config": {"s3.access-key-id": "a", "s3.secret-access-key": "x"}}"#;
    let (catalog, asked) = stand_in(vec![CONFIG, MISSING, Reply::Answer(200, table)]);
    let vending = Vending::new(catalog.client.config().clone(), &Default::default(), Arc::default());
    assert_eq!(vending.vend(&TableName::new("db", "t_skein_1"), "s3://w/db/t_skein_1").unwrap().key_id, "a");
    assert!(asked.iter().last().unwrap().contains("/namespaces/db/tables/t?"));
}

fn vending(catalog: &RestCatalog) -> Vending {
    Vending::new(catalog.client.config().clone(), &Default::default(), Arc::default())
}

fn keys_for(location: &str, more: &str) -> Reply {
    let config = format!(r#"{{"s3.access-key-id": "a", "s3.secret-access-key": "x"{more}}}"#);
    Reply::Answer(200, format!(r#"{{"metadata": {{"location": "{location}"}}, "config": {config}}}"#).leak())
}

#[test]
fn a_further_folder_is_staged_under_the_name_that_will_be_registered() {
    let (catalog, asked) = stand_in(vec![CONFIG, MISSING, MISSING, keys_for("s3://w/db/t_skein_1", "")]);
    vending(&catalog).vend(&TableName::new("db", "t_skein_1"), "s3://w/db/t_skein_1").unwrap();
    assert!(asked.iter().last().unwrap().contains(r#""name":"t""#));
}

#[test]
fn a_staged_table_that_holds_the_location_of_a_tombstone_is_moved_away() {
    let (folder, ok) = ("s3://w/db/t_skein_tombstone_1", || Reply::Answer(200, "{}"));
    let (catalog, asked) = stand_in(vec![CONFIG, MISSING, keys_for("s3://w/db/t", ""), keys_for(folder, "")]);
    vending(&catalog).vend(&TableName::new("db", "t_skein_tombstone_1"), folder).unwrap();
    assert!(asked.iter().last().unwrap().contains(r#""name":"t_skein_staging""#));

    let (catalog, asked) = stand_in(vec![CONFIG, TAKEN, MISSING, ok(), ok()]);
    let catalog = of(Config { vended_credentials: true, ..catalog.client.config().clone() }, Arc::default());
    let registered = catalog.point(&TableName::new("db", "t"), &format!("{folder}/metadata/1.json"));
    assert_eq!(registered.unwrap(), Registered::Now);
    let moved = asked.iter().nth(3).unwrap();
    assert!(moved.contains(r#""name":"t_skein_staging""#) && moved.contains("tombstone_1_skein_staging"), "{moved}");
}

#[test]
fn the_keys_of_a_staged_table_are_renewed_at_the_credentials_endpoint() {
    let keys = r#"{"storage-credentials": [{"prefix": "s3://w/db/t", "config": {"s3.access-key-id": "new", "s3.secret-access-key": "x"}}]}"#;
    let (catalog, asked) = stand_in(vec![
        offering(&[Endpoint::RegisterTable, Endpoint::LoadCredentials]),
        MISSING,
        Reply::Answer(200, keys),
    ]);
    assert_eq!(vending(&catalog).vend(&TableName::new("db", "t"), "s3://w/db/t").unwrap().key_id, "new");
    assert!(asked.iter().last().unwrap().contains("/namespaces/db/tables/t/credentials"));
}

#[test]
fn a_vended_key_of_kms_and_virtual_hosting_reach_the_store() {
    let more = r#", "s3.sse.type": "kms", "s3.sse.key": "arn:k", "s3.endpoint": "https://s3.amazonaws.com", "s3.path-style-access": "false""#;
    let (catalog, _asked) = stand_in(vec![CONFIG, keys_for("s3://w/db/t", more)]);
    let keys = vending(&catalog).vend(&TableName::new("db", "t"), "s3://w/db/t").unwrap();
    assert_eq!(keys.options["aws_endpoint"].expose(), "https://w.s3.amazonaws.com");
    let config = [("s3.sse.type", "kms"), ("s3.sse.key", "arn:k")].map(|(name, value)| (name.into(), value.into()));
    assert_eq!(keys.encryption, Encryption::default().of_table(&config.into()));
}

#[test]
fn a_folder_that_the_catalog_named_by_uuids_creates_no_namespace() {
    let id = "0192f3a4-0000-7000-8000-000000000001";
    let (catalog, _asked) = stand_in(vec![CONFIG, MISSING, MISSING]);
    let failure = vending(&catalog).vend(&TableName::new(id, id), &format!("s3://w/{id}/{id}")).unwrap_err();
    assert!(failure.problem.why.contains("keys of its own"), "{failure}");
}

#[test]
fn nested_namespaces_are_named_where_the_catalog_lists_them() {
    let top = || Reply::Answer(200, r#"{"namespaces": [["sales"], ["flat"], ["strict"]]}"#);
    let nested = Reply::Answer(200, r#"{"namespaces": [["sales", "eu"]]}"#);
    let (catalog, asked) = stand_in(vec![CONFIG, top(), nested, top(), Reply::Answer(400, "")]);
    assert_eq!(catalog.unlisted_namespaces(&DatabaseScope::All).unwrap(), ["sales.eu"]);
    assert_eq!(asked.iter().nth(2).unwrap(), "GET /v1/a/b/namespaces?parent=sales");
}

#[test]
fn a_metadata_file_that_a_repeated_registration_has_deleted_is_written_again() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("1.json").display().to_string();
    let catalog = of(config("http://127.0.0.1:1".to_owned()), Arc::default());
    catalog.restore(&file, Ok(b"{}".to_vec())).unwrap();
    catalog.restore(&file, Ok(b"other".to_vec())).unwrap();
    assert_eq!(std::fs::read(file).unwrap(), b"{}");
}

#[test]
fn every_request_has_the_further_headers_and_the_signature() {
    let (catalog, asked) = stand_in(vec![CONFIG, MISSING]);
    let more = serde_json::json!({
        "uri": catalog.client.config().uri, "headers": { "Polaris-Realm": "prod" },
        "login": { "kind": "sigv4", "service": "execute-api", "region": "eu-north-1" },
    });
    let keys = serde_json::json!({ "aws_access_key_id": "id", "aws_secret_access_key": "secret" });
    let client =
        Client::new(serde_json::from_value(more).unwrap(), &serde_json::from_value(keys).unwrap(), Arc::default());
    client.get(&["namespaces"]).unwrap();
    for request in asked {
        assert!(
            request.starts_with("prod: GET") && request.contains("/eu-north-1/execute-api/aws4_request"),
            "{request}"
        );
    }
}
