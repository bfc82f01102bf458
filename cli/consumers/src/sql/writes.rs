//! Rewrites what writes an old table or asks for its partitions. Iceberg's overwrites are not Hive's.

use std::ops::Range;

use itertools::Itertools;
use skein_protocol::consumers::{ColumnFate, NewColumn, OldColumn, TableMapping, ViewMapping};

use super::moved::{MAY_ERASE, SHOW_COLUMNS, has_same_layout};
use super::statement::{self, DEFINES, Insert, Statement, Verb};
use super::{Rewrite, Site, Use, early, moved};
use crate::code::Code;
use crate::edit::{Edit, Nesting};
use crate::lexer::{self, Cursor, Kind, Span};
use crate::names::{Legacy, MOVED_MARK, gains_partitions, has_same_shape, old_column, partition_columns, quoted};
use crate::repository::{DynamicReach, MODE};
use crate::sql::rules::{self, UNFILTERED, computed_columns};

/// A part of a `PARTITION` clause or of a list of columns.
struct Part<'m> {
    column: &'m OldColumn,
    token: usize,
    /// The operator and the value, with the column's type.
    value: Option<(String, String)>,
}

/// The value of each new column, where `old` gives that of an old one.
pub(crate) fn new_values(table: &TableMapping, old: impl Fn(&OldColumn) -> String) -> Result<Vec<String>, String> {
    let padded = |column: &OldColumn| match column.padding() {
        Some(length) => format!("rpad({}, {length}, ' ')", old(column)),
        None => old(column),
    };
    let value = |new: &NewColumn| {
        let sql =
            new.sql.as_ref().ok_or_else(|| format!("{} is a keyed hash, whose key the job does not have", new.name))?;
        let tokens = lexer::lex(sql, 0..sql.len())
            .map_err(|_| format!("the mapping's SQL for {} has an open quote", new.name))?;
        let is_column = |at: &usize| tokens[*at].kind == Kind::Quoted && (*at == 0 || !tokens[at - 1].is("."));
        let (mut text, mut at) = (String::new(), 0);
        for token in (0..tokens.len()).filter(is_column).map(|at| tokens[at]) {
            if let Some(column) = table.columns.iter().find(|column| column.name == token.content()) {
                text += &(sql[at..token.start].to_owned() + &padded(column));
                at = token.end();
            }
        }
        Ok(text + &sql[at..])
    };
    table.new_columns.iter().map(value).collect()
}

/// The same as select items with the new names.
pub(crate) fn new_items(table: &TableMapping, old: impl Fn(&OldColumn) -> String) -> Result<Vec<String>, String> {
    let item = |(value, name): (String, String)| if value == name { value } else { format!("{value} AS {name}") };
    Ok(new_values(table, old)?
        .into_iter()
        .zip(table.new_columns.iter().map(|new| quoted(&new.name)))
        .map(item)
        .collect())
}

pub(super) fn rewrite<'m>(
    site: Site<'_, 'm>,
    statement: &Statement,
    (name, verb): (&Span, &Verb),
    rewrite: &mut Rewrite<'m>,
) {
    if matches!(verb, Verb::Change) {
        let range = site.bytes(name);
        return rewrite.uses.iter_mut().filter(|one| one.range == range).for_each(|one| change(site, statement, one));
    }
    let Some(mut found) = site.find(name, verb.writes(), rewrite) else { return };
    found.gives_rows &= statement::gives_rows(site.tokens) && !matches!(verb, Verb::CreateIfMissing);
    if found.is_moved {
        moved::check(site, statement, verb, rewrite, &mut found);
    } else if found.obstacles.is_empty() {
        let table = found.table;
        let mut writer = Writer { site, statement, name, found: &mut found, rewrite };
        let outcome = match verb {
            Verb::Manual(why) | Verb::ManualRead(why) => Err((*why).to_owned()),
            Verb::CreateIfMissing if !site.tables.keeps_names() => Err(DEFINES.to_owned()),
            Verb::ShowColumns if site.tables.is_spark() => Err(SHOW_COLUMNS.to_owned()),
            Verb::Describe | Verb::ShowColumns if !has_same_shape(table) => {
                Err("it lists the columns, which change: check the code that uses its result".to_owned())
            }
            Verb::Same { .. } | Verb::Change | Verb::Describe | Verb::ShowColumns | Verb::CreateIfMissing => Ok(()),
            Verb::Insert(insert) if !site.tables.is_spark() => writer.insert_on_hive(insert),
            Verb::Insert(insert) => writer.insert(insert),
            Verb::Delete(specs) => writer.delete(specs),
            Verb::ShowPartitions(spec) => writer.show_partitions(spec.as_ref()),
            Verb::Analyze => {
                writer.found.change("the statement is removed, since Iceberg keeps its statistics by itself");
                writer.rewrite.is_removed = true;
                Ok(())
            }
        };
        found.obstacles.extend(outcome.err());
        announce_erasing(site, statement, verb, &mut found);
        if !rewrite.is_removed {
            let is_edited = !found.changes.is_empty();
            site.rename(&mut found, is_edited, rewrite);
        }
    }
    rewrite.uses.push(found);
}

/// Judges the table of a `DELETE`, `UPDATE` or `MERGE`, which the walk of its query has found and renamed.
fn change(site: Site<'_, '_>, statement: &Statement, found: &mut Use<'_>) {
    found.gives_rows = statement::gives_rows(site.tokens);
    if found.is_moved {
        moved::check(site, statement, &Verb::Change, &Rewrite::default(), found);
    } else if found.gives_rows && (computed_columns(found.table).next().is_some() || found.table.kept_rows.is_some()) {
        found.refuse("it updates or merges rows, to which no edit applies the policy's rules");
    } else {
        announce_erasing(site, statement, &Verb::Change, found);
    }
}

/// Holds a statement that may erase partitions and needs no edit, or says that its edit will stay open in later scans.
fn announce_erasing(site: Site<'_, '_>, statement: &Statement, verb: &Verb, found: &mut Use<'_>) {
    if !moved::may_erase_partitions(site, statement, verb, found.table) {
        return;
    }
    if site.tables.keeps_name(found.table) && found.changes.is_empty() {
        // The table keeps its name, so this may be a person's edit of an overwrite.
        found.refuse(format!("{MAY_ERASE}: if that is an edit, write{MOVED_MARK} after the name and verify it"));
    } else {
        found.change(format!("{MAY_ERASE}, so `verify` or a person must check it afterwards"));
    }
}

struct Writer<'w, 'a, 'm> {
    site: Site<'a, 'm>,
    statement: &'w Statement,
    name: &'w Span,
    found: &'w mut Use<'m>,
    rewrite: &'w mut Rewrite<'m>,
}

impl<'m> Writer<'_, '_, 'm> {
    fn parts(&self, list: Option<&Span>) -> Result<Vec<Part<'m>>, String> {
        let (tokens, table) = (self.site.tokens, self.found.table);
        let part = |item: Span| {
            let name = tokens[item.start].content();
            let column = old_column(table, &name)
                .ok_or_else(|| format!("it names a column that {} does not have, or a variable does", table.old))?;
            if item.len() > 2
                && column.cast_type() == "string"
                && !tokens[item.start + 1].is("=")
                && tokens[item.start + 2].kind != Kind::Text
            {
                return Err(format!(
                    "it compares the string {name} with a value without quotes, whose leading zeros may count or not"
                ));
            }
            let value = (item.len() > 2).then(|| {
                let (value, first) = (self.site.copy(&(item.start + 2..item.end)), &tokens[item.start + 2]);
                let value = match (column.cast_type(), first.kind) {
                    _ if first.content() == "__HIVE_DEFAULT_PARTITION__" || first.is("NULL") => "NULL".to_owned(),
                    ("string", Kind::Text) => value,
                    // A variable may bring its own quotes.
                    ("string", _)
                        if self.site.expanded(first.range()).is_ok_and(|text| text.starts_with(['\'', '"'])) =>
                    {
                        value
                    }
                    // The value of a partition is its text: `hour=01` is not `'1'`.
                    ("string", _) => format!("'{value}'"),
                    ("int", Kind::Number | Kind::Word) => value,
                    (other, _) => format!("CAST({value} AS {other})"),
                };
                (tokens[item.start + 1].text.to_owned(), value)
            });
            Ok(Part { column, token: item.start, value })
        };
        list.iter().flat_map(|list| Cursor::new(tokens).items((*list).clone())).map(part).collect()
    }

    /// The rows of the new table that were in these partitions.
    fn condition(parts: &[Part<'m>], qualifier: &str) -> Result<String, String> {
        let term = |part: &Part<'m>| {
            let (operator, value) = part.value.as_ref()?;
            let column = part.column.value(qualifier).filter(|_| !matches!(part.column.now, ColumnFate::Changed(_)));
            let lost = || {
                format!("the policy drops or changes {}, so the rows of a partition cannot be found", part.column.name)
            };
            Some(column.ok_or_else(lost).map(|column| match (value.as_str(), part.column.padding()) {
                ("NULL", _) => format!("{column} IS NULL"),
                (_, Some(_)) => format!("rtrim({column}) {operator} {value}"),
                _ => format!("{column} {operator} {value}"),
            }))
        };
        Ok(parts.iter().filter_map(term).collect::<Result<Vec<_>, _>>()?.join(" AND "))
    }

    /// Replaces what stands before the table's name, and what follows it up to the token `end`.
    fn around(&mut self, before: Option<&str>, after: &str, end: usize) {
        let (tokens, name) = (self.site.tokens, &self.found.range);
        self.rewrite
            .edits
            .extend(before.map(|before| Edit::replace(tokens[self.statement.verb_at].start..name.start, before)));
        self.rewrite.replace(name.end..tokens[end - 1].end(), after);
    }

    fn delete(&mut self, specs: &[Span]) -> Result<(), String> {
        let conditions: Vec<_> =
            specs.iter().map(|spec| Self::condition(&self.parts(Some(spec))?, "")).try_collect()?;
        if conditions.iter().any(String::is_empty) {
            return Err("a partition of it has no value".to_owned());
        }
        self.found.change("Iceberg has no partitions to drop, so their rows are deleted");
        self.around(Some("DELETE FROM "), &format!(" WHERE {}", conditions.join(" OR ")), self.site.tokens.len());
        Ok(())
    }

    fn show_partitions(&mut self, spec: Option<&Span>) -> Result<(), String> {
        let table = self.found.table;
        let is_whole = !self.site.tables.is_spark()
            || table.is_repartitioned
            || self.site.tables.keeps_name(table)
            || self.site.has_hole(self.name.end - 1);
        let (qualifier, suffix) = if is_whole { ("", "") } else { ("`partition`.", ".partitions") };
        let part = |(position, column): (usize, &OldColumn)| {
            let value =
                column.value(qualifier).ok_or_else(|| format!("the policy drops the column {}", column.name))?;
            let slash = if position > 0 { "/" } else { "" };
            Ok(format!("'{slash}{}=', coalesce(CAST({value} AS string), '__HIVE_DEFAULT_PARTITION__')", column.name))
        };
        let parts = partition_columns(table).enumerate().map(part).collect::<Result<Vec<_>, String>>()?;
        let condition = Self::condition(&self.parts(spec)?, qualifier)?;
        let condition = if condition.is_empty() { condition } else { format!(" WHERE {condition}") };
        self.found.change("Iceberg has no SHOW PARTITIONS, so a query lists them");
        let select = format!("SELECT DISTINCT concat({}) AS `partition` FROM ", parts.join(", "));
        self.around(Some(&select), &format!("{suffix}{condition} ORDER BY 1"), self.site.tokens.len());
        Ok(())
    }

    fn rename_columns<'p>(&mut self, parts: impl Iterator<Item = &'p Part<'m>>)
    where
        'm: 'p,
    {
        for Part { column, token, .. } in parts {
            if let Some(new) = column.successor().filter(|new| !new.eq_ignore_ascii_case(&column.name)) {
                self.found.change(format!("{} is {new}", column.name));
                self.rewrite.replace(self.site.tokens[*token].range(), quoted(new));
            }
        }
    }

    /// Whether the statement's query may read the table that it writes, by its name or through a view.
    fn may_read_own_table(&self) -> bool {
        let Rewrite { uses, names, open, .. } = &*self.rewrite;
        let old = &self.found.table.old;
        let mapping = &self.site.tables.options.mapping;
        let may_read = |view: &ViewMapping| view.definition.is_unreadable || view.definition.may_read(old);
        let source_has_view =
            mapping.other_views.as_ref().is_none_or(|others| others.iter().chain(&mapping.views).any(may_read));
        // A view that a job creates may not be in the source yet.
        let creates_view = pattern!(r"(?i)\bcreate\s+(?:or\s+replace\s+)?view\b").is_match(self.site.code.original);
        let may_be_own = |name: &Range<usize>| match uses.iter().find(|one| one.range == *name) {
            Some(other) => other.table.old == *old || other.lacks_database,
            None => source_has_view || creates_view || !open.is_empty(),
        };
        names.iter().filter(|name| **name != self.found.range).any(may_be_own)
    }

    /// Hive has no modes: it always overwrites those of Iceberg's partitions that get rows.
    fn insert_on_hive(&mut self, insert: &Insert) -> Result<(), String> {
        let table = self.found.table;
        if !has_same_layout(table) || table.is_repartitioned {
            return Err("Hive runs it, and the new table has other columns or partitions: write them out".to_owned());
        }
        let partition = self.parts(insert.partition.as_ref())?;
        let listed = self.parts(insert.columns.as_ref())?;
        self.rename_columns(partition.iter().chain(&listed));
        if table.kept_rows.is_some() {
            self.found.change(UNFILTERED);
        }
        if !insert.overwrites || partition.is_empty() || partition.iter().any(|part| part.value.is_none()) {
            return Ok(());
        }
        if self.statement.is_opaque || self.site.tokens[0].is("EXPLAIN") || self.may_read_own_table() {
            return Err("on Hive, the partition's old rows stay when it gets none: delete them first, unless the query or its views read them".to_owned());
        }
        let mut renamed = Rewrite::default();
        self.site.rename(&mut self.found.clone(), true, &mut renamed);
        let name = edited_copy(self.site.code, self.found.range.clone(), renamed.edits);
        self.rewrite.prelude = Some(format!("DELETE FROM {name} WHERE {}", Self::condition(&partition, "")?));
        self.found.change("first delete the partition's rows, which Hive would keep when there are no new ones: the partition is empty until the insert ends");
        Ok(())
    }

    fn insert(&mut self, insert: &Insert) -> Result<(), String> {
        let (table, body) = (self.found.table, self.statement.body.clone().unwrap_or_default());
        let (partition, listed) = (self.parts(insert.partition.as_ref())?, self.parts(insert.columns.as_ref())?);
        let fixed = |column: &OldColumn| {
            partition.iter().find(|part| part.column == column)?.value.as_ref().map(|(_, value)| value)
        };
        let keys: Vec<&OldColumn> = partition_columns(table).collect();
        let (is_dynamic, mut merges) = (keys.iter().any(|column| fixed(column).is_none()), false);
        if insert.overwrites {
            match (is_dynamic, table.is_repartitioned && !keys.is_empty()) {
                (true, true) => return Err("it overwrites the partitions that get rows, and the new table has others: delete those rows, then insert".to_owned()),
                (true, false) => {
                    self.found.keep_other_partitions();
                    self.mode("dynamic", "in dynamic mode, or it would erase all other partitions");
                }
                (false, true) => merges = true,
                (false, false) => self.mode("static", "in static mode, or old rows would stay when it has none"),
            }
        }
        // Reads of old tables count too, because they are edited with the writer.
        let reads: Vec<_> = self.rewrite.uses.iter().collect();
        if let Some(why) = rules::reads_masked_values(table, &reads).or_else(|| early::masks_already(self.site, table))
        {
            return Err(why);
        }
        if table.kept_rows.is_some() {
            self.found.change(UNFILTERED);
        }
        if has_same_layout(table) && (!table.is_repartitioned || (insert.partition.is_none() && !merges)) {
            self.rename_columns(partition.iter().chain(&listed));
            return Ok(());
        }
        let all = table.columns.iter().filter(|column| fixed(column).is_none());
        let given: Vec<&OldColumn> =
            if listed.is_empty() { all.collect() } else { listed.iter().map(|part| part.column).collect() };
        let value = |column: &OldColumn| match fixed(column) {
            Some(value) => value.clone(),
            None if given.contains(&column) => quoted(&column.name),
            None => format!("CAST(NULL AS {})", column.cast_type()),
        };
        // A static overwrite needs its PARTITION clause, whose columns the query leaves out.
        let clause = keys.iter().filter(|_| insert.overwrites && !is_dynamic && !merges);
        let clause: Vec<(&str, &Part<'m>)> = clause
            .filter_map(|key| Some((key.successor()?, partition.iter().find(|part| part.column == *key)?)))
            .collect();
        let items = new_items(table, value)?.into_iter().zip(&table.new_columns);
        let items =
            items.filter(|(_, new)| clause.iter().all(|(name, _)| *name != new.name)).map(|(item, _)| item).join(", ");
        let names = given.iter().map(|column| quoted(&column.name)).join(", ");
        let mut begin = format!("SELECT {items} FROM (\n");
        let mut end = format!("\n) AS old_rows({names})");
        self.found.change("give every column in the new table's order, since an insert goes by position");
        self.found.changes.extend(rules::applied(table));
        if merges {
            self.found.change("merge, since an overwrite would erase the rest of the new, other partitions");
            let condition = Self::condition(&partition, "target.")?;
            begin = format!("USING ({begin}");
            end += &format!(
                ") AS source ON false\nWHEN NOT MATCHED THEN INSERT *\nWHEN NOT MATCHED BY SOURCE AND {condition} THEN DELETE"
            );
            self.around(Some("MERGE INTO "), " AS target", body.start);
        } else {
            let literal = |part: &Part<'m>| {
                let end = Cursor { tokens: self.site.tokens, at: part.token }.find(",|)").unwrap_or(part.token + 3);
                self.site.copy(&(part.token + 1..end))
            };
            let clause = clause.iter().map(|(name, part)| format!("{}{}", quoted(name), literal(part))).join(", ");
            let clause = if clause.is_empty() { clause } else { format!(" PARTITION ({clause})") };
            self.around(None, &clause, body.start);
        }
        let bytes = self.site.bytes(&body);
        self.rewrite.insert(bytes.start, Nesting::BeginsQuery, begin);
        self.rewrite.insert(bytes.end, Nesting::EndsQuery, end);
        Ok(())
    }

    fn mode(&mut self, mode: &'static str, why: &str) {
        let session = self.site.session;
        let is_default = session.mode.is_none() && session.dynamic_reach == DynamicReach::Nowhere;
        if session.is_mode_unknown {
            self.found.refuse(format!("a branch or a variable sets {MODE}, and it must overwrite {why}"));
        } else if mode == "static" && is_default && !gains_partitions(self.found.table) {
            self.found.assumed_mode = Some(mode);
        } else if session.mode.as_deref() != Some(mode) {
            self.found.change(format!("overwrite {why}"));
            self.rewrite.mode = Some(mode);
        }
    }
}

/// A part of the file after its edits, which are in order, for use in another edit.
fn edited_copy(code: &Code<'_>, range: Range<usize>, edits: Vec<Edit>) -> String {
    let mut text = String::new();
    let mut at = range.start;
    for edit in edits {
        text.extend([code.copy(at..edit.start), edit.text]);
        at = edit.end;
    }
    text + &code.copy(at..range.end)
}
