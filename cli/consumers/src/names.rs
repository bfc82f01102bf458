//! Which table a name or a folder means, and how the new table and its columns are written.

use std::collections::{HashMap, HashSet};

use itertools::Itertools;
use skein_model::connection::LegacyEngine;
use skein_model::ids::TableName;
use skein_model::text::nearest::is_typo;
use skein_model::text::sql::quote_identifier;
use skein_protocol::consumers::{ColumnFate, NewColumn, OldColumn, TableMapping};

use crate::Options;

/// Follows a name that stays, once its statement is rewritten. Without it a second run could not tell.
pub(crate) const MOVED_MARK: &str = " /* iceberg */";
/// Stands for a part of a name or a path that is not known.
pub(crate) const WILDCARD: char = '\u{3}';
/// The engines' names for the catalog of the old tables.
const OLD_CATALOGS: [&str; 4] = ["spark_catalog", "hive", "hive_metastore", "awsdatacatalog"];

#[derive(Debug, Clone, Copy)]
pub(crate) enum Named<'a> {
    Old(&'a TableMapping),
    Moved(&'a TableMapping),
    /// Its database or its catalog is not known, and it may be this table.
    Perhaps(&'a TableMapping),
    /// The same for the new table.
    PerhapsMoved(&'a TableMapping),
    Other,
}

/// The mapping, indexed.
#[derive(Debug, Clone)]
pub(crate) struct Tables<'a> {
    pub(crate) options: &'a Options,
    pub(crate) engine: LegacyEngine,
    /// Words that the code replaces before it runs a statement, in lower case.
    placeholders: HashSet<String>,
    old: HashMap<String, &'a TableMapping>,
    new: HashMap<String, &'a TableMapping>,
    /// By their names without a database, and by the last parts of their folders.
    by_word: HashMap<String, Vec<&'a TableMapping>>,
    /// By their new names without a database.
    by_new_name: HashMap<String, Vec<&'a TableMapping>>,
    folders: HashMap<&'a str, &'a TableMapping>,
}

impl<'a> Tables<'a> {
    pub(crate) fn of(options: &'a Options) -> Self {
        let tables = || options.mapping.tables.iter();
        let by = |key: fn(&TableMapping) -> String| tables().map(|table| (key(table).to_lowercase(), table)).collect();
        let folders = tables().map(|table| (path(&table.location), table)).filter(|(path, _)| !path.is_empty());
        let words = |table: &'a TableMapping| {
            let words = [&table.old.table, base_name(path(&table.location))].map(str::to_lowercase);
            words.into_iter().dedup().filter(|word| !word.is_empty()).map(move |word| (word, table))
        };
        Self {
            options,
            engine: options.engine,
            placeholders: HashSet::new(),
            old: by(|table| table.old.to_string()),
            new: by(|table| table.new.to_string()),
            by_word: tables().flat_map(words).into_group_map(),
            by_new_name: tables().into_group_map_by(|table| table.new.table.to_lowercase()),
            folders: folders.collect(),
        }
    }

    /// The same tables for the code of a repository that `engine` runs.
    pub(crate) fn on(&self, engine: LegacyEngine, placeholders: HashSet<String>) -> Self {
        Self { engine, placeholders, ..self.clone() }
    }

    /// Resolves `name` while `database` is the current one. Its database and its catalog may have wildcards.
    pub(crate) fn find(&self, name: &str, database: Option<&str>) -> Named<'a> {
        let name = qualified(name, database);
        let parts: Vec<&str> = name.split('.').collect();
        let catalog = (parts.len() > 2).then(|| parts[0].to_lowercase());
        let first = usize::from(catalog.is_some());
        let database = parts[first];
        let table = parts[first + 1];
        let key = format!("{database}.{table}").to_lowercase();
        let is_legacy = catalog.as_deref().is_none_or(|catalog| OLD_CATALOGS.contains(&catalog));
        let is_ours = catalog.is_some_and(|catalog| self.is_own_catalog(&catalog));
        let perhaps_moved = || {
            let mut namesakes = self.by_new_name.get(&table.to_lowercase()).into_iter().flatten().copied();
            namesakes.find(|one| fits(database, &one.new.database)).map_or(Named::Other, Named::PerhapsMoved)
        };
        match (self.old.get(&key).copied(), self.new.get(&key).copied()) {
            (Some(old), _) if is_legacy => Named::Old(old),
            (_, Some(new)) if is_ours || is_legacy => Named::Moved(new),
            (Some(old), _) if is_ours && self.keeps_names() => Named::Moved(old),
            _ if is_ours && !is_legacy => perhaps_moved(),
            _ if is_in_other_database(&name) => Named::Other,
            (_, new) => {
                let may_be = |old: &&TableMapping| {
                    fits(database, &old.old.database) || new.is_none() && self.is_placeholder(database)
                };
                self.namesakes(table).find(may_be).map_or_else(perhaps_moved, Named::Perhaps)
            }
        }
    }

    /// The new table whose name is one slip away from a name in the new tables' catalog.
    pub(crate) fn misspelt(&self, name: &str, database: Option<&str>) -> Option<&'a TableMapping> {
        let name = qualified(name, database).to_lowercase();
        let (catalog, rest) = name.split_once('.')?;
        let (database, table) = rest.split_once('.')?;
        if !catalog.eq_ignore_ascii_case(self.catalog()?) {
            return None;
        }
        // `orders_v2` beside `orders` is a table of its own.
        let is_slip = |word: &str, known: &str| {
            word.matches(char::is_numeric).eq(known.matches(char::is_numeric)) && is_typo(word, known)
        };
        self.options.mapping.tables.iter().find(|one| {
            let is_same_database = database.eq_ignore_ascii_case(&one.new.database);
            let is_same_table = table.eq_ignore_ascii_case(&one.new.table);
            is_same_database && is_slip(table, &one.new.table) || is_same_table && is_slip(database, &one.new.database)
        })
    }

    pub(crate) fn is_replaced(&self, word: &str) -> bool {
        !self.placeholders.is_empty() && self.placeholders.contains(&word.to_lowercase())
    }

    fn is_placeholder(&self, database: &str) -> bool {
        self.is_replaced(database)
            || pattern!(r"^(?:_\w+_|[A-Z_]*(?:DB|DATABASE|SCHEMA|ENV)[A-Z_]*)$").is_match(database)
    }

    /// Whether a name with wildcards can be that of any old table.
    pub(crate) fn may_be_any(&self, name: &str) -> bool {
        let name = qualified(name, None);
        if is_in_other_database(&name) {
            return false;
        }
        let name = name.rmatch_indices('.').nth(1).map_or(&*name, |(dot, _)| &name[dot + 1..]);
        self.old.keys().any(|old| fits(name, old))
    }

    /// The words that can mention a table, under its old name or its new one.
    pub(crate) fn words(&self) -> impl Iterator<Item = &String> {
        self.by_word.keys().chain(self.options.mapping.tables.iter().map(|table| &table.new.table))
    }

    /// The tables whose name or folder ends with `word`.
    pub(crate) fn mentioned_by(&self, word: &str) -> &[&'a TableMapping] {
        self.by_word.get(&word.to_lowercase()).map_or(&[], Vec::as_slice)
    }

    /// The tables of this name in all databases.
    pub(crate) fn namesakes(&self, name: &str) -> impl Iterator<Item = &'a TableMapping> {
        self.mentioned_by(name).iter().copied().filter(move |table| fits(name, &table.old.table))
    }

    /// The table in whose folder `location` is, and whether it is that folder itself.
    pub(crate) fn at(&self, location: &str) -> Option<(&'a TableMapping, bool)> {
        let whole = path(location);
        let above = whole.rmatch_indices('/').map(|(end, _)| &whole[..end]);
        let found = |folder: &str| Some((*self.folders.get(folder)?, folder.len() == whole.len()));
        std::iter::once(whole).chain(above).find_map(found)
    }

    /// The catalog that new names begin with. Hive has one for all tables.
    pub(crate) fn catalog(&self) -> Option<&'a str> {
        (!self.keeps_names() && self.is_spark()).then_some(self.options.mapping.catalog.as_str())
    }

    /// The catalog of the old tables, where the new ones have another.
    pub(crate) fn legacy_catalog(&self) -> Option<&'static str> {
        self.catalog().map(|_| OLD_CATALOGS[0])
    }

    pub(crate) fn is_own_catalog(&self, name: &str) -> bool {
        name.eq_ignore_ascii_case(&self.options.mapping.catalog)
    }

    pub(crate) fn is_spark(&self) -> bool {
        self.engine == LegacyEngine::Spark
    }

    pub(crate) fn keeps_names(&self) -> bool {
        self.options.mapping.keeps_names
    }

    /// Whether code goes on using the old name.
    pub(crate) fn keeps_name(&self, table: &TableMapping) -> bool {
        self.keeps_names() || (self.catalog().is_none() && table.old == table.new)
    }

    pub(crate) fn new_name(&self, table: &TableMapping) -> String {
        let name = if self.keeps_name(table) { &table.old } else { &table.new };
        self.catalog_prefix() + &quoted_table(name)
    }

    /// The new table's name until the cut-over.
    pub(crate) fn published_name(&self, table: &TableMapping) -> String {
        self.catalog_prefix() + &quoted_table(&table.new)
    }

    /// The catalog through which an edited writer names a table that keeps its name. That name is the Hive table's before the
    /// cut-over and after a revert, and a catalog of Iceberg tables refuses it then.
    pub(crate) fn writers_catalog(&self) -> Option<&'a str> {
        let catalog = self.options.mapping.catalog.as_str();
        let has_old_tables = OLD_CATALOGS.iter().any(|old| old.eq_ignore_ascii_case(catalog));
        (self.keeps_names() && self.is_spark() && !has_old_tables).then_some(catalog)
    }

    /// The catalog and a dot, if new names need one.
    pub(crate) fn catalog_prefix(&self) -> String {
        prefix_of(self.catalog())
    }
}

/// The quoted name and a dot, to put before another name; empty if there is none.
pub(crate) fn prefix_of(name: Option<&str>) -> String {
    name.map(|name| quoted(name) + ".").unwrap_or_default()
}

/// Whether a name begins with a catalog that is called after another database. Any other catalog may be the metastore's.
fn is_in_other_database(name: &str) -> bool {
    pattern!(r"(?i)^(?:postgres(?:ql)?|mysql|mariadb|oracle|sqlserver|mssql|mongodb)\d*\.[^.]+\.").is_match(name)
}

/// The catalog of a name that has three parts, in lower case.
pub(crate) fn catalog_in(name: &str) -> Option<String> {
    let (catalog, rest) = name.split_once('.')?;
    rest.contains('.').then(|| catalog.trim().replace('`', "").to_lowercase())
}

/// A name without quotes, and with at least two parts.
fn qualified(name: &str, database: Option<&str>) -> String {
    let name = if name.contains('.') {
        name.to_owned()
    } else {
        format!("{}.{name}", database.unwrap_or(&WILDCARD.to_string()))
    };
    name.replace(|c: char| c == '`' || c.is_whitespace(), "")
}

/// A location without what differs between its spellings: the scheme, and the name node of HDFS.
pub(crate) fn path(location: &str) -> &str {
    let path = match location.split_once("://") {
        Some(("hdfs" | "viewfs" | "file", rest)) => rest.find('/').map_or("", |start| &rest[start..]),
        Some((_, rest)) => rest,
        None => location.strip_prefix("file:").unwrap_or(location),
    };
    path.trim_end_matches(['/', '*'])
}

/// Whether `text` can be `pattern` with its wildcards filled, in any case.
pub(crate) fn fits(pattern: &str, text: &str) -> bool {
    let pattern = pattern.to_lowercase();
    let text = text.to_lowercase();
    let mut parts = pattern.split(WILDCARD);
    let rest = parts.next().and_then(|first| text.strip_prefix(first));
    let Some(last) = parts.next_back() else { return rest == Some("") };
    let rest = rest.and_then(|rest| rest.strip_suffix(last));
    rest.and_then(|rest| parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

/// A name in SQL, quoted only if it must be.
pub(crate) fn quoted(name: &str) -> String {
    const RESERVED: &str = "all and any as between both by case cast check column create cross current_date date default \
        distinct else end except exists false filter for from full group having in inner intersect interval into is join lateral \
        left like limit not null on or order outer partition range right rows select set table then time timestamp to true union \
        user using values when where window with";
    let is_plain = pattern!(r"(?i-u)^[a-z]\w*$").is_match(name)
        && !RESERVED.split(' ').any(|word| word.eq_ignore_ascii_case(name));
    if is_plain { name.to_owned() } else { quote_identifier(name) }
}

/// The facts about a source column that rewrites need.
pub(crate) trait Legacy {
    /// Its type in a cast.
    fn cast_type(&self) -> &str;
    /// The length to which its values are padded.
    fn padding(&self) -> Option<&str>;
    /// The target's column that has its values, or that they are derived from.
    fn successor(&self) -> Option<&str>;
    /// Its value in the target, where `qualifier` is empty or ends with a dot.
    fn value(&self, qualifier: &str) -> Option<String>;
    /// Whether its name alone still gives its values.
    fn stays(&self) -> bool;
}

impl Legacy for OldColumn {
    fn cast_type(&self) -> &str {
        if self.padding().is_some() { "string" } else { &self.data_type }
    }

    fn padding(&self) -> Option<&str> {
        self.data_type.strip_prefix("char(")?.strip_suffix(')')
    }

    fn successor(&self) -> Option<&str> {
        use ColumnFate::{Cast, Changed, Day, Dropped, Kept, Month, Year};
        match &self.now {
            Kept(name) | Cast(name) | Changed(name) | Year(name) | Month(name) | Day(name) => Some(name),
            Dropped => None,
        }
    }

    fn value(&self, qualifier: &str) -> Option<String> {
        let column = format!("{qualifier}{}", quoted(self.successor()?));
        let cast = |value: String| format!("CAST({value} AS {})", self.cast_type());
        let part = |function: &str| format!("{function}({column})");
        let part = |function| if self.data_type == "int" { part(function) } else { cast(part(function)) };
        Some(match self.now {
            ColumnFate::Cast(_) => cast(column.clone()),
            ColumnFate::Year(_) => part("year"),
            ColumnFate::Month(_) => part("month"),
            ColumnFate::Day(_) => part("day"),
            _ => column.clone(),
        })
    }

    fn stays(&self) -> bool {
        matches!(&self.now, ColumnFate::Kept(name) | ColumnFate::Changed(name) if name.eq_ignore_ascii_case(&self.name))
    }
}

/// Whether the old table has partitions.
pub(crate) fn was_partitioned(table: &TableMapping) -> bool {
    table.columns.iter().any(|column| column.partition)
}

/// Whether only the new table has partitions. An overwrite in dynamic mode then keeps stale ones even if its query has rows.
pub(crate) fn gains_partitions(table: &TableMapping) -> bool {
    !was_partitioned(table) && !table.partitioning.is_empty()
}

/// Whether the new table has a column of this name.
pub(crate) fn has_column(table: &TableMapping, name: &str) -> bool {
    table.new_columns.iter().any(|new| new.name.eq_ignore_ascii_case(name))
}

/// What became of a column whose name the new table lacks.
pub(crate) fn lost_name(table: &TableMapping, name: &str) -> Option<String> {
    let old = old_column(table, name).filter(|_| !has_column(table, name))?;
    Some(match old.value("") {
        Some(value) => format!("the new table has no column {}: use {value}", old.name),
        None => format!("the policy drops the column {}", old.name),
    })
}

/// Whether `*` gives the same columns as before.
pub(crate) fn has_same_shape(table: &TableMapping) -> bool {
    let mut pairs = table.columns.iter().zip(&table.new_columns);
    table.columns.len() == table.new_columns.len()
        && pairs.all(|(old, new)| old.stays() && old.name.eq_ignore_ascii_case(&new.name))
}

/// The select items that give the old columns from the new table, without those that are dropped.
pub(crate) fn old_shape(table: &TableMapping, qualifier: &str) -> Vec<String> {
    let item = |column: &OldColumn| {
        let value = column.value(qualifier)?;
        Some(if column.stays() { value } else { format!("{value} AS {}", quoted(&column.name)) })
    };
    table.columns.iter().filter_map(item).collect()
}

/// Why nothing gives all old columns, if some are dropped.
pub(crate) fn lost_columns(table: &TableMapping) -> Option<String> {
    let lost = table.columns.iter().filter(|column| column.successor().is_none()).map(|column| &column.name).join(", ");
    (!lost.is_empty()).then(|| format!("it takes all columns, and the policy drops {lost}: name those that it needs"))
}

pub(crate) fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The old table's column of this name, in any case.
pub(crate) fn old_column<'a>(table: &'a TableMapping, name: &str) -> Option<&'a OldColumn> {
    table.columns.iter().find(|old| old.name.eq_ignore_ascii_case(name))
}

/// The new columns that take over an old column's values.
pub(crate) fn successors<'a>(table: &'a TableMapping, old: &OldColumn) -> impl Iterator<Item = &'a NewColumn> {
    table.new_columns.iter().filter(move |new| old.successor() == Some(&new.name))
}

/// The columns by which the old table was partitioned.
pub(crate) fn partition_columns(table: &TableMapping) -> impl Iterator<Item = &OldColumn> {
    table.columns.iter().filter(|old| old.partition)
}

/// `database.table` for SQL.
pub(crate) fn quoted_table(name: &TableName) -> String {
    format!("{}.{}", quoted(&name.database), quoted(&name.table))
}
