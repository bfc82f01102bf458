//! Which table a name or a folder means, and how the new table and its columns are written.

use std::collections::HashMap;

use skein_protocol::connection::LegacyEngine;
use skein_protocol::consumers::{ColumnFate, OldColumn, TableMapping};
use skein_protocol::expr::quote_identifier;

use crate::Options;

/// Follows a name that stays, once its statement is rewritten. Without it a second run could not tell.
pub(crate) const MOVED_MARK: &str = " /* iceberg */";
/// Spark's and Hive's names for the catalog of the old tables.
const OLD_CATALOGS: [&str; 3] = ["spark_catalog", "hive", "hive_metastore"];

#[derive(Debug, Clone, Copy)]
pub(crate) enum Named<'a> {
    Old(&'a TableMapping),
    Moved(&'a TableMapping),
    /// Its database or its catalog is not known, and it may be this table.
    Perhaps(&'a TableMapping),
    Other,
}

/// The mapping, indexed.
#[derive(Debug)]
pub(crate) struct Tables<'a> {
    pub(crate) options: &'a Options,
    old: HashMap<String, &'a TableMapping>,
    new: HashMap<String, &'a TableMapping>,
    unqualified: HashMap<String, &'a TableMapping>,
    folders: HashMap<&'a str, &'a TableMapping>,
}

impl<'a> Tables<'a> {
    pub(crate) fn of(options: &'a Options) -> Self {
        let tables = || options.mapping.tables.iter();
        let by = |key: fn(&TableMapping) -> String| tables().map(|table| (key(table).to_lowercase(), table)).collect();
        let folders = tables().map(|table| (path(&table.location), table)).filter(|(path, _)| !path.is_empty());
        Self {
            options,
            old: by(|table| table.old.to_string()),
            new: by(|table| table.new.to_string()),
            unqualified: by(|table| table.old.table.clone()),
            folders: folders.collect(),
        }
    }

    /// Resolves `name` while `database` is the current one.
    pub(crate) fn find(&self, name: &str, database: Option<&str>) -> Named<'a> {
        let mut name = name.replace(['`', ' '], "").to_lowercase();
        if !name.contains('.') {
            let Some(database) = database else {
                return self.unqualified.get(&name).map_or(Named::Other, |table| Named::Perhaps(table));
            };
            name = format!("{}.{name}", database.replace('`', "").to_lowercase());
        }
        let parts: Vec<&str> = name.split('.').collect();
        let (catalog, key) = match parts.as_slice() {
            [catalog, database, table, ..] => (Some(*catalog), format!("{database}.{table}")),
            _ => (None, name.clone()),
        };
        let (old, new) = (self.old.get(&key).copied(), self.new.get(&key).copied());
        let is_legacy = catalog.is_none_or(|catalog| OLD_CATALOGS.contains(&catalog));
        let is_ours = catalog.is_some_and(|catalog| catalog.eq_ignore_ascii_case(&self.options.mapping.catalog));
        match (old, new) {
            (Some(old), _) if is_legacy => Named::Old(old),
            (_, Some(new)) if is_ours || (is_legacy && self.catalog().is_none()) => Named::Moved(new),
            (Some(old), _) if !is_ours => Named::Perhaps(old),
            _ => Named::Other,
        }
    }

    pub(crate) fn is_table_name(&self, word: &str) -> bool {
        self.unqualified.contains_key(&word.to_lowercase())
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
        let Options { mapping, engine, .. } = self.options;
        (!mapping.keeps_names && *engine == LegacyEngine::Spark).then_some(mapping.catalog.as_str())
    }

    /// The catalog of the old tables, where the new ones have another.
    pub(crate) fn legacy_catalog(&self) -> Option<&'static str> {
        self.catalog().map(|_| OLD_CATALOGS[0])
    }

    /// Whether code goes on using the old name.
    pub(crate) fn keeps_name(&self, table: &TableMapping) -> bool {
        self.options.mapping.keeps_names || (self.catalog().is_none() && table.old == table.new)
    }

    pub(crate) fn new_name(&self, table: &TableMapping) -> String {
        let name = if self.keeps_name(table) { &table.old } else { &table.new };
        let parts = self.catalog().into_iter().chain([name.database.as_str(), &name.table]);
        parts.map(quoted).collect::<Vec<_>>().join(".")
    }
}

/// A location without what differs between its spellings: the scheme, and the name node of HDFS.
fn path(location: &str) -> &str {
    let path = match location.split_once("://") {
        Some(("hdfs" | "viewfs" | "file", rest)) => rest.find('/').map_or("", |start| &rest[start..]),
        Some((_, rest)) => rest,
        None => location.strip_prefix("file:").unwrap_or(location),
    };
    path.trim_end_matches(['/', '*'])
}

/// A name in SQL, quoted only if it must be.
pub(crate) fn quoted(name: &str) -> String {
    const RESERVED: &str = "all and any as between both by case cast check column create cross current_date date default \
        distinct else end except exists false filter for from full group having in inner intersect interval into is join lateral \
        left like limit not null on or order outer partition range right rows select set table then time timestamp to true union \
        user using values when where window with";
    let is_plain = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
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
    let lost = table.columns.iter().filter(|column| column.successor().is_none()).map(|column| column.name.as_str());
    let lost = lost.collect::<Vec<_>>().join(", ");
    (!lost.is_empty()).then(|| format!("it takes all columns, and the policy drops {lost}: name those that it needs"))
}
