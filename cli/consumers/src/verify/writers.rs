//! Runs old and new writers on scratch copies of their table, and compares the whole tables: after a run, after a second one, and
//! after one with empty input.

use anyhow::{Result, anyhow};
use itertools::Itertools;
use skein_ledger::consumers::ProofLevel;
use skein_protocol::consumers::TableMapping;

use super::results::{Digest, digest, digest_query, nondeterminism};
use super::steps::{SCRATCH, Write};
use super::{EngineSession, Sessions, Verdict};
use crate::names::{Tables, quoted, quoted_table};
use crate::repository::MODE;
use crate::sql::writes::new_values;

/// The copies get this many rows of each partition, so that an erased partition shows.
const ROWS_OF_PARTITION: u32 = 100;
const RUNS: [&str; 3] = ["one run", "a second run", "a run with empty input"];

pub(super) fn compare(
    tables: &Tables<'_>,
    sessions: &mut Sessions,
    (table, database): (&TableMapping, &str),
    writes: [&Vec<Write>; 2],
) -> Result<Verdict> {
    let values = match new_values(table, |column| quoted(&column.name)) {
        Ok(values) => values,
        Err(why) => return Ok((ProofLevel::Parses, why)),
    };
    // The standard library's hashes have random keys.
    let number = std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), 0);
    let name = |side: &str| format!("{}.skein_{side}_{number:016x}", quoted(database));
    let names = [name("old"), tables.catalog_prefix() + &name("new")];
    let verdict = fill(&mut *sessions.sides[0], table, &names, &values)
        .and_then(|()| run(sessions, table, (&names, &values), writes));
    for (name, purge) in names.iter().zip(["", " PURGE"]) {
        let dropped = sessions.sides[0]
            .run(&format!("DROP TABLE IF EXISTS {name}{purge}"), false)
            .and_then(|outcome| outcome.map_err(anyhow::Error::msg));
        // The first failure says more than its consequence.
        if let (Ok(_), Err(why)) = (&verdict, dropped) {
            return Err(why.context(format!("the scratch table {name} cannot be dropped")));
        }
    }
    verdict
}

fn fill(
    session: &mut dyn EngineSession,
    table: &TableMapping,
    [old, new]: &[String; 2],
    values: &[String],
) -> Result<()> {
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
        format!("CREATE TABLE {old} LIKE {source}"),
        format!("INSERT INTO {old} SELECT {} FROM ({ranked}) WHERE skein_rank <= {ROWS_OF_PARTITION}", names(false)),
        format!("CREATE TABLE {new} ({columns}) USING iceberg{layout}"),
        format!("INSERT INTO {new} SELECT {} FROM {old}", values.join(", ")),
    ] {
        let next = "create the database of --scratch in the old catalog and in the new one, and allow this user to write there";
        session
            .run(&statement, false)?
            .map_err(|why| anyhow!("the scratch copies of {} cannot be made: {why}\nnext: {next}", table.old))?;
    }
    Ok(())
}

fn run(
    sessions: &mut Sessions,
    table: &TableMapping,
    (names, values): (&[String; 2], &[String]),
    writes: [&Vec<Write>; 2],
) -> Result<Verdict> {
    let typed = |values: Vec<String>| {
        values
            .into_iter()
            .zip(&table.new_columns)
            .map(|(value, new)| (format!("CAST({value} AS {})", new.data_type), new.data_type.as_str()))
    };
    let stored = table.new_columns.iter().map(|column| quoted(&column.name)).collect();
    let sums = [digest_query(&names[0], typed(values.to_vec())), digest_query(&names[1], typed(stored))];
    let sum = |sessions: &mut Sessions, side: usize| -> Result<Digest> {
        digest(&mut *sessions.sides[side], &sums[side])?.map_err(anyhow::Error::msg)
    };
    let (start, mut has_effect, mut evidence) = (sum(sessions, 0)?, false, String::new());
    for input in writes[0].iter().filter_map(|write| write.input.as_ref()) {
        let any = format!("SELECT '1' FROM ({}) AS input LIMIT 1", input.replace(SCRATCH, &names[0]));
        has_effect |= sessions.sides[0].run(&any, true)?.is_ok_and(|rows| !rows.is_empty());
    }
    // An overwrite without input changes the table too, but shows nothing about the values that it would write.
    let only_deletes = writes[0].iter().all(|write| write.input.is_none());
    let random = writes.iter().flat_map(|writes| writes.iter()).find_map(|write| nondeterminism(&write.sql));
    for (number, what) in RUNS.iter().enumerate() {
        let mut failures = [None, None];
        for (side, session) in sessions.sides.iter_mut().enumerate() {
            for write in writes[side] {
                let mode =
                    write.mode.as_ref().map_or_else(|| format!("RESET {MODE}"), |mode| format!("SET {MODE}={mode}"));
                for statement in
                    [mode, if number == 2 { &write.without_input } else { &write.sql }.replace(SCRATCH, &names[side])]
                {
                    failures[side] = failures[side].take().or(session.run(&statement, false)?.err());
                }
            }
        }
        match (failures, &random) {
            ([Some(why), _], _) if number == 0 => {
                return Ok((ProofLevel::Parses, format!("the old code fails: {why}")));
            }
            ([None, Some(why)], _) => return Ok((ProofLevel::Differs, format!("the new code fails in {what}: {why}"))),
            (_, Some(why)) => return Ok((ProofLevel::Binds, why.clone())),
            // Hive refuses to drop a partition twice. The tables tell whether that matters.
            _ => {}
        }
        let (old, new) = (sum(sessions, 0)?, sum(sessions, 1)?);
        if old != new {
            return Ok((
                ProofLevel::Differs,
                format!("after {what} the old table has {old}, and the new one {}", new.against(&old)),
            ));
        }
        has_effect |= only_deletes && old != start;
        if number == 0 {
            evidence = format!(
                "both scratch tables have {old} after one run, and are equal after a second one and one with empty input"
            );
        }
    }
    Ok(if has_effect {
        (ProofLevel::SameResult, evidence)
    } else {
        (ProofLevel::Binds, "it writes no rows, which proves nothing".to_owned())
    })
}
