//! Chooses few `allowedRoots` for the tables of a catalog, because people read and maintain the configuration.

use std::collections::BTreeSet;
use std::path::Path;

use skein_model::connection::CatalogTable;

use crate::local::source::root_of;
use crate::output::by_key;

/// Tables below a folder that is named after their database share one root. It is the deepest folder that has them all,
/// unless it would contain a place that is `written`.
///
/// For example, `/data/shop/ods/orders` and `/data/shop/dim/users` of the database `shop` give `/data/shop`.
pub(super) fn merged(tables: &[CatalogTable], written: &[&Path]) -> BTreeSet<String> {
    let with_limit = tables.iter().filter_map(|table| {
        let root = root_of(table)?;
        Some((database_folder(&root, &table.name.database).to_owned(), root))
    });
    let mut merged = BTreeSet::new();
    for (_, roots) in by_key(with_limit) {
        let has_all = |folder: &&Path| roots.iter().all(|root| Path::new(root).starts_with(folder));
        match Path::new(&roots[0]).ancestors().find(has_all) {
            Some(common) if !written.iter().any(|place| place.starts_with(common)) => {
                merged.insert(common.display().to_string());
            }
            _ => merged.extend(roots),
        }
    }
    merged
}

/// The nearest folder around `root` that is named after the database, or else `root`. A bucket or a folder at the top, such as
/// `/data`, has other things too.
fn database_folder<'a>(root: &'a str, database: &str) -> &'a str {
    let is_named = |folder: &&Path| folder.ends_with(database) || folder.ends_with(format!("{database}.db"));
    let below_top = Path::new(root).ancestors().filter(|folder| folder.components().count() > 2);
    below_top.filter(is_named).find_map(Path::to_str).unwrap_or(root)
}

#[cfg(test)]
mod tests {
    use skein_model::ids::TableName;

    use super::*;

    fn roots(locations: &[&str], written: &str) -> Vec<String> {
        let table = |location: &&str| CatalogTable {
            name: TableName::new("shop", "t"),
            location: Some((*location).to_owned()),
            is_iceberg: false,
        };
        Vec::from_iter(merged(&Vec::from_iter(locations.iter().map(table)), &[Path::new(written)]))
    }

    #[test]
    fn tables_below_the_folder_of_their_database_share_the_deepest_root() {
        let layers = ["file:/data/shop/ods/a", "/data/shop/dim/b", "/hive/shop.db/c"];
        assert_eq!(roots(&layers, "/lake"), ["/data/shop", "/hive/shop.db"]);
        assert_eq!(roots(&["s3://b/shop/hive/a", "s3://b/shop/hive/b"], "s3://b/shop/lake"), ["s3://b/shop/hive"]);
        assert_eq!(roots(&["s3://b/shop/a", "s3://b/shop/b"], "/lake"), ["s3://b/shop"]);
    }

    #[test]
    fn no_root_is_a_bucket_a_top_folder_a_folder_of_another_name_or_around_the_target() {
        for (locations, written) in [
            (["s3://shop/a", "s3://shop/b"], "/lake"),
            (["/shop/a", "/shop/b"], "/lake"),
            (["/home/ann/a", "/home/ann/b"], "/lake"),
            (["/data/shop/a", "/data/shop/b"], "/data/shop/lake"),
        ] {
            assert_eq!(roots(&locations, written), locations);
        }
    }
}
