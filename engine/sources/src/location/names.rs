//! The meaning of the names of files and folders that no Hive has laid out.

use skein_model::glob::wildcard;

/// The folder in which a Delta table keeps its log.
pub(crate) const LOG_FOLDER: &str = "_delta_log";

const COMPRESSIONS: [&str; 8] = ["gz", "gzip", "bz2", "zst", "zstd", "snappy", "lz4", "deflate"];
const FORMATS: [&str; 10] = ["parquet", "parq", "pq", "orc", "avro", "csv", "tsv", "json", "jsonl", "ndjson"];
const MONTHS: &str = "january february march april may june july august september october november december";
const DOCUMENTS: [&str; 32] = [
    "md", "rst", "pdf", "html", "htm", "doc", "docx", "png", "jpg", "jpeg", "gif", "svg", "yaml", "yml", "toml", "sql",
    "hql", "py", "ipynb", "sh", "r", "rmd", "qmd", "jl", "js", "java", "scala", "sas", "md5", "sha1", "sha256",
    "checksum",
];

/// The name as every catalog takes it.
pub(crate) fn plain(name: &str) -> String {
    name.to_lowercase().replace(|c: char| !c.is_alphanumeric() && c != '-', "_")
}

fn without_ending<'a>(name: &'a str, endings: &[&str]) -> Option<&'a str> {
    let (stem, ending) = name.rsplit_once('.')?;
    endings.iter().any(|known| known.eq_ignore_ascii_case(ending)).then_some(stem)
}

/// A file's name or path without the ending of its compression, if it has one.
pub(crate) fn without_compression(name: &str) -> &str {
    without_ending(name, &COMPRESSIONS).unwrap_or(name)
}

/// The name or path of the file that an editor would back up under this one.
pub(crate) fn original_of_backup(name: &str) -> Option<&str> {
    name.strip_suffix('~').or_else(|| without_ending(name, &["bak", "orig", "old"]))
}

/// Whether Windows Explorer writes a file of this name, and hides it.
pub(crate) fn is_of_explorer(name: &str) -> bool {
    name.eq_ignore_ascii_case("Thumbs.db") || name.eq_ignore_ascii_case("desktop.ini")
}

/// A data file's name without the endings of its format and compression. None if it has no format's ending. Published tables
/// have their names by this rule, so the list of formats must not grow.
pub(crate) fn data_stem(name: &str) -> Option<&str> {
    let stem = without_ending(without_compression(name), &FORMATS)?;
    Some(without_compression(stem))
}

/// Whether a file is documentation, code, a checksum or Windows Explorer's.
pub(crate) fn is_document(name: &str) -> bool {
    let stem = without_ending(name, &["txt"]).unwrap_or(name).to_lowercase();
    ["readme", "license", "licence", "notice"].contains(&stem.as_str())
        || without_ending(name, &DOCUMENTS).is_some()
        || is_of_explorer(name)
}

/// Whether a file is hidden, and named as data. `._NAME` holds the attributes that macOS keeps for `NAME`.
pub(crate) fn is_hidden_data(name: &str) -> bool {
    name.starts_with(['.', '_']) && !name.starts_with("._") && data_stem(name).is_some()
}

/// Whether a folder is named by a number or a date, as partitions are and tables are not.
pub(crate) fn is_value(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_digit()) && name.chars().all(|c| c.is_ascii_digit() || "-_".contains(c))
}

/// Whether a folder has a name under which Firehose stores the records that it could not deliver.
pub(crate) fn is_firehose_failures(name: &str) -> bool {
    ["processing-failed", "format-conversion-failed", "decompression-failed"].contains(&name)
}

/// Whether one of the `patterns` leaves out the entry at this `path` within a table. A pattern with `/` is matched against the path
/// and its folders, and any other against each name in it.
pub(crate) fn is_excluded(patterns: &[String], path: &str) -> bool {
    patterns.iter().any(|pattern| {
        let pattern: Vec<char> =
            pattern.trim_start_matches("./").trim_end_matches('/').to_lowercase().chars().collect();
        if pattern.contains(&'/') {
            let folders = path.match_indices('/').map(|(slash, _)| &path[..slash]);
            folders.chain([path]).any(|part| wildcard(&pattern, part))
        } else {
            path.split('/').any(|name| !name.is_empty() && wildcard(&pattern, name))
        }
    })
}

/// The stem of any file's name, and its ending apart from that of a compression. The ending may be empty.
pub(crate) fn stem_and_ending(name: &str) -> (&str, &str) {
    let name = without_compression(name);
    let is_ending = |ending: &str| ending.starts_with(char::is_alphabetic) && ending.chars().all(char::is_alphanumeric);
    match name.rsplit_once('.') {
        Some((stem, ending)) if is_ending(ending) => (without_compression(stem), ending),
        _ => (name, ""),
    }
}

/// The `text` in lower case, with the name of each month replaced by a word that is made from its number.
fn with_months_as(text: &str, word: impl Fn(usize) -> String) -> String {
    let characters: Vec<char> = text.chars().collect();
    let is_same_word = |one: &char, next: &char| {
        one.is_alphabetic() == next.is_alphabetic() && !(one.is_lowercase() && next.is_uppercase())
    };
    let mut replaced = String::new();
    for run in characters.chunk_by(is_same_word) {
        let run = String::from_iter(run).to_lowercase();
        match MONTHS.split(' ').position(|month| month == run || month[..3] == run) {
            Some(index) => replaced += &word(index + 1),
            None => replaced += &run,
        }
    }
    replaced
}

/// The `text` with `-01-` for January, and so on.
pub(crate) fn with_month_numbers(text: &str) -> String {
    with_months_as(text, |number| format!("-{number:02}-"))
}

/// Whether a job has named the file, as in `part-0`, Trino's `20240131_101500_00001_abcde_…`, or a long random word.
fn is_generated(name: &str) -> bool {
    let (stem, _) = stem_and_ending(name);
    let words = || stem.split(|c: char| !c.is_alphanumeric());
    let is_part = stem.split(|c: char| !c.is_alphabetic()).next() == Some("part") && stem != "part";
    let is_of_query = stem.starts_with(|c: char| c.is_ascii_digit()) && words().take(4).map(str::len).eq([8, 6, 5, 5]);
    let numbers = |word: &str| word.split(char::is_alphabetic).filter(|digits| !digits.is_empty()).count();
    is_part || is_of_query || words().any(|word| word.len() >= 24 && numbers(word) >= 2)
}

/// The letters that the files of one series share, such as `sales_1.csv` and `sales_2.txt`, or `jan.csv` and `feb.csv`. None for
/// a name that a job has generated.
pub(crate) fn series(name: &str) -> Option<String> {
    let stem = with_months_as(stem_and_ending(name).0, |_| "month".to_owned());
    let is_id = |word: &&str| word.len() >= 4 && word.chars().all(|c| c.is_ascii_hexdigit());
    let words = stem.split(|c: char| !c.is_alphanumeric()).filter(|word| !is_id(word));
    let letters: String = words.flat_map(str::chars).filter(|c| c.is_alphabetic()).collect();
    (!letters.is_empty() && !is_generated(name)).then_some(letters)
}

/// The date in a file's name, as the digits of its year and of up to two further parts, or only of a month that it names. None for
/// a name that a job has generated: its numbers count parts, or tell when it was written.
pub(crate) fn date(name: &str) -> Option<String> {
    let is_id = |word: &str| {
        word.len() >= 8 && word.chars().all(|c| c.is_ascii_hexdigit()) && word.contains(char::is_alphabetic)
    };
    if is_generated(name) || name.split(|c: char| !c.is_alphanumeric()).any(is_id) {
        return None;
    }
    let (written, _) = stem_and_ending(name);
    let stem = with_month_numbers(written);
    let is_date = |digits: &&str| {
        let part = |range: std::ops::Range<usize>| digits.get(range).and_then(|part| part.parse::<u32>().ok());
        matches!(digits.len(), 4 | 6 | 8)
            && part(0..4).is_some_and(|year| (1800..2100).contains(&year))
            && part(4..6).is_none_or(|month| (1..=12).contains(&month))
            && part(6..8).is_none_or(|day| (1..=31).contains(&day))
    };
    let numbers: Vec<&str> = stem.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).collect();
    let Some(year) = numbers.iter().position(is_date) else {
        let words = with_month_numbers(&written.replace(|c: char| !c.is_alphabetic(), " "));
        return words.split('-').nth(1).map(str::to_owned);
    };
    if numbers[year].len() > 4 {
        return Some(numbers[year].to_owned());
    }
    // The month and the day may stand before or after the year.
    let is_short = |digits: &&&str| digits.len() <= 2;
    let before = numbers[..year].iter().rev().take_while(is_short).take(2);
    let after = numbers[year + 1..].iter().take_while(is_short).take(2);
    Some(before.chain([&numbers[year]]).chain(after).copied().collect::<Vec<_>>().join("-"))
}

#[cfg(test)]
mod tests {
    use skein_model::random::Random;

    use super::*;

    #[test]
    fn a_pattern_matches_a_name_at_any_depth_or_a_path_from_the_table() {
        for (pattern, path, expected) in [
            ("*.log", "dt=1/Run.LOG", true),
            ("*.log", "dt=1/a.log.csv", false),
            ("old/", "dt=1/old/a.csv", true),
            ("old", "older/a.csv", false),
            ("dt=1/*.json", "dt=1/a.json", true),
            ("./dt=1/old", "dt=1/old/a.json", true),
            ("dt=1/old", "x/dt=1/old/a.json", false),
            ("", "/absolute/a.csv", false),
        ] {
            assert_eq!(is_excluded(&[pattern.to_owned()], path), expected, "{pattern} {path}");
        }
    }

    #[test]
    fn a_capital_letter_may_begin_the_name_of_a_month() {
        let dates = ["SalesJan2024.csv", "SalesFeb.csv", "SalesMarket.csv"].map(date);
        assert_eq!(dates, [Some("01-2024".to_owned()), Some("02".to_owned()), None]);
    }

    #[test]
    fn a_drawn_name_means_the_same_with_every_ending() {
        let words = ["sales", "jan", "May", "é", "2024", "01", "part", "_", "-", "5b1c77aa"];
        let mut random = Random(112);
        for _ in 0..5_000 {
            let stem: String = (0..=random.below(5)).map(|_| random.pick(&words)).collect();
            let as_csv = format!("{stem}.csv");
            for ending in ["", ".txt", ".tbl.gz", ".snappy.parquet", ".dat.zst"] {
                let name = format!("{stem}{ending}");
                assert_eq!((series(&name), date(&name)), (series(&as_csv), date(&as_csv)), "{name}");
                assert!(is_excluded(&[format!("{stem}*")], &name), "{name}");
            }
        }
    }

    #[test]
    fn a_date_is_told_from_the_numbers_of_a_job() {
        for (name, expected) in [
            ("2023-totals.csv", Some("2023")),
            ("sales_2024-03_0001.parquet", Some("2024-03")),
            ("31.01.2024.csv.gz", Some("01-31-2024")),
            ("trips20240131.json", Some("20240131")),
            ("year2023.txt", Some("2023")),
            ("access.log.2024-01-31.gz", Some("2024-01-31")),
            ("sales_Jan2024.psv", Some("01-2024")),
            ("jan.csv", Some("01")),
            ("sales-February_3.csv", Some("02")),
            ("market.csv", None),
            ("000000_0", None),
            ("part-2023-c000.csv", None),
            ("000000002024.json", None),
            ("5b1c77aa-2024-4c1d.parquet", None),
            ("20240131_101500_00001_abcde", None),
        ] {
            assert_eq!(date(name).as_deref(), expected, "{name}");
        }
    }
}
