//! Runs old and new writers on scratch copies of their table, and compares the whole tables: after a run, after a second one, and
//! after one with empty input.

use anyhow::{Result, anyhow, bail};
use itertools::Itertools;
use skein_protocol::consumers::TableMapping;

use super::results::{Digest, digest, digest_query, nondeterminism};
use super::steps::{SCRATCH, Write};
use super::{EngineSession, Reply, Rows, Sessions, Verdict, Verifier};
use crate::names::{Tables, prefix_of, quoted, quoted_table};
use crate::repository::MODE;
use crate::sql::writes::new_values;

/// The copies get this many rows of each partition, so that an erased partition shows.
const ROWS_OF_PARTITION: u32 = 100;
const RUNS: [&str; 3] = ["one run", "a second run", "a run with empty input"];
/// The table that a mapping's query of the kept rows reads.
const SOURCE: &str = "skein_source";
const SCRATCH_ADVICE: &str =
    "create the database of --scratch in the old catalog and in the new one, and allow this user to write there";

/// The scratch copies of a table.
pub(super) struct Copies<'a> {
    table: &'a TableMapping,
    /// The random part of their names.
    id: String,
    /// The old copy and the new one.
    names: [String; 2],
    /// The value of each new column in a row of the old copy.
    values: Vec<String>,
    /// The policy's filter and cleaning, if they are applied to the old copy before each comparison.
    kept_rows: Option<&'a str>,
}

impl<'a> Copies<'a> {
    pub(super) fn of(
        tables: &Tables<'_>,
        table: &'a TableMapping,
        database: &str,
        kept_rows: Option<&'a str>,
    ) -> Result<Self, String> {
        let values = new_values(table, |column| quoted(&column.name))?;
        // The standard library's hashes have random keys.
        let id = format!("{:016x}", std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), 0));
        let name = |side: &str| format!("{}.skein_{side}_{id}", quoted(database));
        let prefix = prefix_of(tables.catalog().or(tables.writers_catalog()));
        let names = [name("old"), prefix + &name("new")];
        Ok(Self { table, id, names, values, kept_rows })
    }

    /// The rows of the old copy that the new one must have.
    fn old_rows(&self) -> String {
        let old = &self.names[0];
        let kept =
            |rows: &str| format!("({}) AS kept_rows", rows.replace(&format!("FROM {SOURCE}"), &format!("FROM {old}")));
        self.kept_rows.map_or_else(|| old.clone(), kept)
    }
}

pub(super) fn compare(
    verifier: &Verifier<'_>,
    sessions: &mut Sessions,
    copies: &Copies<'_>,
    writes: [&Vec<Write>; 2],
) -> Result<Verdict> {
    create_old(&mut *sessions.sides[0], copies)?;
    let verdict = fill(&mut *sessions.sides[0], copies).and_then(|()| run(sessions, copies, writes));
    let [old, new] = &copies.names;
    match (verdict, purge(verifier, copies)) {
        (verdict, Ok(())) => verdict,
        (verdict, Err(why)) => {
            let earlier = verdict.err().map(|error| format!(", after this failure: {error:#}")).unwrap_or_default();
            bail!("the scratch tables {old} and {new} may be left: {why:#}{earlier}\nnext: drop them with PURGE")
        }
    }
}

/// Creates the old copy, and fails unless its folder is its own. Only then may it be written or purged.
fn create_old(session: &mut dyn EngineSession, copies: &Copies<'_>) -> Result<()> {
    let old = &copies.names[0];
    prepare(session, copies, &format!("CREATE TABLE {old} LIKE {}", quoted_table(&copies.table.old)))?;
    let description = prepare(session, copies, &format!("DESCRIBE TABLE EXTENDED {old}"))?;
    let is_own_folder = |row: &Vec<Option<String>>| matches!(row.as_slice(), [Some(key), Some(folder), ..] if key.trim() == "Location" && folder.contains(&copies.id));
    if !description.iter().any(is_own_folder) {
        bail!(
            "the scratch table {old} has no folder of its own, so it is neither written nor dropped\nnext: remove its entry without deleting files, and give --scratch another database"
        );
    }
    Ok(())
}

/// Drops both copies with their files. `SparkSessionCatalog` keeps the files of any table that is dropped without `PURGE`.
fn purge(verifier: &Verifier<'_>, copies: &Copies<'_>) -> Result<()> {
    // The comparison's session may have ended with a timeout.
    let mut session = verifier.session()?;
    let mut failures = Vec::new();
    for name in &copies.names {
        failures.extend(session.run(&format!("DROP TABLE IF EXISTS {name} PURGE"), false)?.refusal());
    }
    if failures.is_empty() { Ok(()) } else { Err(anyhow!(failures.join(", and "))) }
}

fn prepare(session: &mut dyn EngineSession, copies: &Copies<'_>, statement: &str) -> Result<Rows> {
    let outcome = session.run(statement, statement.starts_with("DESCRIBE"))?;
    outcome.required().map_err(|why| {
        anyhow!("the scratch copies of {} cannot be made: {why}\nnext: {SCRATCH_ADVICE}", copies.table.old)
    })
}

fn fill(session: &mut dyn EngineSession, copies: &Copies<'_>) -> Result<()> {
    let Copies { table, names: [old, new], values, .. } = copies;
    let source = quoted_table(&table.old);
    let names = |only_keys: bool| {
        table.columns.iter().filter(|one| one.partition || !only_keys).map(|one| quoted(&one.name)).join(", ")
    };
    let window = if names(true).is_empty() { String::new() } else { format!("PARTITION BY {}", names(true)) };
    let ranked = format!("SELECT *, row_number() OVER ({window} ORDER BY 1) AS skein_rank FROM {source}");
    let columns =
        table.new_columns.iter().map(|column| format!("{} {}", quoted(&column.name), column.data_type)).join(", ");
    let layout = if table.partitioning.is_empty() {
        String::new()
    } else {
        format!(" PARTITIONED BY ({})", table.partitioning.join(", "))
    };
    for statement in [
        "SET hive.exec.dynamic.partition.mode=nonstrict".to_owned(),
        format!("INSERT INTO {old} SELECT {} FROM ({ranked}) WHERE skein_rank <= {ROWS_OF_PARTITION}", names(false)),
        format!("CREATE TABLE {new} ({columns}) USING iceberg{layout}"),
        format!("INSERT INTO {new} SELECT {} FROM {}", values.join(", "), copies.old_rows()),
    ] {
        prepare(session, copies, &statement)?;
    }
    Ok(())
}

fn run(sessions: &mut Sessions, copies: &Copies<'_>, writes: [&Vec<Write>; 2]) -> Result<Verdict> {
    let Copies { table, names, values, .. } = copies;
    let typed = |values: Vec<String>| {
        values
            .into_iter()
            .zip(&table.new_columns)
            .map(|(value, new)| (format!("CAST({value} AS {})", new.data_type), new.data_type.as_str()))
    };
    let stored = table.new_columns.iter().map(|column| quoted(&column.name)).collect();
    let sums = [digest_query(&copies.old_rows(), typed(values.clone())), digest_query(&names[1], typed(stored))];
    let sum = |sessions: &mut Sessions, side: usize| -> Result<Digest> {
        digest(&mut *sessions.sides[side], &sums[side])?.required()
    };
    let (start, mut has_effect, mut evidence) = (sum(sessions, 0)?, false, String::new());
    for input in writes[0].iter().filter_map(|write| write.input.as_ref()) {
        let any = format!("SELECT '1' FROM ({}) AS input LIMIT 1", input.replace(SCRATCH, &names[0]));
        has_effect |= matches!(sessions.sides[0].run(&any, true)?, Reply::Done(rows) if !rows.is_empty());
    }
    // An overwrite without input changes the table too, but shows nothing about the values that it would write.
    let only_deletes = writes[0].iter().all(|write| write.input.is_none());
    let random = writes.iter().flat_map(|writes| writes.iter()).find_map(|write| nondeterminism(&write.sql));
    for (number, what) in RUNS.iter().enumerate() {
        // The policy removes duplicates from the whole table, and a job only from the rows of one run.
        if number == 1 && copies.kept_rows.is_some() {
            continue;
        }
        let mut failures = [None, None];
        for (side, session) in sessions.sides.iter_mut().enumerate() {
            for write in writes[side] {
                let mode =
                    write.mode.as_ref().map_or_else(|| format!("RESET {MODE}"), |mode| format!("SET {MODE}={mode}"));
                for statement in
                    [mode, if number == 2 { &write.without_input } else { &write.sql }.replace(SCRATCH, &names[side])]
                {
                    failures[side] = failures[side].take().or(session.run(&statement, false)?.refusal());
                }
            }
        }
        match (failures, &random) {
            ([Some(why), _], _) if number == 0 => {
                return Ok(Verdict::Parses(format!("the old code fails: {why}")));
            }
            ([None, Some(why)], _) => return Ok(Verdict::Differs(format!("the new code fails in {what}: {why}"))),
            (_, Some(why)) => return Ok(Verdict::Binds(why.clone())),
            // Hive refuses to drop a partition twice. The tables tell whether that matters.
            _ => {}
        }
        let (old, new) = (sum(sessions, 0)?, sum(sessions, 1)?);
        if old != new {
            let how = sessions.difference("the old table has", &old, "the new one", &new);
            return Ok(Verdict::Differs(format!("after {what} {how}")));
        }
        has_effect |= only_deletes && old != start;
        if number == 0 {
            evidence = format!(
                "both scratch tables have {} after one run, and are equal after a second one and one with empty input",
                sessions.common_rows(&old)
            );
        }
    }
    Ok(if has_effect { Verdict::SameResult(evidence) } else { Verdict::Empty("it writes no rows") })
}
