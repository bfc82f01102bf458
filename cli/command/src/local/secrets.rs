//! Keeps the keys of `--storage` out of the configurations that commands write. Those are often stored below the target, or shared.

use std::collections::BTreeMap;
use std::fs::{DirBuilder, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;

use anyhow::{Context, Result, bail};
use serde_json::Value;

/// An option with one of these in its name is taken for a secret.
const SECRET_WORDS: [&str; 7] = ["key", "secret", "token", "password", "credential", "sas", "external_id"];

/// Replaces each secret in the connections' `storage` by a reference to a variable, and returns those variables.
pub(super) fn move_to_variables(connections: &mut Value) -> BTreeMap<String, String> {
    replace_by_references(connections, "env", |name| format!("SKEIN_STORAGE_{}", name.to_ascii_uppercase()))
}

/// Replaces each secret by a reference to a new file in the absolute `folder`, which only this user can read. Returns whether
/// there was any.
pub(super) fn move_to_files(connections: &mut Value, folder: &Path) -> Result<bool> {
    let files = replace_by_references(connections, "file", |name| folder.join(name).display().to_string());
    for file in files.keys() {
        if file.contains('}') {
            bail!("a configuration cannot refer to {file}, because of its `}}`\nnext: name another folder with --dir");
        }
        // Another configuration may refer to it.
        if Path::new(file).exists() {
            bail!("{file} exists already\nnext: move its folder away, or name another folder with --dir");
        }
    }
    for (file, secret) in &files {
        let write = || {
            DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
            OpenOptions::new().write(true).create_new(true).mode(0o600).open(file)?.write_all(secret.as_bytes())
        };
        write().with_context(|| format!("{file} cannot be written"))?;
    }
    Ok(!files.is_empty())
}

/// Returns the secrets by their new places, which `place_of` derives from the names of their options.
fn replace_by_references(
    connections: &mut Value,
    scheme: &str,
    place_of: impl Fn(&str) -> String,
) -> BTreeMap<String, String> {
    let mut secrets = BTreeMap::new();
    let all = connections.as_object_mut().into_iter().flat_map(|connections| connections.values_mut());
    // Every connection has the same options, so they can share their places.
    for (name, value) in all.filter_map(|connection| connection.get_mut("storage")?.as_object_mut()).flatten() {
        let Some(secret) = value.as_str().filter(|value| is_secret(name, value)) else { continue };
        let place = place_of(&name.replace(|c: char| !c.is_ascii_alphanumeric(), "_"));
        secrets.insert(place.clone(), secret.to_owned());
        *value = format!("${{{scheme}:{place}}}").into();
    }
    secrets
}

/// Whether an address has a password, as in Hadoop's `s3a://KEY:SECRET@bucket`, or a token or signature in its query.
pub(super) fn is_in_address(address: &str) -> bool {
    let Some((_, rest)) = address.split_once("://") else { return false };
    let (place, query) = rest.split_once('?').unwrap_or((rest, ""));
    // A password may contain slashes, so only a number after the colon is taken for a port.
    let after_colon = place.split('/').next().and_then(|authority| authority.rsplit_once(':'));
    let has_password = place.contains('@') && after_colon.is_some_and(|(_, end)| end.parse::<u16>().is_err());
    let mut parameters = query.split('&').filter_map(|parameter| parameter.split_once('='));
    has_password || parameters.any(|(name, _)| name == "sig" || is_secret(name, ""))
}

pub(super) fn is_secret(name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    // The URL of a proxy or an endpoint can carry a password or a signature.
    SECRET_WORDS.iter().any(|word| name.contains(word)) || value.contains(['@', '?'])
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use serde_json::json;

    use super::*;

    #[test]
    fn a_secret_in_an_address_is_told_from_a_container_and_a_port() {
        for address in ["s3a://id:key@bucket/a", "s3://id:k/ey@bucket", "az://a/b?sv=1&sig=x", "https://host?token=x"] {
            assert!(is_in_address(address), "{address}");
        }
        for address in ["/a:b@c", "abfss://box@account/a", "hdfs://host:8020/ann@corp", "https://host?warehouse=keys"] {
            assert!(!is_in_address(address), "{address}");
        }
    }

    #[test]
    fn the_file_of_a_secret_is_private_and_is_never_replaced() {
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join("secrets");
        assert!(!move_to_files(&mut json!({ "lake": {} }), &folder).unwrap());
        assert!(!folder.exists());

        let with = |value: &str| json!({ "lake": { "storage": { "sas_key": value } } });
        let file = folder.join("sas_key");
        let mut connections = with("first");
        assert!(move_to_files(&mut connections, &folder).unwrap());
        assert_eq!(connections, with(&format!("${{file:{}}}", file.display())));
        assert_eq!(file.metadata().unwrap().mode() & 0o777, 0o600);
        assert!(move_to_files(&mut with("second"), &folder).is_err());
        assert_eq!(std::fs::read_to_string(file).unwrap(), "first");
    }

    #[test]
    fn keys_of_every_cloud_become_references_and_other_options_stay() {
        for (name, value) in [
            ("AWS_Secret_Access_Key", "a"),
            ("aws_session_token", "a"),
            ("azure_storage_account_key", "a"),
            ("azure_client_secret", "a"),
            ("google_service_account_key", "{}"),
            ("proxy_url", "http://me:a@proxy"),
        ] {
            let with = |value: &str| json!({ "legacy": {}, "lake": { "storage": { name: value, "region": "north" } } });
            let mut connections = with(value);
            let variable = format!("SKEIN_STORAGE_{}", name.to_uppercase());
            assert_eq!(move_to_variables(&mut connections), BTreeMap::from([(variable.clone(), value.to_owned())]));
            assert_eq!(connections, with(&format!("${{env:{variable}}}")));
        }
    }
}
