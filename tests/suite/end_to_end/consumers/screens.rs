//! What a person reads on the way from a first scan to the cut-over, and the name under which the node records it.

use skein_tests::{Answer, World, policy};

use super::{WRITER, migrated, shell};

const REPOSITORY: &str = "export GIT_AUTHOR_NAME=t GIT_COMMITTER_NAME=t EMAIL=t@example.org \
                          && git init -q && git add . && git commit -qm jobs && git remote add origin";

/// The command that an answer suggests.
fn step(answer: &Answer) -> &str {
    answer.stderr.lines().last().expect("it has a step").trim()
}

#[test]
fn sixty_jobs_fit_one_screen_and_the_steps_lead_to_the_cutover() {
    let world = World::with(&[("music.db/plays/dt=a/0", "SELECT 1 AS id, 'secret' AS song")]);
    let node = world.start();
    node.cli.migrate(&policy("music", "music.*", "schema: { mask: [{ column: song, with: redact }] }"));
    let repository = tempfile::tempdir().unwrap();
    let job = "SET hive.exec.dynamic.partition.mode=nonstrict;\n\
               INSERT OVERWRITE TABLE music.plays PARTITION (dt) SELECT id, song, dt FROM raw.plays;\n";
    for number in 0..60 {
        let folder = repository.path().join(format!("team{}", number % 12));
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(format!("job{number}.sql")), job).unwrap();
    }
    let screen = |command: &str, code: i32| {
        let answer = shell(&node, repository.path(), &format!("COLUMNS=100 {command}")).ended_with(code);
        assert!(answer.stdout.lines().count() + answer.stderr.lines().count() <= 40, "{answer:?}");
        answer
    };
    let asked = screen("skein consumers scan . --policy music --report jobs", 2);
    assert!(asked.stdout.starts_with("not moved yet: 60 uses (needs a person: 60) in 60 files\n"), "{asked:?}");
    assert_eq!(asked.stdout.matches("Which engine").count(), 1, "{asked:?}");
    screen("skein consumers list --policy music", 0);

    std::fs::write(repository.path().join(".skein-engines"), "*: spark").unwrap();
    let edited = screen(step(&asked), 0);
    assert!(edited.stdout.starts_with("60 files changed; 0 left to a person\n"), "{edited:?}");
    assert!(edited.stdout.contains("mask or compute as the policy does: song"), "{edited:?}");
    assert_eq!(step(&edited), "skein consumers scan . --policy music --report jobs");
    let moved = screen(step(&edited), 0);
    assert!(step(&moved).starts_with("skein cutover"), "{moved:?}");
}

#[test]
fn the_comments_of_reviews_are_shown_only_on_request() {
    let ((_world, node), repository) = (migrated(), tempfile::tempdir().unwrap());
    std::fs::write(repository.path().join("any.sql"), "INSERT INTO ${target} SELECT 1").unwrap();
    let brief = shell(&node, repository.path(), "skein consumers scan . --policy music").ended_with(2);
    assert!(!brief.stdout.contains("skein:checked"), "{brief:?}");
    assert!(brief.stdout.contains("With --verbose"), "{brief:?}");
    let detailed = shell(&node, repository.path(), "skein consumers scan . --policy music --verbose").ended_with(2);
    assert!(detailed.stdout.contains("skein:checked"), "{detailed:?}");
}

#[test]
fn a_repository_has_one_record_and_another_in_the_same_folder_has_its_own() {
    let ((_world, node), folder) = (migrated(), tempfile::tempdir().unwrap());
    std::fs::write(folder.path().join("load.sql"), WRITER).unwrap();
    let names_after = |script: &str| {
        shell(&node, folder.path(), script).ended_with(2);
        let list = node.cli.document(&["consumers", "list", "--policy", "music"]);
        Vec::from_iter(list.as_array().unwrap().iter().map(|one| one["repository"].as_str().unwrap().to_owned()))
    };
    // A scan only reads the remote's address, and never calls it.
    let scan = "skein consumers scan . --policy music --report";
    assert_eq!(
        names_after(&format!("{REPOSITORY} https://git.invalid/data/etl.git && {scan}")),
        ["git.invalid/data/etl"]
    );
    assert_eq!(names_after(&format!("{scan} etl")), ["etl"]);
    assert_eq!(names_after(&format!("git remote set-url origin git@git.invalid:data/etl && {scan}")), ["etl"]);
    let other = format!("git remote set-url origin https://git.invalid/data/bi && {scan}");
    assert_eq!(names_after(&other), ["etl", "git.invalid/data/bi"]);
}
