//! The rules about one column of one dataset, read and written as one thing: what it is called, what it is, whether it goes along.
//!
//! In: a dataset, a column, what is wished for it. Out: the document with the rules that say so. Not here: what the column is in the
//! source (an inspection), whether the rules can be meant ([`crate::parse`]).

use skein_model::glob::Glob;
use skein_model::ids::TableName;

use super::exceptions::column_key;
use super::fields::{quoted, unquoted};
use super::{Draft, Part, choice};

/// Where the rules stand that go for all datasets without an exception.
pub const GENERAL_RULES: &str = "spec.schema";
pub(super) const EXCEPTIONS: &str = "spec.exceptions";

/// What rules say of a column of the source. Empty where nothing is said.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ColumnWish {
    /// Another name.
    pub name: String,
    /// Another type.
    pub data_type: String,
    /// Another documentation; an empty one is none.
    pub doc: Option<String>,
    /// The target does not have it.
    pub dropped: bool,
}

/// A column that rules add.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Addition {
    /// The name that it had; empty for one that is new.
    pub was: String,
    /// Its name; empty for one that goes.
    pub name: String,
    /// Its type.
    pub data_type: String,
    /// Its value in all rows: empty for null, `""` for a text without characters.
    pub value: String,
}

/// A kind of rule, and the key of what it says of its column.
const RULES: [(&str, &str); 3] = [("rename", "to"), ("cast", "type"), ("describe", "doc")];

/// The pattern of exactly this table.
pub(super) fn pattern(dataset: &TableName) -> String {
    choice::exactly(dataset).map_or_else(|| dataset.to_string(), |glob| glob.to_string())
}

pub(super) fn patterns<'a>(datasets: impl IntoIterator<Item = &'a TableName>) -> Part {
    Part::List(datasets.into_iter().map(|dataset| Part::said(&pattern(dataset))).collect())
}

impl Draft {
    /// Where the rules for the columns of `dataset` stand.
    #[must_use]
    pub fn rules_of(&self, dataset: &TableName) -> String {
        let goes = |index: &usize| self.datasets_of(*index).iter().any(|glob| glob.matches(dataset));
        let exception = (0..self.len(EXCEPTIONS)).find(goes);
        exception.map_or_else(|| GENERAL_RULES.to_owned(), |index| format!("{EXCEPTIONS}[{index}].schema"))
    }

    /// Where the rules for the columns of `dataset` alone stand. If it has none, it gets an exception that changes nothing yet.
    pub fn own_rules_of(&mut self, dataset: &TableName) -> String {
        self.own_rules_of_all(&[dataset])
    }

    /// The same for several tables that have the same rules now.
    pub(super) fn own_rules_of_all(&mut self, datasets: &[&TableName]) -> String {
        let place = self.rules_of(datasets[0]);
        let index = place
            .strip_prefix(EXCEPTIONS)
            .and_then(|rest| rest.trim_start_matches('[').split(']').next()?.parse().ok());
        let is_named = |glob: &Glob| glob.is_exact() && datasets.iter().any(|dataset| glob.matches(dataset));
        if index.is_some_and(|index| self.datasets_of(index).iter().all(is_named)) {
            return place;
        }
        let mut own = vec![("datasets".to_owned(), patterns(datasets.iter().copied()))];
        match index.and_then(|index| self.at(&format!("{EXCEPTIONS}[{index}]"))) {
            Some(Part::Map(wider)) => own.extend(wider.iter().filter(|(key, _)| key != "datasets").cloned()),
            _ => own.push(("extends".to_owned(), Part::Value { text: "true".to_owned(), bare: true })),
        }
        // The first exception that matches goes, so the narrowest stands before the others.
        self.prepend(EXCEPTIONS, Part::Map(own));
        format!("{EXCEPTIONS}[0].schema")
    }

    pub(super) fn prepend(&mut self, list: &str, item: Part) {
        let others = match self.at(list) {
            Some(Part::List(items)) => items.clone(),
            _ => Vec::new(),
        };
        self.put(list, Some(Part::List(std::iter::once(item).chain(others).collect())));
    }

    pub(super) fn datasets_of(&self, exception: usize) -> Vec<Glob> {
        let list = format!("{EXCEPTIONS}[{exception}].datasets");
        (0..self.len(&list)).filter_map(|index| self.text(&format!("{list}[{index}]"))?.parse().ok()).collect()
    }

    /// What the rules at `place` say of a column.
    #[must_use]
    pub fn wish_of(&self, place: &str, column: &str) -> ColumnWish {
        let said =
            |(key, value): (&str, &str)| self.text(&format!("{}.{value}", self.rule_in_force(place, key, column)?));
        let [name, data_type, doc] = RULES.map(said);
        ColumnWish {
            name: name.unwrap_or_default().to_owned(),
            data_type: data_type.unwrap_or_default().to_owned(),
            doc: doc.map(str::to_owned),
            dropped: self.rule_in_force(place, "drop", column).is_some(),
        }
    }

    /// Makes the rules at `place` say this of a column. `lenient`: they go for other datasets as well, which may lack it.
    pub fn wish(&mut self, place: &str, column: &str, wish: &ColumnWish, lenient: bool) {
        let ColumnWish { name, data_type, doc, dropped } = wish;
        let own = |text: &str| Some(Part::said(text)).filter(|_| !text.is_empty() && !dropped);
        let doc = doc.as_ref().filter(|_| !dropped).map(|doc| Part::said(doc));
        let name = own(name).filter(|_| name != column);
        // The drop comes first: it decides which other rules are inherited.
        match (self.rule_in_force(place, "drop", column), dropped) {
            (Some(_), false) => self.remove_rule(place, "drop", column),
            (None, true) if lenient => drop(self.new_rule(place, "drop", column, lenient)),
            (None, true) => self.put(&self.next_rule(place, "drop"), Some(Part::said(column))),
            _ => {}
        }
        for ((key, value), said) in RULES.into_iter().zip([name, own(data_type), doc]) {
            if said.is_none() {
                self.remove_rule(place, key, column);
                continue;
            }
            let rule =
                self.rule_to_edit(place, key, column).unwrap_or_else(|| self.new_rule(place, key, column, lenient));
            self.put(&format!("{rule}.{value}"), said);
        }
        self.inherit_repeated(place, column);
    }

    /// The columns that the rules at `place` add.
    #[must_use]
    pub fn additions_of(&self, place: &str) -> Vec<Addition> {
        let general = self.columns_at(GENERAL_RULES, "add");
        let inherited = general.iter().filter_map(|column| self.inherited_rule(place, "add", column));
        let own = (0..self.len(&format!("{place}.add"))).map(|index| format!("{place}.add[{index}]"));
        let addition = |rule: String| {
            let said = |key: &str| self.text(&format!("{rule}.{key}"));
            let name = said("name").unwrap_or_default().to_owned();
            let data_type = said("type").unwrap_or_default().to_owned();
            Addition { was: name.clone(), name, data_type, value: quoted(said("default")) }
        };
        inherited.chain(own).map(addition).collect()
    }

    /// Makes the rules at `place` add a column, add it otherwise, or no longer. `lenient`: they go for other datasets as well,
    /// which may have it.
    pub fn add(&mut self, place: &str, addition: &Addition, lenient: bool) {
        let Addition { was, name, data_type, value } = addition;
        if name.is_empty() {
            return self.remove_rule(place, "add", was);
        }
        let mut known = self.rule_to_edit(place, "add", was);
        if known.is_none() && lenient && self.inherited_rule(place, "add", name).is_some() {
            known = self.rule_to_edit(place, "add", name);
        }
        let rule = known.clone().unwrap_or_else(|| self.next_rule(place, "add"));
        self.set(&format!("{rule}.name"), name);
        self.set(&format!("{rule}.type"), data_type);
        self.put(&format!("{rule}.default"), unquoted(value));
        if lenient && known.is_none() {
            self.set(&format!("{rule}.ifExists"), "skip");
        }
        // After a change of its name, the column would be inherited under the old one.
        if self.inherited_rule(place, "add", was).is_some() {
            self.remove_rule(place, "add", was);
        }
        self.inherit_repeated(place, name);
    }

    /// Adds a rule that names its column, and returns its path.
    fn new_rule(&mut self, place: &str, key: &str, column: &str, lenient: bool) -> String {
        let rule = self.next_rule(place, key);
        self.set(&format!("{rule}.{}", column_key(key)), column);
        if lenient {
            self.set(&format!("{rule}.ifMissing"), "skip");
        }
        rule
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{IfMissing, parse};

    const POLICY: &str = "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: p, owner: t }\nspec:\n  source: { connection: a, include: [\"db.*\"] }\n  target: { connection: b }\n  schema:\n    rename: [{ from: usr, to: user_id, ifMissing: skip }]\n    drop: [old]\n";

    fn wish(name: &str, data_type: &str, doc: Option<&str>, dropped: bool) -> ColumnWish {
        ColumnWish { name: name.to_owned(), data_type: data_type.to_owned(), doc: doc.map(str::to_owned), dropped }
    }

    #[test]
    fn a_wish_for_one_dataset_leaves_the_others_alone() {
        let mut draft = Draft::read(POLICY).unwrap();
        let (plays, other): (TableName, TableName) = ("db.plays".parse().unwrap(), "db.other".parse().unwrap());
        let place = draft.own_rules_of(&plays);
        assert_eq!(draft.wish_of(&place, "USR"), wish("user_id", "", None, false));
        draft.wish(&place, "usr", &wish("listener", "bigint", Some("who"), false), false);
        draft.wish(&place, "old", &wish("", "", None, false), false);
        draft.wish(&place, "debug", &wish("ignored", "", None, true), false);
        let policy = parse(&draft.write()).unwrap_or_else(|errors| panic!("{errors:#?}\n{}", draft.write()));
        let (own, general) = (policy.spec.schema_of(&plays), policy.spec.schema_of(&other));
        assert_eq!((own.rename[0].to.as_str(), own.cast.len(), own.describe[0].doc.as_str()), ("listener", 1, "who"));
        assert_eq!(own.drop.iter().map(|rule| rule.column.as_str()).collect::<Vec<_>>(), ["debug"]);
        assert_eq!(*general, parse(POLICY).unwrap().spec.schema);
        assert_eq!(draft.own_rules_of(&plays), place, "a second change finds the rules of the first");
        assert_eq!(draft.len("spec.exceptions"), 1);
        assert_eq!(draft.rules_of(&other), GENERAL_RULES);
    }

    #[test]
    fn a_wish_for_all_datasets_skips_those_without_the_column() {
        let mut draft = Draft::read(POLICY).unwrap();
        draft.wish(GENERAL_RULES, "price", &wish("cost", "", None, false), true);
        draft.wish(GENERAL_RULES, "junk", &wish("", "", None, true), true);
        let schema = parse(&draft.write()).unwrap().spec.schema;
        assert_eq!((schema.rename[1].to.as_str(), schema.rename[1].if_missing), ("cost", IfMissing::Skip));
        assert_eq!((schema.drop[1].column.as_str(), schema.drop[1].if_missing), ("junk", IfMissing::Skip));
    }

    #[test]
    fn columns_are_added_changed_and_taken_away() {
        let mut draft = Draft::read(POLICY).unwrap();
        let before = draft.clone();
        let add = |was: &str, name: &str, value: &str| Addition {
            was: was.to_owned(),
            name: name.to_owned(),
            data_type: "string".to_owned(),
            value: value.to_owned(),
        };
        draft.add(GENERAL_RULES, &add("", "note", "\"\""), false);
        assert_eq!(draft.additions_of(GENERAL_RULES), [add("note", "note", "\"\"")]);
        draft.add(GENERAL_RULES, &add("note", "remark", ""), false);
        let schema = parse(&draft.write()).unwrap().spec.schema;
        assert_eq!((schema.add[0].name.as_str(), schema.add[0].default.text()), ("remark", None));
        draft.add(GENERAL_RULES, &add("remark", "", ""), false);
        assert_eq!(draft, before);
    }

    #[test]
    fn what_is_wished_is_what_is_read_again() {
        for wished in [wish("n", "int", Some(""), false), wish("", "", None, true), wish("", "", None, false)] {
            let mut draft = Draft::read(POLICY).unwrap();
            let before = draft.clone();
            draft.wish(GENERAL_RULES, "c", &wished, false);
            assert_eq!(draft.wish_of(GENERAL_RULES, "c"), wished);
            draft.wish(GENERAL_RULES, "c", &ColumnWish::default(), false);
            assert_eq!(draft, before);
        }
    }
}
