//! The meaning of the names of files and folders that no Hive has laid out.

/// The folder in which a Delta table keeps its log.
pub(crate) const LOG_FOLDER: &str = "_delta_log";

const COMPRESSIONS: [&str; 8] = ["gz", "gzip", "bz2", "zst", "zstd", "snappy", "lz4", "deflate"];
const FORMATS: [&str; 10] = ["parquet", "parq", "pq", "orc", "avro", "csv", "tsv", "json", "jsonl", "ndjson"];
const DOCUMENTS: [&str; 28] = [
    "md", "rst", "pdf", "html", "htm", "doc", "docx", "png", "jpg", "jpeg", "gif", "svg", "yaml", "yml", "toml", "sql",
    "hql", "py", "ipynb", "sh", "r", "rmd", "qmd", "jl", "js", "java", "scala", "sas",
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

/// A data file's name without the endings of its format and compression. None if it has no format's ending.
pub(crate) fn data_stem(name: &str) -> Option<&str> {
    let stem = without_ending(without_compression(name), &FORMATS)?;
    Some(without_compression(stem))
}

/// Whether a file is documentation or code.
pub(crate) fn is_document(name: &str) -> bool {
    let stem = without_ending(name, &["txt"]).unwrap_or(name).to_lowercase();
    ["readme", "license", "licence", "notice"].contains(&stem.as_str()) || without_ending(name, &DOCUMENTS).is_some()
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

/// The letters that the files of one series share. None for a name that a job has generated.
pub(super) fn series(stem: &str) -> Option<String> {
    let is_id = |word: &&str| word.len() >= 4 && word.chars().all(|c| c.is_ascii_hexdigit());
    let words = stem.split(|c: char| !c.is_alphanumeric()).filter(|word| !is_id(word));
    let letters: String = words.flat_map(str::chars).filter(|c| c.is_alphabetic()).collect();
    let is_part = stem.split(|c: char| !c.is_alphabetic()).next() == Some("part") && stem != "part";
    (!letters.is_empty() && !is_part).then(|| letters.to_lowercase())
}

/// The date in a data file's name, as the digits of its year and of up to two further parts. None for a name that a job has
/// generated: its numbers count parts, or tell when it was written.
pub(crate) fn date(name: &str) -> Option<String> {
    let stem = data_stem(name)?;
    let is_id = |word: &str| {
        word.len() >= 8 && word.chars().all(|c| c.is_ascii_hexdigit()) && word.contains(char::is_alphabetic)
    };
    let is_part = stem.split(|c: char| !c.is_alphabetic()).next() == Some("part");
    if is_part || stem.split(|c: char| !c.is_alphanumeric()).any(is_id) {
        return None;
    }
    let is_date = |digits: &&str| {
        let part = |range: std::ops::Range<usize>| digits.get(range).and_then(|part| part.parse::<u32>().ok());
        matches!(digits.len(), 4 | 6 | 8)
            && part(0..4).is_some_and(|year| (1800..2100).contains(&year))
            && part(4..6).is_none_or(|month| (1..=12).contains(&month))
            && part(6..8).is_none_or(|day| (1..=31).contains(&day))
    };
    let numbers: Vec<&str> = stem.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()).collect();
    let year = numbers.iter().position(is_date)?;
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
    use super::*;

    #[test]
    fn a_date_is_told_from_the_numbers_of_a_job() {
        for (name, expected) in [
            ("2023-totals.csv", Some("2023")),
            ("sales_2024-03_0001.parquet", Some("2024-03")),
            ("31.01.2024.csv.gz", Some("01-31-2024")),
            ("trips20240131.json", Some("20240131")),
            ("part-2023-c000.csv", None),
            ("000000002024.json", None),
            ("5b1c77aa-2024-4c1d.parquet", None),
            ("20240131_101500_00001_abcde", None),
        ] {
            assert_eq!(date(name).as_deref(), expected, "{name}");
        }
    }
}
