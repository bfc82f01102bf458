//! The names of tables in a statement: what they mean, and where they are changed.

use std::ops::Range;

use skein_protocol::consumers::TableMapping;

use super::{Binding, Rewrite, Site, Use, folder_use};
use crate::code::Hole;
use crate::edit::{Edit, Nesting, braced};
use crate::lexer::{FILLER, Kind, Span, Token};
use crate::names::{MOVED_MARK, Named, WILDCARD, catalog_in, quoted};
use crate::repository::{Place, Setting, Value};
use crate::sql::doubt::DoubtKind;
use crate::sql::rules::NAMES_TABLE;

const FILE_FORMATS: &str = "parquet|orc|avro|json|csv|text";

impl<'m> Site<'_, 'm> {
    /// The hole that is all of `range`, apart from backticks.
    fn whole_hole(&self, range: &Range<usize>) -> Option<&Hole> {
        let [hole] = self.code.holes_in(range) else { return None };
        (self.code.text[range.clone()].trim_matches(['`', FILLER]).len() == hole.range.len()).then_some(hole)
    }

    /// The use that a name is, if it is one of the policy's tables.
    pub(crate) fn find(&self, name: &Span, writes: bool, rewrite: &mut Rewrite<'m>) -> Option<Use<'m>> {
        let range = self.bytes(name);
        rewrite.names.push(range.clone());
        let text = self.code.filled(range.clone(), |hole| (self.value)(hole).map(|value| value.text));
        let last = self.tokens[name.end - 1].range();
        if let Err(hole) = self.expanded(last.clone())
            && text.rsplit('.').next().is_some_and(|table| table.contains(WILDCARD))
        {
            if !hole.is_of_dbt() && self.tables.may_be_any(&text) {
                rewrite.open.push(hole.clone());
            }
            rewrite.writes_any_table |= writes && self.whole_hole(&range).is_some();
            return None;
        }
        if name.len() == 3 && self.tokens[name.start].is(FILE_FORMATS) && text.contains('/') {
            let (table, is_whole) = self.tables.at(text.split_once('.')?.1.trim_matches('`'))?;
            return if is_whole {
                Use::new(Named::Old(table), range, writes)
            } else {
                folder_use(table, range, writes)
            };
        }
        if self.session.temporary.contains(&text.replace('`', "").to_lowercase()) {
            return None;
        }
        let named = match self.tables.find(&text, self.session.database.as_deref()) {
            Named::Old(table) | Named::Perhaps(table)
                if self.tables.keeps_name(table) && self.code.original[range.end..].starts_with(MOVED_MARK) =>
            {
                Named::Moved(table)
            }
            Named::Other => {
                let is_certain = |hole: &Hole, value: &Value| !value.is_guess || hole.range.start >= last.start;
                let certain =
                    |hole: &Hole| (self.value)(hole).filter(|value| is_certain(hole, value)).map(|value| value.text);
                let database = if self.session.is_database_guessed { None } else { self.session.database.as_deref() };
                self.tables.find(&self.code.filled(range.clone(), certain), database)
            }
            named => named,
        };
        let is_whole = self.whole_hole(&range).is_some();
        let bind =
            |hole: &Hole| Some(Binding { hole: hole.range.clone(), value: (self.value)(hole)?, named, is_whole });
        rewrite.bound.extend(self.whole_hole(&last).and_then(bind));
        let is_other_writer = writes && matches!(named, Named::Other);
        if is_other_writer && let Some(table) = self.tables.misspelt(&text, self.session.database.as_deref()) {
            let mut found = Use::new(Named::Moved(table), range, writes)?;
            found.catalog = self.tables.catalog().map(str::to_lowercase);
            found.doubt(DoubtKind::Name, format!("its table may be a misspelling of {}", self.tables.new_name(table)));
            return Some(found);
        }
        let mut found = Use::new(named, range, writes)?;
        let used = self.session.database.as_deref().and_then(|name| name.split('.').next());
        let used = used.filter(|name| self.tables.is_own_catalog(name));
        found.catalog = catalog_in(&text).or_else(|| used.map(str::to_lowercase));
        if !found.is_moved && self.session.perhaps_temporary.contains(&text.to_lowercase()) {
            found.refuse("another function creates a temporary view of this name");
        }
        Some(found)
    }

    /// Adds the edits that give `found` its new name. If its statement `is_edited`, a name that stays gets a catalog or a mark.
    pub(crate) fn rename(&self, found: &mut Use<'m>, is_edited: bool, rewrite: &mut Rewrite<'m>) {
        let (range, new) = (found.range.clone(), self.tables.new_name(found.table));
        let is_folder = self.expanded(range.clone()).is_ok_and(|name| name.contains('/'));
        if is_folder {
            found.change("read the table: Iceberg's folder also keeps replaced rows");
        } else if let Some(catalog) = self.tables.writers_catalog().filter(|_| is_edited && found.writes) {
            return self.name_through(catalog, found, rewrite);
        } else if self.tables.keeps_name(found.table) {
            rewrite.edits.extend(is_edited.then(|| Edit::insert(range.end, Nesting::EndsValue, MOVED_MARK)));
            return;
        }
        found.change(format!("{NAMES_TABLE}{}", new.replace('`', "")));
        let takes_variable = self.session.database_variable.is_some() && !self.code.text[range.clone()].contains('.');
        if !self.code.has_hole(&range) && !takes_variable || is_folder {
            return rewrite.replace(range, new);
        }
        // A variable without the database also serves for paths and logs, so it stays.
        if let Some(hole) = self.whole_hole(&range)
            && let Some(value) = (self.value)(hole).filter(|value| value.text.contains('.'))
        {
            // Backticks around the variable would make one name of three.
            let quotes = [range.start..hole.range.start, hole.range.end..range.end].into_iter();
            rewrite.edits.extend(quotes.filter(|quote| !quote.is_empty()).map(|quote| Edit::replace(quote, "")));
            return self.set(value, found, rewrite);
        }
        match self.with_variables(found) {
            Some(edits) => rewrite.edits.extend(edits),
            None => found.refuse(format!("variables make up its name, and cannot give {new}")),
        }
    }

    /// Puts a catalog before a name that stays. Its variables keep their values, since readers may share them.
    fn name_through(&self, catalog: &str, found: &mut Use<'m>, rewrite: &mut Rewrite<'m>) {
        let (range, old) = (found.range.clone(), &found.table.old);
        let prefix = quoted(catalog) + ".";
        found.change(format!("{NAMES_TABLE}{catalog}.{old}, so it fails while {old} is a Hive table"));
        let name = self.code.filled(range.clone(), |hole| (self.value)(hole).map(|value| value.text));
        let own_catalog = self.tokens.iter().find(|token| token.start == range.start).map(Token::range);
        match (name.matches('.').count(), own_catalog) {
            (0, _) => {
                let database = self.session.database_variable.clone().unwrap_or_else(|| quoted(&old.database));
                rewrite.insert(range.start, Nesting::BeginsValue, format!("{prefix}{database}."));
            }
            (1, _) => rewrite.insert(range.start, Nesting::BeginsValue, prefix),
            (_, Some(first)) if !self.code.has_hole(&first) => rewrite.replace(first, quoted(catalog)),
            _ => found.refuse(format!("a variable gives its catalog, which must be {catalog}")),
        }
    }

    /// The edits for a new name with the old one's variables, so that other values of them still lead to other tables.
    fn with_variables(&self, found: &Use<'m>) -> Option<Vec<Edit>> {
        let TableMapping { old, new, .. } = found.table;
        let mut parts = self.tokens.iter().filter(|token| token.is_name() && found.range.contains(&token.start)).rev();
        let spelt = |part: &Token<'_>, new: &str| {
            if !self.code.has_hole(&part.range()) {
                return Some(quoted(new));
            }
            let quote = if part.kind == Kind::Quoted { "`" } else { "" };
            let inner = part.start + quote.len()..self.code.with_escape(part.end() - quote.len());
            let name = extended(&self.code.copy(inner.clone()), &self.expanded(inner).ok()?, new)?;
            Some(format!("{quote}{name}{quote}"))
        };
        let table = parts.next()?;
        let prefix = self.tables.catalog_prefix();
        let new_table = spelt(table, &new.table)?;
        let Some(database) = parts.next() else {
            let database = match &self.session.database_variable {
                Some(written) => extended(written, &old.database, &new.database)?,
                None => quoted(&new.database),
            };
            return Some(vec![Edit::replace(table.range(), format!("{prefix}{database}.{new_table}"))]);
        };
        let mut edits =
            vec![Edit::replace(found.range.start..database.end(), prefix + &spelt(database, &new.database)?)];
        edits.extend((old.table != new.table).then(|| Edit::replace(table.range(), new_table)));
        Some(edits)
    }

    /// Gives a variable the new name where it is set.
    fn set(&self, value: Value, found: &mut Use<'m>, rewrite: &mut Rewrite<'m>) {
        let TableMapping { old, new, .. } = found.table;
        let respelt = |written: &str| {
            let is_plain = |part: &str| part.chars().all(|c| c.is_alphanumeric() || "_.`\\".contains(c));
            if is_plain(written) {
                return Some(self.tables.new_name(found.table));
            }
            let parts = pattern!(r"^((?:[\w$%]|\{[^{}]*\})+)\.((?:[\w$%]|\{[^{}]*\})+)$").captures(written)?;
            let part = |written: &str, old: &str, new: &str| {
                if is_plain(written) { Some(new.to_owned()) } else { extended(written, old, new) }
            };
            let database = part(&parts[1], &old.database, &new.database)?;
            let name =
                format!("{}{database}.{}", self.tables.catalog_prefix(), part(&parts[2], &old.table, &new.table)?);
            (value.text.matches('.').count() == 1).then_some(name)
        };
        match &value.setting {
            Setting::At(places) => {
                let edit = |((file, range), written): &(Place, String)| {
                    Some((*file, Edit::replace(range.clone(), respelt(written)?.replace('`', ""))))
                };
                match places.iter().map(edit).collect::<Option<Vec<_>>>() {
                    Some(edits) => rewrite.remote.extend(edits),
                    None => found.refuse("its name is put together from variables that cannot give the new one"),
                }
            }
            Setting::By(edits) => rewrite.remote.extend(edits.clone()),
            Setting::Fixed(why) => found.refuse(why),
        }
    }
}

/// The spelling of `new`, where `written` has variables and gives `old`.
fn extended(written: &str, old: &str, new: &str) -> Option<String> {
    let (before, after) = new.split_once(&old.to_lowercase())?;
    Some(if after.is_empty() { format!("{before}{written}") } else { format!("{before}{}{after}", braced(written)) })
}
