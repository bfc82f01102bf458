//! Counts each HTTP request to an object store. The library retries and pages by itself, so only its HTTP client sees them all.

use hyper::Method;
use object_store::path::Path as Key;
use reqwest::Request;
use tokio::sync::watch;

use crate::traffic::{RequestClass, TrafficCounter};

/// A request that is under way. It counts when it is dropped, because stores also bill a request that was abandoned.
pub(super) struct BilledRequest {
    pub(super) counter: TrafficCounter,
    class: RequestClass,
    /// The length of a body that is sent in one piece.
    whole_bytes: usize,
    /// How much of a streamed body was sent.
    streamed_bytes: watch::Receiver<usize>,
}

impl BilledRequest {
    /// `root` is that of the client's bucket: `s3://bucket`.
    pub(super) fn new(root: &str, request: &Request, streamed_bytes: watch::Receiver<usize>) -> Self {
        let (class, counter) = match classify(root, request) {
            Some((RequestClass::Write, _)) => (RequestClass::Write, TrafficCounter::for_writing()),
            Some((class, key)) => (class, TrafficCounter::for_reading(&format!("{root}/{key}"))),
            None => (RequestClass::Read, TrafficCounter::default()),
        };
        let whole_bytes = request.body().and_then(reqwest::Body::as_bytes).map_or(0, <[u8]>::len);
        Self { counter, class, whole_bytes, streamed_bytes }
    }

    /// Leaves out a request that never reached the store.
    pub(super) fn cancel(&mut self) {
        self.counter = TrafficCounter::default();
    }
}

impl Drop for BilledRequest {
    fn drop(&mut self) {
        self.counter.requests(self.class, 1);
        self.counter.uploaded(self.whole_bytes + *self.streamed_bytes.borrow());
    }
}

/// The class of a request, and its key or the prefix that it lists. `None` if it is not for the bucket: the library fetches
/// credentials with the same client.
fn classify(root: &str, request: &Request) -> Option<(RequestClass, String)> {
    let key = key_of(root, request)?;
    Some(match *request.method() {
        Method::GET if key.is_empty() => {
            let prefix = request.url().query_pairs().find(|(name, _)| name == "prefix");
            (RequestClass::Listing, prefix.map(|(_, prefix)| prefix.into_owned()).unwrap_or_default())
        }
        Method::GET | Method::HEAD => (RequestClass::Read, key),
        _ => (RequestClass::Write, key),
    })
}

/// The bucket's name is in the path, perhaps after an endpoint's own folders. In S3 it may be in the host instead.
fn key_of(root: &str, request: &Request) -> Option<String> {
    let (scheme, authority) = root.split_once("://")?;
    let bucket = authority.split('@').next()?;
    let url = request.url();
    let path = Key::from_url_path(url.path()).map_or_else(|_| url.path().to_owned(), String::from);
    let in_slashes = format!("/{path}/");
    let in_path = in_slashes.split_once(&format!("/{bucket}/"));
    let after_bucket = url.host_str()?.strip_prefix(bucket).and_then(|rest| rest.strip_prefix('.'));
    match (in_path, after_bucket) {
        (_, Some(host)) if host.starts_with("s3") => Some(path),
        (Some(("", key)), _) | (Some((_, key)), None) => Some(key.trim_end_matches('/').to_owned()),
        (_, Some(_)) if scheme == "s3" => Some(path),
        // A host of any name can stand for a bucket.
        _ => request.headers().contains_key("x-amz-content-sha256").then_some(path),
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Read, Write};
    use std::net::{TcpListener, TcpStream};
    use std::sync::Arc;

    use object_store::ObjectStoreExt;
    use skein_model::connection::{Connection, HiveFiles, IcebergTarget};
    use skein_model::data_plane::activity::ActivityGauge;
    use skein_model::data_plane::traffic::{StoreCounts, Traffic, TrafficMeter, TrafficPlaces};
    use skein_model::ids::TableName;
    use skein_model::secret::Secret;

    use super::*;
    use crate::files::objects::ObjectStores;

    /// These addresses are only parsed.
    #[test]
    fn a_request_has_its_class_and_key_in_every_style_of_address() {
        use RequestClass::{Listing, Read, Write};
        for (root, method, url, expected) in [
            ("s3://b", "GET", "http://store.example/b/t/day%3D1/b/0", Some((Read, "t/day=1/b/0"))),
            ("s3://b", "HEAD", "http://b.s3.example/b/0", Some((Read, "b/0"))),
            ("s3://b", "GET", "http://b.example/t/b/0", Some((Read, "t/b/0"))),
            ("s3://b", "GET", "http://b.example/b?list-type=2&prefix=t%2F", Some((Listing, "t/"))),
            ("s3://b", "GET", "http://b.s3.example/?list-type=2", Some((Listing, ""))),
            ("s3://b", "POST", "http://store.example/b?delete", Some((Write, ""))),
            ("gs://a-b", "PUT", "http://store.example/a%2Db/t%2F0", Some((Write, "t/0"))),
            ("az://c", "GET", "http://store.example/account/c?comp=list&prefix=t/", Some((Listing, "t/"))),
            ("abfss://c@a.dfs.example", "DELETE", "http://a.blob.example/c/t/0", Some((Write, "t/0"))),
            ("s3://b", "PUT", "http://identity.example/latest/api/token", None),
        ] {
            let request = Request::new(method.parse().unwrap(), url.parse().unwrap());
            assert_eq!(classify(root, &request), expected.map(|(class, key)| (class, key.to_owned())), "{url}");
        }
    }

    fn answer(mut stream: &TcpStream, status: u16, body: &str) {
        let mut input = BufReader::new(stream);
        let head: Vec<String> =
            input.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
        let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")).unwrap_or("0");
        input.read_exact(&mut vec![0; length.parse().unwrap()]).unwrap();
        let head = format!("HTTP/1.1 {status} x\r\nETag: \"1\"\r\nConnection: close");
        write!(stream, "{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
    }

    #[test]
    fn retries_and_background_transfers_count_for_their_connections_on_one_bucket() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for (status, body) in [(503, ""), (200, "old"), (503, ""), (200, ""), (200, "newer"), (200, "old")] {
                answer(&listener.accept().unwrap().0, status, body);
            }
        });
        let options = [
            ("aws_endpoint", endpoint.as_str()),
            ("aws_region", "us-east-1"),
            ("aws_allow_http", "true"),
            ("aws_access_key_id", "tester"),
            ("aws_secret_access_key", "secret"),
        ];
        let storage = options.map(|(name, value)| (name.to_owned(), Secret::new(value))).into();
        let legacy = Connection::HiveFiles(HiveFiles { storage, ..HiveFiles::at("s3://b/hive") });
        let lake = Connection::Iceberg(IcebergTarget::sqlite("/catalog.db", "s3://b/lake"));
        let meter = Arc::new(TrafficMeter::new(TrafficPlaces::new(&legacy, &lake, &TableName::new("db", "t"))));
        let stores = ObjectStores::new(Arc::default(), [&legacy]);
        let read = |location| stores.read(&stores.object(location).unwrap()).unwrap();

        ActivityGauge::metered(Some(meter.clone())).within(|| {
            read("s3://b/hive/0");
            let new = stores.object("s3://b/lake/0").unwrap();
            let upload = async move { Ok(new.store.put(&new.key, "newer".into()).await?) };
            stores.scheduler.start(Box::pin(upload)).unwrap().wait().unwrap();
            read("s3://b/lake/0");
        });
        // This request belongs to no job.
        read("s3://b/hive/0");

        let source = StoreCounts { reads: 2, downloaded_bytes: 3, ..StoreCounts::default() };
        let target = StoreCounts { reads: 1, writes: 2, listings: 0, downloaded_bytes: 5, uploaded_bytes: 10 };
        assert_eq!(meter.take(), Some(Traffic { source, target }));
        assert_eq!(meter.take(), None);
    }
}
