//! What the SerDes of text read of a table's properties.
//!
//! In: properties, columns. Out: the readers' settings, or the property that is not supported and would change values.
//! Not here: reading text (`text`).

use skein_engine_formats::kind::LineSerde;
use skein_engine_formats::schema::charsets;
use skein_model::connection::HiveVersion;
use skein_model::source::{
    JsonLinesFormat, LineReader, LinesFormat, OpenCsvFormat, OpenXOptions, RegexOptions, SourceFormat, TextEncoding,
    TextFormat, TimestampFormats,
};
use skein_model::time::zone::Zone;
use skein_model::types::DataType;

use super::Properties;

/// Levels of separators, unless a property says otherwise.
const LEVELS: usize = 8;
/// With more of them.
const MORE_LEVELS: usize = 24;
/// Longest footer that Hive skips (`hive.file.max.footer`).
const MOST_FOOTER_LINES: u32 = 100;
/// The SerDe's escape character that means its default.
const DEFAULT_ESCAPE: u8 = b'"';

/// The settings of LazySimpleSerDe in a version of Hive; an error names a property that is not supported and its value.
pub(crate) fn text_format(properties: &Properties, version: HiveVersion) -> Result<TextFormat, String> {
    let get = |name: &str| properties.get(name).map(String::as_str);
    let byte = |text: Option<&str>, default: u8| text.filter(|text| !text.is_empty()).map_or(default, one_byte);
    let is_on = |name: &str| get(name).is_some_and(is_true);
    refuse_unplain_lines(properties)?;
    // Hive 3 mended the name, and knows the old one no more.
    let collection = match version {
        HiveVersion::V2 => get("colelction.delim"),
        HiveVersion::V3 | HiveVersion::V4 => get("collection.delim"),
        HiveVersion::Any => get("colelction.delim").or(get("collection.delim")),
    };
    let separators = [
        byte(get("field.delim").or(get("serialization.format")), 1),
        byte(collection, 2),
        byte(get("mapkey.delim"), 3),
    ];
    // The deeper ones are control characters that text hardly has, then all bytes that are no characters.
    let deeper = (4..=8).chain([11]).chain(14..=26).chain(28..=31).chain(128..=255);
    let levels = if is_on("hive.serialization.extend.additional.nesting.levels") {
        usize::MAX
    } else if is_on("hive.serialization.extend.nesting.levels") {
        MORE_LEVELS
    } else {
        LEVELS
    };
    Ok(TextFormat {
        separators: separators.into_iter().chain(deeper).take(levels).collect(),
        escape: get("escape.delim").map(|text| byte(Some(text), b'\\')),
        null_text: get("serialization.null.format").unwrap_or("\\N").to_owned(),
        skip_header_lines: skip_header_lines(properties)?,
        skip_footer_lines: skip_footer_lines(properties)?,
        last_column_takes_rest: is_on("serialization.last.column.takes.rest"),
        encoding: encoding(get("serialization.encoding"))?,
        ..TextFormat::default()
    })
}

/// The settings of a less common SerDe of lines, without the zone; an error names a property that is not supported.
pub(crate) fn line_serde_format(
    serde: LineSerde,
    properties: &Properties,
    version: HiveVersion,
) -> Result<SourceFormat, String> {
    let is_on = |name: &str| properties.get(name).is_some_and(|value| is_true(value));
    let required = |name: &str| {
        properties
            .get(name)
            .filter(|value| !value.is_empty())
            .cloned()
            .ok_or_else(|| format!("{name} is missing, at which Hive fails"))
    };
    let (reader, encoding) = match serde {
        LineSerde::MultiDelimit => {
            let format = text_format(properties, version)?;
            return Ok(SourceFormat::Text(TextFormat { delimiter: Some(required("field.delim")?), ..format }));
        }
        LineSerde::Regex => {
            let options = RegexOptions {
                pattern: required("input.regex")?,
                case_insensitive: is_on("input.regex.case.insensitive"),
            };
            (LineReader::Regex(options), encoding_since_hive_4(properties, version)?)
        }
        LineSerde::OpenX => {
            let case_insensitive = !properties.contains_key("case.insensitive") || is_on("case.insensitive");
            let mapping = |(name, key): (&String, &String)| {
                Some((
                    name.strip_prefix("mapping.")?.to_owned(),
                    if case_insensitive { key.to_lowercase() } else { key.clone() },
                ))
            };
            let options = OpenXOptions {
                ignore_malformed: is_on("ignore.malformed.json"),
                null_for_invalid: is_on("use.null.for.invalid.data"),
                case_insensitive,
                dots_in_keys: is_on("dots.in.keys"),
                mappings: properties.iter().filter_map(mapping).collect(),
            };
            (LineReader::OpenX(options), TextEncoding::Utf8)
        }
        LineSerde::Spark => return Err("Spark's readers have options, and no properties".to_owned()),
    };
    refuse_unplain_lines(properties)?;
    let (skip_header_lines, skip_footer_lines) = (skip_header_lines(properties)?, skip_footer_lines(properties)?);
    Ok(SourceFormat::Lines(LinesFormat {
        reader,
        skip_header_lines,
        skip_footer_lines,
        encoding,
        hive_version: version,
        writer_time_zone: None,
    }))
}

/// The forms of `timestamp.formats`, if the table has any.
pub(crate) fn timestamp_formats(
    properties: &Properties,
    version: HiveVersion,
    zone: Option<Zone>,
) -> Result<Option<TimestampFormats>, String> {
    let Some(list) = properties.get("timestamp.formats").filter(|list| !list.is_empty()) else { return Ok(None) };
    let mut formats = TimestampFormats { zone, ..TimestampFormats::default() };
    // `Y` is the year before Hive 4, whose library takes it for the year of a week.
    let list = if version == HiveVersion::V4 { list.clone() } else { list.replace("YYYY", "yyyy") };
    // A backslash keeps a comma within its pattern.
    for form in list.replace("\\,", "\0").split(',').map(|form| form.replace('\0', ",")) {
        if form.eq_ignore_ascii_case("millis") {
            formats.millis = true;
        } else {
            formats.patterns.push(form.parse().map_err(|why| format!("timestamp.formats: {why}"))?);
        }
    }
    Ok(Some(formats))
}

/// The encoding of a SerDe that ignored the property before Hive 4.
fn encoding_since_hive_4(properties: &Properties, version: HiveVersion) -> Result<TextEncoding, String> {
    let name =
        properties.get("serialization.encoding").filter(|_| !matches!(version, HiveVersion::V2 | HiveVersion::V3));
    encoding(name.map(String::as_str))
}

/// The settings of OpenCSVSerde; an error names a property that is not supported and its value.
pub(crate) fn open_csv_format(properties: &Properties, version: HiveVersion) -> Result<OpenCsvFormat, String> {
    let usual = OpenCsvFormat::default();
    let character = |name: &str, default: u8| match properties.get(name).map(String::as_bytes) {
        None | Some([]) => Ok(default),
        // As in Hive, the first character counts.
        Some([byte, ..]) if byte.is_ascii() => Ok(*byte),
        Some(_) => Err(format!("{name}={:?} is not supported: separators are single bytes", properties[name])),
    };
    let escape = character("escapeChar", DEFAULT_ESCAPE)?;
    let format = OpenCsvFormat {
        separator: character("separatorChar", usual.separator)?,
        quote: character("quoteChar", usual.quote)?,
        // Whatever the quote is: this one character is never the escape.
        escape: if escape == DEFAULT_ESCAPE { usual.escape } else { escape },
        skip_header_lines: skip_header_lines(properties)?,
        skip_footer_lines: skip_footer_lines(properties)?,
        encoding: encoding_since_hive_4(properties, version)?,
    };
    let OpenCsvFormat { separator, quote, escape, .. } = format;
    let same = |one: u8, other: u8| one == other && one != 0;
    if separator == 0 || same(separator, quote) || same(separator, escape) || same(quote, escape) {
        let shown = [separator, quote, escape].map(char::from);
        return Err(format!(
            "separatorChar, quoteChar and escapeChar are {shown:?}: where two are the same, Hive fails"
        ));
    }
    refuse_unplain_lines(properties)?;
    Ok(format)
}

/// The settings of JsonSerDe; an error names a property that is not supported and its value.
pub(crate) fn json_lines_format(properties: &Properties) -> Result<JsonLinesFormat, String> {
    refuse_unplain_lines(properties)?;
    let odd = properties.iter().find(|(key, value)| {
        let on = is_true(value);
        match key.as_str() {
            "ignore.malformed.json" | "dots.in.keys" | "use.null.for.invalid.data" => on,
            "case.insensitive" | "json.stringify.complex.fields" => !on,
            key => key.starts_with("mapping."),
        }
    });
    if let Some((key, value)) = odd {
        return Err(format!("{key}={value:?} is not supported"));
    }
    Ok(JsonLinesFormat {
        skip_header_lines: skip_header_lines(properties)?,
        skip_footer_lines: skip_footer_lines(properties)?,
        null_empty_lines: properties.get("text.null.empty.line").is_some_and(|value| is_true(value)),
        ..JsonLinesFormat::default()
    })
}

/// Refuses by name what would change values of types that the table has.
pub(crate) fn check_types<'a>(
    properties: &Properties,
    types: impl Iterator<Item = &'a DataType> + Clone,
) -> Result<(), String> {
    let has = |wanted: fn(&DataType) -> bool| types.clone().any(|data_type| data_type.contains(&wanted));
    if has(|data_type| *data_type == DataType::Boolean) {
        refused(properties, "hive.lazysimple.extended_boolean_literal", &|value| !is_true(value))?;
    }
    Ok(())
}

/// Refuses columns that are nested deeper than the SerDe has separators.
pub(crate) fn check_depth<'a>(
    format: &TextFormat,
    mut types: impl Iterator<Item = &'a DataType>,
) -> Result<(), String> {
    let levels = format.separators.len();
    match types.find(|data_type| 1 + separators(data_type) > levels) {
        Some(deep) => Err(format!(
            "{deep} is nested deeper than its SerDe has separators ({levels}); Hive reads it with \
             hive.serialization.extend.nesting.levels=true"
        )),
        None => Ok(()),
    }
}

/// Levels of separators within a value.
fn separators(data_type: &DataType) -> usize {
    match data_type {
        DataType::Array(element) => 1 + separators(element),
        DataType::Map(key, value) => 2 + separators(key).max(separators(value)),
        DataType::Struct(fields) => 1 + fields.iter().map(|field| separators(&field.data_type)).max().unwrap_or(0),
        _ => 0,
    }
}

fn encoding(name: Option<&str>) -> Result<TextEncoding, String> {
    let Some(name) = name else { return Ok(TextEncoding::Utf8) };
    charsets::named(name).ok_or_else(|| format!("serialization.encoding={name:?} is not supported"))
}

fn skip_header_lines(properties: &Properties) -> Result<u32, String> {
    lines(properties, "skip.header.line.count")
}

fn skip_footer_lines(properties: &Properties) -> Result<u32, String> {
    let lines = lines(properties, "skip.footer.line.count")?;
    if lines > MOST_FOOTER_LINES {
        return Err(format!("skip.footer.line.count={lines} is not supported: Hive skips {MOST_FOOTER_LINES} at most"));
    }
    Ok(lines)
}

/// A number of lines; as in Hive, a negative one is none.
fn lines(properties: &Properties, name: &str) -> Result<u32, String> {
    let text = properties.get(name).map_or("0", |text| text.trim());
    let lines: i32 = text.parse().map_err(|_| format!("{name}={text:?} is not a number"))?;
    Ok(u32::try_from(lines).unwrap_or(0))
}

pub(crate) fn is_true(text: &str) -> bool {
    text.eq_ignore_ascii_case("true")
}

/// How all text is cut into lines: by line ends, and not otherwise.
fn refuse_unplain_lines(properties: &Properties) -> Result<(), String> {
    let line_feed = |value: &str| matches!(value, "\n" | "\\n" | "10" | "");
    refused(properties, "line.delim", &line_feed)?;
    refused(properties, "textinputformat.record.delimiter", &line_feed)
}

fn refused(properties: &Properties, name: &str, fine: &dyn Fn(&str) -> bool) -> Result<(), String> {
    match properties.get(name) {
        Some(value) if !fine(value) => Err(format!("{name}={value:?} is not supported")),
        _ => Ok(()),
    }
}

/// A separator as Hive reads it: a number from -128 to 127, else the lowest byte of the text's first character.
fn one_byte(text: &str) -> u8 {
    if let Ok(number) = text.parse::<i8>() {
        return number.to_ne_bytes()[0];
    }
    let [low, _] = text.encode_utf16().next().unwrap_or_default().to_le_bytes();
    low
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::description::properties::printed::pairs;

    #[test]
    fn separators_are_numbers_or_first_characters() {
        let format = |text: &str| text_format(&pairs(text), HiveVersion::Any).unwrap();
        assert_eq!(format("[]"), TextFormat::default());
        assert_eq!(format("[field.delim=9]").separators[0], b'\t');
        assert_eq!(format("[field.delim=\t]").separators[0], b'\t');
        assert_eq!(format("[field.delim=-2]").separators[0], 254);
        assert_eq!(format("[field.delim=þ]").separators[0], 254);
        assert_eq!(format("[field.delim=||]").separators[0], b'|');
        assert_eq!(format("[serialization.format=|]").separators[0], b'|');
        assert_eq!(format("[colelction.delim=;, mapkey.delim=:]").separators[..4], [1, b';', b':', 4]);
        assert_eq!(format("[collection.delim=;]").separators[1], b';');
        assert_eq!(format("[escape.delim=\\]").escape, Some(b'\\'));
        assert_eq!(format("[serialization.null.format=]").null_text, "");
        assert_eq!(format("[skip.header.line.count=2]").skip_header_lines, 2);
        assert_eq!(format("[skip.footer.line.count=1]").skip_footer_lines, 1);
        assert_eq!(format("[serialization.encoding=ISO-8859-1]").encoding, TextEncoding::Latin1);
    }

    #[test]
    fn each_version_of_hive_has_its_own_name_for_the_separator_of_items() {
        let separator =
            |version| text_format(&pairs("[colelction.delim=;, collection.delim=.]"), version).unwrap().separators[1];
        let versions = [HiveVersion::V2, HiveVersion::V3, HiveVersion::V4, HiveVersion::Any];
        assert_eq!(versions.map(separator), [b';', b'.', b'.', b';']);
        assert_eq!(text_format(&pairs("[colelction.delim=;]"), HiveVersion::V4).unwrap().separators[1], 2);
    }

    #[test]
    fn deeper_levels_have_hives_separators() {
        let levels = |text: &str| text_format(&pairs(text), HiveVersion::Any).unwrap().separators;
        let more = levels("[hive.serialization.extend.nesting.levels=true]");
        assert_eq!((more.len(), &more[7..10], more[23]), (24, &[8, 11, 14][..], 29));
        let most = levels("[hive.serialization.extend.additional.nesting.levels=TRUE]");
        assert_eq!((most.len(), most[153]), (154, 255));
        let format = TextFormat::default();
        let nested = |depth: usize| -> DataType {
            format!("{}int{}", "array<".repeat(depth), ">".repeat(depth)).parse().unwrap()
        };
        assert!(check_depth(&format, [nested(7)].iter()).is_ok());
        let why = check_depth(&format, [nested(8)].iter()).unwrap_err();
        assert!(why.contains("extend.nesting.levels"), "{why}");
        assert!(
            check_depth(&format, ["map<string,map<string,map<string,map<string,int>>>>".parse().unwrap()].iter())
                .is_err()
        );
    }

    #[test]
    fn what_the_reader_cannot_do_is_refused_by_name() {
        for text in [
            "[line.delim=;]",
            "[serialization.encoding=UTF-16]",
            "[skip.footer.line.count=101]",
            "[skip.header.line.count=x]",
        ] {
            let why = text_format(&pairs(text), HiveVersion::Any).unwrap_err();
            assert!(why.contains(&text[1..text.find('=').unwrap()]), "{why}");
        }
        assert!(text_format(&pairs("[line.delim=\n, serialization.encoding=UTF-8]"), HiveVersion::Any).is_ok());
        let properties = pairs("[timestamp.formats=yyyy, hive.lazysimple.extended_boolean_literal=true]");
        let check = |data_type: &str| check_types(&properties, [data_type.parse().unwrap()].iter());
        assert!(check("boolean").unwrap_err().contains("extended_boolean_literal"));
        assert!(check("map<string,date>").is_ok());
    }

    #[test]
    fn opencsv_has_three_characters_that_differ() {
        let format = |text: &str| open_csv_format(&pairs(text), HiveVersion::Any);
        assert_eq!(format("[serialization.format=1]"), Ok(OpenCsvFormat::default()));
        let odd = format("[separatorChar=;, quoteChar=', escapeChar=|, skip.header.line.count=1]");
        let expected = OpenCsvFormat {
            separator: b';',
            quote: b'\'',
            escape: b'|',
            skip_header_lines: 1,
            skip_footer_lines: 0,
            encoding: TextEncoding::Utf8,
        };
        assert_eq!(odd, Ok(expected));
        for quote in ["", ", quoteChar='", ", quoteChar=|"] {
            assert_eq!(format(&format!("[escapeChar=\"{quote}]")).unwrap().escape, b'\\', "{quote}");
        }
        for same in
            ["separatorChar=\"", "separatorChar=\\", "quoteChar=', escapeChar='", "separatorChar=|, escapeChar=|"]
        {
            assert!(format(&format!("[{same}]")).unwrap_err().contains("Char"), "{same}");
        }
    }

    #[test]
    fn json_has_its_own_properties() {
        let format = |text: &str| json_lines_format(&pairs(text));
        assert_eq!(format("[serialization.format=1, serialization.encoding=GBK]"), Ok(JsonLinesFormat::default()));
        assert!(format("[text.null.empty.line=true]").unwrap().null_empty_lines);
        for text in ["[ignore.malformed.json=true]", "[mapping.a=b]", "[json.stringify.complex.fields=false]"] {
            assert!(format(text).is_err(), "{text}");
        }
    }
}
