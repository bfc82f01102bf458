//! Checks a statement that names the new table, whoever edited it: its overwrite, the order of its columns, and the policy's rules.

use itertools::Itertools;
use skein_model::connection::LegacyEngine;
use skein_protocol::consumers::{ColumnFate, NewColumn, OldColumn, TableMapping};

use super::deletion::names_partitions;
use super::statement::{Insert, Removal, STAGE, Statement, Verb};
use super::{Rewrite, Site, Use};
use crate::code::open_blocks;
use crate::lexer::{Cursor, Span, Token, has_token};
use crate::names::{
    Legacy, Tables, gains_partitions, has_column, lost_name, old_column, partition_columns, was_partitioned,
};
use crate::repository::{DynamicReach, MODE, Runner};
use crate::sql::doubt::{Doubt, DoubtKind};
use crate::sql::rules::{self, computed_columns};

pub(super) const SHOW_COLUMNS: &str = "Spark has no SHOW COLUMNS for Iceberg tables: use DESCRIBE";
pub(super) const MAY_ERASE: &str = "it may erase any partition";
const UNKNOWN_VERB: &str =
    "Skein cannot check this statement on the new table, and a table that is created anew loses its layout";
const STALE_ON_HIVE: &str =
    "on Hive, the partition's old rows stay when it gets none: delete them in the statement before, in the same script";
const OTHER_DELETION: &str = "the DELETE before it must remove the rows of exactly this partition: compare each partition column with its value in the PARTITION clause, and with nothing else";
const READS_OWN_ON_HIVE: &str = "on Hive, the partition's old rows stay when it gets none, and its query reads the table, so a DELETE before it may remove its input: put the query's rows into a staging table first";

/// `reads` has the statement's uses of tables in its queries.
pub(super) fn check(site: Site<'_, '_>, statement: &Statement, verb: &Verb, reads: &Rewrite<'_>, found: &mut Use<'_>) {
    let is_spark = site.tables.is_spark();
    if may_erase_partitions(site, statement, verb, found.table) {
        found.doubt(
            DoubtKind::Deletion,
            format!("{MAY_ERASE}: compare each partition column with its value, or verify the edit"),
        );
    }
    match verb {
        Verb::Insert(insert) => check_insert(site, statement, insert, reads, found),
        Verb::Change => check_change(site.tokens, statement, found),
        Verb::Delete(_) => found.object("Iceberg has no partitions to drop: use DELETE FROM with a condition"),
        Verb::ShowPartitions(_) if is_spark => found.object("Iceberg has no SHOW PARTITIONS: query the table instead"),
        Verb::Analyze if is_spark => found.object("Iceberg keeps its statistics by itself: remove ANALYZE TABLE"),
        Verb::ShowColumns if is_spark => found.object(SHOW_COLUMNS),
        Verb::Manual(STAGE) => found.object(format!("MSCK, ADD PARTITION and LOAD DATA fail on Iceberg. {STAGE}")),
        // Its overwrite is not checked, and no review may hide one that erases partitions.
        Verb::Manual(why) if has_token(site.tokens, "OVERWRITE") => found.object(*why),
        Verb::Manual(_) => found.doubt(DoubtKind::Unchecked, UNKNOWN_VERB),
        Verb::ShowPartitions(_)
        | Verb::Analyze
        | Verb::ShowColumns
        | Verb::Describe
        | Verb::CreateIfMissing
        | Verb::Same { .. }
        | Verb::ManualRead(_) => {}
    }
}

/// Spark needs the new table's catalog in its name, and Hive has no catalogs.
pub(crate) fn check_catalog(tables: &Tables<'_>, runner: Runner, found: &mut Use<'_>) {
    let name = tables.new_name(found.table);
    let lacks_catalog = tables.catalog().is_some_and(|catalog| found.catalog != Some(catalog.to_lowercase()));
    match runner {
        _ if !found.is_moved => {}
        Runner::Spark if lacks_catalog => {
            found.doubts.insert(Doubt::about(
                DoubtKind::Name,
                "catalog",
                format!("it lacks the catalog: the table is {name}"),
            ));
        }
        Runner::Hive if found.catalog.is_some() => found.object(format!("Hive runs it, and knows the table as {name}")),
        _ => {}
    }
}

fn check_insert(site: Site<'_, '_>, statement: &Statement, insert: &Insert, reads: &Rewrite<'_>, found: &mut Use<'_>) {
    let (table, tokens) = (found.table, site.tokens);
    let items = |list: &Option<Span>| list.clone().map(|list| Cursor::new(tokens).items(list)).unwrap_or_default();
    let name = |item: &Span| tokens[item.start].content();
    let partition = items(&insert.partition);
    let listed = items(&insert.columns);
    for item in partition.iter().chain(&listed).filter(|item| !site.has_hole(item.start)) {
        found.faults.extend(lost_name(table, &name(item)));
    }
    let is_fixed =
        |column: &str| partition.iter().any(|item| item.len() > 2 && name(item).eq_ignore_ascii_case(column));
    if insert.overwrites {
        let names_partition = partition_columns(table).all(|key| key.successor().is_some_and(is_fixed));
        match site.tables.engine {
            LegacyEngine::Spark => {
                check_overwrite(found, names_partition, site.known_mode(), site.session.dynamic_reach)
            }
            // Hive always overwrites the partitions that get rows.
            LegacyEngine::Hive if table.is_repartitioned => found.object(repartitioned(table)),
            LegacyEngine::Hive if was_partitioned(table) && names_partition => {
                check_on_hive(site, &partition, &reads.uses, found);
            }
            LegacyEngine::Hive => {}
        }
    }
    let column = |item: &Span| table.new_columns.iter().find(|new| new.name.eq_ignore_ascii_case(&name(item)));
    let mut filled: Vec<&NewColumn> = listed.iter().filter_map(column).collect();
    let mut earlier: Vec<Option<&str>> = filled.iter().map(|new| Some(new.name.as_str())).collect();
    if listed.is_empty() {
        filled = table.new_columns.iter().filter(|new| !is_fixed(&new.name)).collect();
        earlier = table.columns.iter().map(Legacy::successor).filter(|name| !name.is_some_and(is_fixed)).collect();
    }
    let positions = Positions { table, tokens, filled: &filled, earlier: &earlier };
    let lists = statement.body.clone().and_then(|body| select_lists(tokens, body));
    if has_same_layout(table) {
        let has_variable = |item: &Span| item.clone().any(|at| site.has_hole(at) && tokens[at].is_name());
        let is_wrong = |list: &Vec<Span>| {
            let is_whole = !statement.is_opaque && !list.iter().any(has_variable);
            positions.misplaces_new_name(list) || is_whole && positions.contradicts(list)
        };
        if lists.iter().flatten().any(is_wrong) {
            found.doubts.insert(positions.demand());
        }
        return;
    }
    let masked = MaskedReads::of(site, reads, found);
    let again = rules::reads_masked_values(table, &masked.uses);
    found.doubts.extend(again.map(|why| Doubt::new(DoubtKind::ColumnRule, why)));
    // A partition's value that only changes its form is converted by the clause that gives it.
    let is_converted = |new: &NewColumn| {
        let mut sources = table.columns.iter().filter(|old| old.successor() == Some(&new.name));
        is_fixed(&new.name) && sources.any(|old| !matches!(old.now, ColumnFate::Changed(_)))
    };
    let computed = || computed_columns(table).filter(|new| !is_converted(new));
    let Some(lists) = lists.filter(|lists| lists.iter().all(|list| positions.is_in_order(list))) else {
        found.doubts.insert(positions.demand());
        let unmasked = computed().filter(|new| !masked.gives(new, &new.name, None));
        return found.doubts.extend(unmasked.map(rules::unapplied));
    };
    for new in computed() {
        let position = filled.iter().position(|other| other.name == new.name);
        let is_applied = |item: &Span| {
            // The branches of a union may use one alias for different tables.
            let is_qualified = lists.len() == 1 && item.len() > 2 && tokens[item.start + 1].is(".");
            let qualifier = is_qualified.then(|| &tokens[item.start]);
            computes(tokens, table, new, item)
                || positions.name_of(item).is_some_and(|name| masked.gives(new, &name, qualifier))
        };
        if !position.is_some_and(|at| lists.iter().all(|list| is_applied(&list[at]))) {
            found.doubts.insert(rules::unapplied(new));
        }
    }
    for (item, new) in lists.iter().flat_map(|list| list.iter().zip(&filled)) {
        let is_foreign = |old: &&OldColumn| !is_input(old, new) && has_name(&tokens[item.clone()], old);
        for old in rules::changed_columns(table).filter(is_foreign) {
            let copy = format!("{} into {}", old.name, new.name);
            found.doubts.insert(Doubt::about(
                DoubtKind::ColumnRule,
                &copy,
                format!("it may write the clear value of {copy}"),
            ));
        }
    }
}

/// An insert's reads of new tables, whose values the policy has masked already.
struct MaskedReads<'a, 'm> {
    tokens: &'a [Token<'a>],
    written: &'a TableMapping,
    all: &'a Rewrite<'m>,
    uses: Vec<&'a Use<'m>>,
    /// How many tables the query names, also outside of the policy.
    table_count: usize,
}

impl<'a, 'm> MaskedReads<'a, 'm> {
    fn of<'t: 'a>(site: Site<'a, '_>, all: &'a Rewrite<'m>, found: &Use<'t>) -> Self {
        // A kept name means the new table once the job runs.
        let uses = all.uses.iter().filter(|one| one.is_moved || site.tables.keeps_name(one.table)).collect();
        let table_count = all.names.iter().filter(|name| **name != found.range).unique().count();
        Self { tokens: site.tokens, written: found.table, all, uses, table_count }
    }

    /// Whether the query's output `name` certainly has the masked values for `new`: it passes them on, and either its `qualifier`
    /// is such a read or the query has no other table.
    fn gives(&self, new: &NewColumn, name: &str, qualifier: Option<&Token<'_>>) -> bool {
        let Some(old) = rules::changed_columns(self.written).find(|old| old.successor() == Some(&new.name)) else {
            return false;
        };
        let mut sources = self.uses.iter().filter(|one| rules::changes(one.table, old));
        let is_qualifier = |read: &&Use<'_>| {
            let after = self.tokens.partition_point(|token| token.start < read.range.end);
            let mut rest = self.tokens[after - usize::from(read.lacks_alias)..].iter();
            let alias = rest.find(|token| !token.is("AS"));
            alias.zip(qualifier).is_some_and(|(alias, qualifier)| alias.names(&qualifier.content()))
        };
        self.all.masked_results.iter().any(|masked| masked.passes_on(old, name))
            && (sources.clone().count() == self.table_count || sources.any(is_qualifier))
    }
}

/// Whether the policy makes a new column from this old one.
fn is_input(old: &OldColumn, new: &NewColumn) -> bool {
    old.successor() == Some(&new.name) || new.sql.as_ref().is_some_and(|sql| sql.contains(&format!("`{}`", old.name)))
}

fn has_name(tokens: &[Token<'_>], column: &OldColumn) -> bool {
    tokens.iter().any(|token| token.names(&column.name))
}

/// Whether a condition has a word that may be a column or a variable.
fn may_select(condition: &[Token<'_>]) -> bool {
    condition.iter().any(|token| token.is_name() && !token.is("TRUE|FALSE|NULL|NOT|AND|OR|IS"))
}

/// Checks an overwrite of one partition on Hive.
fn check_on_hive(site: Site<'_, '_>, partition: &[Span], others: &[Use<'_>], found: &mut Use<'_>) {
    let table = found.table;
    if others.iter().any(|one| one.is_moved && one.table.old == table.old) {
        return found.object(READS_OWN_ON_HIVE);
    }
    let is_in_same_branch = |end: usize| open_blocks(&site.code.original[end..site.tokens[0].start]) == Some(0);
    match site.session.deletion.as_ref().filter(|one| one.table == table.old && is_in_same_branch(one.end)) {
        Some(deletion) if deletion.empties(site, table, partition) => {}
        Some(_) => found.doubt(DoubtKind::Deletion, OTHER_DELETION),
        None => found.object(STALE_ON_HIVE),
    }
}

/// Checks an overwrite on Spark in `mode`. With `names_partition`, it gives a value to each old partition column.
pub(crate) fn check_overwrite(found: &mut Use<'_>, names_partition: bool, mode: Option<&str>, reach: DynamicReach) {
    let table = found.table;
    let may_be_dynamic = match reach {
        DynamicReach::Nowhere => false,
        DynamicReach::Programs => gains_partitions(table),
        DynamicReach::Everywhere => true,
    };
    let erases = format!("it would erase all other partitions: set {MODE}=dynamic right before it");
    match (names_partition, mode) {
        _ if was_partitioned(table) && table.is_repartitioned => found.object(repartitioned(table)),
        (false, Some("dynamic")) => {}
        (false, Some(_)) => found.object(erases),
        (false, None) => found.doubt(DoubtKind::ClusterMode, format!("{erases}, unless the cluster sets that mode")),
        (true, Some("dynamic")) => found.object(keeps_old_rows()),
        (true, Some(_)) => {}
        (true, None) if may_be_dynamic => {
            found.doubt(DoubtKind::ClusterMode, format!("{}, unless its session has that mode", keeps_old_rows()));
        }
        (true, None) => found.assumed_mode = Some("static"),
    }
}

fn keeps_old_rows() -> String {
    format!("in dynamic mode, old rows would stay where it writes none: set {MODE}=static right before it")
}

pub(crate) fn repartitioned(table: &TableMapping) -> String {
    let layout = if table.partitioning.is_empty() { "no partitions" } else { "other partitions" };
    format!(
        "the new table has {layout}, so an overwrite replaces other rows than before: use MERGE, or delete the rows and then insert"
    )
}

/// Whether a statement removes rows of a partitioned table without naming their partitions.
///
/// The job may always have done that, or an edit may have put it in the place of an overwrite. The new code does not show which.
pub(super) fn may_erase_partitions(
    site: Site<'_, '_>,
    statement: &Statement,
    verb: &Verb,
    table: &TableMapping,
) -> bool {
    let tokens = site.tokens;
    let cursor = Cursor { tokens, at: statement.verb_at };
    let is_unbounded = match verb {
        Verb::Same { writes } => *writes,
        Verb::Change => statement
            .removals
            .iter()
            .any(|removal| statement.has_unknown_clause || !names_partitions(site, table, removal)),
        Verb::Delete(specs) => specs.iter().any(|spec| {
            let items = cursor.items(spec.clone());
            let is_equality = |item: &Span| item.len() > 2 && tokens[item.start + 1].is("=");
            items.len() < partition_columns(table).count() || !items.iter().all(is_equality)
        }),
        _ => false,
    };
    is_unbounded && was_partitioned(table)
}

fn check_change(tokens: &[Token<'_>], statement: &Statement, found: &mut Use<'_>) {
    let table = found.table;
    let clauses = statement.body.as_ref().map_or(0, |body| body.end)..tokens.len();
    let deletes_all = |removal: &Removal| {
        removal.is_by_source && !removal.conditions.iter().any(|condition| may_select(&tokens[condition.clone()]))
    };
    if was_partitioned(table) && statement.removals.iter().any(deletes_all) {
        found.object("it would erase all other partitions: give NOT MATCHED BY SOURCE a condition");
    }
    if !found.gives_rows {
        return;
    }
    let mut actions = clauses.clone().filter(|at| tokens[*at].is("INSERT|SET"));
    let copies_by_name = actions.all(|at| Cursor { tokens, at: at + 1 }.sees("*"));
    let source = statement.body.clone().filter(|_| copies_by_name).and_then(|body| select_lists(tokens, body));
    let writes_all = clauses.clone().any(|at| tokens[at].is("INSERT") || Cursor { tokens, at }.eat("SET *"));
    for new in computed_columns(table) {
        let is_own = |token: &Token<'_>| token.names(&new.name);
        // The first list of a union names the columns.
        let position =
            source.as_ref().and_then(|lists| lists.first()?.iter().position(|item| is_own(&tokens[item.end - 1])));
        let is_applied = |list: &Vec<Span>| {
            position.and_then(|at| list.get(at)).is_some_and(|item| computes(tokens, table, new, item))
        };
        let is_written = writes_all || tokens[clauses.clone()].iter().any(is_own);
        if is_written && !source.as_ref().is_some_and(|lists| lists.iter().all(is_applied)) {
            found.doubts.insert(rules::unapplied(new));
        }
    }
}

/// The outermost select lists of a query: one for each branch of a union, or for each row of `VALUES`.
fn select_lists(tokens: &[Token<'_>], query: Span) -> Option<Vec<Vec<Span>>> {
    let mut cursor = Cursor::within(tokens, &query);
    if cursor.sees("WITH") {
        cursor.at = cursor.find("SELECT")?;
    }
    let mut lists = Vec::new();
    loop {
        if let Some(inner) = cursor.group() {
            lists.extend(select_lists(tokens, inner)?);
        } else if cursor.eat("SELECT") {
            cursor.eat("DISTINCT|ALL");
            let end = cursor.find("FROM|WHERE|UNION|EXCEPT|INTERSECT|MINUS|LIMIT").unwrap_or(query.end);
            lists.push(cursor.items(cursor.at..end));
        } else {
            while cursor.eat("VALUES|,") {
                let row = cursor.group()?;
                lists.push(cursor.items(row));
            }
            lists.first()?;
        }
        let Some(union) = cursor.find("UNION") else { break };
        cursor.at = union + 1;
        cursor.eat("ALL|DISTINCT");
        cursor.sees("SELECT|VALUES|(").then_some(())?;
    }
    lists.iter().flatten().all(|item| !item.is_empty()).then_some(lists)
}

/// The columns that an insert fills by position.
struct Positions<'a> {
    table: &'a TableMapping,
    tokens: &'a [Token<'a>],
    filled: &'a [&'a NewColumn],
    /// For each item of the statement before any edit, the new column that has its values.
    earlier: &'a [Option<&'a str>],
}

impl Positions<'_> {
    fn demand(&self) -> Doubt {
        let names = self.filled.iter().map(|new| &new.name).join(", ");
        Doubt::new(DoubtKind::Columns, format!("an insert goes by position: select exactly {names}, under these names"))
    }

    /// The alias of a select item, or the column that it is.
    fn name_of(&self, item: &Span) -> Option<String> {
        let last = &self.tokens[item.end - 1];
        let is_named = last.is_name() && (item.len() == 1 || self.tokens[item.end - 2].is("AS|.|)"));
        is_named.then(|| last.content())
    }

    /// Whether a list has one item for each column, and each is named after its column or has kept its position.
    ///
    /// If `(id, ssn, city)` becomes `(id, city, country)`, then `SELECT a, b, c` would put `ssn` into `city`.
    fn is_in_order(&self, list: &[Span]) -> bool {
        let fits = |(position, item): (usize, &Span)| {
            let column = &self.filled[position].name;
            let name = self.name_of(item).unwrap_or_default();
            let old = old_column(self.table, &name);
            let is_own = column.eq_ignore_ascii_case(&name) || old.and_then(Legacy::successor) == Some(column);
            let is_another = old.is_some() || has_column(self.table, &name);
            let has_stayed = self.earlier.get(position) == Some(&Some(column.as_str()));
            // A list whose length has changed was edited, so its constants were placed on purpose.
            let is_placed_constant = self.earlier.len() != list.len()
                && self.tokens[item.clone()].iter().all(|token| !token.is_name() || token.is("NULL|TRUE|FALSE"));
            !self.tokens[item.end - 1].is("*") && (is_own || !is_another && (has_stayed || is_placed_constant))
        };
        list.len() == self.filled.len() && list.iter().enumerate().all(fits)
    }

    /// Whether a list has too many or too few items, or has a column's name elsewhere than in that column's place.
    fn contradicts(&self, list: &[Span]) -> bool {
        if list
            .iter()
            .any(|item| self.tokens[item.end - 1].is("*") || self.tokens[item.start].is("TRANSFORM|MAP|REDUCE"))
        {
            return false;
        }
        if list.len() != self.filled.len() {
            // A function such as `explode` can give several columns.
            let has_call = list.iter().flat_map(|item| &self.tokens[item.clone()]).any(|token| token.is("("));
            return list.len() > self.filled.len() || !has_call;
        }
        let place = |item: &Span| {
            let name = self.name_of(item)?;
            let old = old_column(self.table, &name);
            let name = old.and_then(Legacy::successor).unwrap_or(&name);
            self.filled.iter().position(|new| new.name.eq_ignore_ascii_case(name))
        };
        let places: Vec<Option<usize>> = list.iter().map(place).collect();
        places.iter().flatten().any(|own| places[*own].is_some_and(|other| other != *own))
    }

    /// Whether an item has the new name of another column. Only an edit can have given it that.
    fn misplaces_new_name(&self, list: &[Span]) -> bool {
        list.iter().zip(self.filled).any(|(item, column)| {
            let name = self.name_of(item).unwrap_or_default();
            let is_old = old_column(self.table, &name).is_some();
            has_column(self.table, &name) && !is_old && !column.name.eq_ignore_ascii_case(&name)
        })
    }
}

/// Whether a select item, without its alias, is the policy's expression for a column.
fn computes(tokens: &[Token<'_>], table: &TableMapping, column: &NewColumn, item: &Span) -> bool {
    let item = &tokens[item.clone()];
    let value = match item {
        [value @ .., keyword, _] if keyword.is("AS") => value,
        [.., close, alias] if close.is(")") && alias.is_name() && !alias.is("END") => &item[..item.len() - 1],
        _ => item,
    };
    // The input may have any name, but not only that of another of the table's columns.
    let named: Vec<&OldColumn> = table.columns.iter().filter(|old| has_name(value, old)).collect();
    let has_own_input = named.is_empty() || named.iter().any(|old| is_input(old, column));
    has_own_input && rules::is_expression_of(table, column, value)
}

/// Whether each old column goes into the new one at its position as it is.
pub(crate) fn has_same_layout(table: &TableMapping) -> bool {
    let is_same = |(old, new): (&OldColumn, &NewColumn)| {
        let is_timestamp = old.data_type == "timestamp" && new.data_type == "timestamp_ntz";
        let is_kept =
            matches!(old.now, ColumnFate::Kept(_)) || (matches!(old.now, ColumnFate::Cast(_)) && is_timestamp);
        is_kept && old.successor() == Some(&new.name) && old.padding().is_none()
    };
    table.columns.len() == table.new_columns.len() && table.columns.iter().zip(&table.new_columns).all(is_same)
}
