//! The stores' clients against a server on loopback. Other addresses are only judged here, and never called.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};

use futures::StreamExt;
use object_store::{ObjectStoreExt, PutPayload, RetryConfig};
use skein_model::connection::{Connection, HiveFiles};
use skein_model::secret::Secret;

use super::*;
use crate::failure::sentence;
use crate::files::aws::s3_builder;
use crate::files::environment::{Cloud, Purpose, StoreSettings};
use crate::files::objects::ObjectStores;
use crate::files::prefixes::KeyLister;

#[test]
fn a_store_sends_its_callers_to_itself_alone() {
    let same = |one: &str, other: &str| is_same_store(&one.parse().unwrap(), &other.parse().unwrap());
    assert!(same("https://b.s3.amazonaws.com/k", "https://b.s3.eu-central-1.amazonaws.com/k"));
    assert!(same("http://minio:9000/b", "http://minio:9000/b/"));
    for (one, other) in [
        ("http://minio:9000/b", "http://minio:7400/v1/status"),
        ("http://minio:9000/b", "http://169.254.169.254/latest"),
        ("https://b.s3.amazonaws.com/k", "http://b.s3.amazonaws.com/k"),
        ("https://b.s3.amazonaws.com/k", "https://amazonaws.com.evil.example/k"),
    ] {
        assert!(!same(one, other), "{one} {other}");
    }
}

#[test]
fn only_the_host_of_the_identity_may_have_a_link_local_address() {
    let rule = AddressRule { identity_hosts: vec!["identity.example".to_owned(), "169.254.0.1".to_owned()] };
    let usable = |name, address: &str| rule.usable(name, [address.parse().unwrap()].into_iter()).is_ok();
    assert!(usable("store.example", "10.0.0.1:0") && usable("identity.example", "169.254.0.2:0"));
    assert!(!usable("store.example", "169.254.0.1:0") && !usable("store.example", "[fe80::1]:0"));
    for (url, allowed) in [
        ("http://store.example/b", true),
        ("http://[::1]:9000/b", true),
        ("http://169.254.0.1/token", true),
        ("http://169.254.0.2/b", false),
        ("http://0xa9fe0002/b", false),
        ("http://[fe80::1]/b", false),
    ] {
        assert_eq!(rule.check_literal(url).is_ok(), allowed, "{url}");
    }
}

/// The length of the one object.
const BYTES: usize = 1024 * 1024;
/// A slow transfer has this many pieces, and takes longer than the client's timeout in all.
const PIECES: usize = 64;
const PAUSE: Duration = Duration::from_millis(50);

/// Answers one request. The object `slow` moves piece by piece; any other stops after its first piece.
fn answer(stream: &TcpStream) -> io::Result<()> {
    let (mut input, mut output) = (BufReader::new(stream), stream);
    let head: Vec<String> = input.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let is_upload = head[0].starts_with("PUT");
    let reply =
        |length| format!("HTTP/1.1 200 OK\r\nETag: \"1\"\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n");
    if !is_upload {
        output.write_all(reply(BYTES).as_bytes())?;
    }
    let mut piece = [7; BYTES / PIECES];
    for _ in 0..PIECES {
        if is_upload {
            input.read_exact(&mut piece)?
        } else {
            output.write_all(&piece)?
        }
        if !head[0].contains("/slow ") {
            return io::copy(&mut input, &mut io::sink()).map(drop);
        }
        std::thread::sleep(PAUSE);
    }
    if is_upload { output.write_all(reply(0).as_bytes()) } else { Ok(()) }
}

#[tokio::test]
async fn slow_transfers_outlast_the_timeout_and_stalled_ones_fail() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in listener.incoming().take(4) {
            std::thread::spawn(move || answer(&stream.unwrap()));
        }
    });
    let options = [
        ("aws_endpoint", endpoint.as_str()),
        ("aws_allow_http", "true"),
        ("aws_access_key_id", "tester"),
        ("aws_secret_access_key", "secret"),
        ("timeout", "3s"),
    ];
    let options = options.map(|(name, value)| (name.to_owned(), Secret::new(value))).into();
    let settings = StoreSettings::here(Cloud::Aws, &options, Purpose::Store).unwrap();
    let once = RetryConfig { max_retries: 0, ..RetryConfig::default() };
    let store = s3_builder("s3://lake", &settings, None).unwrap().with_retry(once).build().unwrap();

    let get = async |key: &str| store.get(&key.into()).await?.bytes().await;
    let put = async |key: &str| store.put(&key.into(), PutPayload::from(vec![7; BYTES])).await;
    let (slow_get, slow_put, stalled_get, stalled_put) =
        tokio::join!(get("slow"), put("slow"), get("stalled"), put("stalled"));
    assert_eq!(slow_get.unwrap(), vec![7; BYTES]);
    assert_eq!(slow_put.unwrap().e_tag.as_deref(), Some("\"1\""));
    for error in [stalled_get.unwrap_err(), stalled_put.unwrap_err()] {
        assert!(sentence(&error).contains("made no progress"), "{error}");
    }
}

const GOOGLE_ACCOUNT: &str = r#"{"private_key":"","private_key_id":"","client_email":"","disable_oauth":true}"#;

/// The stores of a connection to `root`, whose server answers every request with 404.
fn without_bucket(root: &str, endpoint_option: &str, keys: &[(&str, &str)]) -> ObjectStores {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).for_each(drop);
            stream.write_all(b"HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n").unwrap();
        }
    });
    let address = [(endpoint_option, endpoint.as_str()), ("allow_http", "true")];
    let storage = address.iter().chain(keys).map(|&(name, value)| (name.to_owned(), Secret::new(value))).collect();
    ObjectStores::new(Arc::default(), [&Connection::HiveFiles(HiveFiles { storage, ..HiveFiles::at(root) })])
}

#[test]
fn a_listing_that_gets_404_does_not_say_that_the_folder_is_gone() {
    for (root, endpoint_option, keys) in [
        ("s3://lake", "aws_endpoint", vec![("access_key_id", "tester"), ("secret_access_key", "secret")]),
        ("az://lake", "azure_storage_endpoint", vec![("account_name", "tester"), ("account_key", "c2VjcmV0")]),
        ("gs://lake", "google_base_url", vec![("service_account_key", GOOGLE_ACCOUNT)]),
    ] {
        let stores = without_bucket(root, endpoint_option, &keys);
        let folder = stores.object(&format!("{root}/orders")).unwrap();
        assert_eq!(stores.head(&folder).unwrap_err().kind(), io::ErrorKind::NotFound);
        let first = |after| stores.wait(&folder, async { folder.objects("day", after).unwrap().next().await.unwrap() });
        for error in [
            stores.list(&folder).unwrap_err(),
            stores.list_below(&folder, 1).unwrap_err(),
            stores.wait(&folder, folder.children("day")).unwrap_err(),
            first(None).unwrap_err(),
            first(Some("day/1")).unwrap_err(),
        ] {
            assert!(error.kind() == io::ErrorKind::Other && error.to_string().contains("404 Not Found"), "{error}");
        }
    }
}

#[test]
fn removing_an_object_from_google_needs_no_batch_endpoint() {
    let stores = without_bucket("gs://lake", "google_base_url", &[("service_account_key", GOOGLE_ACCOUNT)]);
    stores.remove(&stores.object("gs://lake/gone").unwrap()).unwrap();
}
