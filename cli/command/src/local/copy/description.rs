//! `copy --save-description`: writes how the tables were understood, as a table description.

use std::path::Path;

use anyhow::{Result, bail};
use serde_json::{Map, Value, json};
use skein_model::connection::is_object;
use skein_model::plan::{Plan, description_entry};
use skein_policy::Policy;

use crate::commands::plan::ready;
use crate::files::{self, write};
use crate::local::connections::absolute;
use crate::local::node::plan_afresh;
use crate::output::{self, note};

pub(super) fn save(file: &Path, connections: &Value, policy: &Policy) -> Result<()> {
    let planned = plan_afresh(connections, policy, &[])?;
    let mut tables = Map::new();
    for source in planned.iter().filter_map(ready).flat_map(Plan::sources) {
        tables.extend(description_entry(source).map(|table| (source.dataset.to_string(), table)));
    }
    if tables.is_empty() {
        note!("{} is not written: no table could be planned whose columns Skein takes from its files", file.display());
        return Ok(());
    }
    let given = match connections["legacy"]["description"].as_str() {
        Some(place) if is_object(place) => {
            note!(
                "{} will lack the other tables and settings of {place}; pass a local copy to keep them",
                file.display()
            );
            json!({})
        }
        Some(path) => read_given(Path::new(path), file)?,
        None => json!({}),
    };
    let description = completed(given, tables);
    let count = output::counted(description["tables"].as_object().map_or(0, Map::len) as u64, "table");
    let text = format!("{description:#}\n");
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

/// The description at `path`, with locations that mean the same in the `saved` file.
fn read_given(path: &Path, saved: &Path) -> Result<Value> {
    let bytes = files::read(path)?;
    let text = skein_model::text::decode(&bytes)?;
    let mut given: Map<String, Value> = serde_json::from_str(&text)?;
    let saved = absolute(&saved.to_string_lossy())?;
    if let Some(folder) = path.parent()
        && Path::new(&saved).parent() != Some(folder)
    {
        if text.contains("avro.schema.url") {
            note!("a relative avro.schema.url starts from {}; make it absolute in {saved}", folder.display());
        }
        for (_, table) in given.get_mut("tables").and_then(Value::as_object_mut).into_iter().flatten() {
            if let Some(Value::String(location)) = table.get_mut("location")
                && !location.is_empty()
                && !location.contains(":/")
            {
                *location = folder.join(location.as_str()).display().to_string();
            }
        }
    }
    Ok(Value::Object(given))
}

/// Adds the tables, settings and columns that were `found` to the `given` description, and changes nothing that it says.
fn completed(mut given: Value, mut found: Map<String, Value>) -> Value {
    let common = given["database"].as_str().unwrap_or("default").to_owned();
    for (name, table) in given.get_mut("tables").and_then(Value::as_object_mut).into_iter().flatten() {
        let database = table["database"].as_str().unwrap_or(&common);
        let name = if name.contains('.') { name.clone() } else { format!("{database}.{name}") };
        if let Some(inferred) = found.shift_remove(&name.to_lowercase()) {
            fill(table, inferred);
        }
    }
    for (name, table) in found {
        given["tables"][name] = table;
    }
    given
}

fn fill(given: &mut Value, found: Value) {
    if given.is_null() || *given == json!([]) || *given == json!({}) {
        *given = found;
    } else if let (Value::Object(given), Value::Object(found)) = (given, found) {
        for (key, value) in found {
            fill(given.entry(key).or_insert(Value::Null), value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_saved_description_keeps_all_that_the_given_one_says() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("given.json");
        let tables = json!({ "hive": { "serde": "S" }, "Own": { "csv": { "null_text": "NA" }, "location": "own" } });
        std::fs::write(&path, json!({ "database": "d", "tables": tables }).to_string()).unwrap();
        let given = read_given(&path, &folder.path().join("other/saved.json")).unwrap();
        let inferred =
            json!({ "csv": { "null_text": "NA", "header": true }, "columns": [{ "name": "n", "type": "int" }] });
        let found = ["d.own", "d.new"].into_iter().map(|name| (name.to_owned(), inferred.clone())).collect();
        let mut own = inferred.clone();
        own["location"] = json!(folder.path().join("own"));
        assert_eq!(
            completed(given, found)["tables"],
            json!({ "hive": { "serde": "S" }, "Own": own, "d.new": inferred })
        );
    }
}
