//! What keeps a table's rows where files in folders are not all there is: Delta Lake, Hudi, Iceberg, Paimon, Hive's transactions, other
//! systems. Each says by lists of its own which files count. Whoever reads all of them shows deleted rows, and old versions of others.
//!
//! In: properties, classes, names in a folder. Out: [`ManagedFormat`], and the refusal with what to do instead.

use std::io;
use std::path::Path;

use skein_engine_storage::places::{Entry, Places};
use skein_model::problem::{Code, Problem, ProblemKind};

use super::classes::short;
use crate::description::properties::Properties;
use crate::description::{TableDescription, spark_source};
use crate::findings::{Findings, unsupported};

/// What decides which files of a table count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ManagedFormat {
    /// Delta Lake.
    Delta,
    /// Apache Hudi.
    Hudi,
    /// Apache Iceberg.
    Iceberg,
    /// Apache Paimon, which was Flink's table store.
    Paimon,
    /// Hive's transactions: rows are changed and deleted by files beside the first ones.
    Transactions,
    /// Hive's transactions, of a table whose rows are never changed.
    InsertOnly,
    /// Another system, by its name.
    Other(String),
}

/// What always helps with a transactional table. It must be external: Hive 3 may make every managed table transactional.
pub(crate) const COPY_TO_PLAIN: &str = "In Hive, INSERT its rows INTO an external table, and migrate that one";

/// Why the files of a table format cannot be read as a plain table.
const OWN_LOG: &str =
    "only that format's own log says which files are current; the others hold deleted or outdated rows";

/// Properties whose value names a format.
const NAMES_OF_FORMATS: [&str; 2] = ["table_type", "spark.sql.sources.provider"];
/// Properties that one format alone writes.
const MARKS: [(&str, ManagedFormat); 7] = [
    ("metadata_location", ManagedFormat::Iceberg),
    ("delta.minReaderVersion", ManagedFormat::Delta),
    ("delta.lastUpdateVersion", ManagedFormat::Delta),
    ("delta.lastCommitTimestamp", ManagedFormat::Delta),
    ("last_commit_time_sync", ManagedFormat::Hudi),
    ("last_commit_completion_time_sync", ManagedFormat::Hudi),
    ("hoodie.table.name", ManagedFormat::Hudi),
];

impl ManagedFormat {
    /// Who keeps a described table's rows, and what says so.
    pub(crate) fn of_table(table: &TableDescription) -> Option<(Self, String)> {
        let classes = [&table.input_format, &table.serde];
        Self::of(&table.properties, classes.map(Option::as_deref))
    }

    /// The same by properties and classes.
    pub(crate) fn of(properties: &Properties, classes: [Option<&str>; 2]) -> Option<(Self, String)> {
        let by_class = || {
            let mut classes = classes.into_iter().flatten();
            classes.find_map(|class| Some((Self::of_class(class)?, format!("its class {class} says so"))))
        };
        Self::of_properties(properties).or_else(by_class).or_else(|| Self::of_spark(properties, classes))
    }

    /// Where Spark found no form that Hive can read, it says so by an input format that its files do not have.
    fn of_spark(properties: &Properties, classes: [Option<&str>; 2]) -> Option<(Self, String)> {
        let provider = properties
            .get("spark.sql.sources.provider")
            .filter(|name| !name.eq_ignore_ascii_case("hive") && !spark_source::is_text_source(properties))?;
        let unreadable = classes.into_iter().flatten().any(|class| class.ends_with("SequenceFileInputFormat"));
        unreadable.then(|| (Self::Other(format!("{provider} of Spark's own")), "its properties say so".to_owned()))
    }

    /// Who keeps the rows of a table with these properties, and the property that says so.
    fn of_properties(properties: &Properties) -> Option<(Self, String)> {
        // Hive takes some of these names in any case.
        let get = |name: &str| {
            let found = properties.get(name).or_else(|| {
                properties.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value)
            });
            found.filter(|value| !value.trim().is_empty())
        };
        let told = |name: &str, value: &str| format!("its property {name}={value:?} says so");
        if let Some(kind) = get("transactional_properties").filter(|kind| kind.eq_ignore_ascii_case("insert_only")) {
            return Some((Self::InsertOnly, told("transactional_properties", kind)));
        }
        if let Some(value) = get("transactional").filter(|value| value.eq_ignore_ascii_case("true")) {
            return Some((Self::Transactions, told("transactional", value)));
        }
        for name in NAMES_OF_FORMATS {
            if let Some((value, keeper)) = get(name).and_then(|value| Some((value, Self::of_name(value)?))) {
                return Some((keeper, told(name, value)));
            }
        }
        if let Some(handler) = get("storage_handler") {
            let keeper = Self::of_class(handler).unwrap_or_else(|| Self::Other(short(handler).to_owned()));
            return Some((keeper, told("storage_handler", handler)));
        }
        for (name, keeper) in MARKS {
            if let Some(value) = get(name) {
                return Some((keeper, told(name, value)));
            }
        }
        if let Some(value) = get("flink.connector") {
            return Some((Self::Other(format!("{value} of Flink's own")), told("flink.connector", value)));
        }
        None
    }

    /// By the name that tools give a format.
    fn of_name(name: &str) -> Option<Self> {
        match name.to_ascii_lowercase().as_str() {
            "delta" | "delta_lake" => Some(Self::Delta),
            "hudi" | "hoodie" => Some(Self::Hudi),
            "iceberg" => Some(Self::Iceberg),
            "paimon" => Some(Self::Paimon),
            _ => None,
        }
    }

    /// By the name of an input format, a SerDe or a storage handler.
    pub(crate) fn of_class(class: &str) -> Option<Self> {
        let class = class.to_ascii_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| class.contains(word));
        match () {
            () if has(&["hoodie", "apache.hudi"]) => Some(Self::Hudi),
            () if has(&["iceberg"]) => Some(Self::Iceberg),
            () if has(&["io.delta.", "deltainputformat", "deltastoragehandler"]) => Some(Self::Delta),
            () if has(&["paimon", "flink.table.store", "tablestore"]) => Some(Self::Paimon),
            () => None,
        }
    }

    /// The format that owns a folder with these `entries`.
    pub(crate) fn of_table_folder(places: &Places, folder: &Path, entries: &[Entry]) -> io::Result<Option<Self>> {
        let folders = entries.iter().filter(|entry| entry.folder).filter_map(|entry| entry.name.to_str());
        let has_metadata = folders.clone().any(|name| name == "metadata");
        let metadata = if has_metadata { places.entries(&folder.join("metadata"))? } else { Vec::new() };
        let within = |_: &str| metadata.iter().map(|entry| entry.name.to_string_lossy().into_owned()).collect();
        Ok(Self::of_names(folders, within).map(|(format, _)| format))
    }

    /// The format that owns a folder with these `names`, and the name that says so. `within` has the names in one of its folders.
    /// Iceberg comes last, because its metadata beside the log of another format is usually derived from that log.
    pub(crate) fn of_names<'a>(
        names: impl Iterator<Item = &'a str> + Clone,
        within: impl FnOnce(&str) -> Vec<String>,
    ) -> Option<(Self, &'a str)> {
        let find = |wanted: fn(&str) -> bool| names.clone().find(|name| wanted(name));
        if let Some(name) = find(|name| name == "_delta_log") {
            return Some((Self::Delta, name));
        }
        if let Some(name) = find(|name| name == ".hoodie" || name.starts_with(".hoodie_partition_metadata")) {
            return Some((Self::Hudi, name));
        }
        if let Some(name) = find(|name| name == "manifest").and_then(|_| find(|name| name == "snapshot")) {
            return Some((Self::Paimon, name));
        }
        let name = find(|name| name == "metadata")?;
        within(name).iter().any(|file| file.contains(".metadata.json")).then_some((Self::Iceberg, name))
    }

    /// By the name of a folder that Hive's transactions make.
    pub(crate) fn of_folder(name: &str) -> Option<Self> {
        let numbered = |prefix: &str| {
            let rest = name.strip_prefix(prefix);
            rest.is_some_and(|rest| !rest.is_empty() && rest.bytes().all(|b| b.is_ascii_digit() || b"_v-".contains(&b)))
        };
        ["base_", "delta_", "delete_delta_"].into_iter().any(numbered).then_some(Self::Transactions)
    }

    /// Refuses the table. `told` says how it was recognised.
    pub(crate) fn refuse(&self, told: &str, findings: &mut Findings) {
        if let Self::Other(name) = self {
            return unsupported(name, told, findings);
        }
        let transactions = "its current files are known only where a metastore of Hive 3 or later has it with transactional=true, \
                            as an insert-only table or as one of ORC with the default transactional_properties";
        let insert = "Read it through a connection of kind hive-metastore to Hive 3 or later; or in Hive, INSERT its rows INTO an \
                      external table, and migrate that one";
        let (code, what, why, next) = match self {
            Self::Transactions => {
                (Code::LayoutUnsupported, "It is a transactional table".to_owned(), transactions, insert)
            }
            Self::InsertOnly => {
                (Code::LayoutUnsupported, "It is a transactional table (insert-only)".to_owned(), transactions, insert)
            }
            kept => {
                (Code::FormatUnsupported, format!("The table's format is {}", kept.name()), OWN_LOG, kept.instead())
            }
        };
        let problem = Problem::new(code, what, format!("{told}; {why}"), next);
        findings.add(match self {
            Self::Transactions | Self::InsertOnly => problem,
            _ => problem.with_kind(ProblemKind::UnreadableForSpark),
        });
    }

    /// Its name.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Delta => "Delta Lake",
            Self::Hudi => "Hudi",
            Self::Iceberg => "Iceberg",
            Self::Paimon => "Paimon",
            Self::Transactions | Self::InsertOnly => "Hive's transactional tables",
            Self::Other(name) => name,
        }
    }

    /// How its rows can be migrated all the same.
    fn instead(&self) -> &'static str {
        match self {
            Self::Delta => {
                "Migrate the Delta table itself: the folder that has _delta_log, without a description or with the property \
                 spark.sql.sources.provider=delta"
            }
            Self::Iceberg => {
                "Migrate it from its catalog: a connection of kind iceberg reads such tables. Without a node, give its folder \
                 as the source, or select only Iceberg tables with --include, and leave out the options for plain files"
            }
            _ => "Copy it to a plain Parquet table first, with an engine that reads this format",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn by_property(name: &str, value: &str) -> Option<ManagedFormat> {
        ManagedFormat::of_properties(&[(name.to_owned(), value.to_owned())].into()).map(|(keeper, _)| keeper)
    }

    fn by_names(names: &[&str], metadata: &[&str]) -> Option<ManagedFormat> {
        let within = |_: &str| metadata.iter().map(|name| (*name).to_owned()).collect();
        ManagedFormat::of_names(names.iter().copied(), within).map(|(keeper, _)| keeper)
    }

    #[test]
    fn properties_tell_who_keeps_a_tables_rows() {
        for (name, value, keeper) in [
            ("transactional", "TRUE", ManagedFormat::Transactions),
            ("TRANSACTIONAL", "true", ManagedFormat::Transactions),
            ("transactional_properties", "insert_only", ManagedFormat::InsertOnly),
            ("table_type", "iceberg", ManagedFormat::Iceberg),
            ("table_type", "PAIMON", ManagedFormat::Paimon),
            ("spark.sql.sources.provider", "DELTA", ManagedFormat::Delta),
            ("spark.sql.sources.provider", "hudi", ManagedFormat::Hudi),
            ("storage_handler", "org.apache.iceberg.mr.hive.HiveIcebergStorageHandler", ManagedFormat::Iceberg),
            ("storage_handler", "org.apache.paimon.hive.PaimonStorageHandler", ManagedFormat::Paimon),
            ("storage_handler", "io.delta.hive.DeltaStorageHandler", ManagedFormat::Delta),
            (
                "storage_handler",
                "org.apache.hive.storage.jdbc.JdbcStorageHandler",
                ManagedFormat::Other("JdbcStorageHandler".into()),
            ),
            ("last_commit_time_sync", "20240101000000", ManagedFormat::Hudi),
        ] {
            assert_eq!(by_property(name, value), Some(keeper), "{name}={value}");
        }
        for (name, value) in [
            ("transactional", "false"),
            ("transactional_properties", "default"),
            ("table_type", "EXTERNAL_TABLE"),
            ("spark.sql.sources.provider", "parquet"),
            ("storage_handler", ""),
            ("delta.load", "daily"),
        ] {
            assert_eq!(by_property(name, value), None, "{name}={value}");
        }
    }

    #[test]
    fn folders_tell_who_keeps_a_tables_rows() {
        assert_eq!(by_names(&["_delta_log", "part-0.parquet"], &[]), Some(ManagedFormat::Delta));
        assert_eq!(by_names(&[".hoodie", "day=1"], &[]), Some(ManagedFormat::Hudi));
        assert_eq!(by_names(&[".hoodie_partition_metadata", "f.parquet"], &[]), Some(ManagedFormat::Hudi));
        assert_eq!(by_names(&["data", "metadata"], &["v1.metadata.json"]), Some(ManagedFormat::Iceberg));
        assert_eq!(by_names(&["metadata"], &["00000-x.gz.metadata.json"]), Some(ManagedFormat::Iceberg));
        assert_eq!(by_names(&["bucket-0", "manifest", "schema", "snapshot"], &[]), Some(ManagedFormat::Paimon));
        assert_eq!(by_names(&["metadata", "snapshot", "part-0"], &["notes.txt"]), None);
        for (name, kept) in [("base_5", true), ("delta_0000001_0000001_0000", true), ("delete_delta_1_1", true)] {
            assert_eq!(ManagedFormat::of_folder(name).is_some(), kept, "{name}");
        }
        assert_eq!(ManagedFormat::of_folder("base_x").or(ManagedFormat::of_folder("delta_")), None);
    }
}
