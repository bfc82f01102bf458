//! A view is a consumer too: its query is rewritten, verified, and created over the new tables after the views that it reads.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use itertools::Itertools;
use serde::Serialize;
use skein_ledger::consumers::{
    Consumer, ConsumerState, ConsumersReport, ProofLevel, ScannedRepository, StatementResult, UseStanding,
    VIEWS_REPOSITORY, view_file,
};
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_protocol::consumers::{ColumnFate, Mapping, TableMapping, ViewMapping};

use crate::Options;
use crate::edit::{Edit, applied_to_text};
use crate::names::{MOVED_MARK, Tables, lost_columns, old_shape, prefix_of, quoted, quoted_table};
use crate::sql::{self, Session, rules::missing_rows};
use crate::verify::{PolicyRule, Sessions, Verdict, Verifier, before_cutover, compare, control};

const OF_TRINO: &str = "it is a view of Trino or Athena: create it again there, over the new tables";
const LACKS_ROWS: &str =
    "the policy leaves out rows that it may need: verify and accept it with `skein consumers views --all --create`";

/// One view over the new tables.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NewView {
    /// The old view.
    pub view: TableName,
    /// The statement that creates it; null if it needs a person.
    pub statement: Option<String>,
    /// How far its query is proved.
    pub level: Option<ProofLevel>,
    /// If its result differs, the policy's rules that explain all of the difference.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub causes: BTreeSet<PolicyRule>,
    /// Whether the engine has created it.
    pub is_created: bool,
    /// The evidence, or what is in its way.
    pub note: String,
    /// The policy's tables and views that it reads.
    pub reads: Vec<TableName>,
}

impl NewView {
    /// It as a consumer of each table that it reads.
    pub fn consumers(&self) -> impl Iterator<Item = Consumer> {
        let state = match (&self.statement, self.is_created) {
            (None, _) => ConsumerState::NeedsPerson,
            (_, false) => ConsumerState::NeedsEdit,
            (_, true) => ConsumerState::Moved,
        };
        self.reads.iter().map(move |table| Consumer {
            level: self.level,
            result: (!self.causes.is_empty()).then_some(StatementResult::ChangedByRule),
            // Creating the view accepts that it shows what the policy publishes.
            accepts_rule: self.is_created,
            ..use_by_view(&self.view, table, state, self.note.clone())
        })
    }
}

/// The policy's views, each after those that it reads. With a verifier they are verified, and created if `creates` and they bind.
///
/// # Errors
/// When the engine cannot be reached.
pub fn migrate(options: &Options, verifier: Option<&Verifier<'_>>, creates: bool) -> Result<Vec<NewView>> {
    let mut all = options.clone();
    let as_table = |view: &ViewMapping| TableMapping::of_names(view.old.clone(), view.new.clone(), None);
    all.mapping.tables.extend(options.mapping.views.iter().map(as_table));
    let (tables, with_views) = (Tables::of(options), Tables::of(&all));
    let mut sessions = verifier.map(Verifier::open).transpose()?;
    let mut waiting: BTreeMap<&TableName, _> =
        options.mapping.views.iter().map(|view| (&view.old, (view, query(&with_views, view)))).collect();
    let present = uses(options);
    let mut done: Vec<NewView> = Vec::new();
    loop {
        let is_ready = |(_, query): &(_, Result<(String, Vec<TableName>), String>)| {
            query.iter().flat_map(|(_, reads)| reads).all(|read| !waiting.contains_key(read))
        };
        let ready = waiting.iter().find(|(_, one)| is_ready(one)).map(|(name, _)| *name);
        let Some((view, query)) = ready.or(waiting.keys().next().copied()).and_then(|name| waiting.remove(name)) else {
            return Ok(done);
        };
        let reads = query.as_ref().map_or_else(|_| view.definition.reads.clone(), |(_, reads)| reads.clone());
        let stuck = done.iter().find(|other| reads.contains(&other.view) && other.statement.is_none());
        let needs_person =
            |one: &&Consumer| one.state == ConsumerState::NeedsPerson && one.file == view_file(&view.old);
        let query = present
            .iter()
            .find(needs_person)
            .filter(|_| options.mapping.keeps_names)
            .map_or(query, |one| Err(one.note.clone()));
        let query = match stuck {
            _ if ready.is_none() => Err("it reads itself, through other views".to_owned()),
            Some(other) => Err(format!("it reads {}, which needs a person", other.view)),
            None => query.map(|(query, _)| query),
        };
        let columns = view.definition.columns.iter().map(|name| quoted(name)).join(", ");
        let columns = if columns.is_empty() { columns } else { format!(" ({columns})") };
        // Under its old name it must replace the old view. Elsewhere nothing is replaced.
        let (table, note) = (as_table(view), query.clone().err().unwrap_or_default());
        let verb = if tables.keeps_name(&table) { "CREATE OR REPLACE VIEW" } else { "CREATE VIEW IF NOT EXISTS" };
        let statement =
            query.as_ref().ok().map(|query| format!("{verb} {}{columns} AS\n{query}", tables.new_name(&table)));
        let mut new = NewView {
            view: view.old.clone(),
            statement,
            level: None,
            causes: BTreeSet::new(),
            is_created: false,
            note,
            reads,
        };
        if let (Some(sessions), Some(statement), Ok(query)) = (&mut sessions, new.statement.clone(), &query) {
            let (verdict, causes) = verify(&tables, sessions, view)?;
            let (level, note) = verdict.explained(&causes);
            // A view shows the rows and values that the policy publishes, so a difference that its rules cause is no obstacle.
            let is_usable = level >= ProofLevel::Binds || !causes.is_empty();
            new.statement.take_if(|_| level == ProofLevel::Differs && !is_usable);
            new = NewView { level: Some(level), note, causes, ..new };
            if creates && is_usable {
                // A view of that name may have been there before.
                let mut failure = sessions.sides[1].run(&statement, false)?.refusal();
                if failure.is_none() {
                    let names = if columns.is_empty() { String::new() } else { format!("AS wanted{columns}") };
                    let wanted = format!("SELECT * FROM ({query}) {names}");
                    let found = format!("SELECT * FROM {}", tables.new_name(&table));
                    if let Verdict::Differs(how) = compare(sessions, [&wanted, &found])? {
                        failure = Some(format!("a view of its name gives other rows: {how}"));
                    }
                }
                new.is_created = failure.is_none();
                new.note.extend(failure.map(|why| format!("; it is not created: {why}")));
            }
        }
        done.push(new);
    }
}

/// The queries that verify a view. The views that it reads have their own proofs, so all of them read the old ones.
struct Queries {
    old: String,
    new: String,
    /// The new one, with the names that its tables have until the cut-over.
    published: String,
    control: String,
    /// The rules that can reach its result.
    rules: BTreeSet<PolicyRule>,
    /// A query that binds if the new tables have those names.
    probe: String,
}

impl Queries {
    fn of(tables: &Tables<'_>, view: &ViewMapping) -> Result<Self, String> {
        let session = Session::default();
        let old = qualified(tables, view)?;
        let (new, rewrite) = sql::rewritten(tables, &old, &session)?;
        let (edits, rules) = sql::alone(tables, (&old, &session), |site, query| control(site, query, &rewrite.uses))?;
        let renames =
            sql::alone(tables, (&new, &session), |site, query| before_cutover(tables, &site.rewrite(query).uses))?;
        let probes =
            rewrite.uses.iter().map(|one| format!(" UNION ALL SELECT 1 FROM {}", tables.published_name(one.table)));
        Ok(Self {
            published: applied_to_text(&new, &renames),
            control: applied_to_text(&old, &edits),
            probe: format!("SELECT * FROM (SELECT 1{}) AS probe LIMIT 0", probes.format("")),
            old,
            new,
            rules,
        })
    }
}

/// Compares a view's results on the old tables and on the new ones, and gives the rules that cause a difference.
fn verify(tables: &Tables<'_>, sessions: &mut Sessions, view: &ViewMapping) -> Result<(Verdict, BTreeSet<PolicyRule>)> {
    let Queries { old, new, published, control, rules, probe } = match Queries::of(tables, view) {
        Ok(queries) => queries,
        Err(why) => return Ok((Verdict::Parses(why), BTreeSet::new())),
    };
    if tables.keeps_names() && sessions.sides[1].run(&probe, false)?.refusal().is_some() {
        let verdict = match compare(sessions, [&old, &new])? {
            Verdict::SameResult(_) => {
                Verdict::Binds("both read the tables that have the names now, which proves nothing".to_owned())
            }
            verdict => verdict,
        };
        return Ok((verdict, BTreeSet::new()));
    }
    let verdict = compare(sessions, [&old, &published])?;
    let is_explained = matches!(verdict, Verdict::Differs(_))
        && !rules.is_empty()
        && compare(sessions, [&control, &published])?.is_equal();
    Ok((verdict, if is_explained { rules } else { BTreeSet::new() }))
}

/// The uses of the policy's tables by all views of the source, as they are now.
#[must_use]
pub fn uses(options: &Options) -> Vec<Consumer> {
    let tables = Tables::of(options);
    let mapping = &options.mapping;
    let mut uses = Vec::new();
    for view in all_views(mapping) {
        let session = Session { database: Some(view.definition.database.clone()), ..Session::default() };
        let rewrite = sql::rewritten(&tables, &with_backticks(view), &session).map(|(_, rewrite)| rewrite);
        for table in mapping.tables.iter().filter(|table| view.definition.may_read(&table.old)) {
            let own: Vec<_> =
                rewrite.iter().flat_map(|all| &all.uses).filter(|one| one.table.old == table.old).collect();
            let changes: Vec<&str> = own.iter().flat_map(|one| &one.changes).map(String::as_str).collect();
            let (state, note) = match (&rewrite, widened_column(table, view)) {
                // The node's readiness item judges the stored types of such a view, and has the statement that keeps them.
                _ if view.definition.trino.is_some() && tables.keeps_name(table) && finds_its_columns(table, view) => {
                    (ConsumerState::Fine, String::new())
                }
                _ if view.definition.is_of_trino && own.is_empty() => (ConsumerState::NeedsPerson, OF_TRINO.to_owned()),
                (Err(why), _) => (ConsumerState::NeedsPerson, why.clone()),
                _ if own.is_empty() => {
                    (ConsumerState::NeedsPerson, "it has the table's name in a form that is not understood".to_owned())
                }
                _ if own.iter().all(|one| one.is_moved) => (ConsumerState::Moved, String::new()),
                (_, Some(column)) if tables.keeps_name(table) && view.definition.is_of_trino => {
                    let note = format!(
                        "the type of {column} changes, so Trino and Athena may refuse the view as stale: create it again after the cut-over"
                    );
                    (ConsumerState::NeedsPerson, note)
                }
                (_, Some(column)) if tables.keeps_name(table) => {
                    let note = format!(
                        "{column} becomes wider, which fails a view that shows it: cast it back, and write{MOVED_MARK} after the table"
                    );
                    (ConsumerState::NeedsPerson, note)
                }
                _ if changes.is_empty() && missing_rows(table).is_some() && !view.definition.is_of_trino => {
                    (ConsumerState::NeedsEdit, LACKS_ROWS.to_owned())
                }
                _ if changes.is_empty() => (ConsumerState::Fine, String::new()),
                _ if view.definition.is_of_trino => (ConsumerState::NeedsPerson, OF_TRINO.to_owned()),
                _ => (ConsumerState::NeedsEdit, changes.join("; ")),
            };
            uses.push(use_by_view(&view.old, &table.old, state, note));
        }
    }
    uses
}

fn all_views(mapping: &Mapping) -> impl Iterator<Item = &ViewMapping> {
    mapping.views.iter().chain(mapping.other_views.iter().flatten())
}

/// A view's query with Hive's quotes around names. Trino has double quotes, which mean a string to Hive and Spark.
fn with_backticks(view: &ViewMapping) -> String {
    let mut parts: Vec<String> = view.definition.query.split('\'').map(str::to_owned).collect();
    if view.definition.is_of_trino {
        for outside_strings in parts.iter_mut().step_by(2) {
            *outside_strings = outside_strings.replace('"', "`");
        }
    }
    parts.join("'")
}

/// The fingerprint of each view of a mapping.
#[must_use]
pub fn fingerprints(mapping: &Mapping) -> BTreeMap<TableName, Hash256> {
    all_views(mapping).map(|view| (view.old.clone(), view.definition.fingerprint())).collect()
}

/// The report that replaces the `earlier` record of the source's views; none if there is neither a record nor a use.
#[must_use]
pub fn report(
    options: &Options,
    earlier: Option<&ScannedRepository>,
    attempted: &[NewView],
    fingerprints: BTreeMap<TableName, Hash256>,
) -> Option<ConsumersReport> {
    let valid = earlier.map(|earlier| still_valid(&options.mapping, earlier)).unwrap_or_default();
    let uses = uses_to_record(options, &valid, attempted);
    if earlier.is_none() && uses.is_empty() {
        return None;
    }
    let mut views = earlier.map(|earlier| earlier.views.clone()).unwrap_or_default();
    views.extend(fingerprints);
    let scan = Some(crate::report::recorded(uses, 0, None));
    Some(ConsumersReport { repository: VIEWS_REPOSITORY.to_owned(), scan, views, ..ConsumersReport::default() })
}

/// The recorded uses, without those of views that have been redefined since.
#[must_use]
pub fn still_valid(mapping: &Mapping, recorded: &ScannedRepository) -> Vec<Consumer> {
    let mut uses = recorded.scan.consumers.clone();
    for view in all_views(mapping).filter(|view| recorded.is_outdated_for(&view.old, &view.definition)) {
        let file = view_file(&view.old);
        uses.retain(|one| one.file != file);
    }
    uses
}

/// The uses that replace the `earlier` record of the source's views. `attempted` are the views that a command has tried to create.
#[must_use]
pub fn uses_to_record(options: &Options, earlier: &[Consumer], attempted: &[NewView]) -> Vec<Consumer> {
    let mut all = uses(options);
    let is_source_unread = options.mapping.other_views.is_none();
    let is_kept = |one: &&Consumer| match one.standing() {
        UseStanding::Differs => all_views(&options.mapping).any(|view| view_file(&view.old) == one.file),
        // The definition does not show that a view was created under a new name, or was created again without an edit.
        _ if one.state == ConsumerState::Moved => {
            let needs_no_edit =
                |now: &Consumer| now.file == one.file && now.table == one.table && now.note == LACKS_ROWS;
            !options.mapping.keeps_names || all.iter().any(needs_no_edit)
        }
        _ => false,
    };
    let kept = earlier.iter().filter(|one| is_source_unread || is_kept(one)).cloned().collect_vec();
    for known in kept.into_iter().chain(attempted.iter().flat_map(NewView::consumers)) {
        all.retain(|one| (&one.file, &one.table) != (&known.file, &known.table));
        all.push(known);
    }
    all
}

/// Whether the new table has each column that a view may use, with the same name and values.
fn finds_its_columns(table: &TableMapping, ViewMapping { definition, .. }: &ViewMapping) -> bool {
    let is_timestamp =
        |name: &String| table.new_columns.iter().any(|new| new.name == *name && new.data_type.starts_with("timestamp"));
    let mut used = table.columns.iter().filter(|column| definition.may_use(&column.name));
    let are_kept = used.all(|column| match &column.now {
        ColumnFate::Kept(name) => *name == column.name,
        // Only Spark needs this cast.
        ColumnFate::Cast(name) => *name == column.name && column.data_type == "timestamp" && is_timestamp(name),
        _ => false,
    });
    let has_same_names = table.columns.iter().map(|old| &old.name).eq(table.new_columns.iter().map(|new| &new.name));
    // Trino's hidden columns and tables, such as "$partitions", differ between Hive and Iceberg.
    let uses_hidden = definition.query.split('\'').step_by(2).any(|outside_strings| outside_strings.contains('$'));
    table.obstacle.is_none() && are_kept && !uses_hidden && (has_same_names || !definition.has_star())
}

/// A column that a view may show in a narrower type than the new table has. A view keeps the types that it was created with.
fn widened_column<'a>(table: &'a TableMapping, view: &ViewMapping) -> Option<&'a str> {
    let narrow_types: &[&str] = if view.definition.is_of_trino {
        &["tinyint", "smallint", "char", "timestamp"]
    } else {
        &["tinyint", "smallint"]
    };
    let mut narrow = table.columns.iter().filter(|one| narrow_types.iter().any(|name| one.data_type.contains(name)));
    narrow.find(|column| view.definition.may_use(&column.name)).map(|column| column.name.as_str())
}

/// A view's query with a database for each table, since the new view has another one.
fn qualified(tables: &Tables<'_>, ViewMapping { definition, .. }: &ViewMapping) -> Result<String, String> {
    let session = Session { database: Some(definition.database.clone()), ..Session::default() };
    let edits = sql::alone(tables, (&definition.query, &session), |site, statement| {
        let missing = |name: &std::ops::Range<usize>| match definition.query[name.clone()].matches('.').count() {
            0 => Some(prefix_of(tables.legacy_catalog()) + &prefix_of(Some(&definition.database))),
            1 => tables.legacy_catalog().map(|catalog| format!("{catalog}.")),
            _ => None,
        };
        let names = site.rewrite(statement).names;
        names.iter().filter_map(|name| Some(Edit::replace(name.start..name.start, missing(name)?))).collect_vec()
    })?;
    Ok(applied_to_text(&definition.query, &edits))
}

fn query(tables: &Tables<'_>, view: &ViewMapping) -> Result<(String, Vec<TableName>), String> {
    if view.definition.is_unreadable {
        return Err("its query cannot be read, so it may use any table".to_owned());
    }
    if view.definition.is_of_trino {
        return Err(OF_TRINO.to_owned());
    }
    let (query, rewrite) = sql::rewritten(tables, &qualified(tables, view)?, &Session::default())?;
    let reads = rewrite.uses.iter().map(|one| one.table.old.clone()).sorted().dedup().collect();
    let query = query.trim_end_matches([';', ' ', '\n']);
    // Engines do not store a comment at the end of a view's query.
    let end = if query.ends_with(MOVED_MARK) { " WHERE TRUE" } else { "" };
    Ok((format!("{query}{end}"), reads))
}

/// For each table, the statement of a view under its old name that shows its old columns, or a comment on why there is none.
#[must_use]
pub fn bridges(options: &Options) -> Vec<String> {
    let tables = Tables::of(options);
    let bridge = |table: &TableMapping| match table
        .obstacle
        .clone()
        .or_else(|| lost_columns(table).map(|_| "the policy drops columns".to_owned()))
    {
        Some(why) => format!("-- {}: {why}", table.old).replace(['\n', '\r'], " "),
        None => {
            let name = quoted_table(&table.old);
            format!("CREATE VIEW {name} AS SELECT {} FROM {};", old_shape(table, "").join(", "), tables.new_name(table))
        }
    };
    options.mapping.tables.iter().filter(|table| !tables.keeps_name(table)).map(bridge).collect()
}

fn use_by_view(view: &TableName, table: &TableName, state: ConsumerState, note: String) -> Consumer {
    Consumer { note, ..Consumer::new(table.clone(), view_file(view), state) }
}
