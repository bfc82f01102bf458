//! Locations in object stores and on disks: which is which, and how a table's readers know them.

use super::{StorageOptions, storage_option};

/// Schemes of locations in stores. HDFS counts as one: it is remote and has no links.
const OBJECT_SCHEMES: [&str; 12] =
    ["s3", "s3a", "s3n", "gs", "az", "azure", "abfs", "abfss", "wasb", "wasbs", "hdfs", "viewfs"];
/// Those of Azure. With the account in it, `abfss://container@account.…`, every reader of Iceberg knows a location.
const AZURE_SCHEMES: [&str; 6] = ["az", "azure", "abfs", "abfss", "wasb", "wasbs"];
/// Where accounts of Azure's public cloud are.
const AZURE_CLOUD: &str = "core.windows.net";
/// The account of Azure's emulator.
const EMULATED_ACCOUNT: &str = "devstoreaccount1";

/// Whether a location names an object in a store and no file of a machine.
#[must_use]
pub fn is_object(location: &str) -> bool {
    OBJECT_SCHEMES.iter().any(|scheme| location.strip_prefix(scheme).is_some_and(|rest| rest.starts_with("://")))
}

/// Whether a location lies on HDFS, directly or through a mount table.
#[must_use]
pub fn is_hdfs(location: &str) -> bool {
    location.starts_with("hdfs://") || location.starts_with("viewfs://")
}

/// Whether a location or a name is that of an Iceberg table's metadata file.
#[must_use]
pub fn is_metadata_file(location: &str) -> bool {
    location.trim_end_matches(".gz").ends_with(".metadata.json")
}

/// What follows `folder` in `location`, if that is the folder or lies in it: nothing, or a path that begins with `/`.
pub(super) fn rest_below<'a>(location: &'a str, folder: &str) -> Option<&'a str> {
    location.strip_prefix(folder.trim_end_matches('/')).filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The root of the store that a location lies in (`s3://bucket`) and its key there, spelt in one way: `s3a` and `s3n` are
/// Hadoop's names for `s3`, and `wasbs` is its older name for `abfss`. None for what is no location in a store.
#[must_use]
pub fn in_store(location: &str) -> Option<(String, &str)> {
    let (scheme, rest) = location.split_once("://").filter(|(scheme, _)| OBJECT_SCHEMES.contains(scheme))?;
    let (bucket, key) = rest.split_once('/').unwrap_or((rest, ""));
    (!bucket.is_empty()).then(|| (root_of(scheme, bucket), key.trim_end_matches('/')))
}

fn root_of(scheme: &str, bucket: &str) -> String {
    match scheme {
        "s3a" | "s3n" => format!("s3://{bucket}"),
        "wasb" | "wasbs" => format!("abfss://{}", bucket.replacen(".blob.", ".dfs.", 1)),
        _ => format!("{scheme}://{bucket}"),
    }
}

/// A location as a table's metadata and its catalog have it, so that every reader opens it: `storage` says of which account a container
/// of Azure is, and a path is a `file:` URI.
#[must_use]
pub fn published(location: &str, storage: &StorageOptions) -> String {
    // pyiceberg takes what follows these in a URI for no part of the path; a plain path it reads as it is.
    if location.starts_with('/') && !location.contains(['#', '?']) {
        return format!("file://{location}");
    }
    in_azure(location, storage).unwrap_or_else(|| location.to_owned())
}

/// The location with its account, if it is one in Azure.
fn in_azure(location: &str, storage: &StorageOptions) -> Option<String> {
    let (scheme, rest) = location.split_once("://").filter(|(scheme, _)| AZURE_SCHEMES.contains(scheme))?;
    let (container, key) = rest.split_once('/').map_or((rest, None), |(container, key)| (container, Some(key)));
    let key = key.map(|key| format!("/{key}")).unwrap_or_default();
    if container.contains('@') {
        return Some(root_of(scheme, container) + &key);
    }
    let said = |names: &[&str]| storage_option(storage, names);
    let emulated = || said(&["azure_storage_use_emulator", "use_emulator"]).filter(|text| *text == "true");
    let account = said(&["azure_storage_account_name", "account_name"]).or(emulated().map(|_| EMULATED_ACCOUNT))?;
    // Clouds of some countries have names of their own; an endpoint of another kind is a way to the account, and no name for it.
    let endpoint = said(&["azure_storage_endpoint", "azure_endpoint", "endpoint"]).unwrap_or_default();
    let host = endpoint.split_once("://").map_or(endpoint, |(_, rest)| rest).split('/').next().unwrap_or_default();
    let cloud = host.strip_prefix(account).and_then(|rest| rest.strip_prefix(".blob.").or(rest.strip_prefix(".dfs.")));
    Some(format!("abfss://{container}@{account}.dfs.{}{key}", cloud.unwrap_or(AZURE_CLOUD)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secret::Secret;

    #[test]
    fn hadoops_names_of_s3_mean_the_same_bucket() {
        for location in ["s3://b/w/t/", "s3a://b/w/t", "s3n://b/w/t"] {
            assert_eq!(in_store(location), Some(("s3://b".to_owned(), "w/t")), "{location}");
        }
        assert_eq!(in_store("/w/t"), None);
        assert_eq!(in_store("ftp://n/w"), None);
        assert_eq!(in_store("s3:///w"), None);
    }

    #[test]
    fn wasbs_names_the_same_blobs_as_abfss() {
        let usual = "abfss://lake@acme.dfs.core.windows.net/w/a.blob.b";
        for scheme in ["wasb", "wasbs"] {
            let location = format!("{scheme}://lake@acme.blob.core.windows.net/w/a.blob.b");
            assert_eq!(in_store(&location), in_store(usual));
            assert_eq!(published(&location, &StorageOptions::new()), usual);
        }
    }

    fn storage(options: &[(&str, &str)]) -> StorageOptions {
        options.iter().map(|(name, value)| ((*name).to_owned(), Secret::new(*value))).collect()
    }

    #[test]
    fn a_container_of_azure_is_published_with_its_account() {
        let account =
            storage(&[("AZURE_STORAGE_ACCOUNT_NAME", "acme"), ("azure_storage_endpoint", "http://127.0.0.1:1")]);
        for short in ["az://lake/w/t", "azure://lake/w/t", "abfs://lake/w/t", "abfss://lake/w/t"] {
            assert_eq!(published(short, &account), "abfss://lake@acme.dfs.core.windows.net/w/t", "{short}");
        }
        let full = "abfs://lake@other.dfs.core.windows.net/w";
        assert_eq!(published(full, &account), full);
        assert_eq!(published("az://lake", &account), "abfss://lake@acme.dfs.core.windows.net");
        let china = storage(&[("account_name", "acme"), ("endpoint", "https://acme.blob.core.chinacloudapi.cn/")]);
        assert_eq!(published("az://lake/w", &china), "abfss://lake@acme.dfs.core.chinacloudapi.cn/w");
        let emulator = storage(&[("use_emulator", "true")]);
        assert_eq!(published("az://lake/w", &emulator), "abfss://lake@devstoreaccount1.dfs.core.windows.net/w");
    }

    #[test]
    fn a_path_is_published_as_a_uri_unless_a_reader_would_cut_it() {
        let none = StorageOptions::new();
        assert_eq!(published("/lake/a b/t%20", &none), "file:///lake/a b/t%20");
        for same in ["/lake/a#b", "/lake/a?b", "s3://lake/t", "gs://lake/t", "file:///lake/t"] {
            assert_eq!(published(same, &none), same);
        }
    }
}
