//! The rules about one column of one dataset, read and written as one thing: what it is called, what it is, whether it goes along.
//!
//! In: a dataset, a column, what is wished for it. Out: the document with the rules that say so. Not here: what the column is in the
//! source (an inspection), whether the rules can be meant ([`crate::policy::parse`]).

use super::fields::{quoted, unquoted};
use super::{Draft, Part, choice};
use crate::ids::TableName;
use crate::policy::Glob;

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

/// A list of rules, the key that names the column, and the key of what is said of it.
const RULES: [(&str, &str, &str); 3] =
    [("rename", "from", "to"), ("cast", "column", "type"), ("describe", "column", "doc")];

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

    /// Where the rules for the columns of `dataset` alone stand. If it has none, it gets those that go for it now.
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
        let rules = self.at(&place).cloned().unwrap_or(Part::Map(Vec::new()));
        let own =
            Part::Map(vec![("datasets".to_owned(), patterns(datasets.iter().copied())), ("schema".to_owned(), rules)]);
        // The first exception that matches goes, so the narrowest stands before the others.
        self.prepend(EXCEPTIONS, own);
        format!("{EXCEPTIONS}[0].schema")
    }

    pub(super) fn prepend(&mut self, list: &str, item: Part) {
        let others = match self.at(list) {
            Some(Part::List(items)) => items.clone(),
            _ => Vec::new(),
        };
        self.put(list, Some(Part::List(std::iter::once(item).chain(others).collect())));
    }

    /// What the rules at `place` are, to compare them with others.
    #[must_use]
    pub fn rules(&self, place: &str) -> Self {
        Self { root: self.at(place).cloned().unwrap_or(Part::Map(Vec::new())) }
    }

    pub(super) fn datasets_of(&self, exception: usize) -> Vec<Glob> {
        let list = format!("{EXCEPTIONS}[{exception}].datasets");
        (0..self.len(&list)).filter_map(|index| self.text(&format!("{list}[{index}]"))?.parse().ok()).collect()
    }

    /// What the rules at `place` say of a column.
    #[must_use]
    pub fn wish_of(&self, place: &str, column: &str) -> ColumnWish {
        let said = |(list, key, value): (&str, &str, &str)| {
            let list = format!("{place}.{list}");
            self.rule_about(&list, key, column).and_then(|index| self.text(&format!("{list}[{index}].{value}")))
        };
        let [name, data_type, doc] = RULES.map(said);
        ColumnWish {
            name: name.unwrap_or_default().to_owned(),
            data_type: data_type.unwrap_or_default().to_owned(),
            doc: doc.map(str::to_owned),
            dropped: self.rule_about(&format!("{place}.drop"), "column", column).is_some(),
        }
    }

    /// Makes the rules at `place` say this of a column. `lenient`: they go for other datasets as well, which may lack it.
    pub fn wish(&mut self, place: &str, column: &str, wish: &ColumnWish, lenient: bool) {
        let ColumnWish { name, data_type, doc, dropped } = wish;
        let own = |text: &str| Some(Part::said(text)).filter(|_| !text.is_empty() && !dropped);
        let doc = doc.as_ref().filter(|_| !dropped).map(|doc| Part::said(doc));
        let name = own(name).filter(|_| name != column);
        for ((list, key, value), said) in RULES.into_iter().zip([name, own(data_type), doc]) {
            self.say(&format!("{place}.{list}"), (key, column), said.map(|said| (value, said)), lenient);
        }
        let list = format!("{place}.drop");
        match (self.rule_about(&list, "column", column), dropped) {
            (Some(index), false) => self.remove(&format!("{list}[{index}]")),
            (None, true) if lenient => {
                self.say(&list, ("column", column), Some(("ifMissing", Part::said("skip"))), false)
            }
            (None, true) => self.put(&format!("{list}[{}]", self.len(&list)), Some(Part::said(column))),
            _ => {}
        }
    }

    /// The columns that the rules at `place` add.
    #[must_use]
    pub fn additions_of(&self, place: &str) -> Vec<Addition> {
        let said = |index: usize, key: &str| self.text(&format!("{place}.add[{index}].{key}"));
        let addition = |index| {
            let name = said(index, "name").unwrap_or_default().to_owned();
            let data_type = said(index, "type").unwrap_or_default().to_owned();
            Addition { was: name.clone(), name, data_type, value: quoted(said(index, "default")) }
        };
        (0..self.len(&format!("{place}.add"))).map(addition).collect()
    }

    /// Makes the rules at `place` add a column, add it otherwise, or no longer. `lenient`: they go for other datasets as well,
    /// which may have it.
    pub fn add(&mut self, place: &str, addition: &Addition, lenient: bool) {
        let Addition { was, name, data_type, value } = addition;
        let list = format!("{place}.add");
        let known = self.rule_about(&list, "name", was).filter(|_| !was.is_empty());
        if name.is_empty() {
            if let Some(index) = known {
                self.remove(&format!("{list}[{index}]"));
            }
            return;
        }
        let rule = format!("{list}[{}]", known.unwrap_or(self.len(&list)));
        self.set(&format!("{rule}.name"), name);
        self.set(&format!("{rule}.type"), data_type);
        self.put(&format!("{rule}.default"), unquoted(value));
        if lenient && known.is_none() {
            self.set(&format!("{rule}.ifExists"), "skip");
        }
    }

    /// Puts a rule about a column into a list, changes the one that is there, or takes it away.
    fn say(&mut self, list: &str, (key, column): (&str, &str), said: Option<(&str, Part)>, lenient: bool) {
        let known = self.rule_about(list, key, column);
        let Some((value, said)) = said else {
            if let Some(index) = known {
                self.remove(&format!("{list}[{index}]"));
            }
            return;
        };
        let rule = format!("{list}[{}]", known.unwrap_or(self.len(list)));
        if known.is_none() {
            self.set(&format!("{rule}.{key}"), column);
            if lenient {
                self.set(&format!("{rule}.ifMissing"), "skip");
            }
        }
        self.put(&format!("{rule}.{value}"), Some(said));
    }

    /// The position of the rule about a column, case ignored as everywhere with columns.
    pub(super) fn rule_about(&self, list: &str, key: &str, column: &str) -> Option<usize> {
        let named = |index: &usize| {
            let item = format!("{list}[{index}]");
            let name = self.text(&format!("{item}.{key}")).or_else(|| self.text(&item));
            name.is_some_and(|name| name.to_lowercase() == column.to_lowercase())
        };
        (0..self.len(list)).find(named)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::{IfMissing, parse};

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
