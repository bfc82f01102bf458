//! A policy's repositories, and the keys of the cut-over that go with them.

use skein_model::ids::TableName;

use super::minimal;
use crate::{Draft, MAX_REPOSITORIES, Revision, changed_keys, parse, repositories_of_document, slot_of_document};

const WHOLE: &str = "  repositories:
    connection: git
    every: 5m
    verify: { connection: thrift, scratch: scratch }
    include: [{ name: data/sub/etl, branch: release/1.2, variables: { strategy: auto, 'hivevar:suffix': '' } }]
  cutover: { merge: true, slot: { days: [sat], at: 02:00, length: 2h, zone: Europe/Stockholm } }
";

fn stored(spec: &str) -> String {
    serde_json::to_string(&parse(&minimal(spec)).unwrap()).unwrap()
}

fn refused(spec: &str) -> Vec<String> {
    parse(&minimal(spec)).err().unwrap_or_default().into_iter().map(|error| error.path).collect()
}

fn including(items: &str) -> String {
    format!("  repositories: {{ connection: git, include: [{items}] }}\n")
}

#[test]
fn names_that_could_lead_elsewhere_are_refused() {
    let names =
        ["etl", "/a/b", "a/b/", "a//b", "a/../b", "a/./b", "-a/b", "a/b.git", "a/b?x", "a/%2e", "https://h/a/b"];
    let branches =
        ["--force", "+main", "a:b", "a..b", "a b", "HEAD", "refs/heads/skein/p", "skein", "Skein/p", "a.lock"];
    for name in names {
        assert_eq!(
            refused(&including(&format!("{{ name: '{name}' }}"))),
            ["spec.repositories.include[0].name"],
            "{name}"
        );
    }
    for branch in branches {
        let spec = including(&format!("{{ name: a/b, branch: '{branch}' }}"));
        assert_eq!(refused(&spec), ["spec.repositories.include[0].branch"], "{branch}");
    }
    let spec = WHOLE.replace("scratch: scratch", "scratch: 'a; drop'");
    assert_eq!(refused(&spec), ["spec.repositories.verify.scratch"]);
}

#[test]
fn repositories_are_named_once_and_are_limited_in_number() {
    assert_eq!(refused(&including("{ name: a/b }, { name: A/B, branch: x }")), ["spec.repositories.include[1].name"]);
    assert_eq!(refused(&including("{ name: a/b }, { name: a/b }")), ["spec.repositories.include[1]"]);
    assert_eq!(refused(&including("")), ["spec.repositories.include"]);
    let many =
        |count| including(&Vec::from_iter((0..count).map(|n| format!("{{ name: a/r{n}, branch: x }}"))).join(", "));
    assert!(parse(&stored(&many(MAX_REPOSITORIES))).is_ok());
    assert_eq!(refused(&many(MAX_REPOSITORIES + 1)), ["spec.repositories.include"]);
}

#[test]
fn a_cutover_that_cannot_be_meant_is_refused() {
    assert_eq!(refused("  cutover: { merge: true }\n"), ["spec.cutover.merge"]);
    assert_eq!(refused(&(including("{ name: a/b }") + "  strategy: compare\n")), ["spec.repositories"]);
    for (right, wrong, key) in [
        ("02:00", "24:00", "at"),
        ("02:00", "'+2:00'", "at"),
        ("length: 2h", "length: 25h", "length"),
        ("[sat]", "[]", "days"),
        ("Europe/Stockholm", "Mars/Olympus", "zone"),
    ] {
        assert_eq!(refused(&WHOLE.replace(right, wrong)), [format!("spec.cutover.slot.{key}")], "{wrong}");
    }
}

#[test]
fn the_stored_document_and_a_form_keep_every_key() {
    let policy = parse(&minimal(WHOLE)).unwrap();
    assert_eq!(parse(&Draft::of(&policy).unwrap().write()).unwrap(), policy);
    assert_eq!(repositories_of_document(&stored(WHOLE)), policy.spec.repositories);
    assert_eq!(slot_of_document(&stored(WHOLE)), policy.spec.cutover.unwrap().slot);
}

#[test]
fn a_policy_without_them_is_stored_as_before() {
    let document: serde_json::Value = serde_json::from_str(&stored("  cutover: { merge: false }\n")).unwrap();
    assert_eq!(document["spec"].get("repositories"), None);
    let keys = Vec::from_iter(document["spec"]["cutover"].as_object().unwrap().keys());
    assert_eq!(keys, ["stop", "quiet", "timeout", "probation", "rename"]);
}

#[test]
fn a_change_needs_an_approval_but_no_new_plan() {
    let revision = Revision::of(parse(&minimal("")).unwrap(), parse(&minimal(WHOLE)).unwrap());
    let table = TableName::new("a", "t");
    assert!(revision.leaves(&table));
    assert!(!revision.changes_key(&table));
    for (old, new, is_exempt) in
        [("5m", "6m", true), ("1.2", "1.3", false), ("02:00", "03:00", false), ("merge: true", "merge: false", false)]
    {
        let changes = changed_keys(&stored(WHOLE), &stored(&WHOLE.replace(old, new)));
        assert_eq!(Vec::from_iter(changes.iter().map(|change| change.is_exempt)), [is_exempt], "{new}");
    }
}
