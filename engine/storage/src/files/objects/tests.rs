//! Clients of buckets against scripted servers on loopback.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use object_store::StaticCredentialProvider;
use object_store::aws::AwsCredential;
use skein_model::connection::HiveFiles;
use skein_model::problem::ProblemKind;
use skein_model::secret::Secret;

use super::*;
use crate::failure::{copy_of, of_io};
use crate::files::{Archived, Files};
use crate::refusal::{RefusalReason, StoreRefusal};

/// A connection with keys and an endpoint on loopback, so that no identity of this machine is looked for.
fn at(warehouse: &str, mut storage: StorageOptions) -> Connection {
    let own = [("aws_endpoint", "http://127.0.0.1:1"), ("aws_access_key_id", "a"), ("aws_secret_access_key", "b")];
    storage.extend(own.map(|(name, value)| (name.to_owned(), Secret::new(value))));
    Connection::HiveFiles(HiveFiles { storage, ..HiveFiles::at(warehouse) })
}

#[test]
fn a_bucket_that_no_connection_has_is_refused() {
    let stores = ObjectStores::new(Arc::default(), [&at("s3://lake/warehouse", StorageOptions::new())]);
    assert!(stores.object("s3a://lake/x").is_ok());
    let error = stores.object("s3://other/x").unwrap_err();
    assert!(error.to_string().contains("no connection"), "{error}");
    assert_eq!(stores.object("s3://lake/a/../b").unwrap_err().kind(), io::ErrorKind::InvalidInput);
}

#[test]
fn an_option_that_the_store_does_not_know_is_named() {
    let options =
        [("aws_endpont".to_owned(), "x".into())].map(|(name, value): (String, String)| (name, Secret::new(value)));
    let options = StorageOptions::from(options);
    let error = ObjectStores::new(Arc::default(), [&at("s3://lake", options)]).object("s3://lake/x").unwrap_err();
    assert!(error.to_string().contains("aws_endpont"), "{error}");
}

const OK: &str = "200 OK\r\netag: \"1\"\r\n\r\n";
const MOVED: &str = "301 x\r\nx-amz-bucket-region: eu-west-1\r\n\r\n";
/// Closes the connection without an answer.
const CUT: &str = "";

/// A store that gives these answers in turn. Returns its options, and the heads of its requests.
fn scripted(answers: &[&str]) -> (StorageOptions, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    let answers: Vec<String> = answers.iter().map(ToString::to_string).collect();
    let (log, requests) = channel();
    std::thread::spawn(move || {
        for (answer, stream) in answers.iter().zip(listener.incoming()) {
            let mut stream = BufReader::new(stream.unwrap());
            let head: Vec<String> =
                stream.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")).unwrap_or("0");
            stream.read_exact(&mut vec![0; length.parse().unwrap()]).unwrap();
            log.send(head.join("\n")).unwrap();
            if let Some((head, body)) = answer.split_once("\r\n\r\n") {
                let length = body.len();
                let answer = format!("HTTP/1.1 {head}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}");
                stream.get_mut().write_all(answer.as_bytes()).unwrap();
            }
        }
    });
    let options = [
        ("aws_endpoint", endpoint.as_str()),
        ("aws_allow_http", "true"),
        ("aws_region", "us-east-1"),
        ("aws_access_key_id", "tester"),
        ("aws_secret_access_key", "secret"),
    ];
    (options.map(|(name, value)| (name.to_owned(), Secret::new(value))).into(), requests)
}

/// The stores of a connection, and a table's folder below a name that looks hidden.
fn table_in(storage: StorageOptions) -> (ObjectStores, Object) {
    let connection = Connection::HiveFiles(HiveFiles { storage, ..HiveFiles::at("s3://lake") });
    let stores = ObjectStores::new(Arc::default(), [&connection]);
    let table = stores.object("s3://lake/_w/t").unwrap();
    (stores, table)
}

/// The region in a request's signature.
fn signed_region(head: &str) -> &str {
    head.split_once("Credential=").map_or("none", |(_, scope)| scope.split('/').nth(2).unwrap())
}

#[tokio::test]
async fn the_region_is_found_once_and_costs_nothing_if_it_is_right() {
    let malformed = "400 x\r\n\r\n<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region></Error>";
    for (first_answers, regions) in [
        (vec![], "us-east-1 us-east-1"),
        (vec![MOVED], "us-east-1 eu-west-1 eu-west-1"),
        (vec![malformed], "us-east-1 eu-west-1 eu-west-1"),
        (vec!["400 x\r\n\r\n", MOVED], "us-east-1 none eu-west-1 eu-west-1"),
        (vec![CUT, MOVED], "us-east-1 none eu-west-1 eu-west-1"),
    ] {
        let (options, requests) = scripted(&[first_answers, vec![OK, OK]].concat());
        let vended = AwsCredential { key_id: "vended".into(), secret_key: "b".into(), token: Some("session".into()) };
        let store = client("s3://lake", &options, Some(Arc::new(StaticCredentialProvider::new(vended)))).unwrap();
        store.put(&"k".into(), "rows".into()).await.unwrap();
        store.head(&"k".into()).await.unwrap();
        let heads: Vec<String> = requests.try_iter().collect();
        assert_eq!(heads.iter().map(|head| signed_region(head)).collect::<Vec<_>>().join(" "), regions);
        assert!(heads.last().unwrap().contains("Credential=vended/"));
        assert!(heads.last().unwrap().contains("x-amz-security-token: session"));
    }
}

#[test]
fn an_endpoint_that_does_not_serve_the_region_is_refused_with_the_regions_name() {
    for second in [MOVED, "400 x\r\n\r\n<Error><Region>us-east-1</Region></Error>"] {
        let (options, _requests) = scripted(&[MOVED, second]);
        let (stores, table) = table_in(options);
        let error = stores.list(&table).unwrap_err();
        assert_eq!(StoreRefusal::inside(&error).unwrap().reason, RefusalReason::Region("eu-west-1".into()));
    }
}

#[test]
fn refusals_keep_their_types_and_a_refused_listing_says_nothing_of_its_folder() {
    let no_bucket = "404 x\r\n\r\n<Error><Code>NoSuchBucket</Code></Error>";
    let archived = "403 x\r\n\r\n<Error><Code>InvalidObjectState</Code></Error>";
    let (options, _requests) = scripted(&[no_bucket, "403 x\r\n\r\n", &failing(403, "AccessDenied"), archived]);
    let (stores, table) = table_in(options);
    let listed = stores.list(&table).unwrap_err();
    assert_eq!(listed.kind(), io::ErrorKind::Other);
    assert_eq!(StoreRefusal::inside(&listed).unwrap().reason, RefusalReason::NoBucket("s3://lake".into()));
    let denied = stores.head(&table).unwrap_err();
    assert_eq!(denied.kind(), io::ErrorKind::PermissionDenied);
    assert!(matches!(StoreRefusal::inside(&denied).unwrap().reason, RefusalReason::Denied { .. }));
    assert!(Archived::caused(&stores.read(&table).unwrap_err()));
}

fn failing(status: u16, code: &str) -> String {
    format!("{status} x\r\n\r\n<Error><Code>{code}</Code></Error>")
}

#[test]
fn throttling_is_retried_within_the_request_whatever_its_status() {
    let (options, requests) = scripted(&[&failing(400, "ThrottlingException"), &failing(503, "SlowDown"), OK]);
    let (stores, table) = table_in(options);
    stores.read(&table).unwrap();
    assert_eq!(requests.try_iter().count(), 3);
}

#[test]
fn a_refusal_has_its_advice_whatever_the_name_of_the_table() {
    for (status, code, advice, kind) in [
        (400, "ExpiredToken", "renew the credentials", Some(ProblemKind::CredentialsRefused)),
        (403, "RequestTimeTooSkewed", "clock", Some(ProblemKind::CredentialsRefused)),
        (403, "AccessDenied", "aws_request_payer=true", None),
    ] {
        for location in ["s3://lake/apple/a.parquet", "s3://lake/orange/a.parquet"] {
            let (options, requests) = scripted(&[&failing(status, code)]);
            let files = Files::with_objects(Arc::default(), Arc::new(table_in(options).0));
            let error = files.open(location).map(drop).unwrap_err();
            let failure = of_io("reading", location, &copy_of(&error));
            assert!(failure.problem.next.contains(advice), "{failure}");
            assert_eq!(failure.problem.kind(), kind, "{failure}");
            assert_eq!(failure.unavailable, None, "{failure}");
            assert_eq!(requests.try_iter().count(), 1);
        }
    }
}

#[test]
fn a_refused_listing_is_not_taken_for_a_missing_folder() {
    for code in ["AccessDenied", "ExpiredToken"] {
        let (options, _requests) = scripted(&[&failing(403, code), &failing(403, code)]);
        let places = crate::places::Places::from(Files::with_objects(Arc::default(), Arc::new(table_in(options).0)));
        let place = std::path::Path::new("s3://lake/apple");
        assert!(StoreRefusal::inside(&places.is_folder(place).unwrap_err()).is_some());
        assert!(StoreRefusal::inside(&places.single_file(place).unwrap_err()).is_some());
    }
}

#[test]
fn a_head_request_with_wrong_keys_is_not_taken_for_a_denial() {
    let (options, _requests) = scripted(&["403 x\r\n\r\n", &failing(403, "InvalidAccessKeyId")]);
    let (stores, table) = table_in(options);
    let error = stores.head(&table).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::Other);
    assert_eq!(of_io("reading", "it", &error).problem.kind(), Some(ProblemKind::CredentialsRefused));
}

#[test]
fn an_empty_object_is_opened_although_it_has_no_range() {
    for refusal in [failing(416, "InvalidRange"), OK.to_owned()] {
        let (options, _requests) = scripted(&[&refusal, OK]);
        let files = Files::with_objects(Arc::default(), Arc::new(table_in(options).0));
        assert_eq!(files.open("s3://lake/empty").unwrap().length(), 0);
    }
}

#[test]
fn a_key_with_two_slashes_fails_a_listing_only_if_it_may_have_rows() {
    for (path, bytes, shown) in [
        ("_logs//a", 1, Some(1)),
        ("day=1//.a.crc", 1, Some(1)),
        ("/_old", 1, Some(1)),
        ("day=1//a", 0, Some(1)),
        ("day=1//a", 1, None),
        ("_day=1//a", 1, None),
        ("/day=1/a", 1, None),
    ] {
        let object =
            format!("<Key>_w/t/{path}</Key><Size>{bytes}</Size><LastModified>2024-01-01T00:00:00Z</LastModified>");
        let (options, _requests) = scripted(&[&format!("{OK}<R><Contents>{object}</Contents></R>")]);
        let (stores, table) = table_in(options);
        let listed = stores.list_below(&table, 10);
        assert_eq!(listed.as_ref().map(Vec::len).ok(), shown, "{path}");
        let errors = match listed {
            Ok(found) => {
                found.iter().map(|(path, _)| stores.object(&format!("s3://lake/_w/t/{path}")).unwrap_err()).collect()
            }
            Err(error) => vec![error],
        };
        for error in errors {
            assert_eq!(StoreRefusal::inside(&error).unwrap().detail, format!("s3://lake/_w/t/{path}"));
        }
    }
}

#[derive(Debug)]
struct DefaultKey;

fn kms(key: &str) -> Encryption {
    let config = [("s3.sse.type", "kms"), ("s3.sse.key", key)].map(|(name, value)| (name.to_owned(), value.to_owned()));
    Encryption::new(&config.into(), &BTreeMap::new())
}

impl EncryptionSource for DefaultKey {
    fn encryption(&self) -> Result<Encryption, skein_model::data_plane::Failure> {
        Ok(kms("warehouse"))
    }
}

#[test]
fn a_file_is_encrypted_as_the_nearest_table_or_warehouse_says() {
    let mut stores = ObjectStores::default();
    stores.encrypt("s3a://lake/w/", Arc::new(DefaultKey));
    stores.note_encryption("s3://lake/w/db/t", kms("table"));
    for (location, expected) in [
        ("s3a://lake/w/db/t/data/1.parquet", Some("table")),
        ("s3://lake/w/db/t_skein_tombstone_1/metadata/1.json", Some("table")),
        ("s3://lake/w/db/t2/data/1.parquet", Some("warehouse")),
        ("s3://lake/w2/db/t/data/1.parquet", None),
        ("gs://lake/w/db/t/data/1.parquet", None),
    ] {
        let found = stores.credentials(location).unwrap().map(|vended| match vended {
            Vended::Encryption(encryption) => encryption,
            Vended::Keys(_) => panic!("nobody gives out keys"),
        });
        assert_eq!(found, expected.map(kms), "{location}");
    }
}
