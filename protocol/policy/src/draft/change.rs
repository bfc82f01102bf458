//! Applies edits to a policy's text.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::glob::Glob;
use skein_model::ids::TableName;

use super::edit::path_of;
use super::exceptions::column_key;
use super::mapping::{EXCEPTIONS, GENERAL_RULES, pattern, patterns};
use super::{Draft, Part, PolicyEdit, patch};
use crate::{MaskWith, Policy, PolicyError};

/// Edits, and the tables that they are for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PolicyChange {
    /// The edits, in order.
    pub edits: Vec<PolicyEdit>,
    /// The tables that get its rules about columns and files. Its other edits are always for the whole policy.
    pub scope: EditScope,
}

/// The tables that an edit is for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum EditScope {
    /// All; a table that lacks a column is refused.
    All,
    /// All that have the columns.
    Where,
    /// These, by an exception.
    Tables(Vec<TableName>),
}

/// A policy after a change.
#[derive(Debug, Clone)]
pub struct ChangedPolicy {
    /// Its text.
    pub text: String,
    /// What the text means.
    pub policy: Policy,
    /// The unified diff of the texts.
    pub diff: String,
    /// False if the text had to be written anew, without its comments: an edit reached a YAML anchor.
    pub keeps_layout: bool,
}

impl PolicyChange {
    /// The change in one line.
    #[must_use]
    pub fn summary(&self) -> String {
        self.edits.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
    }

    /// Applies it to a policy's text, and keeps comments, order and quotes.
    ///
    /// # Errors
    /// The errors of the changed policy.
    pub fn apply(&self, text: &str) -> Result<ChangedPolicy, Vec<PolicyError>> {
        let before = Draft::read(text)?;
        let mut after = before.clone();
        let places = if self.edits.iter().any(|edit| column_of(edit).is_some()) {
            after.places(&self.scope)
        } else {
            Vec::new()
        };
        let mut editor = Editor { draft: &mut after, scope: &self.scope, replaced: Vec::new() };
        for edit in &self.edits {
            editor.edit_policy(edit);
            places.iter().for_each(|place| editor.edit_column(place, edit));
        }
        let patched = patch::patch(text, &before, &after);
        let (keeps_layout, changed) = (patched.is_some(), patched.unwrap_or_else(|| after.write()));
        let diff = crate::diff::lines(text, &changed).unified_diff().missing_newline_hint(false).to_string();
        Ok(ChangedPolicy { policy: crate::parse(&changed)?, text: changed, diff, keeps_layout })
    }
}

/// The column whose rules an edit changes.
fn column_of(edit: &PolicyEdit) -> Option<&str> {
    use PolicyEdit::{Cast, Compute, Drop, Mask, Rename, Repoint, Skip, Uncast};
    match edit {
        Compute { column, .. }
        | Cast { column, .. }
        | Rename { column, .. }
        | Drop { column }
        | Mask { column, .. }
        | Uncast { column }
        | Skip { column, .. }
        | Repoint { column, .. } => Some(column),
        _ => None,
    }
}

impl Draft {
    /// The sets of column rules that a scope reaches. Tables get an exception of their own if they have none.
    fn places(&mut self, scope: &EditScope) -> Vec<String> {
        let EditScope::Tables(tables) = scope else {
            let exceptions = (0..self.len(EXCEPTIONS)).map(|index| format!("{EXCEPTIONS}[{index}].schema"));
            return std::iter::once(GENERAL_RULES.to_owned()).chain(exceptions).collect();
        };
        let included = |index| self.text(&format!("spec.source.include[{index}]"))?.parse::<Glob>().ok();
        let is_named = |glob: Glob| glob.is_exact() && tables.iter().any(|table| glob.matches(table));
        let are_all = (0..self.len("spec.source.include")).all(|index| included(index).is_some_and(is_named));
        let mut groups: BTreeMap<String, Vec<&TableName>> = BTreeMap::new();
        tables.iter().for_each(|table| groups.entry(self.rules_of(table)).or_default().push(table));
        for group in groups.values().filter(|_| !are_all) {
            self.own_rules_of_all(group);
        }
        groups.values().map(|group| self.rules_of(group[0])).collect()
    }
}

struct Editor<'a> {
    draft: &'a mut Draft,
    scope: &'a EditScope,
    /// Lists that an earlier edit of this change has begun anew.
    replaced: Vec<&'static str>,
}

fn bare(text: &impl ToString) -> Part {
    Part::Value { text: text.to_string(), bare: true }
}

/// A mapping of those strings that are not empty.
fn mapping(entries: &[(&str, &str)]) -> Vec<(String, Part)> {
    let filled = entries.iter().filter(|(_, text)| !text.is_empty());
    filled.map(|(key, text)| ((*key).to_owned(), Part::said(text))).collect()
}

fn order(column: &str, descending: bool) -> Part {
    Part::Map(mapping(&[("column", column), ("direction", if descending { "desc" } else { "" })]))
}

impl Editor<'_> {
    fn if_missing(&self) -> (&'static str, &'static str) {
        ("ifMissing", if *self.scope == EditScope::Where { "skip" } else { "" })
    }

    fn push(&mut self, list: &str, item: Part) {
        if !matches!(self.draft.at(list), Some(Part::List(items)) if items.contains(&item)) {
            self.draft.put(&format!("{list}[{}]", self.draft.len(list)), Some(item));
        }
    }

    fn replace(&mut self, list: &'static str, item: Part) {
        if !self.replaced.contains(&list) {
            self.replaced.push(list);
            self.draft.put(list, Some(Part::List(Vec::new())));
        }
        self.push(list, item);
    }

    /// The place of the rule of this kind about a column.
    fn find(&mut self, place: &str, rule: &str, column: &str) -> Option<String> {
        self.draft.rule_to_edit(place, rule, column)
    }

    /// Sets keys of the rule about a column, which is added if there is none. Returns its place.
    fn set(&mut self, (place, rule, column): (&str, &str, &str), keys: &[(&str, &str)]) -> String {
        if let Some(found) = self.find(place, rule, column) {
            keys.iter().for_each(|(key, text)| self.draft.set(&format!("{found}.{key}"), text));
            return found;
        }
        let new = self.draft.next_rule(place, rule);
        let entries = mapping(&[&[(column_key(rule), column)], keys, &[self.if_missing()]].concat());
        let is_short = rule == "drop" && entries.len() == 1;
        self.draft.put(&new, Some(if is_short { Part::said(column) } else { Part::Map(entries) }));
        new
    }

    fn edit_column(&mut self, place: &str, edit: &PolicyEdit) {
        match edit {
            PolicyEdit::Compute { column, sql, data_type } => {
                let cast = self.find(place, "cast", column);
                let earlier = cast.clone().or_else(|| self.find(place, "compute", column));
                let said = |key: &str| {
                    earlier
                        .as_ref()
                        .and_then(|rule| self.draft.text(&format!("{rule}.{key}")))
                        .unwrap_or_default()
                        .to_owned()
                };
                let (data_type, if_missing) =
                    (if data_type.is_empty() { said("type") } else { data_type.clone() }, said("ifMissing"));
                let rule = self.set((place, "compute", column), &[("sql", sql), ("type", &data_type)]);
                if !if_missing.is_empty() {
                    self.draft.set(&format!("{rule}.ifMissing"), &if_missing);
                }
                cast.iter().for_each(|cast| self.draft.remove(cast));
            }
            PolicyEdit::Cast { column, data_type, format } => match self.find(place, "compute", column) {
                Some(rule) if format.is_empty() => self.draft.set(&format!("{rule}.type"), data_type),
                _ => drop(self.set((place, "cast", column), &[("type", data_type), ("format", format)])),
            },
            PolicyEdit::Rename { column, to } => drop(self.set((place, "rename", column), &[("to", to)])),
            PolicyEdit::Drop { column } => drop(self.set((place, "drop", column), &[])),
            PolicyEdit::Mask { column, with, last } => {
                let rule = self.set((place, "mask", column), &[("with", &with.to_string())]);
                self.draft.put(&format!("{rule}.last"), (*with == MaskWith::KeepLast).then(|| bare(last)));
            }
            PolicyEdit::Uncast { column } => self.draft.remove_rule(place, "cast", column),
            PolicyEdit::Skip { rule, column } => {
                let key = if rule == "add" { "ifExists" } else { "ifMissing" };
                self.find(place, rule, column)
                    .iter()
                    .for_each(|found| self.draft.set(&format!("{found}.{key}"), "skip"));
            }
            PolicyEdit::Repoint { rule, column, to } => self.repoint(place, rule, column, to),
            _ => {}
        }
        if let Some(column) = column_of(edit) {
            self.draft.inherit_repeated(place, column);
        }
    }

    fn repoint(&mut self, place: &str, rule: &str, column: &str, to: &str) {
        let Some(found) = self.find(place, rule, column) else { return };
        self.draft.set(&format!("{found}.{}", column_key(rule)), to);
        match self.draft.inherited_rule(place, rule, column) {
            // The table may get the column later, and must not publish it then.
            Some(_) if matches!(rule, "mask" | "drop") => {
                drop(self.set((place, rule, column), &[("ifMissing", "skip")]))
            }
            Some(_) => self.draft.remove_rule(place, rule, column),
            None => {}
        }
    }

    fn tables(&self) -> &[TableName] {
        if let EditScope::Tables(tables) = self.scope { tables } else { &[] }
    }

    fn read(&mut self, key: &str, value: Part) {
        let rule = Part::Map(vec![("datasets".to_owned(), patterns(self.tables())), (key.to_owned(), value)]);
        if !matches!(self.draft.at("spec.source.read"), Some(Part::List(items)) if items.contains(&rule)) {
            self.draft.prepend("spec.source.read", rule);
        }
    }

    /// Sets `ifMissing: skip` in those items of a list that `is_meant` accepts; `within` leads from an item to its rule.
    fn skip(&mut self, list: &str, within: &str, is_meant: impl Fn(&Draft, &str) -> bool) {
        for rule in (0..self.draft.len(list)).map(|index| format!("{list}[{index}]{within}")) {
            if is_meant(self.draft, &rule) {
                self.draft.set(&format!("{rule}.ifMissing"), "skip");
            }
        }
    }

    fn extend_key(&mut self, key: &[String], with: &[String]) {
        for list in (0..self.draft.len("spec.clean")).map(|index| format!("spec.clean[{index}].keepOne.key")) {
            let own = (0..self.draft.len(&list)).filter_map(|index| self.draft.text(&format!("{list}[{index}]")));
            if own.eq(key) {
                with.iter().for_each(|column| self.push(&list, Part::said(column)));
            }
        }
    }

    fn edit_policy(&mut self, edit: &PolicyEdit) {
        let if_missing = self.if_missing();
        match edit {
            PolicyEdit::Filter { sql } => {
                let both = self.draft.text("spec.filter").map(|earlier| format!("({}) and ({sql})", earlier.trim()));
                self.draft.set("spec.filter", both.as_ref().unwrap_or(sql));
            }
            PolicyEdit::KeepOne { key, order_by, descending } => {
                let mut rule = vec![
                    ("key".to_owned(), Part::List(key.iter().map(|column| Part::said(column)).collect())),
                    ("orderBy".to_owned(), Part::List(vec![order(order_by, *descending)])),
                ];
                rule.extend(mapping(&[if_missing]));
                self.push("spec.clean", Part::Map(vec![("keepOne".to_owned(), Part::Map(rule))]));
            }
            PolicyEdit::DropDuplicates {} => {
                self.push("spec.clean", Part::Map(mapping(&[("dropDuplicates", "exact")])))
            }
            PolicyEdit::PartitionBy { column, .. } if column.is_empty() => {
                self.draft.set("spec.target.partitioning", "none")
            }
            PolicyEdit::PartitionBy { column, transform } => {
                let transform = if transform == "identity" { "" } else { transform };
                self.replace(
                    "spec.target.partitioning",
                    Part::Map(mapping(&[("column", column), ("transform", transform)])),
                );
            }
            PolicyEdit::SortBy { column, descending } => self.replace("spec.target.sortBy", order(column, *descending)),
            PolicyEdit::CheckRows { sql } => {
                self.push("spec.validate.rows", Part::Map(mapping(&[("sql", sql), if_missing])))
            }
            PolicyEdit::CheckKey { column } => {
                let sql = format!("count(distinct {}) = count(*)", skein_model::text::sql::quote_identifier(column));
                self.push("spec.validate.checks", Part::Map(mapping(&[("sql", &sql), if_missing])));
            }
            PolicyEdit::SkipCheck { sql } => {
                for list in ["spec.validate.checks", "spec.validate.rows"] {
                    self.skip(list, "", |draft, rule| {
                        draft.text(&format!("{rule}.sql")).is_some_and(|own| own.trim() == sql.trim())
                    });
                }
            }
            PolicyEdit::ExtendKey { key, with } => self.extend_key(key, with),
            PolicyEdit::SkipKeepOne {} => self.skip("spec.clean", ".keepOne", Draft::has),
            PolicyEdit::Subfolders {} => self.read("subfolders", bare(&true)),
            PolicyEdit::Encoding { name } => self.read("encoding", Part::said(name)),
            PolicyEdit::RenameInFiles { column, to } => {
                self.read("rename", Part::List(vec![Part::Map(mapping(&[("from", column), ("to", to)]))]));
            }
            PolicyEdit::Tolerate { of, percent } => {
                let number = |text: &str| text.parse::<f64>().ok();
                if self.draft.text(path_of(*of)).and_then(number) < number(percent) {
                    self.draft.put(path_of(*of), Some(bare(percent)));
                }
            }
            PolicyEdit::AllowNulls { column } => {
                for named in
                    self.tables().iter().map(|table| format!("{}.{column}", pattern(table))).collect::<Vec<_>>()
                {
                    self.push("spec.validate.tolerances.onlyNulls", Part::said(&named));
                }
            }
            _ => {}
        }
    }
}
