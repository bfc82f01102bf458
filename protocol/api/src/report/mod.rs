//! The sentences, queries and commands of a report: what a migration's record means for people.
//!
//! In: a migration as the ledger has it, its plan and evidence. Out: text. Not here: gathering blobs (the node), the
//! report's type (`api`).

pub mod later;
pub mod period;
pub mod proofs;
pub mod summary;
mod witness;

use itertools::Itertools;
use skein_expr::window::window_sql;
use skein_ledger::migration::{Migration, Phase, claim_of_first_commit};
use skein_model::connection::{IcebergCatalog, IcebergTarget, is_hdfs, is_object, published};
use skein_model::evidence::TableEvidence;
use skein_model::ids::{ConnectionName, TableName};
use skein_model::plan::{Plan, SparkRole};
use skein_model::shown;

use crate::api::{OutsiderProof, ReaderHint};
use crate::stage::proved_source;
pub use witness::witness;

/// What became of a migration, in one sentence.
#[must_use]
pub fn verdict(migration: &Migration, evidence: Option<&TableEvidence>) -> String {
    let is_renamed = migration.is_renamed();
    let target = if is_renamed { &migration.dataset } else { &migration.target };
    let because = match &migration.problem {
        Some(problem) => format!(": {}: {}", problem.code, problem.why),
        None => String::new(),
    };
    if migration.compares {
        return match migration.verified() {
            Some(one) => format!(
                "{target} was compared with its source at {}, and is {}.",
                shown::time(one.at_millis),
                one.summary
            ),
            None => format!("{target} is not compared with its source, in phase {}{because}.", migration.phase),
        };
    }
    let validated_at = migration.first_intent();
    let validated_at = shown::time(validated_at.map_or(migration.changed_at, |intent| intent.at_millis));
    // Rounds can change the window.
    let source = proved_source(migration.first_plan().and_then(|plan| plan.window.as_deref()));
    if migration.is_published() && (migration.following.is_some() || migration.phase != Phase::Committed) {
        let standing = match (migration.phase, migration.handover()) {
            (Phase::Committed, Some(handover)) => {
                format!("{target} was cut over at {}.", shown::time(handover.at_millis))
            }
            (Phase::Committed, None) if migration.problem.is_none() => format!("{target} is published."),
            (Phase::Approval, _) => format!("{target} is published; its next round waits for an approval."),
            (Phase::Committed, _) => format!("{target} stays published{because}."),
            (phase, _) => format!(
                "{target} stays published, and is {phase} since {}{because}.",
                shown::time(migration.changed_at)
            ),
        };
        let verified = crate::api::VerificationStatus::of(migration)
            .map(|one| format!(" Verified at {}: {}.", shown::time(one.at_millis), one.summary));
        let first = evidence.filter(|_| migration.phase == Phase::Committed).map(|first| {
            format!(
                " Its first copy equalled {source} under the plan at {validated_at}, with {}.{}",
                shown::counted(first.found.rows, "row"),
                nulled(first) + by_spark(first)
            )
        });
        let rounds = migration.following.as_ref().and_then(|one| {
            let (table, rounds) = (one.table?, one.rounds);
            let at = shown::time(table.at_millis);
            Some(format!(" Round {rounds} ended at {at}; `skein rounds` lists its evidence."))
        });
        let window =
            migration.published_window().map(|window| format!(" It has only {}.", proved_source(Some(window))));
        return [Some(standing), window, verified, first, rounds].into_iter().flatten().collect();
    }
    match (migration.phase, evidence) {
        (Phase::Committed, Some(evidence)) => {
            let removed: u64 = evidence.removed.iter().map(|removed| removed.rows.rows).sum();
            let kept = format!(
                "{} rows read, {removed} removed by rules, {} published",
                evidence.source.rows, evidence.found.rows
            );
            let rejected = evidence
                .rejects
                .as_ref()
                .map(|rejects| format!(" Rejected rows, in {}: {}.", rejects.table, rejects.rows));
            let nulls = nulled(evidence) + &rejected.unwrap_or_default() + by_spark(evidence);
            let claim = claim_of_first_commit(evidence, &source, &kept);
            match &migration.problem {
                None => format!("{target} {claim}; no difference was found.{nulls} Proved at {validated_at}."),
                Some(problem) => format!(
                    "{target} stays published ({kept}): it was not rolled back, {}: {}",
                    problem.code, problem.why
                ),
            }
        }
        (Phase::Committed, None) => format!("{target} is published."),
        (Phase::RolledBack, _) => migration.undo().verdict(target),
        (Phase::Cancelled, _) => "Cancelled; nothing is visible and the source was never touched.".to_owned(),
        (Phase::Paused, _) => format!(
            "Paused{because}. Nothing of it is visible. After a resume it goes on, and is published only if every check holds."
        ),
        (Phase::Quarantined, _) => format!("Failed{because}. Nothing is visible and the source was never touched."),
        (Phase::Approval, _) => "Planned; waits for an approval. Nothing was moved.".to_owned(),
        (Phase::Commit, _) => format!("Validated without a difference; {target} is being published."),
        (Phase::RollingBack, _) => format!("{target} is being rolled back."),
        (phase, _) => format!("Not published yet ({}); nothing is visible.", phase.label()),
    }
}

fn by_spark(evidence: &TableEvidence) -> &'static str {
    match evidence.spark_role {
        None => "",
        Some(SparkRole::Writes) => " Spark wrote the rows, and Skein compared them with its own reading of the source.",
        Some(SparkRole::Reads) => {
            " This is the weaker proof: Spark read the source, and Skein compared its export with Spark's checksums."
        }
    }
}

fn nulled(evidence: &TableEvidence) -> String {
    match evidence.columns.iter().map(|column| column.reading.nulled).sum::<u64>() {
        0 => String::new(),
        nulled => format!(" Values that do not fit their column's type and are null, as Hive shows them: {nulled}."),
    }
}

/// What an outsider runs on the legacy cluster, and what it must give; `None` where `spark64` was not computed, and for a
/// transactional table, which Spark does not read correctly.
#[must_use]
pub fn outsider(plan: &Plan, evidence: &TableEvidence) -> Option<OutsiderProof> {
    let found = evidence.spark.as_ref().filter(|_| plan.source.described_by.acid().is_none())?;
    let dataset = &plan.source.dataset;
    let columns = plan.source.columns.iter().map(|column| (column.name.as_str(), &column.data_type));
    let mut query = skein_model::witness::spark_query(&dataset.database, &dataset.table, columns)?;
    if let Some(window) = window_sql(&plan.source) {
        query = format!("{query}\nWHERE {window}");
    }
    Some(OutsiderProof { query, rows: found.rows, sum: found.sum.to_string() })
}

/// A location as the content of a string literal for DuckDB.
#[must_use]
pub fn duckdb_path(location: &str) -> String {
    location.strip_prefix("file://").unwrap_or(location).replace('\'', "''")
}

/// How a published table is read. Secrets are left out: readers have their own.
#[must_use]
pub fn readers(connection: &IcebergTarget, target: &TableName, metadata_location: &str) -> Vec<ReaderHint> {
    let metadata = duckdb_path(metadata_location);
    let python = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
    let extensions = match metadata_location {
        location if location.starts_with("abfs") => "INSTALL azure; LOAD azure; ",
        location if is_object(location) => "INSTALL httpfs; LOAD httpfs; ",
        _ => "",
    };
    let duckdb = format!("{extensions}INSTALL iceberg; LOAD iceberg; SELECT count(*) FROM iceberg_scan('{metadata}');");
    let warehouse = published(&connection.warehouse, &connection.storage);
    let (name, properties) = match connection.catalog() {
        Some(IcebergCatalog::Rest(rest)) => {
            let warehouse = rest.warehouse.as_ref().map(|name| format!(", warehouse={}", python(name)));
            let credential = rest.credential.as_ref().map(|_| ", credential=os.environ[\"ICEBERG_CREDENTIAL\"]");
            let rest = format!("type=\"rest\", uri={}", python(&rest.uri));
            ("skein", format!("{rest}{}{}", warehouse.unwrap_or_default(), credential.unwrap_or_default()))
        }
        Some(IcebergCatalog::Postgres(_)) => {
            let uri = "type=\"sql\", uri=os.environ[\"ICEBERG_DATABASE\"]";
            (connection.catalog_name.as_str(), format!("{uri}, warehouse={}", python(&warehouse)))
        }
        Some(IcebergCatalog::Hive(hive)) => {
            let uri = format!("type=\"hive\", uri={}", python(&hive.uris.join(",")));
            let kerberos = hive.service(&connection.hadoop.kerberos).kerberos();
            let kerberos = kerberos.map_or("", |_| ", **{\"hive.kerberos-authentication\": \"true\"}");
            (connection.catalog_name.as_str(), format!("{uri}, warehouse={}{kerberos}", python(&warehouse)))
        }
        Some(IcebergCatalog::Glue(glue)) => {
            let given = [("region", &glue.region), ("id", &glue.catalog_id), ("endpoint", &glue.endpoint)];
            let given = given.map(|(key, value)| Some(format!("\"glue.{key}\": {}", python(value.as_ref()?))));
            ("glue", format!("type=\"glue\", **{{{}}}", given.into_iter().flatten().join(", ")))
        }
        Some(IcebergCatalog::Sqlite(file)) => {
            let uri = format!("type=\"sql\", uri={}", python(&format!("sqlite:///{file}")));
            (connection.catalog_name.as_str(), format!("{uri}, warehouse={}", python(&warehouse)))
        }
        Some(IcebergCatalog::At(_)) | None => return vec![ReaderHint { reader: "DuckDB".to_owned(), command: duckdb }],
    };
    let environment = if properties.contains("os.environ") { "import os\n" } else { "" };
    let pyiceberg = format!(
        "{environment}from pyiceberg.catalog import load_catalog\n\
         catalog = load_catalog({}, {properties})\n\
         print(catalog.load_table(({}, {})).scan().to_arrow())",
        python(name),
        python(&target.database),
        python(&target.table),
    );
    // DuckDB cannot read HDFS.
    let duckdb = (!is_hdfs(metadata_location)).then(|| ReaderHint { reader: "DuckDB".to_owned(), command: duckdb });
    duckdb.into_iter().chain([ReaderHint { reader: "pyiceberg".to_owned(), command: pyiceberg }]).collect()
}

/// The source's grants as statements of Hive's SQL for the table that is called `name`.
#[must_use]
pub fn grants(plan: &Plan, name: &TableName) -> Vec<String> {
    let quoted = |name: &str| format!("`{}`", name.replace('`', "``"));
    let statement = |grant: &skein_model::source::Grant| {
        let is_keyword = grant.privilege.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'_');
        let privilege = if is_keyword { grant.privilege.to_uppercase() } else { quoted(&grant.privilege) };
        let option = if grant.may_grant { " WITH GRANT OPTION" } else { "" };
        let [database, table, principal] = [&name.database, &name.table, &grant.principal].map(|name| quoted(name));
        format!("GRANT {privilege} ON TABLE {database}.{table} TO {} {principal}{option};", grant.kind)
    };
    plan.grants.iter().map(statement).collect()
}

/// How a migration is undone, as far as it has done something.
#[must_use]
pub fn undo(migration: &Migration, plan: Option<&Plan>) -> String {
    match migration.phase {
        _ if migration.compares => skein_planner::comparison::NOTHING_TO_UNDO.to_owned(),
        _ if migration.is_handed_over() => format!("skein cutover {} --revert", migration.id),
        Phase::Committed => plan.map_or_else(|| format!("skein rollback {}", migration.id), |plan| plan.undo.clone()),
        Phase::RolledBack | Phase::Cancelled => "Nothing is left to undo.".to_owned(),
        _ if migration.is_published() => format!("skein rollback {}", migration.id),
        _ => format!("skein cancel {}", migration.id),
    }
}

/// The connection's name in sentences about a target whose connection is not configured any more.
#[must_use]
pub fn unknown_target(connection: &ConnectionName) -> Vec<ReaderHint> {
    let command =
        format!("the connection {connection} is not in this node's configuration, or differs from the fleet's");
    vec![ReaderHint { reader: "any".to_owned(), command }]
}

#[cfg(test)]
mod tests {
    use skein_model::source::Grant;

    use super::*;

    #[test]
    fn a_grant_names_exactly_its_principal() {
        let principal = format!("a\tb{}", "c".repeat(300));
        let expected = format!("GRANT SELECT ON TABLE `db`.`t` TO USER `{principal}`;");
        let mut plan = skein_planner::samples::ready("");
        plan.grants =
            vec![Grant { kind: "USER".to_owned(), principal, privilege: "select".to_owned(), may_grant: false }];
        assert_eq!(grants(&plan, &TableName::new("db", "t")), [expected]);
    }
}
