use skein_ledger::access::{Rights, Role};
use skein_model::connection::Connection;

use super::*;

const WHOLE: &str = r#"
node:
  listen: 127.0.0.1:0
  dataDir: /var/lib/skein
  slots: 3
  batchMemory: 64MiB
  tombstoneSeconds: 60
connections:
  legacy: { kind: hive-files, warehouse: "${env:WAREHOUSE}/hive", description: /srv/hive/metastore.json }
  lake: { kind: iceberg, catalogFile: /srv/lake/catalog.db, warehouse: /srv/lake }
tokens:
  - { name: ci, sha256: "${file:/run/secrets/ci.sha256}", roles: [operator], teams: [team-a] }
"#;

fn lookup(reference: &Reference) -> Result<String, String> {
    match reference {
        Reference::Env(name) if name == "WAREHOUSE" => Ok("/srv".to_owned()),
        Reference::File(path) if path == "/run/secrets/ci.sha256" => Ok(Hash256::of(b"secret").to_string()),
        _ => Err("it is not there".to_owned()),
    }
}

pub(super) fn without_lines(errors: Vec<ConfigError>) -> Vec<String> {
    errors.into_iter().map(|error| ConfigError { line: None, ..error }.to_string()).collect()
}

fn errors(text: &str) -> Vec<String> {
    without_lines(parse(text, 2, &lookup).unwrap_err())
}

#[test]
fn a_whole_configuration_is_read_and_its_references_are_resolved() {
    let config = parse(WHOLE, 2, &lookup).unwrap();
    assert_eq!((config.slots, config.batch_memory_bytes, config.tombstone_millis), (3, 64 << 20, 60_000));
    let Connection::HiveFiles(hive) = &config.connections[&"legacy".into()] else { panic!() };
    assert_eq!(hive.warehouse, "/srv/hive");
    assert_eq!(
        config.tokens,
        [NamedToken {
            name: "ci".to_owned(),
            sha256: Hash256::of(b"secret"),
            rights: Rights::of(Role::Operator).within("team-a"),
        }]
    );
    assert!(matches!(&config.warnings()[..], [open] if open.contains("without `access` rules (lake, legacy)")));
}

#[test]
fn what_is_not_written_has_its_default() {
    let config = parse("node: { dataDir: /d }", 5, &lookup).unwrap();
    let api = Listening { tls: Some(TlsConfig::default()), ..Listening::default() };
    let listen = DEFAULT_LISTEN.parse().unwrap();
    let agent = super::AgentConfig { background: true, model: None, coding: None };
    assert_eq!(
        config,
        Config {
            listen,
            api,
            agent,
            data_dir: "/d".to_owned(),
            slots: 5,
            small_tables: 40,
            outage_patience_millis: None,
            packs_files: true,
            granularity: skein_model::pages::Granularity::NORMAL,
            poll_cache_bytes: 32 << 20,
            ..Config::for_tests()
        }
    );
    assert_eq!(config.warnings().len(), 1, "no connections");
}

#[test]
fn every_error_is_told_at_once_with_its_place() {
    let text = r#"
node: { dataDir: data, listen: localhost, slots: 0, batchMemory: 1MiB, tombstoneSeconds: 999999 }
connections:
  Legacy: { kind: hive-files, warehouse: hive }
  lake: { kind: iceberg, catalogFile: /srv/../c.db, warehouse: /srv/lake }
  empty:
tokens: [{ name: ci, sha256: hunter2 }]
extra: 1
"#;
    let errors = errors(text);
    for place in [
        "extra:",
        "node.dataDir:",
        "node.listen:",
        "node.slots:",
        "node.batchMemory:",
        "node.tombstoneSeconds:",
        "connections.Legacy:",
        "connections.Legacy.warehouse:",
        "connections.lake.catalogFile:",
        "connections.empty:",
        "tokens[0].sha256:",
        "tokens[0].roles: it has no role",
    ] {
        assert!(errors.iter().any(|error| error.starts_with(place)), "{place} in {errors:#?}");
    }
    assert_eq!(errors.len(), 12, "{errors:#?}");
    assert!(!errors.iter().any(|error| error.contains("hunter2")), "what may be a secret is not repeated");
}

#[test]
fn unknown_keys_are_refused_by_name() {
    let errors =
        errors("node: { dataDir: /d, slot: 2 }\nconnections: { a: { kind: hive-files, warehouse: /w, root: / } }");
    assert!(errors[0].starts_with("node.slot: "), "{errors:?}");
    assert!(errors[1].starts_with("connections.a.root: "), "{errors:?}");
}

#[test]
fn a_target_inside_of_a_source_is_refused() {
    let text = "node: { dataDir: /d }
connections:
  legacy: { kind: hive-files, warehouse: /srv/hive/ }
  lake: { kind: iceberg, catalogFile: /srv/hive/catalog.db, warehouse: /srv//hive/./lake }
  other: { kind: iceberg, catalogFile: /srv/hive2/catalog.db, warehouse: /srv/hive2 }";
    let errors = errors(text);
    assert_eq!(errors.len(), 2, "{errors:?}");
    assert!(errors.iter().all(|error| error.starts_with("connections.lake.")));
}

#[test]
fn a_qop_without_kerberos_and_a_target_below_a_metastores_roots_are_refused_by_name() {
    let text = |more: &str| {
        format!(
            "node: {{ dataDir: /d }}
connections:
  hive: {{ kind: hive-metastore, uris: [\"thrift://ms:9083\"], allowedRoots: [/srv/hive]{more} }}
  lake: {{ kind: iceberg, catalogFile: /srv/lake/c.db, warehouse: /srv/lake }}"
        )
    };
    assert!(parse(&text(""), 1, &lookup).is_ok());
    let kerberos = errors(&text(", qop: auth-conf"));
    assert_eq!(kerberos.len(), 1, "{kerberos:?}");
    assert!(kerberos[0].starts_with("connections.hive.authentication: servicePrincipal and qop"), "{kerberos:?}");
    let below = errors(&text("").replace("[/srv/hive]", "[/srv/hive, /srv, hive]"));
    assert_eq!(below.len(), 3, "{below:?}");
    assert!(below.iter().any(|error| error.starts_with("connections.hive.allowedRoots[2]: ")), "{below:?}");
    assert!(below.iter().any(|error| error.starts_with("connections.lake.warehouse: ")), "{below:?}");
}

#[test]
fn roots_of_an_iceberg_source_are_places_that_say_where_they_lead() {
    let text = "node: { dataDir: /d }
connections:
  lake: { kind: iceberg, catalogFile: /srv/c.db, warehouse: /srv/lake, allowedRoots: [/srv, \"s3://other/w\", lake, /srv/../x] }";
    let errors = errors(text);
    assert_eq!(errors.len(), 2, "{errors:?}");
    assert!(errors[0].starts_with("connections.lake.allowedRoots[2]: "), "{errors:?}");
    assert!(errors[1].starts_with("connections.lake.allowedRoots[3]: "), "{errors:?}");
    assert!(parse(&text.replace(", lake, /srv/../x", ""), 1, &lookup).is_ok());
}

#[test]
fn a_reference_that_leads_nowhere_is_named_and_its_place_too() {
    let errors = errors("node: { dataDir: \"${env:NOWHERE}\" }\ntokens: [{ name: a, sha256: \"${vault:x}\" }]");
    assert!(errors[0].starts_with("node.dataDir: it is not there"), "{errors:?}");
    assert!(errors[1].starts_with("tokens[0].sha256: ${vault:x} is not a reference"), "{errors:?}");
}

#[test]
fn broken_yaml_is_told_with_its_line() {
    let errors = parse("node:\n  dataDir: [", 1, &lookup).unwrap_err();
    assert!(errors[0].to_string().starts_with("line "), "{errors:?}");
    assert!(parse("[]", 1, &lookup).is_err());
    assert!(parse("", 1, &lookup).is_err());
}

#[test]
fn the_invariants_that_a_node_checks_are_read() {
    let with = |level: &str| parse(&format!("node: {{ dataDir: /d }}\nchecks: {{ invariants: {level} }}"), 1, &lookup);
    assert_eq!(with("full").unwrap().checks, Checks::Full);
    assert_eq!(with("entries").unwrap().checks, Checks::Entries);
    assert_eq!(with("off").unwrap().checks, Checks::Off);
    assert_eq!(with("often").unwrap_err()[0].at, "checks.invariants");
}

#[test]
fn files_are_decoded_in_processes_of_their_own_unless_configured() {
    let with =
        |isolation: &str| parse(&format!("node: {{ dataDir: /d }}\nengine: {{ isolation: {isolation} }}"), 1, &lookup);
    assert_eq!(parse("node: { dataDir: /d }", 1, &lookup).unwrap().isolation, Isolation::Process);
    assert_eq!(with("process").unwrap().isolation, Isolation::Process);
    assert_eq!(with("none").unwrap().isolation, Isolation::None);
    assert_eq!(with("container").unwrap_err()[0].at, "engine.isolation");
}

#[test]
fn keys_from_a_catalog_are_for_warehouses_in_s3() {
    let connection = |warehouse: &str| {
        format!(
            "connections: {{ lake: {{ kind: iceberg, warehouse: {warehouse}, rest: {{ uri: 'https://c', vendedCredentials: true }} }} }}"
        )
    };
    let errors = errors(&format!("node: {{ dataDir: /d }}\n{}", connection("gs://lake/w")));
    assert_eq!(errors.len(), 1, "{errors:?}");
    assert!(
        errors[0].starts_with("connections.lake.rest.vendedCredentials: the warehouse \"gs://lake/w\" is not in S3")
    );
    parse(&format!("node: {{ dataDir: /d }}\n{}", connection("s3://lake/w")), 2, &lookup).unwrap();
}

#[test]
fn two_connections_that_name_one_bucket_in_different_stores_are_refused_with_both_names() {
    let at = |catalog: &str, port: u16, warehouse: &str| {
        format!(
            "{{ kind: iceberg, {catalog}, warehouse: \"{warehouse}\", storage: {{ aws_endpoint: \"http://s3:{port}\" }} }}"
        )
    };
    let (own, vended) = ("catalogFile: /srv/c.db", "rest: { uri: \"http://c\", vendedCredentials: true }");
    let errors_of = |one: String, other: String| {
        errors_or_none(&format!("node: {{ dataDir: /d }}\nconnections:\n  one: {one}\n  other: {other}"))
    };
    for (one, other) in [(own, own), (own, vended), (vended, own), (vended, vended)] {
        let found = errors_of(at(one, 1, "s3://lake/w"), at(other, 2, "s3://lake/w"));
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].contains("one") && found[0].contains("other"), "{found:?}");
    }
    // Where catalogs give out keys, places are told apart by more than their bucket.
    assert_eq!(errors_of(at(vended, 1, "s3://lake/w"), at(vended, 2, "s3://lake/x")), Vec::<String>::new());
    assert_eq!(errors_of(at(vended, 1, "s3://lake/w"), at(vended, 1, "s3://lake/w")), Vec::<String>::new());
}

#[test]
fn a_location_of_an_unknown_kind_is_refused_with_those_that_are_known() {
    let found = errors(
        "node: { dataDir: /d }\nconnections:\n  lake: { kind: iceberg, catalogFile: /srv/c.db, warehouse: \"adl://lake/w\" }",
    );
    assert!(found[0].contains("abfss://CONTAINER@ACCOUNT"), "{found:?}");
}

fn errors_or_none(text: &str) -> Vec<String> {
    parse(text, 2, &lookup).err().map(without_lines).unwrap_or_default()
}

#[test]
fn mistakes_in_sign_in_and_messages_are_all_told_and_show_no_secret() {
    let found = errors(
        "node: { dataDir: /data, name: '12' }
signIn: { issuer: 'http://id.example', clientId: skein, groups: [], sessionMinutes: 0, caFile: /missing }
messages:
  smtp: { host: smtp.example, tls: off, password: hidden, from: nobody }
  receivers:
    - { name: chat, slack: 'http://chat.example/hidden', email: ['{tem}@example.com'], teams: [] }
    - { name: chat, slack: 'https://chat.example/hidden' }
    - { name: more, slack: 'https://chat.example/hidden', events: [pause] }",
    );
    let places: Vec<&str> = found.iter().map(|error| error.split(": ").next().unwrap()).collect();
    assert_eq!(
        places.join(" ").replace("messages.", ""),
        "node.name node.publicUrl node.publicUrl signIn.issuer signIn.groups signIn.sessionMinutes signIn.caFile smtp.tls \
         smtp.from smtp.user receivers[0] receivers[0].slack receivers[0].email receivers[0].teams receivers[1].name \
         receivers[2].events[0]"
    );
    assert!(!found.concat().contains("hidden"), "{found:?}");
}

#[test]
fn each_wrong_key_is_named_with_its_line_and_causes_no_further_error() {
    let text = "node:\n  dataDir: /d\n  slots: \"2\"\n  lisen: x\nconnections:\n  a:\n    kind: hive-files\n    warehouse: [1]\n  \
                b: { kind: hive-files, warehouse: 'az://c/w', access: [{ teams: [t], tabels: [a.b] }] }";
    let errors: Vec<String> = parse(text, 2, &lookup).unwrap_err().iter().map(ToString::to_string).collect();
    let expected = [
        "line 3: node.slots: a whole number is expected, and this is a string. write it without quotes",
        "line 4: node.lisen: the key `lisen` is unknown here. did you mean `listen`?",
        "line 8: connections.a.warehouse: a string is expected, and this is a list.",
        "line 9: connections.b.access[0].tabels: the key `tabels` is unknown here. did you mean `tables`?",
        "line 9: connections.b.access[0]: a rule of this kind of connection needs `tables`",
        "line 9: connections.b.storage: az://c names no storage account.",
    ];
    assert!(
        errors.len() == expected.len() && errors.iter().zip(expected).all(|(error, start)| error.starts_with(start)),
        "{errors:#?}"
    );
}

#[test]
fn a_reference_can_stand_for_a_number_and_stays_a_string_elsewhere() {
    let config =
        parse("node: { dataDir: /d, slots: '${env:N}', name: 'n${env:N}' }", 2, &|_| Ok("7".to_owned())).unwrap();
    assert_eq!((config.slots, config.name.as_deref()), (7, Some("n7")));
}

#[test]
fn references_stand_for_numbers_and_booleans_in_connections_too() {
    let text = "node: { dataDir: /d }
connections:
  a: { kind: hive-metastore, uris: ['thrift://ms:9083'], allowedRoots: [/w], tls: '${env:true}', callSeconds: '${env:7}' }";
    let name_as_value = |reference: &Reference| match reference {
        Reference::Env(name) => Ok(name.clone()),
        _ => Err(String::new()),
    };
    let config = parse(text, 2, &name_as_value).unwrap();
    let Connection::HiveMetastore(metastore) = &config.connections[&"a".into()] else { panic!() };
    assert_eq!((metastore.tls, metastore.call_seconds), (true, 7));
}

#[test]
fn a_value_that_cannot_be_read_has_one_error_and_hides_no_other() {
    for (section, places) in [
        (
            "tokens: [{ name: a }, 7, { name: B, sha256: x, roles: [1] }]",
            "tokens[0].sha256 tokens[1] tokens[2].roles[0] tokens[2].name tokens[2].sha256",
        ),
        ("messages: { smtp: { host: h }, receivers: [{ name: a, email: [a@b.example] }] }", "messages.smtp.from"),
        ("fleet: { voters: '${env:NOWHERE}', zone: [] }", "fleet.voters fleet.zone"),
        ("scaling: { maxNodes: 2, provider: { kind: external, dir: /d } }", "scaling.provider"),
        (
            "connections: { a: { kind: icebreg, warehouse: /w }, b: 1, c: { kind: 0 } }",
            "connections.a.kind connections.b connections.c",
        ),
    ] {
        let text = format!("node: {{ dataDir: /d, publicUrl: 'https://skein.example' }}\n{section}");
        let errors = parse(&text, 2, &lookup).unwrap_err();
        assert_eq!(errors.iter().map(|error| error.at.as_str()).collect::<Vec<_>>().join(" "), places, "{errors:#?}");
    }
}

#[test]
fn a_secret_that_yaml_takes_for_something_else_is_not_shown() {
    for secret in ["!98765", "98765", "[98765]", "*98765", "{ a: 98765 }"] {
        let found = errors(&format!("node: {{ dataDir: /d }}\nmaskingKeys:\n  a:\n    secret: {secret}\n"));
        assert!(found.len() == 1 && !found[0].contains("98765"), "{found:?}");
    }
}

#[test]
fn a_wrong_value_of_the_section_hadoop_is_named_and_not_shown() {
    let connection = "{ kind: hive-files, warehouse: /w, hadoop: { properties: 'password=98765' } }";
    let found = errors(&format!("node: {{ dataDir: /d }}\nconnections: {{ a: {connection} }}"));
    assert!(found[0].starts_with("connections.a.hadoop.properties: "), "{found:?}");
    assert!(!found.concat().contains("98765"), "{found:?}");
}

#[test]
fn a_read_rate_is_divided_among_the_batches_that_the_fleet_may_run() {
    let shares = |limits: &str| {
        let config = parse(&format!("{WHOLE}limits: {{ {limits} }}"), 2, &lookup).unwrap();
        (config.connection_limits[&"legacy".into()], config.batch_read_rates[&"legacy".into()] >> 20)
    };
    assert_eq!(shares("bytesPerSecond: { legacy: 5MiB }"), (1, 5));
    assert_eq!(shares("bytesPerSecond: { legacy: 160MiB }"), (10, 16));
    assert_eq!(shares("bytesPerSecond: { legacy: 160MiB }, connections: { legacy: 4 }"), (4, 40));
    assert_eq!(
        errors(&format!("{WHOLE}limits: {{ bytesPerSecond: {{ legacy: fast, lake: 0, other: 1GiB }} }}")).len(),
        3
    );
}

#[test]
fn a_node_without_row_samples_sends_none_to_its_model() {
    let agent = "agent: { model: { api: openai, url: 'http://127.0.0.1:1/v1', name: m, sampleRows: true } }";
    for is_on in [true, false] {
        let config = parse(&format!("node: {{ dataDir: /d, rowSamples: {is_on} }}\n{agent}"), 2, &lookup).unwrap();
        assert_eq!(config.agent.model.unwrap().sends_rows, is_on);
    }
}

#[test]
fn rules_for_teams_on_one_connection_bring_a_warning_about_the_others() {
    let warning = |team: &str| {
        let access = serde_json::json!([{ "teams": [team], "tables": ["crm.*"] }]);
        let connections = serde_json::json!({
            "legacy": { "kind": "hive-files", "warehouse": "/old", "access": access },
            "lake": { "kind": "iceberg", "catalogFile": "/lake/catalog.db", "warehouse": "/lake" },
        });
        let text = serde_json::json!({ "node": { "dataDir": "/d" }, "connections": connections }).to_string();
        parse(&text, 5, &lookup).unwrap().warnings().concat()
    };
    assert!(warning("team-a").contains("without `access` rules (lake)"));
    assert_eq!(warning("*"), "");
}
