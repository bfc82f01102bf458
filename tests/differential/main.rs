//! Hive's own classes judge Skein's readers: both read the same random tables, and must show the same values.
//!
//! Some thousand rows of each format by default. `differential/run` tries millions, and `differential/README.md` says how to
//! read what it finds.

mod arrow_writer;
mod blocks;
mod findings;
mod functions;
mod generators;
mod hive;
mod lines;
mod partitions;
mod site;
mod skein;
mod table;
mod values;

use std::sync::{LazyLock, Mutex, PoisonError};

use skein_model::random::Random;

use arrow_writer::ArrowWriter;
use findings::Findings;
use generators::files::{self, Made};
use generators::text::{self, Text};
use generators::{json, records, serdes};
use hive::{Hive, VERSIONS};
use site::Site;

/// Rows of each kind of text unless somebody wants more.
const ROWS: u64 = 5_000;
/// Rows of each format of files, which are written first.
const ROWS_OF_FILES: u64 = 2_400;

fn wanted<T: std::str::FromStr>(name: &str, usual: T) -> T {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(usual)
}

/// Java starts slowly, so that all tests share it. It ends with this process, whose end closes its input.
static SITE: LazyLock<Mutex<Site>> = LazyLock::new(|| site_in("UTC"));

fn site_in(zone: &str) -> Mutex<Site> {
    Mutex::new(Site::new(VERSIONS.into_iter().map(|version| Hive::start(version, zone)).collect()))
}

/// Compares the tables that `one` makes and reads, until enough rows were compared. It tells how many it tried. Hive's versions take
/// turns as the judge.
fn compare(
    site: &Mutex<Site>,
    seed: u64,
    rows: u64,
    mut one: impl FnMut(&mut Findings, &mut Site, &mut Random) -> usize,
) {
    let seed = wanted("SKEIN_DIFFERENTIAL_SEED", seed);
    let rows = wanted("SKEIN_DIFFERENTIAL_ROWS", skein_tests::sized(rows / 3, rows));
    let mut site = site.lock().unwrap_or_else(PoisonError::into_inner);
    let (mut findings, mut tried) = (Findings::default(), 0);
    for number in 0.. {
        site.judge = number % VERSIONS.len();
        tried += one(&mut findings, &mut site, &mut Random((seed << 32) | number as u64)) as u64;
        if findings.rows >= rows || tried >= 3 * rows {
            break;
        }
    }
    drop(site);
    let report = findings.report();
    eprintln!("{report}");
    assert!(findings.agree(), "Hive shows other values: see above");
    assert!(findings.refused_percent() <= 2.0, "Hive reads more than 2 % of the rows that Skein refuses: see above");
    assert!(findings.rows > tried / 4, "so many refusals prove nothing: see above");
}

fn compare_lines(seed: u64, generator: fn(&mut Random) -> Text) {
    compare(&SITE, seed, ROWS, |findings, site, random| {
        let text = generator(random);
        lines::compare(findings, site, &text);
        text.lines.len()
    });
}

fn compare_files(seed: u64, generator: fn(&mut Random) -> Made) {
    compare_files_at(&SITE, seed, generator);
}

fn compare_files_at(site: &Mutex<Site>, seed: u64, mut generator: impl FnMut(&mut Random) -> Made) {
    let mut arrow = ArrowWriter::start();
    compare(site, seed, ROWS_OF_FILES, |findings, site, random| {
        let made = generator(random);
        blocks::compare(findings, site, &mut arrow, &made);
        made.rows.len()
    });
}

#[test]
fn lazy_simple_serde_shows_what_skein_reads() {
    compare_lines(1, text::lazy);
}

#[test]
fn open_csv_serde_shows_what_skein_reads() {
    compare_lines(2, text::csv);
}

#[test]
fn json_serde_shows_what_skein_reads() {
    compare_lines(3, json::json);
}

#[test]
fn regex_serde_shows_what_skein_reads() {
    compare_lines(12, serdes::regex);
}

#[test]
fn multi_delimit_serde_shows_what_skein_reads() {
    compare(&SITE, 13, ROWS_OF_FILES, |findings, site, random| {
        // Before Hive 4 the class is in another jar, and Maven has none of 2.3.10.
        site.judge = 2;
        let text = serdes::long_separators(random);
        lines::compare(findings, site, &text);
        text.lines.len()
    });
}

#[test]
fn timestamp_formats_show_what_skein_reads() {
    compare_lines(14, serdes::own_timestamps);
}

#[test]
fn other_encodings_show_what_skein_reads() {
    compare_lines(15, serdes::encoded);
}

#[test]
fn altered_tables_show_what_skein_reads() {
    compare_files(16, files::altered);
}

#[test]
fn partitions_with_properties_of_their_own_show_what_skein_reads() {
    compare(&SITE, 7, ROWS_OF_FILES, |findings, site, random| {
        partitions::compare(findings, site, partitions::parted(random))
    });
}

#[test]
fn parquet_files_show_what_skein_reads() {
    compare_files(4, files::parquet);
}

#[test]
fn orc_files_show_what_skein_reads() {
    compare_files(5, files::orc);
}

#[test]
fn avro_files_show_what_skein_reads() {
    compare_files(6, files::avro);
}

#[test]
fn containers_that_hive_wrote_show_what_skein_reads() {
    let mut kinds = records::kinds().cycle();
    compare_files_at(&SITE, 8, |random| records::written(random, kinds.next().expect("a cycle has no end")));
}

#[test]
fn containers_of_odd_text_show_what_skein_reads() {
    let mut serdes = records::TEXT_SERDES.into_iter().cycle();
    compare(&SITE, 9, records::ROWS_OF_TEXT, |findings, site, random| {
        let text = records::of_text(random, serdes.next().expect("a cycle has no end"));
        lines::compare(findings, site, &text);
        text.lines.len()
    });
}

#[test]
fn containers_of_times_outside_utc_show_what_skein_reads() {
    let site = site_in(&wanted("SKEIN_DIFFERENTIAL_ZONE", "America/New_York".to_owned()));
    compare_files_at(&site, 10, records::of_times);
}

#[test]
fn containers_beside_text_in_one_table_show_what_skein_reads() {
    compare(&SITE, 11, records::ROWS_OF_TEXT, |findings, site, random| {
        partitions::compare(findings, site, partitions::in_containers(random))
    });
}

#[test]
fn functions_give_what_hive_s_own_classes_give() {
    let rows = wanted("SKEIN_DIFFERENTIAL_ROWS", skein_tests::sized(400, 5_000));
    let mut random = Random(wanted("SKEIN_DIFFERENTIAL_SEED", 17));
    let differences =
        functions::compare(&mut SITE.lock().unwrap_or_else(PoisonError::into_inner).hives[1..], rows, &mut random);
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
