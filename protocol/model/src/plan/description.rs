//! Writes a plan's source as an entry of a description file.

use serde_json::{Map, Value, json};

use super::PlanSource;
use crate::source::{DescribedBy, SourceFormat};

/// The entry of a description file by which a table is read as it was inspected. A table that a SerDe or a table format
/// describes has none, and neither has one whose columns are found by position.
#[must_use]
pub fn description_entry(source: &PlanSource) -> Option<Value> {
    let listed = |partition: bool| -> Value {
        let chosen = source.columns.iter().filter(|column| column.partition == partition);
        chosen.map(|column| json!({ "name": column.name, "type": column.data_type })).collect()
    };
    let Some(mut common) = settings(&source.format) else {
        let is_inferred = source.described_by == DescribedBy::Footers && source.reading.names.is_empty();
        return is_inferred.then(|| json!({ "columns": listed(false), "partition_columns": listed(true) }));
    };
    // A setting in which the files differ is left to be detected again.
    for other in source.other_formats.iter().filter_map(|other| settings(&other.format)) {
        common.retain(|key, value| other.get(key) == Some(value));
    }
    Some(json!({ source.format.name(): common, "columns": listed(false), "partition_columns": listed(true) }))
}

fn settings(format: &SourceFormat) -> Option<Map<String, Value>> {
    let SourceFormat::Plain(format) = format else { return None };
    let mut all = vec![("encoding", json!(format.encoding))];
    if !format.skips_comments {
        all.push(("skip_lines", json!(format.skip_lines)));
    }
    if !format.json_text.is_empty() {
        all.push(("json_text", json!(format.json_text)));
    }
    let character = |byte: Option<u8>| json!(byte.map(char::from).into_iter().collect::<String>());
    if let Some(dialect) = &format.csv {
        all.extend([
            ("separator", json!(char::from(dialect.separator))),
            ("header", json!(dialect.header)),
            ("decimal_comma", json!(dialect.decimal_comma)),
            ("null_text", json!(dialect.null_text)),
            ("quote", character(dialect.quoting.quote)),
            ("escape", character(dialect.quoting.escape)),
            ("pad_short_rows", json!(dialect.pads_short_rows)),
        ]);
    }
    Some(all.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}
