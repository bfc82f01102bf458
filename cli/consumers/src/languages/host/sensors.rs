//! Airflow's sensors for partitions. A metastore has no partitions of an Iceberg table, so they would wait for ever.

use std::ops::Range;

use itertools::Itertools;

use super::frames::literal;
use super::lexer::{Program, Text};
use crate::code::Hole;
use crate::edit::Edit;
use crate::reader::{Reader, Reading, Unit};
use crate::repository::versions::CommonSql;
use crate::repository::{Choice, Engine, Question, Runner};
use crate::sql::{self, Use};

const SENSORS: &str = "HivePartitionSensor|NamedHivePartitionSensor|MetastorePartitionSensor";
const IMPORT: &str = "from airflow.providers.common.sql.sensors.sql import SqlSensor";
const OLD_AIRFLOW: &str = "it waits for a partition, which Iceberg never registers, and Airflow before 2.4 may lack the SqlSensor that replaces it: probe for rows with a sensor of your own";
/// Airflow's own name for the connection to HiveServer2.
const CONNECTION: &str = "hiveserver2_default";
/// The arguments that only these sensors take.
const OWN: &str = "table|schema|partition|partition_name|partition_names";
/// Stands for a template while the probe is rewritten.
const TEMPLATE: &str = "skein_template_";

/// Adds the units of the sensors, and gives the tokens that they explain.
pub(super) fn read<'m>(reader: Reader<'_, 'm>, program: &Program<'_>, reading: &mut Reading<'m>) -> Vec<Range<usize>> {
    let sensors = (0..program.tokens.len()).filter(|at| program.is_python && program.sees(*at, SENSORS));
    sensors.filter_map(|at| sensor(reader, program, at, reading)).flatten().collect()
}

fn sensor<'m>(
    reader: Reader<'_, 'm>,
    program: &Program<'_>,
    at: usize,
    reading: &mut Reading<'m>,
) -> Option<Vec<Range<usize>>> {
    let mut cursor = program.cursor(at + 1);
    let arguments = cursor.group().map(|group| cursor.items(group))?;
    let argument = |key: &str| arguments.iter().find(|item| program.cursor(item.start).eat(&format!("{key} =")));
    // The one string of an argument, with its templates replaced by words.
    let string = |key: &str| {
        let item = argument(key)?;
        let is_alone = |text: &&Text| {
            item.contains(&text.tokens.start)
                && item.len() <= text.tokens.len() + if key == "partition_names" { 4 } else { 2 }
        };
        let text = program.texts.iter().find(is_alone)?;
        let word = |hole: &Hole| {
            program.code.original[hole.range.clone()]
                .starts_with("{{")
                .then(|| format!("{TEMPLATE}{}_", hole.range.start))
        };
        program.code.expanded(text.range.clone(), word).ok()
    };
    let named = string("partition_names")
        .and_then(|name| name.split_once('/').map(|(table, path)| (table.to_owned(), path.to_owned())));
    let table = named.as_ref().map(|(table, _)| table.clone()).or_else(|| string("table"));
    let Some(table) = table.filter(|table| !table.contains(TEMPLATE)) else {
        reading.not_understood(program.tokens[at].start, "a sensor has several tables, or one that is not written out");
        return None;
    };
    let table = if table.contains('.') {
        table
    } else {
        format!("{}.{table}", string("schema").as_deref().unwrap_or("default"))
    };
    let mut found = Use::new(reader.tables.find(&table, None), program.tokens[at].range(), false)?;
    // A sensor for the new table would wait for ever too, so it gets the same edit.
    found.is_moved = false;
    let of_path = |path: String| path.split('/').map(|part| part.replacen('=', "='", 1) + "'").join(" AND ");
    let condition =
        named.map(|(_, path)| path).or_else(|| string("partition_name")).map(of_path).or_else(|| string("partition"));
    let is_default = argument("metastore_conn_id|mysql_conn_id").is_none() && !program.sees(at - at.min(1), ".");
    let probe = condition.filter(|_| is_default).ok_or_else(|| {
        "it waits for a partition, which Iceberg never registers: probe for rows with SqlSensor".to_owned()
    });
    let source = reader.source();
    let common_sql = source.stated.airflow.map(CommonSql::of_version).or(reader.repository.common_sql);
    // The sensor asks the metastore, so it does not show which engine will answer the probe.
    let name = program.tokens[at].text;
    let engine = Engine::of_function(source, name).unwrap_or_else(|| reader.unshown("", Some(name)));
    let probe = probe.and_then(|condition| {
        if common_sql == Some(CommonSql::Missing) {
            return Err(OLD_AIRFLOW.to_owned());
        }
        if engine.runner == Runner::OtherDatabase {
            return Err(
                "it waits for a partition in Hive's metastore, but is stated to be another database's".to_owned()
            );
        }
        sql::rewritten(
            reader.repository.tables(engine.runner),
            &format!("SELECT 1 FROM {table} WHERE {condition} LIMIT 1"),
            &reading.session,
        )
    });
    let own: Vec<Range<usize>> =
        arguments.iter().filter(|item| program.cursor(item.start).eat(&format!("{OWN} ="))).cloned().collect();
    let mut edits = vec![Edit::replace(program.tokens[at].range(), "SqlSensor"), program.line_before(at, IMPORT)];
    match probe {
        Err(why) => found.refuse(why),
        Ok((mut probe, _)) => {
            for hole in program.code.holes_in(&program.bytes(&(at..cursor.at))) {
                probe = probe
                    .replace(&format!("{TEMPLATE}{}_", hole.range.start), &program.code.original[hole.range.clone()]);
            }
            found.change("probe for rows, since Iceberg registers no partitions; a period without rows needs a marker");
            edits.push(Edit::replace(
                program.bytes(&own[0]),
                format!("conn_id={}, sql={}", literal(CONNECTION), literal(&probe)),
            ));
            edits.extend(own[1..].iter().map(|item| Edit::replace(program.bytes(&(item.start - 1..item.end)), "")));
        }
    }
    let version = common_sql.is_none().then(|| Question {
        text: "Which version of Airflow runs the DAGs?".to_owned(),
        file: source.stated.name.clone(),
        line: "airflow: VERSION".to_owned(),
        answers: "a version such as 2.7",
        choices: &[
            Choice { label: "Airflow 2.4 or later", value: "2.4" },
            Choice { label: "An older Airflow", value: "2.3" },
        ],
    });
    let question = version.or_else(|| engine.question().cloned());
    let mut unit = Unit { engine: Some(engine), anchor: Some(program.anchor(at)), ..Unit::of(found) };
    unit.rewrite.edits = edits;
    if let Some(question) = question
        && !unit.rewrite.is_held()
    {
        unit.ask(&question);
    }
    if let Some(why) = reader.dialect_obstacle(&unit, &[]) {
        unit.rewrite.hold(why);
    }
    reading.units.push(unit);
    Some(own)
}
