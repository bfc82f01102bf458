//! `copy --save-description`: writes how CSV and JSON lines were understood, as a table description.

use std::path::Path;

use anyhow::{Result, bail};
use serde_json::{Map, Value, json};
use skein_model::plan::{PlanSource, Planned};
use skein_model::source::SourceFormat;

use super::{plan_afresh, write};
use crate::output::{self, note};

pub(super) fn save(file: &Path, connections: &Value, document: &str) -> Result<()> {
    let planned = plan_afresh(connections, document)?;
    let mut tables = Map::new();
    for one in &planned {
        if let Planned::Ready(plan) = &one.planned {
            tables
                .extend(plan.sources().iter().filter_map(|source| Some((source.dataset.to_string(), table(source)?))));
        }
    }
    if tables.is_empty() {
        note!(
            "{} is not written: no table of CSV or JSON lines could be planned, and other formats name their types",
            file.display()
        );
        return Ok(());
    }
    let count = output::counted(tables.len() as u64, "table", "tables");
    let text = format!("{:#}\n", json!({ "tables": tables }));
    if std::fs::read(file).is_ok_and(|earlier| earlier != text.as_bytes()) {
        bail!(
            "{} exists, and has other contents\nnext: pass it with --description, or save under another name",
            file.display()
        );
    }
    write(file, &text)?;
    note!("{} describes {count}; edit it, and pass it with --description", file.display());
    Ok(())
}

fn table(source: &PlanSource) -> Option<Value> {
    let mut common = settings(&source.format)?;
    // A setting in which the files differ is left to be detected again.
    for other in source.other_formats.iter().filter_map(|other| settings(&other.format)) {
        common.retain(|key, value| other.get(key) == Some(value));
    }
    let columns = |partition: bool| -> Value {
        let chosen = source.columns.iter().filter(|column| column.partition == partition);
        chosen.map(|column| json!({ "name": column.name, "type": column.data_type })).collect()
    };
    Some(json!({ source.format.name(): common, "columns": columns(false), "partition_columns": columns(true) }))
}

fn settings(format: &SourceFormat) -> Option<Map<String, Value>> {
    let SourceFormat::Plain(format) = format else { return None };
    let mut all = vec![("encoding", json!(format.encoding)), ("skip_lines", json!(format.skip_lines))];
    if let Some(dialect) = &format.csv {
        all.extend([
            ("separator", json!(char::from(dialect.separator))),
            ("header", json!(dialect.header)),
            ("decimal_comma", json!(dialect.decimal_comma)),
            ("null_text", json!(dialect.null_text)),
        ]);
    }
    Some(all.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}
