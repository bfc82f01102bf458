//! Locations that are read somewhere else than where a metastore or a description says.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::location::rest_below;

/// One entry of a connection's `locations`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MovedLocation {
    /// A folder as the tables name it.
    pub from: String,
    /// The new location.
    pub to: String,
}

/// How a connection's locations are rewritten.
#[derive(Debug, Clone, Default)]
pub struct Relocation {
    /// The file system of locations that name no host.
    pub default_file_system: Option<String>,
    /// Folders that moved. The longest `from` that fits counts.
    pub moved: Vec<MovedLocation>,
}

impl Relocation {
    /// Where `location` is read.
    #[must_use]
    pub fn apply(&self, location: &str) -> String {
        let location = self.qualified(location).unwrap_or_else(|| location.to_owned());
        let fitting = self.moved.iter().filter_map(|moved| Some((&moved.to, rest_below(&location, &moved.from)?)));
        match fitting.min_by_key(|(_, rest)| rest.len()) {
            Some((to, rest)) => format!("{}{rest}", to.trim_end_matches('/')),
            None => location,
        }
    }

    /// `/a`, `hdfs:/a` and `hdfs:///a` on the default file system.
    fn qualified(&self, location: &str) -> Option<String> {
        let root = self.default_file_system.as_deref()?;
        let path = location.strip_prefix(root.split_once("//")?.0).unwrap_or(location);
        let path = path.strip_prefix("//").unwrap_or(path);
        path.starts_with('/').then(|| format!("{root}{path}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_whole_folder_is_replaced_after_the_default_file_system_is_added() {
        let moved = [("hdfs://old/w/", "s3://copy/w"), ("hdfs://old/w/hot.db", "/mnt/hot/")];
        let moved = moved.map(|(from, to)| MovedLocation { from: from.into(), to: to.into() }).into();
        let relocation = Relocation { default_file_system: Some("hdfs://old".into()), moved };
        for (named, read) in [
            ("hdfs://old/w", "s3://copy/w"),
            ("hdfs://old/w/hot.db/t", "/mnt/hot/t"),
            ("hdfs://old/w2/t", "hdfs://old/w2/t"),
            ("hdfs:///w/t.avsc", "s3://copy/w/t.avsc"),
            ("/schemas/t.avsc", "hdfs://old/schemas/t.avsc"),
            ("file:/w/t", "file:/w/t"),
        ] {
            assert_eq!(relocation.apply(named), read);
        }
    }
}
