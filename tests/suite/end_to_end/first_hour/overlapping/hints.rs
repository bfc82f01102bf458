//! The files beside the ledger of `skein copy` can be lost or outdated, and a command can be killed.

use skein_tests::World;

use super::without_node as run;

const FILES: &str =
    r"mkdir -p a/t b/u; printf 'id,ssn\n1,secret\n' > a/t/1.csv; printf 'id,ssn\n2,other\n' > b/u/1.csv";
const MASK: &str = "--policy - <<<'schema: { mask: [{ column: ssn, with: redact }] }'";

#[test]
fn a_mask_is_read_from_its_ledger_if_its_cache_is_lost_or_outdated() {
    let world = World::empty();
    run(&world, FILES, 0);
    run(&world, &format!("skein copy a/t new {MASK}; mkdir v w; ln -s ../a/t/1.csv v; ln -s ../a/t/1.csv w"), 0);
    let masked = run(&world, "echo new/.skein/*", 0);
    let masked = masked.trim();
    let said = run(&world, &format!("rm {masked}/masks.json; skein copy v new --root a --dry-run; true"), 0);
    assert!(said.contains("(ssn)"), "{said}");
    // The second is the state after a node was killed before it wrote its masks.
    for (damage, source) in [("rm *.json", "v"), ("rm masks.complete; echo [] > masks.json", "w")] {
        let said = run(&world, &format!("(cd {masked}; {damage}); skein copy {source} new --root a"), 3);
        assert!(said.contains("(ssn)"), "{damage}: {said}");
    }

    run(&world, &format!("skein copy a/t new {MASK}"), 0);
    run(&world, "skein init --source a/t --target new --dir own", 0);
    for lost in ["masks.json", "taken-over"] {
        let said = run(&world, &format!("rm {masked}/{lost}; skein copy a/t/1.csv new"), 1);
        assert!(said.contains("restore its masks.json"), "{lost}: {said}");
    }
}

#[test]
fn a_mask_outlasts_an_older_cache_and_the_loss_of_its_ledgers_configuration() {
    for damage in ["echo [] > masks.json", "rm node.yaml"] {
        let world = World::empty();
        run(&world, &format!("{FILES}; skein copy a/t new {MASK}"), 0);
        let said = run(&world, &format!("(cd new/.skein/*; {damage}); skein copy a/t/1.csv new"), 3);
        assert!(said.contains("(ssn)"), "{damage}: {said}");
    }
}

#[test]
fn a_load_finds_the_masks_of_its_table_without_the_ledger_that_wrote_it() {
    let world = World::empty();
    run(&world, r"for m in 1 2 3; do mkdir -p m$m/t; printf 'id,ssn\n%s,secret\n' $m > m$m/t/$m.csv; done", 0);
    let append = |source: &str, mask: &str, code| {
        let policy = format!("{{ target: {{ ifExists: append }}, schema: {{ mask: [{mask}] }} }}");
        let said = run(&world, &format!("skein copy {source} --policy - <<<'{policy}'"), code);
        said.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase()
    };
    append("m1/t new", "{ column: ssn, with: redact }", 0);
    for source in ["m2/t new", "m3/t new --state elsewhere"] {
        let said = append(source, "", 3);
        assert!(said.contains("column ssn"), "{said}");
        assert!(said.contains("another load masks it"), "{said}");
        assert!(said.contains("with: none"), "{said}");
    }

    append("m2/t new", "{ column: ssn, with: redact }", 0);
    append("m3/t new --state elsewhere", "{ column: ssn, with: none }", 0);

    // The statement also holds for later rounds.
    run(&world, r"printf 'id,ssn\n4,later\n' > m3/t/4.csv", 0);
    let said = append("m3/t new --state elsewhere", "{ column: ssn, with: none }", 0);
    assert!(said.contains("is published"), "{said}");
}

#[test]
fn a_load_stops_adding_clear_rows_once_another_masks_the_column() {
    let world = World::empty();
    run(&world, r"for m in 1 2 3; do mkdir -p m$m/t; printf 'id,ssn\n%s,secret\n' $m > m$m/t/$m.csv; done", 0);
    let append = "--policy - <<<'target: { ifExists: append }'";
    run(&world, &format!("skein copy m1/t new {append}; skein copy m2/t new {append}"), 0);
    let masked = "{ target: { ifExists: append }, schema: { mask: [{ column: ssn, with: redact }] } }";
    run(&world, &format!("skein copy m3/t new --policy - <<<'{masked}'"), 0);
    let said = run(&world, &format!(r"printf 'id,ssn\n4,later\n' > m2/t/4.csv; skein copy m2/t new {append}"), 3);
    assert!(said.contains("RULE_INAPPLICABLE"), "{said}");
    assert!(said.contains("schema.compute"), "the cure is kept: {said}");
}

#[test]
fn a_rollback_keeps_the_equal_row_that_a_later_load_has_upserted() {
    let world = World::empty();
    let files =
        r"mkdir -p 0/t a/t b/t; printf 'id,v\n1,x\n' > 0/t/0.csv; printf 'id,v\n2,y\n' | tee a/t/a.csv > b/t/b.csv";
    let upsert = "--policy - <<<'target: { ifExists: upsert, upsert: { key: [id] } }'";
    run(&world, &format!("{files}; skein copy 0/t new"), 0);
    run(&world, &format!("skein copy a/t new --state a.state {upsert}"), 0);
    run(&world, &format!("skein copy b/t new --state b.state {upsert}"), 0);
    let said = run(&world, "skein rollback default.t --yes --ledger a.state", 1);
    assert!(said.contains("TARGET_MODIFIED"), "{said}");
    run(&world, &format!("skein copy b/t new --state b.state --verify {upsert}"), 0);
}

#[test]
fn a_lost_summary_keeps_the_tables_of_other_sources_apart() {
    let world = World::empty();
    run(&world, FILES, 0);
    run(&world, "skein copy a/t new && skein copy b/u new && rm new/.skein/*/summary.json", 0);
    let said = run(&world, "skein init --source a/t --target new --dir own", 1);
    assert!(said.contains("has not finished"), "{said}");
    for (source, own, other) in [("a/t", "default.t", "default.u"), ("b/u", "default.u", "default.t")] {
        let said = run(&world, &format!("skein copy {source} new --verify"), 0);
        assert!(said.contains(&format!("{own} is published and equals its source")), "{said}");
        assert!(!said.contains(other), "{said}");
    }
    assert_eq!(run(&world, "ls new/.skein | wc -l", 0).trim(), "1");
}

#[test]
fn a_killed_copy_anew_goes_on_with_its_new_rules() {
    let files: Vec<String> = (0..20).map(|table| format!("a.db/t{table}/dt=1/x")).collect();
    let rows = "SELECT i AS id FROM range(3) t(i)";
    let world = World::with(&files.iter().map(|file| (file.as_str(), rows)).collect::<Vec<_>>());
    run(&world, "echo 'filter: id > 0' > rules.yaml; skein copy legacy/warehouse new", 0);
    // The first new data file shows that the tables are rolled back, and that the new copy has begun.
    let killed = "data() { find new/a -name '*.parquet' | sort; }; data > before; set -m
        skein copy legacy/warehouse new --policy rules.yaml --anew & copy=$!
        while kill -0 $copy && [ -z \"$(data | comm -13 before -)\" ]; do :; done
        kill -KILL -- -$copy; wait $copy";
    run(&world, killed, 137);

    let said = run(&world, "skein copy legacy/warehouse new --policy rules.yaml --verify", 0);
    assert!(said.contains("20 tables are published"), "{said}");
    assert!(said.contains("40 rows"), "{said}");
    let said = run(&world, "skein copy legacy/warehouse new", 1);
    assert!(said.contains("was published with other rules"), "{said}");
}
