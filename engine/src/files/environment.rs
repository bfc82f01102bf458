//! Options of object stores that come from the environment, as the clouds' own tools take them: workload identity, keys, the region.

use skein_model::connection::{ENDPOINTS, StorageOptions};
use skein_model::outgoing::destination;

use super::aws::ASSUMED_ROLE;

/// Words in the names of options, and the identity that they give, in the order in which the library looks.
const IDENTITIES: [(&str, &str); 11] = [
    ("skip_signature", "no signature"),
    ("emulator", "the emulator's account"),
    ("access_key", "an access key"),
    ("account_key", "the account's key"),
    ("service_account", "a service account"),
    ("application_credentials", "a credentials file"),
    ("web_identity_token_file", "a web identity"),
    ("federated_token_file", "a workload identity"),
    ("client_secret", "a client secret"),
    ("sas_", "a shared access signature"),
    ("container_credentials", "the container's role"),
];

pub(super) fn variables() -> impl Iterator<Item = (String, String)> {
    std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
}

/// Says whom the store at `root` is called as.
pub(crate) fn identity(root: &str, own: &StorageOptions) -> Result<String, String> {
    let prefix = [("s3", "AWS_"), ("gs", "GOOGLE_")].into_iter().find(|(scheme, _)| root.starts_with(scheme));
    identity_among(prefix.map_or("AZURE_", |(_, prefix)| prefix), variables(), own)
}

fn identity_among(
    prefix: &str,
    variables: impl Iterator<Item = (String, String)>,
    own: &StorageOptions,
) -> Result<String, String> {
    let mut all = Vec::new();
    all.extend(own.iter().map(|(name, value)| (name.to_ascii_lowercase(), value.expose().to_owned(), "connection")));
    let inherited = options(prefix, variables, own, false)?;
    all.extend(inherited.into_iter().map(|(name, value)| (name, value, "environment")));
    let named = |word: &str| all.iter().find(|(name, value, _)| name.contains(word) && value != "false");
    let found = IDENTITIES.iter().find_map(|(word, identity)| Some((*word, identity, named(word)?.2)));
    let mut said = found
        .map_or("the machine's own identity".to_owned(), |(_, identity, from)| format!("{identity}, from the {from}"));
    let account = match found {
        Some(("web_identity_token_file", ..)) => named("aws_role_arn"),
        Some(("federated_token_file" | "client_secret", ..)) => named("client_id"),
        _ => None,
    };
    said.extend(account.map(|(_, account, _)| format!(" ({account})")));
    said.extend(named(ASSUMED_ROLE).map(|(_, role, _)| format!("; it assumes {role}")));
    Ok(said)
}

/// The options among `variables` that begin with `prefix` and that the connection leaves open. A connection with credentials of its
/// own, or from its catalog, takes only the region. An error names an endpoint that a connection could not have either.
pub(super) fn options(
    prefix: &str,
    variables: impl Iterator<Item = (String, String)>,
    own: &StorageOptions,
    is_vended: bool,
) -> Result<Vec<(String, String)>, String> {
    const CREDENTIALS: [&str; 9] =
        ["key", "secret", "token", "credential", "sas", "service_account", "skip_signature", "emulator", "role"];
    let names = || own.keys().map(|name| name.to_ascii_lowercase());
    let has_credentials = is_vended
        || names().any(|name| {
            !name.contains("kms") && !name.contains("assume_role") && CREDENTIALS.iter().any(|word| name.contains(word))
        });
    let has_endpoint = names().any(|name| ENDPOINTS.contains(&name.as_str()) || name.ends_with("storage_endpoint"));
    let mut options = Vec::new();
    for (variable, value) in variables.filter(|(variable, value)| variable.starts_with(prefix) && !value.is_empty()) {
        let name = variable.to_ascii_lowercase();
        let is_endpoint =
            name.contains("endpoint") && !["metadata", "msi", "identity"].iter().any(|of| name.contains(of));
        if (has_credentials && !name.ends_with("region")) || (is_endpoint && has_endpoint && !name.ends_with("sts")) {
            continue;
        }
        if is_endpoint {
            destination(&value, &["http", "https"]).map_err(|why| format!("{variable} cannot be used: {why}"))?;
        }
        options.push((name, value));
    }
    // `AWS_REGION` goes before `AWS_DEFAULT_REGION`, and the last one counts.
    options.sort();
    Ok(options)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn taken(own: &[(&str, &str)], endpoint: &str) -> Result<Vec<String>, String> {
        let variables = [
            ("AWS_REGION", "eu-north-1"),
            ("AWS_ACCESS_KEY_ID", "test"),
            ("AWS_ENDPOINT_URL", endpoint),
            ("HOME", "/"),
        ];
        let own = serde_json::from_value(own.iter().map(|(name, value)| (*name, *value)).collect()).unwrap();
        let all = options(
            "AWS_",
            variables.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())),
            &own,
            false,
        )?;
        Ok(all.into_iter().map(|(name, _)| name).collect())
    }

    #[test]
    fn the_identity_of_each_platform_is_named() {
        let of = |prefix: &str, variables: &[(&str, &str)], own: serde_json::Value| {
            let variables = variables.iter().map(|(name, value)| (format!("{prefix}{name}"), (*value).to_owned()));
            identity_among(prefix, variables, &serde_json::from_value(own).unwrap()).unwrap()
        };
        let (none, pod) = (|| serde_json::json!({}), [("WEB_IDENTITY_TOKEN_FILE", "/t"), ("ROLE_ARN", "pod")]);
        assert_eq!(
            of("AWS_", &pod, serde_json::json!({ ASSUMED_ROLE: "lake" })),
            "a web identity, from the environment (pod); it assumes lake"
        );
        assert_eq!(
            of("AWS_", &pod, serde_json::json!({ "aws_access_key_id": "a" })),
            "an access key, from the connection"
        );
        assert_eq!(
            of("AWS_", &[("CONTAINER_CREDENTIALS_FULL_URI", "u")], none()),
            "the container's role, from the environment"
        );
        assert_eq!(
            of("AZURE_", &[("FEDERATED_TOKEN_FILE", "/t"), ("CLIENT_ID", "7")], none()),
            "a workload identity, from the environment (7)"
        );
        assert_eq!(of("GOOGLE_", &[], none()), "the machine's own identity");
    }

    #[test]
    fn the_environment_gives_what_the_connection_leaves_open() {
        let local = "http://127.0.0.1:9000";
        assert_eq!(taken(&[], local).unwrap(), ["aws_access_key_id", "aws_endpoint_url", "aws_region"]);
        assert_eq!(taken(&[("aws_endpoint", local)], local).unwrap(), ["aws_access_key_id", "aws_region"]);
        assert_eq!(taken(&[("aws_access_key_id", "own")], local).unwrap(), ["aws_region"]);
        assert!(taken(&[], "ftp://127.0.0.1").unwrap_err().contains("AWS_ENDPOINT_URL"));
    }
}
