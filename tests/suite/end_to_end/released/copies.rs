//! The state folders that `skein copy` of release 0.6 has left.

use std::fs::File;
use std::path::Path;

use skein_tests::{Cli, run};

/// Iceberg's metadata and the names of the ledgers depend on this path, so the archive cannot be unpacked elsewhere.
const FOLDER: &str = "/tmp/skein-copy-e04003f0";

fn screen(line: &str, code: i32) -> String {
    let mut shell = Cli::alone().shell(&format!("set -eu; unset SKEIN_SERVER; exec 2>&1; {line}"));
    shell.current_dir(FOLDER).env("COLUMNS", "10000");
    run(shell, "").ended_with(code).stdout
}

/// Three commands have copied `s.masked`, `s.filtered` and `s.first` into the target `one`, each with other rules.
fn each_table_keeps_its_rules() {
    for table in ["s.masked", "s.filtered"] {
        let said = screen(&format!("skein copy wh one --include {table}"), 1);
        assert!(said.contains(&format!("{table} was published with other rules")), "{said}");
        let said = screen(&format!("skein sync {table} --ledger one"), 1);
        assert!(said.contains(&format!("other rules or options than the copy of {table}")), "{said}");
    }
    let said = screen("skein verify s.first --ledger one", 0);
    assert!(said.contains("1 of 1 table equal"), "{said}");
}

/// Returns the lock of the folder, which other tests and other runs use too.
fn unpack() -> File {
    let lock = File::create(format!("{FOLDER}.lock")).expect("it can be created");
    lock.lock().expect("it can be locked");
    if Path::new(FOLDER).exists() {
        std::fs::remove_dir_all(FOLDER).expect("it can be removed");
    }
    let packed = File::open(super::file("e04003f0", "copies.tar.zst")).expect("it is in the repository");
    tar::Archive::new(zstd::Decoder::new(packed).expect("it is an archive"))
        .unpack("/tmp")
        .expect("it can be unpacked");
    lock
}

#[test]
fn a_table_that_was_masked_without_a_record_refuses_clear_values() {
    let _lock = unpack();
    screen(r"mkdir more; printf 'id,email\n3,cy@more.org\n' > more/1.csv", 0);
    let load = |rules: &str, code| {
        let policy = format!("{{ target: {{ name: s.masked, ifExists: append }}, {rules} }}");
        screen(&format!("skein copy more one --policy - <<<'{policy}'"), code)
    };
    let said = load("", 3);
    assert!(said.contains("another load masks it"), "{said}");
    load("schema: { mask: [{ column: email, with: redact }] }", 0);

    let unmasked = "skein copy wh/s.db/second one --policy - <<<'target: { name: s.first, ifExists: append }'";
    screen(unmasked, 0);
    std::fs::remove_dir_all(FOLDER).unwrap();
}

#[test]
fn the_rules_of_earlier_copies_are_imported_into_their_ledger() {
    let _lock = unpack();
    screen("skein copy wh one --include s.masked --policy mask.yaml --dry-run", 0);
    screen("skein sync s.first --wait --ledger one", 0);
    each_table_keeps_its_rules();
    screen("skein copy wh one --include s.first", 0);
    assert_eq!(screen("cd one/.skein/*; ls *.json", 0), "masks.json\nsummary.json\n");
    screen("rm one/.skein/*/*.json", 0);
    each_table_keeps_its_rules();
    let said = screen("skein copy wh one --include s.filtered --policy filter.yaml --verify", 0);
    assert!(said.contains("equals its source under the rules: 1 row"), "{said}");
    screen("skein copy wh one --include s.masked --policy mask.yaml", 0);

    // The folders of `s.first` and `s.second` have been copied into `shared`, where they have one ledger.
    let said = screen("skein copy wh/s.db/masked shared --verify; ls shared/.skein | wc -l", 0);
    assert!(said.ends_with("\n1\n"), "{said}");
    let said = screen("skein copy wh/s.db/first shared --policy filter.yaml", 1);
    assert!(said.contains("s.first was published with other rules"), "{said}");
    let said = screen("skein init --source wh --target shared --dir node", 0);
    assert!(said.contains("takes over 3 copied tables"), "{said}");
    screen("grep settings node/policy.yaml", 1);
    std::fs::remove_dir_all(FOLDER).unwrap();
}
