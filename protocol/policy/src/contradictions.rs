//! Parts of a policy that cannot both be meant.
//!
//! In: a typed policy. Out: findings with their place in the document. Names that are empty stand in for broken ones and
//! are passed over. Not here: what only a dataset's own columns can tell (`planner`).

use std::collections::{HashMap, HashSet};

use skein_expr::ColumnRef;
use skein_model::glob::Glob;
use skein_model::partitioning::Transform;

use super::clean::{CleanRule, KeepOne};
use super::criteria::BatchComparison;
use super::document::{Policy, Strategy};
use super::error::Path;
use super::follow::repositories::MAX_REPOSITORIES;
use super::follow::slot::MAX_LENGTH;
use super::rules::{CharRule, IfExists, ListedRule, RenameColumn, SchemaRules};
use super::target::{IfTableExists, PartitionBy, Partitioning};

/// Something that cannot be meant.
pub(super) struct Finding {
    pub(super) path: Path,
    /// Line and column within the text that stands there, where a part of it is meant.
    pub(super) within: Option<(u32, u32)>,
    pub(super) message: String,
    pub(super) hint: Option<String>,
}

/// Finds all contradictions in `policy`.
pub(super) fn find(policy: &Policy) -> Vec<Finding> {
    let mut finder = Finder { policy, columns: Columns::of(&policy.spec.schema), findings: Vec::new() };
    finder.selection();
    finder.partitioning();
    finder.sort_order();
    finder.cleaning();
    finder.expressions();
    finder.checks();
    finder.strategy();
    finder.order();
    finder.approval();
    finder.witness();
    finder.cutover();
    finder.repositories();
    finder.merges_and_changes();
    finder.examples();
    for (at, schema) in policy.spec.schemas() {
        finder.columns = Columns::of(schema);
        finder.columns_of(schema, &at);
    }
    finder.exceptions();
    finder.findings
}

/// What the rules do to columns, by their names in lower case: names that differ in case only are equal.
struct Columns<'p> {
    added: HashSet<String>,
    /// Added, and refused where the source has it.
    new: HashSet<String>,
    dropped: HashSet<String>,
    /// Old name to new name.
    renamed: HashMap<String, &'p str>,
    /// New name to old name.
    made: HashMap<String, &'p str>,
}

impl<'p> Columns<'p> {
    fn of(schema: &'p SchemaRules) -> Self {
        let new = schema.add.iter().filter(|rule| rule.if_exists == IfExists::Refuse);
        Self {
            added: schema.add.iter().map(|rule| lower(&rule.name)).collect(),
            new: new.map(|rule| lower(&rule.name)).collect(),
            dropped: schema.drop.iter().map(|rule| lower(&rule.column)).collect(),
            renamed: schema.rename.iter().map(|rule| (lower(&rule.from), rule.to.as_str())).collect(),
            made: schema.rename.iter().map(|rule| (lower(&rule.new_path()), rule.from.as_str())).collect(),
        }
    }

    /// Why the target has no column `name`, whatever the source has.
    fn gone(&self, name: &str) -> Option<(String, Option<String>)> {
        let key = lower(name);
        if self.added.contains(&key) || self.made.contains_key(&key) {
            return None;
        }
        if self.dropped.contains(&key) {
            return Some((format!("column `{name}` is dropped"), None));
        }
        let to = self.renamed.get(&key)?;
        let hint = (!to.is_empty()).then(|| format!("name it `{to}`"));
        Some((format!("column `{name}` is renamed, and this is about the target"), hint))
    }
}

struct Finder<'p> {
    policy: &'p Policy,
    columns: Columns<'p>,
    findings: Vec<Finding>,
}

fn lower(name: &str) -> String {
    name.to_lowercase()
}

/// Positions of names that stand further up in the list already. Empty names are passed over.
fn repeated<'a>(names: impl IntoIterator<Item = &'a str>) -> Vec<usize> {
    let mut seen = HashSet::new();
    let names = names.into_iter().enumerate().filter(|(_, name)| !name.is_empty());
    names.filter(|(_, name)| !seen.insert(lower(name))).map(|(index, _)| index).collect()
}

impl Finder<'_> {
    fn say(&mut self, path: Path, message: impl Into<String>, hint: Option<&str>) {
        let (message, hint) = (message.into(), hint.map(str::to_owned));
        self.findings.push(Finding { path, within: None, message, hint });
    }

    /// Reports each `(holds, path, message)` that holds.
    fn say_each(&mut self, all: &[(bool, &str, &str)]) {
        for (_, path, message) in all.iter().filter(|(holds, ..)| *holds) {
            self.say(Path::of(path), *message, None);
        }
    }

    /// Moves what was said since there were `before` findings to a column within an expression.
    fn point_at(&mut self, before: usize, column: &ColumnRef) {
        self.findings[before..].iter_mut().for_each(|finding| finding.within = Some((column.line, column.column)));
    }

    fn selection(&mut self) {
        let source = &self.policy.spec.source;
        if !source.has_selection() {
            return;
        }
        let covered = |include| source.exclude.iter().any(|exclude: &Glob| exclude.covers(include));
        if source.include.iter().all(covered) {
            self.say(Path::of("spec.source.exclude"), "everything that `include` selects is excluded", None);
        }
        let spec = &self.policy.spec;
        let mut rejects = spec.rejects.iter().flat_map(|rejects| &rejects.table);
        if !source.selects_one() && spec.target.name.has_table() && rejects.any(|table| !table.has_table()) {
            let message = "several targets would share one table of rejects: `{table}` is missing";
            self.say(Path::of("spec.rejects.table"), message, Some("for example \"{database}.{table}_rejects\""));
        }
    }

    /// Checks the rules of each extending exception together with those that it inherits.
    fn exceptions(&mut self) {
        let policy = self.policy;
        // A finding in either set of rules would be found again in their union.
        let is_sound = self.findings.is_empty();
        for (index, exception) in policy.spec.exceptions.iter().enumerate() {
            let at = Path::of("spec.exceptions").item(index);
            if !exception.extends && !exception.without.is_empty() {
                self.say(at.key("without"), "`without` needs `extends: true`", None);
            }
            if exception.extends && is_sound {
                let rules = exception.rules(&policy.spec.schema);
                let mut union = Finder { policy, columns: Columns::of(&rules), findings: Vec::new() };
                union.columns_of(&rules, &at);
                for finding in union.findings {
                    let hint = "change one of the two rules, or name that of spec.schema in `without`";
                    self.say(
                        at.key("schema"),
                        format!("with the rules of spec.schema, {}", finding.message),
                        Some(hint),
                    );
                }
            }
        }
    }

    /// What cannot be meant of columns together, in one set of rules.
    fn columns_of(&mut self, schema: &SchemaRules, at: &Path) {
        let mut seen = HashSet::new();
        for ListedRule { key, kind, index, rule } in schema.all() {
            let (item, name, done) = (at.key(key).item(index), rule.column(), kind.done);
            let (path, known) = (kind.column_key.map_or(item.clone(), |key| item.key(key)), lower(name));
            if let Some(message) = rule.contradiction() {
                self.say(item.clone(), message, None);
            }
            for column in rule.expression().iter().flat_map(|sql| sql.columns()) {
                if self.columns.new.contains(&lower(&column.name)) {
                    let message = format!(
                        "column `{}` is added by this policy, and rules read the source's columns",
                        column.name
                    );
                    self.say(item.key("sql"), message, None);
                }
            }
            if name.is_empty() {
                continue;
            }
            if !seen.insert((key, known.clone())) {
                self.say(path.clone(), format!("column `{name}` is {done} twice"), None);
            }
            let old_name =
                self.columns.made.get(&known).copied().filter(|_| !self.columns.renamed.contains_key(&known));
            if key != "drop" && self.columns.dropped.contains(&known) {
                self.say(path, format!("column `{name}` is {done} and dropped"), None);
            } else if let Some(own) = kind.key_of_add.filter(|_| self.columns.added.contains(&known)) {
                let hint = format!("rules name the source's columns; give the added column its {own} at once");
                self.say(path, format!("column `{name}` is added and {done}"), Some(&hint));
            } else if let Some(from) = old_name.filter(|_| matches!(key, "cast" | "compute" | "mask" | "order")) {
                // The other rules may name a column that another one replaces.
                let message = format!("`{name}` is a new name, and rules name the source's columns");
                self.say(path, message, Some(&format!("name it `{from}`")));
            }
        }
        self.new_names(schema, at);
    }

    fn new_names(&mut self, schema: &SchemaRules, at: &Path) {
        let names: Vec<String> = schema.rename.iter().map(RenameColumn::new_path).collect();
        let twice = repeated(names.iter().map(String::as_str));
        for (index, rule) in schema.rename.iter().enumerate() {
            let path = at.key("rename").item(index).key("to");
            if twice.contains(&index) {
                self.say(path.clone(), format!("column `{}` is the new name of two columns", rule.to), None);
            }
            if rule.from.is_empty() || rule.to.is_empty() {
                continue;
            }
            if rule.from == rule.to {
                self.say(path, format!("column `{}` is renamed to itself", rule.from), None);
            } else if self.columns.added.contains(&lower(&names[index])) {
                self.say(path, format!("column `{}` is added, and another column gets its name", rule.to), None);
            }
        }
    }

    fn partitioning(&mut self) {
        let Partitioning::Fields(fields) = &self.policy.spec.target.partitioning else { return };
        let list = Path::of("spec.target.partitioning");
        for (index, field) in fields.iter().enumerate().filter(|(_, field)| !field.column.is_empty()) {
            let path = list.item(index);
            if let Some((message, hint)) = self.columns.gone(&field.column) {
                self.say(path.key("column"), message, hint.as_deref());
            }
            let earlier = &fields[..index];
            if let Some(other) = earlier.iter().find(|other| redundant(other, field)) {
                let message = format!("column `{}` is partitioned by {} already", field.column, other.transform);
                self.say(path.key("column"), message, None);
            } else if earlier.iter().any(|other| lower(&other.field_name()) == lower(&field.field_name())) {
                let message = format!("two partition fields are named `{}`", field.field_name());
                let key = if field.name.is_some() { "name" } else { "column" };
                self.say(path.key(key), message, Some("give each a `name` of its own"));
            }
        }
    }

    fn sort_order(&mut self) {
        let terms = &self.policy.spec.target.sort_by;
        let twice = repeated(terms.iter().map(|term| term.column.as_str()));
        let list = Path::of("spec.target.sortBy");
        for (index, term) in terms.iter().enumerate().filter(|(_, term)| !term.column.is_empty()) {
            let path = list.item(index).key("column");
            if let Some((message, hint)) = self.columns.gone(&term.column) {
                self.say(path, message, hint.as_deref());
            } else if twice.contains(&index) {
                self.say(path, format!("rows are sorted by column `{}` already", term.column), None);
            }
        }
    }

    fn cleaning(&mut self) {
        let rules = &self.policy.spec.clean;
        let list = Path::of("spec.clean");
        for (index, rule) in rules.iter().enumerate() {
            match rule {
                CleanRule::DropDuplicates(kind) => {
                    if rules[..index].contains(&CleanRule::DropDuplicates(*kind)) {
                        let path = list.item(index).key("dropDuplicates");
                        self.say(path, "an earlier rule already drops exact duplicates", None);
                    }
                }
                CleanRule::KeepOne(keep) => self.keep_one(&list.item(index).key("keepOne"), keep, &rules[..index]),
            }
        }
    }

    fn keep_one(&mut self, path: &Path, keep: &KeepOne, earlier: &[CleanRule]) {
        let key: HashSet<String> = keep.key.iter().map(|column| lower(column)).collect();
        let twice = repeated(keep.key.iter().map(String::as_str));
        for (index, column) in keep.key.iter().enumerate() {
            let place = path.key("key").item(index);
            // In the same spelling it is a duplicate, which was reported with the list.
            if twice.contains(&index) && !keep.key[..index].contains(column) {
                self.say(place, format!("column `{column}` occurs twice in the key"), None);
            } else {
                self.not_added(place, column);
            }
        }
        let twice = repeated(keep.order_by.iter().map(|order| order.column.as_str()));
        for (index, order) in keep.order_by.iter().enumerate() {
            let place = path.key("orderBy").item(index).key("column");
            if twice.contains(&index) {
                self.say(place, format!("column `{}` occurs twice in the order", order.column), None);
            } else if !order.column.is_empty() && key.contains(&lower(&order.column)) {
                let message = format!("column `{}` is part of the key, so sorting by it has no effect", order.column);
                self.say(place, message, None);
            } else {
                self.not_added(place, &order.column);
            }
        }
        let covers =
            |other: &KeepOne| !other.key.is_empty() && other.key.iter().all(|column| key.contains(&lower(column)));
        if earlier.iter().any(|rule| matches!(rule, CleanRule::KeepOne(other) if covers(other))) {
            let message = "an earlier rule keeps one row of each such key already; this one finds nothing to remove";
            self.say(path.key("key"), message, None);
        }
    }

    /// Rules over rows see the source's columns.
    fn not_added(&mut self, path: Path, name: &str) {
        if !name.is_empty() && self.columns.new.contains(&lower(name)) {
            let message = format!("column `{name}` is added by this policy; rows are filtered and cleaned before");
            self.say(path, message, None);
        }
    }

    fn expressions(&mut self) {
        let Some(filter) = &self.policy.spec.filter else { return };
        for column in filter.columns() {
            let before = self.findings.len();
            self.not_added(Path::of("spec.filter"), &column.name);
            self.point_at(before, column);
        }
    }

    fn checks(&mut self) {
        let checks = &self.policy.spec.validate.checks;
        let mut labels = HashSet::new();
        for (index, check) in checks.iter().enumerate() {
            let path = Path::of("spec.validate.checks").item(index);
            for column in check.sql.columns() {
                let before = self.findings.len();
                if let Some((message, hint)) = self.columns.gone(&column.name) {
                    self.say(path.key("sql"), message, hint.as_deref());
                }
                self.point_at(before, column);
            }
            if !labels.insert(check.label(index)) {
                self.say(path.key("name"), format!("two checks are named `{}`", check.label(index)), None);
            }
        }
    }

    fn strategy(&mut self) {
        let spec = &self.policy.spec;
        let name = match spec.strategy {
            Strategy::Copy => "copy",
            Strategy::Adopt => "adopt",
            _ => return,
        };
        let rows =
            [("filter", spec.filter.is_some()), ("clean", !spec.clean.is_empty()), ("rejects", spec.rejects.is_some())];
        let mut against: Vec<String> =
            rows.iter().filter(|(_, used)| *used).map(|(name, _)| format!("`{name}`")).collect();
        let columns = spec.schema.all().into_iter().filter(|one| one.kind.transforms && one.index == 0);
        against.extend(columns.map(|one| format!("`schema.{}`", one.key)));
        against.extend((spec.schema.types.char == Some(CharRule::Trim)).then(|| "`schema.types.char`".to_owned()));
        if !against.is_empty() {
            let message =
                format!("`{name}` leaves rows and values as they are, and {} would change them", against.join(", "));
            self.say(Path::of("spec.strategy"), message, Some("leave the strategy out, or take the rules out"));
        }
    }

    fn merges_and_changes(&mut self) {
        let (spec, target) = (&self.policy.spec, &self.policy.spec.target);
        let merges = spec.strategy == Strategy::Merge;
        if !merges && spec.source.has_selection() && !spec.source.selects_one() && !target.name.has_table() {
            let message = "several tables can be selected, and all would get one name: `{table}` is missing";
            self.say(
                Path::of("spec.target.name"),
                message,
                Some("for example \"{database}.{table}\"; or set strategy: merge"),
            );
        }
        let upserts = target.if_exists == Some(IfTableExists::Upsert);
        let keeps_one = spec.clean.iter().any(|rule| matches!(rule, CleanRule::KeepOne(_)));
        let renames = spec.renames();
        let all = [
            (
                merges && spec.validate.witness.is_some(),
                "spec.validate.witness",
                "a witness is asked about one table, and a merge has several",
            ),
            (merges && renames, "spec.cutover.rename", "a table has one name, and a merge has several sources"),
            (!merges && target.origin_column.is_some(), "spec.target.originColumn", "it is only for `strategy: merge`"),
            (target.upsert.is_some() && !upserts, "spec.target.upsert", "it is only for `ifExists: upsert`"),
            (
                target.upsert.is_none() && upserts,
                "spec.target.ifExists",
                "an upsert needs its key: `upsert: { key: [id] }`",
            ),
            (
                keeps_one && upserts,
                "spec.clean",
                "an upsert keeps one row of each key by itself, so `keepOne` has no place",
            ),
            (
                renames && target.if_exists.is_some(),
                "spec.cutover.rename",
                "a table that exists has readers of its own, who need its name",
            ),
        ];
        self.say_each(&all);
        if spec.strategy == Strategy::Compare {
            self.comparison();
        }
    }

    fn comparison(&mut self) {
        let spec = &self.policy.spec;
        let publishes = "`strategy: compare` publishes nothing; `skein retry` compares again";
        let all = [
            (spec.follow.is_some(), "spec.follow", publishes),
            (spec.verify.is_some(), "spec.verify", publishes),
            (spec.cutover.is_some(), "spec.cutover", publishes),
            (spec.repositories.is_some(), "spec.repositories", publishes),
            (spec.target.if_exists.is_some(), "spec.target.ifExists", "`strategy: compare` changes no table"),
            (
                !spec.run.after.is_empty(),
                "spec.run.after",
                "`strategy: compare` plans at once, so its targets must exist",
            ),
        ];
        self.say_each(&all);
    }

    fn examples(&mut self) {
        for (index, example) in self.policy.spec.examples.iter().enumerate() {
            if example.expected.is_some() == (example.removed == Some(true)) {
                self.say(Path::of("spec.examples").item(index), "an example has either `out` or `removed: true`", None);
            }
        }
    }

    fn approval(&mut self) {
        let approval = &self.policy.spec.approval;
        if approval.required {
            return;
        }
        for (key, set) in [("count", approval.count > 1), ("notBySubmitter", approval.not_by_submitter)] {
            if set {
                let message = "nobody is asked to approve: `required` is false";
                self.say(Path::of(&format!("spec.approval.{key}")), message, Some("leave one of them out"));
            }
        }
    }

    fn cutover(&mut self) {
        let Some(rules) = &self.policy.spec.cutover else { return };
        if self.policy.spec.cutover_gates().contains(&super::ReadinessKey::Engines) {
            let message = "Skein cannot see how engines are set up, so no cut-over could begin";
            self.say(Path::of("spec.cutover.require"), message, Some("leave `engines` out"));
        }
        if rules.timeout <= rules.quiet {
            let message =
                format!("the timeout of {} leaves no room for the quiet time of {}", rules.timeout, rules.quiet);
            self.say(Path::of("spec.cutover"), message, Some("make `timeout` longer than `quiet`"));
        }
        if rules.merge && self.policy.spec.repositories.is_none() {
            let message = "the policy names no repository, so there is nothing to merge";
            self.say(Path::of("spec.cutover.merge"), message, Some("add spec.repositories, or leave `merge` out"));
        }
        if rules.slot.as_ref().is_some_and(|slot| slot.length > MAX_LENGTH) {
            let message = "a slot longer than 24h would overlap the next day's";
            self.say(Path::of("spec.cutover.slot.length"), message, Some("name more `days` instead"));
        }
    }

    fn repositories(&mut self) {
        let Some(repositories) = &self.policy.spec.repositories else { return };
        let at = Path::of("spec.repositories.include");
        // Forges ignore the case of a name.
        for index in repeated(repositories.include.iter().map(|repository| repository.name.as_str())) {
            let message = format!("repository {} is named twice", repositories.include[index].name);
            self.say(at.item(index).key("name"), message, Some("a policy follows one branch of each repository"));
        }
        if repositories.include.len() > MAX_REPOSITORIES {
            let message = format!("a policy may name at most {MAX_REPOSITORIES} repositories");
            self.say(at, message, Some("leave out those that use none of its tables, or split the policy"));
        }
    }

    /// What the witness says of the source, sums over rows carry on to the new table.
    fn witness(&mut self) {
        let validate = &self.policy.spec.validate;
        if validate.witness.is_some() && !validate.each_batch.contains(&BatchComparison::Checksum) {
            let message = "without `checksum` in `eachBatch` nothing ties the new table to what the witness says";
            self.say(Path::of("spec.validate.witness"), message, Some("leave `eachBatch` out"));
        }
    }

    /// Which other policies these have, only the ledger knows: longer circles are found there.
    fn order(&mut self) {
        let name = &self.policy.metadata.name;
        let itself = self.policy.spec.run.after.iter().position(|other| other == name && !name.0.is_empty());
        if let Some(index) = itself {
            let message = format!("policy `{name}` would wait for itself");
            self.say(Path::of("spec.run.after").item(index), message, None);
        }
    }
}

/// Iceberg refuses the same transform of a column twice, and two transforms of one time.
fn redundant(a: &PartitionBy, b: &PartitionBy) -> bool {
    let time = |transform| matches!(transform, Transform::Year | Transform::Month | Transform::Day | Transform::Hour);
    lower(&a.column) == lower(&b.column) && (a.transform == b.transform || (time(a.transform) && time(b.transform)))
}
