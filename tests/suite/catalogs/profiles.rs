//! `skein copy` on a laptop that has only AWS profiles, from a store with a private authority.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::json;
use skein_tests::{Cli, Service, World, run};

use crate::place::store;

/// Stands in for the AWS CLI, with a session for one profile.
const AWS_CLI: &str = r#"#!/bin/sh
[ "$*" = "configure export-credentials --profile sso" ] && exec cat "$HOME/my keys.json"
echo "Token has expired" >&2
exit 255
"#;

#[test]
fn a_table_is_copied_with_stored_keys_a_credential_process_and_single_sign_on() {
    let world = World::with(&[("music.db/plays/a", "SELECT 1 AS id")]);
    let source = store().plain("laptop");
    store().put(&world.readers, &world.warehouse(), &source);
    let front = Service::start_with("tls", &[store().listens()]);

    let home = world.root();
    let common =
        format!("region = eu-north-1\nendpoint_url = {}\nca_bundle = {}", front.text("url"), front.text("caFile"));
    let profiles = [
        ("stored", ""),
        ("process", "credential_process = cat \"$HOME/my keys.json\""),
        ("sso", "sso_session = company"),
        ("expired", "sso_session = company"),
    ];
    let secret = store().secret();
    fs::create_dir(home.join(".aws")).unwrap();
    for (file, content) in [
        (".aws/config", profiles.map(|(name, more)| format!("[profile {name}]\n{common}\n{more}\n")).concat()),
        (".aws/credentials", format!("[stored]\naws_access_key_id = tester\naws_secret_access_key = {secret}\n")),
        ("my keys.json", json!({ "Version": 1, "AccessKeyId": "tester", "SecretAccessKey": secret }).to_string()),
        ("aws", AWS_CLI.to_owned()),
    ] {
        fs::write(home.join(file), content).unwrap();
    }
    fs::set_permissions(home.join("aws"), fs::Permissions::from_mode(0o755)).unwrap();

    let copy = |profile: &str| {
        // Even if the profile were ignored, no call would leave this machine.
        let variables =
            format!("PATH=$HOME:$PATH AWS_PROFILE={profile} AWS_METADATA_ENDPOINT=http://{}", store().listens());
        let script = format!(
            "unset AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE; {variables} skein copy {source} lake-{profile}"
        );
        let mut command = Cli::alone().shell(&script);
        command.current_dir(home).env("HOME", home).env("https_proxy", front.text("url")).env("no_proxy", "127.0.0.1");
        command.env_remove("HTTPS_PROXY").env_remove("NO_PROXY").env("COLUMNS", "10000");
        run(command, "")
    };
    for profile in ["stored", "process", "sso"] {
        assert!(copy(profile).ended_with(0).stdout.contains("music.plays"));
    }
    for (profile, advice) in [("expired", "aws sso login --profile expired"), ("typo", "which have expired, process")] {
        let said = copy(profile).ended_with(1).stderr;
        assert!(said.contains(advice), "{said}");
    }
}
