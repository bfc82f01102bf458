//! The sources of dbt projects. A model names a source, so the table's name is changed where the source is defined.

use std::collections::HashMap;

use itertools::Itertools;
use skein_protocol::consumers::{ColumnFate, TableMapping};

use crate::code::line_start;
use crate::edit::{Edit, Nesting};
use crate::mentions::has_word;
use crate::names::{Legacy, Named, Tables};
use crate::repository::Setting;
use crate::repository::yaml::{Leaf, leaves};

/// How each table that the file defines is moved, by `source.table`. A table whose schema Jinja fills is left out.
pub(super) fn settings(tables: &Tables<'_>, file: usize, text: &str) -> Result<HashMap<String, Setting>, String> {
    let leaves = leaves(text)?;
    let mut found = HashMap::new();
    let beside = |name: &Leaf, key: &str| {
        let above = &name.path[..name.path.len() - 1];
        leaves.iter().find(|leaf| leaf.path.split_last().is_some_and(|(last, path)| last == key && path == above))
    };
    // Sets `key` beside `name`. Flow style has no line to add.
    let set = |name: &Leaf, key: &str, value: &str| match beside(name, key) {
        Some(leaf) => {
            (text.get(leaf.range.clone()) == Some(&leaf.text)).then(|| Edit::replace(leaf.range.clone(), value))
        }
        None => {
            let before = &text[line_start(text, name.key)..name.key];
            let end = text[name.key..].find(['\r', '\n']).map_or(text.len(), |end| name.key + end);
            let line = format!("\n{}{key}: {value}", " ".repeat(before.len()));
            before.chars().all(|c| c == ' ' || c == '-').then(|| Edit::insert(end, Nesting::EndsValue, line))
        }
    };
    let is_name = |leaf: &&Leaf, depth: usize| {
        leaf.path.len() == depth && leaf.path[0] == "sources" && leaf.path[depth - 1] == "name"
    };
    for source in leaves.iter().filter(|leaf| is_name(leaf, 3)) {
        let schema = &beside(source, "schema").unwrap_or(source).text;
        let own =
            leaves.iter().filter(|leaf| is_name(leaf, 5) && leaf.path[1] == source.path[1] && leaf.path[2] == "tables");
        let own: Vec<(&Leaf, String)> = own
            .map(|table| (table, format!("{schema}.{}", beside(table, "identifier").unwrap_or(table).text)))
            .collect();
        let old = |name: &str| if let Named::Old(table) = tables.find(name, None) { Some(table) } else { None };
        let schema_of =
            |table: &TableMapping| tables.new_name(table).rsplit_once('.').map(|(schema, _)| schema.replace('`', ""));
        let common = own.iter().map(|(_, name)| old(name).and_then(schema_of)).all_equal_value().ok().flatten();
        // The schema is shared, so all tables of a source move together.
        let edits = common.filter(|_| beside(source, "database").is_none()).and_then(|schema| {
            let renamed = own
                .iter()
                .filter_map(|(leaf, name)| Some((leaf, old(name).filter(|one| one.old.table != one.new.table)?)));
            let renamed = renamed.map(|(leaf, table)| set(leaf, "identifier", &table.new.table));
            let columns =
                own.iter().filter_map(|(leaf, name)| Some(column_edits(text, &leaves, leaf, old(name)?))).flatten();
            renamed
                .chain(columns)
                .chain([set(source, "schema", &schema)])
                .map(|edit| Some((file, edit?)))
                .collect::<Option<Vec<_>>>()
        });
        let why = format!(
            "dbt's source {} has a database, tests on columns that change, or tables that move elsewhere or stay",
            source.text
        );
        let setting = edits.map_or(Setting::Fixed(why), Setting::By);
        for (table, _) in own.into_iter().filter(|(_, name)| !name.contains('{')) {
            found.insert(format!("{}.{}", source.text, table.text), setting.clone());
        }
    }
    Ok(found)
}

/// An edit for each scalar of a table's definition that names a column that changes; none where no rule has one.
fn column_edits(text: &str, leaves: &[Leaf], name: &Leaf, table: &TableMapping) -> Vec<Option<Edit>> {
    let is_own = |leaf: &Leaf| leaf.path.starts_with(&name.path[..4]);
    let is_inherited = |leaf: &Leaf| {
        leaf.path.starts_with(&name.path[..2])
            && leaf.path.iter().any(|key| key == "loaded_at_field")
            && leaf.path[2] != "tables"
    };
    let edit = |leaf: &Leaf| {
        let key = leaf.path.last()?.as_str();
        let column = table.columns.iter().find(|column| !column.stays() && has_word(&leaf.text, &column.name))?;
        if key == "description" || leaf.path == name.path {
            return None;
        }
        let is_name = is_own(leaf) && ["name", "loaded_at_field", "column_name"].contains(&key);
        let is_whole = text.get(leaf.range.clone()).is_some_and(|written| written.eq_ignore_ascii_case(&column.name));
        Some(match &column.now {
            ColumnFate::Kept(new) | ColumnFate::Cast(new) if is_name && is_whole => {
                Some(Edit::replace(leaf.range.clone(), new))
            }
            _ => None,
        })
    };
    leaves.iter().filter(|leaf| is_own(leaf) || is_inherited(leaf)).filter_map(edit).collect()
}
