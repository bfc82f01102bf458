//! Reads tables from a metastore as descriptions, and decides which differences of a partition from its table matter.

mod all_tables;
mod entry;
mod glue;
mod statistics;
mod unasked;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use skein_engine_catalogs::metastore::{Column, MetastoreError, Partition, Session, Storage, Table, in_catalog};
use skein_engine_formats::kind::{Format, LineSerde, SelfDescribing};
use skein_engine_formats::schema::partitions::specification;
use skein_model::connection::{HiveMetastore, HiveVersion};
use skein_model::data_plane::Failure;
use skein_model::glob::DatabaseScope;
use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::note::SourceNote;
use skein_model::problem::{Code, Problem};
use skein_model::round::EntryFacts;
use skein_model::source::{Documentation, HIVE_NULL_PARTITION, SourceFormat};

use super::known::keepers::ManagedFormat;
use super::known::{self, classes};
use super::own_format::{self, OwnFormat};
use super::properties::{Properties, merged};
use super::{DescribedColumn, DescribedColumns, TableDescription, declared_format, spark_source, table_reading};
use crate::findings::Findings;
pub(crate) use entry::TableEntry;
pub(crate) use glue::GlueTables;
pub(crate) use statistics::{compare_statistics, without_statistics};
use statistics::{is_incidental, rows};
pub(crate) use unasked::AskedPartitions;
use unasked::PartitionChoice;

/// A metastore as a source of descriptions.
#[derive(Debug)]
pub(crate) struct MetastoreTables {
    pub(crate) config: HiveMetastore,
    /// Glue, which is asked in the place of a Thrift service.
    pub(crate) glue: Option<Box<GlueTables>>,
}

/// A partition that the metastore has.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct PlacedPartition {
    /// Values of the partition columns, as the metastore has them; none for Hive's null.
    pub(crate) values: Vec<Option<String>>,
    /// Its location as written.
    pub(crate) location: String,
    /// How it differs from its table.
    pub(crate) differs: Differs,
    /// Its format, where its files are read otherwise than the table's.
    pub(crate) own: Option<Arc<OwnFormat>>,
    /// Whether the files in its folder are lists of the data files.
    pub(crate) lists: bool,
    /// Its rows, as its statistics have them.
    pub(crate) rows: Option<u64>,
    /// As [`TableDescription::serde_hash`].
    pub(crate) serde_hash: u64,
}

/// How a partition's own description differs from its table's.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Differs {
    /// In nothing that matters.
    No,
    /// It has only the table's first columns: others were added later.
    FewerColumns,
    /// In a way that gives its rows another meaning.
    Meaning(String),
}

impl PlacedPartition {
    /// A partition that is like its table.
    pub(crate) fn at(values: Vec<Option<String>>, location: String) -> Self {
        Self { values, location, differs: Differs::No, own: None, lists: false, rows: None, serde_hash: 0 }
    }

    /// The partition in the form that people know it in.
    pub(crate) fn name(&self) -> String {
        let values = self.values.iter().map(|value| value.as_deref().unwrap_or(HIVE_NULL_PARTITION));
        values.collect::<Vec<_>>().join("/")
    }
}

impl MetastoreTables {
    /// All tables and views.
    pub(crate) fn names(&self) -> Result<BTreeSet<TableName>, Failure> {
        self.names_in(&DatabaseScope::All)
    }

    /// The tables and views of these databases.
    pub(crate) fn names_in(&self, databases: &DatabaseScope) -> Result<BTreeSet<TableName>, Failure> {
        if let Some(glue) = &self.glue {
            return glue.names(databases);
        }
        self.read_names(self.session()?, databases, Session::tables).map_err(Failure::from)
    }

    /// Describes those of these tables that it has.
    pub(crate) fn without_partitions(&self, names: &[TableName]) -> Result<super::Description, Failure> {
        if let Some(glue) = &self.glue {
            return glue.without_partitions(names);
        }
        let (mut session, mut found) = (self.session()?, super::Description::default());
        for name in names {
            let table = session.table_of(self.config.catalog.as_deref(), name)?;
            found.tables.extend(table.map(|table| (name.clone(), description(table, Vec::new()))));
        }
        Ok(found)
    }

    /// Describes the views in these databases, and all tables where the metastore cannot tell them apart.
    pub(crate) fn possible_views(&self, databases: &DatabaseScope) -> Result<super::Description, Failure> {
        if let Some(glue) = &self.glue {
            return glue.all_without_partitions(databases);
        }
        let names = self.read_names(self.session()?, databases, Session::possible_views)?;
        self.without_partitions(&Vec::from_iter(names))
    }

    /// Those of these tables that are views without rows. Only the entries that the lists of names leave in doubt are read.
    pub(crate) fn plain_views(&self, mut names: Vec<TableName>) -> Result<Vec<TableName>, Failure> {
        let mut views = Vec::new();
        if self.glue.is_none() {
            let mut session = self.session()?;
            let mut possible = BTreeSet::new();
            let mut certain = BTreeSet::new();
            for database in names.iter().map(|name| &name.database).collect::<BTreeSet<_>>() {
                let asked = in_catalog(self.config.catalog.as_deref(), database);
                possible.extend(session.possible_views(&asked)?.iter().map(|table| name_of(database, table)));
                certain.extend(session.virtual_views(&asked)?.iter().map(|table| name_of(database, table)));
            }
            (views, names) = names.into_iter().partition(|name| certain.contains(name));
            names.retain(|name| possible.contains(name));
        }
        let entries = self.without_partitions(&names)?.tables.into_iter();
        views.extend(entries.filter(|(_, entry)| entry.is_plain_view()).map(|(name, _)| name));
        Ok(views)
    }

    /// The entry of each table. Glue never moves files, and Lake Formation's grants are not read.
    pub(crate) fn entries(&self, names: &[TableName]) -> Result<Vec<EntryFacts>, Failure> {
        if self.glue.is_some() {
            return Ok(vec![EntryFacts { can_rename: Some(true), has_grants: None }; names.len()]);
        }
        let mut session = self.session()?;
        let each = names.iter().map(|name| session.entry_facts(self.config.catalog.as_deref(), name));
        each.collect::<Result<_, _>>().map_err(Failure::from)
    }

    /// A session with a metastore that has the configured catalog: Hive 2 would ignore its name, and later ones show it as empty.
    fn session(&self) -> Result<Session, Failure> {
        let mut session = Session::pooled(self.config.service())?;
        let Some(catalog) = &self.config.catalog else { return Ok(session) };
        let known = session.catalogs()?;
        if known.contains(catalog) {
            return Ok(session);
        }
        let why = if known.is_empty() {
            "catalogs came with Hive 3".to_owned()
        } else {
            format!("it has {}", known.join(", "))
        };
        let what = format!("The metastore has no catalog {catalog:?}");
        Err(Failure::permanent(Problem::new(
            Code::SourceUnreadable,
            what,
            why,
            "Correct or remove the connection's catalog",
        )))
    }

    fn read_names(
        &self,
        mut session: Session,
        databases: &DatabaseScope,
        list: impl Fn(&mut Session, &str) -> Result<Vec<String>, MetastoreError>,
    ) -> Result<BTreeSet<TableName>, MetastoreError> {
        let catalog = self.config.catalog.as_deref();
        let mut names = BTreeSet::new();
        for database in session.databases_of(catalog)?.into_iter().filter(|name| databases.includes(name)) {
            let tables = list(&mut session, &in_catalog(catalog, &database))?;
            names.extend(tables.into_iter().map(|table| name_of(&database, &table)));
        }
        Ok(names)
    }

    /// The table as the metastore has it now; none if it has no such table.
    pub(crate) fn entry(&self, dataset: &TableName, asked: AskedPartitions<'_>) -> Result<Option<TableEntry>, Failure> {
        let ask = || self.read(self.session()?, dataset, asked).map_err(Failure::from);
        let entry = match &self.glue {
            Some(glue) => glue.entry(dataset, asked, self.config.hive_version),
            // An unreadable answer stops the table for good, so it counts only if a new connection gives one too.
            None => ask().or_else(|failure| {
                if failure.code() != Code::FrameInvalid {
                    return Err(failure);
                }
                tracing::warn!(%dataset, why = failure.problem.why, "asking the metastore again");
                ask()
            }),
        };
        entry.map_err(|failure| Failure { problem: failure.problem.of(dataset), ..failure })
    }

    /// Adds a table's constraints and grants. They do not decide on rows, so a metastore that withholds them stops no migration.
    pub(crate) fn add_attachments(&self, dataset: &TableName, table: &mut TableDescription) -> Result<(), Failure> {
        if self.glue.is_some() {
            return Ok(());
        }
        let owner = table.documentation.owner.as_deref();
        match Session::pooled(self.config.service())?.attachments(self.config.catalog.as_deref(), dataset, owner) {
            Ok(found) => (table.attachments, table.documentation.grants) = found,
            Err(error) => {
                table.attachments = vec![format!("any constraints and grants, which could not be read ({error})")]
            }
        }
        Ok(())
    }

    fn read(
        &self,
        mut session: Session,
        dataset: &TableName,
        asked: AskedPartitions<'_>,
    ) -> Result<Option<TableEntry>, MetastoreError> {
        let catalog = self.config.catalog.as_deref();
        let Some(table) = session.table_of(catalog, dataset)? else { return Ok(None) };
        // Before the partitions are asked for, so that each committed write finds its partition among them.
        let acid = match readable_transactions(&table) {
            Some(kind) => session.acid_state(dataset, kind == ManagedFormat::InsertOnly)?,
            None => None,
        };
        let mut partitions = Vec::new();
        let mut choice = PartitionChoice::of(&table, asked);
        let classes = [&table.storage.input_format, &table.storage.serde].map(Option::as_deref);
        // Such a table is refused or read as a whole, however many partitions it has.
        let kept = ManagedFormat::of(&merged(&table.properties, &table.storage.serde_properties), classes).is_some()
            && !spark_source::is_file_source(&table.properties);
        if !table.partition_columns.is_empty() && (!kept || acid.is_some()) {
            let mut own = Own::of(&table.storage, &table.properties, self.config.hive_version);
            let name = TableName::new(in_catalog(catalog, &dataset.database), &dataset.table);
            let mut named = 0;
            let is_wanted = |name: &String| {
                named += 1;
                choice.asks_for_all()
                    || !specification(name).is_ok_and(|levels| {
                        choice.leaves_out(&levels.into_iter().map(|level| level.value).collect::<Vec<_>>())
                    })
            };
            session.partitions(&name, is_wanted, |partition| partitions.push(own.place(partition)))?;
            // A table that was renamed or dropped between the calls has no partitions, and must not pass for an empty one.
            let may_be_gone = named == 0 || partitions.len() + choice.unasked.count() < named;
            if may_be_gone && session.table_of(catalog, dataset)?.is_none() {
                return Ok(None);
            }
        }
        Ok(Some(TableEntry { table, acid, partitions, unasked: choice.unasked }))
    }
}

/// Which kind of transactional table it is, if it is of a kind whose layout is known.
fn readable_transactions(table: &Table) -> Option<ManagedFormat> {
    let mut others = table.properties.clone();
    let mut take =
        |name: &str| Some(others.remove(name).or_else(|| others.remove(&name.to_uppercase()))?.to_lowercase());
    take("transactional").filter(|value| value == "true")?;
    let Storage { serde, input_format, .. } = &table.storage;
    let is_orc = declared_format::of_classes(serde, input_format) == Some(Format::SelfDescribing(SelfDescribing::Orc));
    let kind = match take("transactional_properties").as_deref() {
        Some("insert_only") => ManagedFormat::InsertOnly,
        None | Some("default") if is_orc => ManagedFormat::Transactions,
        _ => return None,
    };
    ManagedFormat::of(&others, [input_format, serde].map(Option::as_deref)).is_none().then_some(kind)
}

fn name_of(database: &str, table: &str) -> TableName {
    TableName::new(database.to_lowercase(), table.to_lowercase())
}

/// A table's storage, against which those of its partitions are held.
struct Own<'a> {
    storage: &'a Storage,
    /// Those that a reader may look at.
    properties: Properties,
    format: Option<Format>,
    /// Whether the metastore's names of columns say nothing: files have them by position, or the table has a schema of its own.
    nameless: bool,
    /// Whether Spark reads the table by itself, and so ignores the columns of partitions.
    is_sparks: bool,
    /// Whether it is one of Spark's CSV or JSON tables, whose partitions have placeholders for classes and columns.
    is_spark_source: bool,
    settings: Result<Option<SourceFormat>, String>,
    /// Formats that partitions have instead: most of these have the same.
    others: Vec<Arc<OwnFormat>>,
}

impl<'a> Own<'a> {
    fn of(storage: &'a Storage, properties: &Properties, version: HiveVersion) -> Self {
        let merged = merged(properties, &storage.serde_properties);
        let format = declared_format::of_classes(&storage.serde, &storage.input_format);
        let nameless = table_reading::is_nameless(&merged, format.as_ref(), version);
        let properties = own_format::read(&merged);
        let settings = own_format::settings(format.as_ref(), &properties);
        Self {
            storage,
            properties,
            format,
            nameless,
            is_sparks: table_reading::is_sparks(&merged),
            is_spark_source: spark_source::is_text_source(&merged),
            settings,
            others: Vec::new(),
        }
    }

    /// Keeps of a partition what matters.
    fn place(&mut self, partition: Partition) -> PlacedPartition {
        let null = |value: String| (value != HIVE_NULL_PARTITION).then_some(value);
        let theirs = &partition.storage;
        let serde = theirs.serde.clone().or_else(|| self.storage.serde.clone());
        let input_format = theirs.input_format.clone().or_else(|| self.storage.input_format.clone());
        let properties = own_format::properties_of(&self.properties, &theirs.serde_properties, &partition.properties);
        let format = declared_format::of_classes(&serde, &input_format);
        let lists = classes::is_of_lists(input_format.as_deref());
        if self.is_spark_source {
            return PlacedPartition::at(
                partition.values.into_iter().map(null).collect(),
                theirs.location.clone().unwrap_or_default(),
            );
        }
        let differs = self.differs(theirs, format.as_ref(), &properties);
        let as_table = format == self.format && own_format::settings(format.as_ref(), &properties) == self.settings;
        let columns = format.as_ref().and_then(|format| self.own_columns(&theirs.columns, format));
        let own = OwnFormat { serde, input_format, properties, columns, has_tables_serde: as_table };
        let own = (!as_table || own.columns.is_some()).then(|| self.shared(own));
        let rows = rows(&partition.properties);
        let serde_hash = serde_hash(theirs);
        let location = partition.storage.location.unwrap_or_default();
        PlacedPartition {
            values: partition.values.into_iter().map(null).collect(),
            location,
            differs,
            own,
            lists,
            rows,
            serde_hash,
        }
    }

    fn shared(&mut self, own: OwnFormat) -> Arc<OwnFormat> {
        if let Some(known) = self.others.iter().rev().find(|known| ***known == own) {
            return Arc::clone(known);
        }
        let own = Arc::new(own);
        self.others.push(Arc::clone(&own));
        own
    }

    fn differs(&self, theirs: &Storage, format: Option<&Format>, properties: &Properties) -> Differs {
        if let Some(Format::Other(name)) = format {
            return Differs::Meaning(format!("its format is {name}"));
        }
        if let Some(unknown) = format.and_then(|format| known::properties::unknown(format, properties)) {
            return Differs::Meaning(format!("it has the property {unknown}, which is not supported"));
        }
        if let Err(why) = own_format::settings(format, properties)
            && self.settings.is_ok()
        {
            return Differs::Meaning(why);
        }
        if theirs.columns.len() < self.storage.columns.len() { Differs::FewerColumns } else { Differs::No }
    }

    /// The columns that Hive reads a partition's files as, where they are not the table's. ORC and Avro go by the table's alone.
    fn own_columns(&self, theirs: &[Column], format: &Format) -> Option<Vec<DescribedColumn>> {
        let ours = &self.storage.columns;
        let is_parquet = *format == Format::SelfDescribing(SelfDescribing::Parquet) && !self.is_sparks;
        if !(is_parquet || format.is_positional() || format.is_json()) || theirs.is_empty() {
            return None;
        }
        let own = |(position, column): (usize, &Column)| {
            let same_name = || theirs.iter().find(|own| own.name.eq_ignore_ascii_case(&column.name));
            let own = if is_parquet && !self.nameless { same_name() } else { theirs.get(position) }.unwrap_or(column);
            DescribedColumn {
                name: if format.is_json() { &own.name } else { &column.name }.clone(),
                type_text: own.type_text.clone(),
            }
        };
        // A regular expression has one group for each of the partition's columns.
        let columns = match format.line_serde() {
            Some(LineSerde::Regex) => described(theirs.to_vec()).columns,
            _ => ours.iter().enumerate().map(own).collect(),
        };
        let is_same = |(own, column): (&DescribedColumn, &Column)| {
            own.name.eq_ignore_ascii_case(&column.name) && same_type(&own.type_text, &column.type_text)
        };
        let shows_strings = self.format.as_ref().is_some_and(Format::is_open_csv);
        (shows_strings || columns.len() != ours.len() || !columns.iter().zip(ours).all(is_same)).then_some(columns)
    }
}

/// A sum, so that the order of the properties does not count.
fn serde_hash(storage: &Storage) -> u64 {
    let classes = [&storage.serde, &storage.input_format].into_iter().flatten().cloned();
    let properties = storage.serde_properties.iter().map(|(name, value)| format!("{name}={value}"));
    classes.chain(properties).map(|text| Hash256::of(text.as_bytes()).first_word()).fold(0, u64::wrapping_add)
}

fn same_type(one: &str, other: &str) -> bool {
    let plain = |text: &str| text.chars().filter(|c| !c.is_whitespace()).collect::<String>().to_lowercase();
    one == other || plain(one) == plain(other)
}

fn description(table: Table, partitions: Vec<PlacedPartition>) -> TableDescription {
    let properties = merged(&table.properties, &table.storage.serde_properties);
    let all = table.storage.columns.iter().chain(&table.partition_columns);
    let comments = all.filter_map(|column| Some((column.name.clone(), column.comment.clone()?)));
    // Hive writes these words where a SerDe has told it the columns.
    let columns = comments.filter(|(_, comment)| comment != "from deserializer").collect();
    let documentation =
        Documentation { owner: table.owner, columns, ..known::own_properties::documentation(&table.properties) };
    let partitioned = !table.partition_columns.is_empty();
    let mut description = TableDescription {
        serde_hash: serde_hash(&table.storage),
        kind: table.kind,
        columns: described(table.storage.columns),
        partition_columns: described(table.partition_columns),
        placed: partitioned.then_some(partitions),
        serde: table.storage.serde,
        input_format: table.storage.input_format,
        properties,
        location: table.storage.location,
        buckets: u64::try_from(table.storage.buckets).unwrap_or(0),
        view_text: table.view_text,
        documentation,
        is_skewed: table.storage.is_skewed,
        created_at: table.created_at,
        ..TableDescription::default()
    };
    spark_source::apply(&mut description, &table.storage.serde_properties);
    description
}

fn described(columns: Vec<Column>) -> DescribedColumns {
    let column = |column: Column| DescribedColumn { name: column.name, type_text: column.type_text };
    DescribedColumns { columns: columns.into_iter().map(column).collect(), ordered: true }
}

/// Hash of everything that says where rows are and what they mean. Each part is written with its length.
fn hash(table: &Table, partitions: &[PlacedPartition]) -> Hash256 {
    let mut hasher = Sha256::new();
    let mut part = |text: &str| {
        hasher.update((text.len() as u64).to_be_bytes());
        hasher.update(text.as_bytes());
    };
    let storage = &table.storage;
    part(&table.kind);
    for text in [&storage.location, &storage.serde, &storage.input_format] {
        part(text.as_deref().unwrap_or_default());
    }
    for columns in [&storage.columns, &table.partition_columns] {
        part(&columns.len().to_string());
        for column in columns {
            part(&column.name);
            part(&column.type_text);
        }
    }
    let properties = merged(&table.properties, &storage.serde_properties);
    for (name, value) in properties {
        if !is_incidental(&name) {
            part(&name);
            part(&value);
        }
    }
    for partition in partitions {
        part(&partition.location);
        part(&format!("{:?}", partition.differs));
        // The hash of a table that an earlier release could plan must stay, and those releases refused only other types of text.
        let is_positional = |own: &&OwnFormat| {
            declared_format::of_classes(&own.serde, &own.input_format).is_some_and(|format| format.is_positional())
        };
        for column in
            partition.own.as_deref().filter(is_positional).and_then(|own| own.columns.as_ref()).into_iter().flatten()
        {
            part(&column.type_text);
        }
        if let Some(own) = partition.own.as_ref().filter(|own| !own.has_tables_serde) {
            part(own.serde.as_deref().unwrap_or_default());
            part(own.input_format.as_deref().unwrap_or_default());
            for (name, value) in &own.properties {
                part(name);
                part(value);
            }
        }
        for value in &partition.values {
            // No value is Hive's name for null, which is none here.
            part(value.as_deref().unwrap_or(HIVE_NULL_PARTITION));
        }
    }
    Hash256(hasher.finalize().into())
}

/// Tells how partitions differ from their table.
pub(crate) fn report(placed: &[PlacedPartition], findings: &mut Findings) {
    let mut fewer = 0_usize;
    for partition in placed {
        match &partition.differs {
            Differs::No => {}
            Differs::FewerColumns => fewer += 1,
            Differs::Meaning(why) => findings.problem(
                Code::SchemaConflict,
                format!("Partition {:?} is not like its table", partition.name()),
                format!("the metastore says that {why}"),
                "Write the partition again in Hive, or stop the writers and alter it to what the table is (ALTER TABLE … CASCADE)",
            ),
        }
    }
    if fewer > 0 {
        findings.note(SourceNote::PartitionsWithFewerColumns { partitions: fewer });
    }
}

/// The folder that a location without a scheme starts from.
pub(crate) fn root() -> &'static Path {
    Path::new("/")
}

#[cfg(test)]
mod tests;
