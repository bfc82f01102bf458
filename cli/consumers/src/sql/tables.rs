//! The names of tables in a statement: what they mean, and where they are changed.

use std::ops::Range;

use super::lexer::Span;
use super::{Rewrite, Site, Use, folder_use};
use crate::code::Hole;
use crate::edit::{Edit, Nesting, copied};
use crate::names::{MOVED_MARK, Named, quoted};
use crate::repository::variables::{Setting, Value};

const FILE_FORMATS: &str = "parquet|orc|avro|json|csv|text";

impl<'m> Site<'_, 'm> {
    /// The hole that is all of `range`, apart from backticks.
    fn whole_hole(&self, range: &Range<usize>) -> Option<&Hole> {
        let [hole] = self.code.holes_in(range) else { return None };
        (self.code.text[range.clone()].trim_matches('`').len() == hole.range.len()).then_some(hole)
    }

    /// The use that a name is, if it is one of the policy's tables.
    pub(crate) fn find(&self, name: &Span, writes: bool, rewrite: &mut Rewrite<'m>) -> Option<Use<'m>> {
        let range = self.bytes(name);
        rewrite.names.push(range.clone());
        rewrite.whole_names.extend(self.whole_hole(&range).map(|hole| hole.range.start));
        let text = match self.expanded(range.clone()) {
            Ok(text) => text,
            Err(hole) => {
                // A name whose last part is known, and is that of no table of the policy, is another table in any database.
                let last = &self.tokens[name.end - 1];
                let is_other = !self.has_hole(name.end - 1) && !self.tables.is_table_name(&last.content());
                rewrite.open.extend((!is_other && hole.name != "ref:").then(|| hole.clone()));
                rewrite.writes_any_table |= writes && self.whole_hole(&range).is_some();
                return None;
            }
        };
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
            Named::Old(table) | Named::Perhaps(table) if self.code.original[range.end..].starts_with(MOVED_MARK) => {
                Named::Moved(table)
            }
            named => named,
        };
        Use::new(named, range, writes)
    }

    /// Adds the edits that give `found` its new name. A name that stays is marked if its statement `is_edited`.
    pub(crate) fn rename(&self, found: &mut Use<'m>, is_edited: bool, rewrite: &mut Rewrite<'m>) {
        let (range, new) = (found.range.clone(), self.tables.new_name(found.table));
        let is_folder = self.expanded(range.clone()).is_ok_and(|name| name.contains('/'));
        if is_folder {
            found.change("it reads the table: Iceberg's folder also keeps replaced rows");
        } else if self.tables.keeps_name(found.table) {
            rewrite.edits.extend(is_edited.then(|| Edit::insert(range.end, Nesting::EndsValue, MOVED_MARK)));
            return;
        }
        found.change(format!("the table is {}", new.replace('`', "")));
        if self.code.holes_in(&range).is_empty() || is_folder {
            return rewrite.edits.push(Edit::replace(range, new));
        }
        if let Some(hole) = self.whole_hole(&range) {
            // Backticks around the variable would make one name of three.
            rewrite.edits.extend(
                [range.start..hole.range.start, hole.range.end..range.end]
                    .into_iter()
                    .filter(|quote| !quote.is_empty())
                    .map(|quote| Edit::replace(quote, "")),
            );
            let value = (self.value)(hole).expect("the name has a meaning, so its variable has a value");
            return set(value, &new, found, rewrite);
        }
        match self.with_variables(found) {
            Some(name) => rewrite.edits.push(Edit::replace(range, name)),
            None => found.refuse(format!("variables make up its name, and cannot give {new}")),
        }
    }

    /// The new name with the old one's variables, so that other values of them still lead to other tables.
    fn with_variables(&self, found: &Use<'m>) -> Option<String> {
        let parts: Vec<_> =
            self.tokens.iter().filter(|token| token.is_name() && found.range.contains(&token.start)).collect();
        let mut name: Vec<String> = self.tables.catalog().map(quoted).into_iter().collect();
        for (from_end, new) in [(2, &found.table.new.database), (1, &found.table.new.table)] {
            let part = parts.len().checked_sub(from_end).map(|position| parts[position].range());
            let Some(part) = part.filter(|part| !self.code.holes_in(part).is_empty()) else {
                name.push(quoted(new));
                continue;
            };
            let (before, after) = new.split_once(&self.expanded(part.clone()).ok()?.replace('`', "").to_lowercase())?;
            let (written, quote) =
                (&self.code.original[part], if self.code.text[found.range.clone()].contains('`') { "`" } else { "" });
            name.push(format!("{quote}{before}{}{after}{quote}", copied(written.trim_matches('`'))));
        }
        Some(name.join("."))
    }
}

/// Gives a variable the value `new` where it is set.
fn set<'m>(value: Value, new: &str, found: &mut Use<'m>, rewrite: &mut Rewrite<'m>) {
    match value.setting {
        Setting::At(places) => rewrite
            .remote
            .extend(places.into_iter().map(|(file, range)| (file, Edit::replace(range, new.replace('`', ""))))),
        Setting::By(edits) => rewrite.remote.extend(edits),
        Setting::Fixed(why) => found.refuse(why),
    }
}
