//! Options of object stores that come from the environment, as the clouds' own tools take them: workload identity, keys, the region.

use skein_model::connection::{ENDPOINTS, StorageOptions};
use skein_model::outgoing::destination;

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
    let has_credentials =
        is_vended || names().any(|name| !name.contains("kms") && CREDENTIALS.iter().any(|word| name.contains(word)));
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
    fn the_environment_gives_what_the_connection_leaves_open() {
        let local = "http://127.0.0.1:9000";
        assert_eq!(taken(&[], local).unwrap(), ["aws_access_key_id", "aws_endpoint_url", "aws_region"]);
        assert_eq!(taken(&[("aws_endpoint", local)], local).unwrap(), ["aws_access_key_id", "aws_region"]);
        assert_eq!(taken(&[("aws_access_key_id", "own")], local).unwrap(), ["aws_region"]);
        assert!(taken(&[], "ftp://127.0.0.1").unwrap_err().contains("AWS_ENDPOINT_URL"));
    }
}
