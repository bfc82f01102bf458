//! A masked value is nowhere.

use std::process::Command;

use serde_json::json;
use skein_tests::{Options, contents};

use super::{PEOPLE, applied, approved, id_of, into, people, rows};

const KEY: &str = "0123456789abcdef0123456789abcdef";
const MASKS: &str = "mask:
    - { column: ssn, with: keyedHash, key: people }
    - { column: email, with: hash }
    - { column: seen, with: keepLast, last: 5 }
    - { column: home.street, with: redact }";

fn keyed(teams: &str) -> Options {
    Options {
        more: format!("maskingKeys: {{ people: {{ secret: {KEY}, teams: [{teams}] }} }}\n"),
        ..Options::default()
    }
}

#[test]
fn after_masking_no_original_value_is_in_the_lake_the_node_s_folder_logs_reports_or_bundles() {
    let world = people();
    world.write(&[("crm.db/people/part-1", &format!("{PEOPLE} WHERE i < 50"))]);
    let node = world.start_with(&keyed("team-music"));
    let rules = |more: &str| {
        format!(
            "schema:\n  {MASKS}\n  {more}\nclean: [{{ keepOne: {{ key: [ssn], orderBy: [{{ column: id }}] }} }}]
accept: [unkeyedHashes]
validate: {{ final: [count, checksum, nulls, minmax, spark64] }}"
        )
    };
    let target = |name: &str| {
        format!(
            "name: {name}.people, partitioning: [{{ column: ssn, transform: 'truncate[1]' }}], sortBy: [{{ column: email }}]"
        )
    };
    let failing = "  - { column: number, with: none }\n  compute: [{ name: number, sql: ssn, type: int }]";
    let policies = [
        ("good", rules(""), "committed", ""),
        ("rejecting", format!("{}\nrejects: {{ maxPercent: 100 }}", rules(failing)), "committed", ""),
        ("failing", rules(failing), "quarantined", "CAST_FAILED"),
    ];
    let mut said = String::new();
    for (name, rules, phase, code) in policies {
        let policy = into(name, "crm.people", &target(name), &rules);
        let submit = if name == "good" { applied } else { approved };
        let id = submit(&node.cli, &policy, phase, code);
        let bundle = world.root().join(format!("node/{name}.tar.gz"));
        node.cli.run(&["bundle", &id, "--file", bundle.to_str().expect("a string")]).ended_with(0);
        said +=
            &String::from_utf8_lossy(&Command::new("tar").arg("-xzOf").arg(&bundle).output().expect("tar runs").stdout);
        let commands: [&[&str]; 7] = [
            &["plan", "-"],
            &["preview", "-", "--verbose"],
            &["show", &id],
            &["show", &id, "--plan", "--verbose"],
            &["show", &id, "--rows", "--verbose"],
            &["report", &id, "--verbose"],
            &["logs", &id],
        ];
        for command in commands {
            let answer = node.cli.run_with(&[command, &["-o", "json"]].concat(), &policy);
            said += &(answer.stdout + &answer.stderr);
        }
    }
    node.cli.run(&["verify", &id_of(&node.cli, "good")]).ended_with(0);
    let first = rows(&world, "good.people")[0].clone();
    assert_eq!(
        json!([first[1], first[2], first[3], first[7]]),
        json!(["c80c060a7a6bccfdbfbce0fb1f384eeafc0bdcc9f2ef700e2748c52a217adc9a", "528248b7a1cd5f838aaf7d5dd4485539f5573b26667c554230a8c3a6e461f917", "***********12:00", { "street": "***", "zip": 0 }])
    );
    assert!(said.contains("(masked)") && said.contains("crm.people"), "the search has something to search");

    // Data files are compressed, so their rows are searched as well as their bytes.
    said += &(node.log() + &world.outside(&["rows"]).to_string());
    for (path, bytes) in contents(&world.lake()).into_iter().chain(contents(&world.root().join("node"))) {
        said += &format!("{}\n{}", path.display(), String::from_utf8_lossy(&bytes));
    }
    for original in ["secret-9", "@Example", "hidden-", "/01/2024", KEY] {
        let found = said
            .find(original)
            .map(|at| &said[said.floor_char_boundary(at.saturating_sub(300))..said.ceil_char_boundary(at + 100)]);
        assert_eq!(found, None, "{original}");
    }
}

#[test]
fn a_mask_is_refused_where_the_value_would_get_out_or_the_key_is_not_the_team_s() {
    let world = people();
    world.write(&[("crm.db/by_ssn/ssn=1/part-0", "SELECT 1 AS id")]);
    let node = world.start_with(&keyed("others"));
    for (table, rules, why) in [
        ("crm.people", format!("schema:\n  {MASKS}"), "no masking key \"people\""),
        ("crm.by_ssn", "schema: { mask: [{ column: ssn, with: hash }] }".to_owned(), "partitioned by it"),
        ("crm.people", "schema: { mask: [{ column: ssn, with: hash }] }\nclean: [{ keepOne: { key: [id], orderBy: [{ column: ssn }] } }]".to_owned(), "scratch files"),
    ] {
        let answer = node.cli.run_with(&["plan", "-"], &into("masks", table, "name: a.b", &rules));
        assert!(answer.code == 1 && answer.stdout.contains(why), "{}", answer.stdout);
    }
}
