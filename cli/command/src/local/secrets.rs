//! Keeps the keys of `--storage` out of the configuration of a command's own node, which is often stored below the target.

use std::collections::BTreeMap;

use serde_json::Value;

/// An option with one of these in its name is taken for a secret.
const SECRET_WORDS: [&str; 7] = ["key", "secret", "token", "password", "credential", "sas", "external_id"];

/// Replaces each secret in the connections' `storage` by a reference to a variable, and returns those variables.
pub(super) fn move_to_variables(connections: &mut Value) -> BTreeMap<String, String> {
    let mut variables = BTreeMap::new();
    let all = connections.as_object_mut().into_iter().flat_map(|connections| connections.values_mut());
    // Every connection has the same options, so their variables can have the same names.
    for (name, value) in all.filter_map(|connection| connection.get_mut("storage")?.as_object_mut()).flatten() {
        let Some(secret) = value.as_str().filter(|value| is_secret(name, value)) else { continue };
        let name = name.to_ascii_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        let variable = format!("SKEIN_STORAGE_{name}");
        variables.insert(variable.clone(), secret.to_owned());
        *value = format!("${{env:{variable}}}").into();
    }
    variables
}

pub(super) fn is_secret(name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    // The URL of a proxy or an endpoint can carry a password or a signature.
    SECRET_WORDS.iter().any(|word| name.contains(word)) || value.contains(['@', '?'])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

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
