//! Tables that cross the borders of pages: those of a store's answers, of a list of files, and of the footers read at once.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::atomic::{AtomicUsize, Ordering};

use skein_engine_formats::schema::partitions::decode;
use skein_engine_storage::files::{Files, ObjectStores};
use skein_model::connection::Connection;
use skein_model::round::{ContentsRequest, ListRequest, PartitionScope};
use skein_model::secret::Secret;

use super::*;
use crate::seen_files::FILES_AT_ONCE;
use crate::{ConnectionStorage, Source};

#[test]
fn files_of_one_kind_share_a_footer_and_keep_their_own_rows() {
    let warehouse = Warehouse::new(None);
    warehouse.parquet("samples/0", 3);
    warehouse.parquet("samples/1", 5);
    let old = RecordBatch::try_from_iter([("i", Arc::new(Int32Array::from(vec![1])) as ArrayRef)]).unwrap();
    let mut writer =
        ArrowWriter::try_new(File::create(warehouse.path("samples/2")).unwrap(), old.schema(), None).unwrap();
    writer.write(&old).unwrap();
    writer.close().unwrap();
    let count = FILES_AT_ONCE + 10;
    let sample = |number: usize| if number % 1_025 < 2 { 2 } else { number % 2 };
    for number in 0..count {
        let file = warehouse.path(&format!("t/n={}/{number:04}", number / 1_000));
        fs::hard_link(warehouse.path(&format!("samples/{}", sample(number))), file).unwrap();
    }
    let inspection = warehouse.inspect("t");
    assert_eq!(codes(&inspection), []);
    assert!(inspection.files.iter().map(|file| file.rows).eq((0..count).map(|number| Some([3, 5, 1][sample(number)]))));
    for number in 0..count {
        assert_eq!(inspection.absent_columns["s"].contains(number.try_into().unwrap()), sample(number) == 2);
    }
    let notes = inspection.notes.sentences().join("\n").replace(',', "");
    assert!(notes.contains(&format!("10 of {count}")), "{notes}");
}

/// S3's answer to a request for a list.
fn list_answer(keys: &BTreeSet<String>, request: &str) -> String {
    let parameter = |name: &str| {
        let value = request.split(['?', '&', ' ']).find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
        value.map(|value| decode(value).unwrap())
    };
    let prefix = parameter("prefix").unwrap();
    let has_delimiter = parameter("delimiter").is_some();
    let mut after = parameter("continuation-token").or(parameter("start-after")).unwrap_or(prefix.clone());
    let mut objects = String::new();
    let mut folders = String::new();
    for _ in 0..1_000 {
        let Some(rest) = keys.range(format!("{after}\0")..).next().and_then(|key| key.strip_prefix(&prefix)) else {
            return objects + &folders;
        };
        if has_delimiter && let Some((name, _)) = rest.split_once('/') {
            folders += &format!("<CommonPrefixes><Prefix>{prefix}{name}/</Prefix></CommonPrefixes>");
            after = format!("{prefix}{name}/~");
        } else {
            after = format!("{prefix}{rest}");
            let stat = "<Size>9</Size><LastModified>2024-01-01T00:00:00Z</LastModified><ETag>e</ETag>";
            objects += &format!("<Contents><Key>{after}</Key>{stat}</Contents>");
        }
    }
    format!("{objects}{folders}<NextContinuationToken>{after}</NextContinuationToken>")
}

/// A warehouse in a bucket on loopback that can only be listed.
fn in_store(keys: BTreeSet<String>, requests: Arc<AtomicUsize>) -> (Source, Files) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map(Result::unwrap) {
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            requests.fetch_add(1, Ordering::Relaxed);
            let body = format!("<ListBucketResult>{}</ListBucketResult>", list_answer(&keys, &head[0]));
            write!(stream, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len())
                .unwrap();
        }
    });
    let options = [
        ("aws_endpoint", endpoint.as_str()),
        ("aws_allow_http", "true"),
        ("aws_region", "us-east-1"),
        ("aws_access_key_id", "a"),
        ("aws_secret_access_key", "b"),
    ];
    let storage = options.map(|(name, value)| (name.to_owned(), Secret::new(value))).into();
    let config = HiveFiles { storage, ..HiveFiles::at("s3://bucket/w") };
    let stores = ObjectStores::new(Arc::default(), [&Connection::HiveFiles(config.clone())]);
    let files = Files::with_objects(Arc::default(), Arc::new(stores));
    (Source::Hive(HiveSource::new("legacy".into(), config, files.clone())), files)
}

#[test]
fn a_store_lists_every_file_once_and_only_the_names_of_skipped_partitions() {
    let paths: BTreeSet<String> = (0..15_000).map(|number| format!("n=%25{}/f{number}", number / 50)).collect();
    let requests = Arc::new(AtomicUsize::new(0));
    let (source, files) =
        in_store(paths.iter().map(|path| format!("w/d.db/t/{path}")).collect(), Arc::clone(&requests));
    let all = ListRequest::all("legacy".into(), TableName::new("d", "t"), Default::default());

    let wanted = ["%7", "%298", "%299"].map(|value| vec![Some(value.to_owned())]);
    let few =
        source.list_partitions(&ListRequest { scope: PartitionScope::Only(wanted.into()), ..all.clone() }).unwrap();
    assert_eq!((few.files.len(), few.skipped.len()), (150, 297));
    assert!(requests.load(Ordering::Relaxed) <= 7, "{requests:?}");

    let listed = source.list_partitions(&all).unwrap().files;
    assert!(listed.iter().map(|file| file.path).eq(paths));

    let request = ContentsRequest {
        connection: all.connection,
        dataset: all.dataset,
        location: "s3://bucket/w/d.db/t".to_owned(),
        folders: Vec::new(),
        is_opaque: false,
        listing: None,
    };
    let contents = source.contents(&ConnectionStorage { files, hadoop: Default::default() }, &request).unwrap();
    assert!(
        contents.files.iter().map(|file| (file.id, file.path)).eq(listed.iter().map(|file| (file.id(), file.path)))
    );
}

#[test]
fn an_inspection_lists_a_store_again_only_if_the_listing_took_several_answers() {
    for (objects, is_listed_again) in [(10, false), (1_500, true)] {
        let requests = Arc::new(AtomicUsize::new(0));
        // Marks of jobs are never opened, and this store can only be listed.
        let keys = (0..objects).map(|number| format!("w/d.db/t/n={number}/_SUCCESS")).collect();
        let (source, _) = in_store(keys, Arc::clone(&requests));
        let name = TableName::new("d", "t");
        let all = ListRequest::all("legacy".into(), name.clone(), Default::default());
        let listing = source.list_partitions(&ListRequest { is_inspected_next: true, ..all }).unwrap();
        let count = |observation| {
            requests.store(0, Ordering::Relaxed);
            let reading = skein_model::source::ReadOptions { observation, ..Default::default() };
            source.inspect(&name, TargetState::default(), (&PartitionScope::All, &reading)).unwrap();
            requests.load(Ordering::Relaxed)
        };
        let (after_listing, alone) = (count(listing.observation), count(None));
        assert!(alone > 0);
        assert_eq!(after_listing, if is_listed_again { alone } else { 0 }, "{objects} objects");
    }
}
