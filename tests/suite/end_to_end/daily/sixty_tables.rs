//! Sixty tables, ten of them damaged, and sixty jobs: every answer fits one screen, and hides nothing from those who ask.

use std::fs;

use skein_tests::snapshot::normalised;
use skein_tests::{Cli, World, policy, run};

const TABLES: usize = 60;
/// The tables before this one have damaged sources.
const FIRST_SOUND: usize = 10;
const SCREEN_LINES: usize = 40;

const RULES: &str =
    "schema: { mask: [{ column: email, with: redact, ifMissing: skip }] }\ncutover: { quiet: 1s, probation: 1h }";

fn table(number: usize) -> String {
    format!("shop.t{number:02}")
}

fn file(number: usize, day: u32) -> String {
    format!("shop.db/t{number:02}/dt={day}/part-0.parquet")
}

fn warehouse() -> World {
    let mut files = Vec::new();
    for number in 0..TABLES {
        let more = ["'a@b.org' AS email", "i::SMALLINT AS amount", "'x' AS note"][number % 3];
        files.push((file(number, 1), format!("SELECT i AS id, {more} FROM range(20) t(i)")));
    }
    // A later file has another type in the same column.
    files.extend((0..3).map(|number| (file(number, 2), "SELECT [1, 2] AS id".to_owned())));
    let world = World::with(&Vec::from_iter(files.iter().map(|(path, sql)| (path.as_str(), sql.as_str()))));
    for number in 3..FIRST_SOUND {
        let path = world.warehouse().join(file(number, 1));
        let mut bytes = fs::read(&path).expect("it was written");
        match number {
            3..=5 => bytes.truncate(bytes.len() / 2),
            6..=7 => bytes[4..60].fill(0xff),
            _ => bytes = vec![0x01; 200],
        }
        fs::write(path, bytes).expect("it can be written");
    }
    world
}

fn write_jobs(world: &World) {
    let folder = world.root().join("jobs");
    fs::create_dir(&folder).expect("a folder can be made");
    fs::write(folder.join(".skein-engines"), "*: spark\n").expect("it can be written");
    for number in 0..TABLES {
        let name = table(number);
        let (extension, code) = match number % 10 {
            0..=2 => ("sql", format!("INSERT OVERWRITE TABLE {name} PARTITION (dt) SELECT * FROM raw.events;")),
            3..=4 => ("sql", format!("SELECT dt, count(*) FROM {name} GROUP BY dt;")),
            5 => ("sql", format!("MSCK REPAIR TABLE {name};\nINSERT INTO ${{target}} SELECT * FROM {name};")),
            6..=7 => ("py", format!("spark.table('raw.events').write.mode('overwrite').insertInto('{name}')")),
            8 => ("py", format!("spark.sql('SELECT id FROM {name}').show()")),
            _ => ("py", format!("import sys\nspark.table('{name}').write.saveAsTable(sys.argv[1])")),
        };
        fs::write(folder.join(format!("job{number:02}.{extension}")), code + "\n").expect("it can be written");
    }
}

struct Person<'a> {
    cli: &'a Cli,
    world: &'a World,
}

/// A command's output without its progress.
struct Screen(String);

impl Person<'_> {
    #[track_caller]
    fn enter(&self, arguments: &str, code: i32) -> Screen {
        let mut shell = self.cli.shell(&format!("exec 2>&1\nskein {arguments}"));
        shell.current_dir(self.world.root()).env("COLUMNS", "100");
        Screen(normalised(&run(shell, "").ended_with(code).stdout, self.world.root()))
    }

    /// Enters a command whose answer must fit one screen, begin with `verdict`, and end with its one next step.
    #[track_caller]
    fn reads(&self, arguments: &str, code: i32, verdict: &str) -> Screen {
        let Screen(text) = self.enter(arguments, code);
        println!("$ skein {arguments}\n{text}");
        let lines = Vec::from_iter(text.lines());
        assert!(lines.len() <= SCREEN_LINES, "{} lines", lines.len());
        assert!(lines[0].contains(verdict), "the verdict is not first");
        assert_eq!(lines.iter().filter(|line| line.starts_with("next: ")).count(), 1, "one next step");
        let step = lines[lines.len() - 1].trim_start();
        assert!(step.starts_with("skein "), "the next step is not last");
        assert_ne!(step, format!("skein {arguments}"));
        Screen(text)
    }

    /// Asserts that verbose text and JSON each have all of these words.
    #[track_caller]
    fn finds(&self, arguments: &str, code: i32, words: &[String]) {
        for option in ["--verbose", "-o json"] {
            let screen = self.enter(&format!("{arguments} {option}"), code);
            for word in words {
                screen.names(word);
            }
        }
    }
}

impl Screen {
    #[track_caller]
    fn names(&self, words: &str) -> &Self {
        let flowing = Vec::from_iter(self.0.split_whitespace()).join(" ");
        assert!(flowing.contains(words), "{words:?} is missing:\n{}", self.0);
        self
    }
}

/// The names of these tables without their database, as text and JSON both have them.
fn names(numbers: std::ops::Range<usize>) -> Vec<String> {
    numbers.map(|number| format!("t{number:02}")).collect()
}

#[test]
fn every_answer_fits_one_screen_with_its_verdict_its_blockers_and_one_next_step() {
    let world = warehouse();
    write_jobs(&world);
    fs::write(world.root().join("shop.yaml"), policy("shop", "shop.*", RULES)).expect("it can be written");
    let node = world.start();
    let person = Person { cli: &node.cli, world: &world };
    publish(&person);
    move_jobs(&person);
    cut_over(&person);
}

fn publish(person: &Person<'_>) {
    person.reads("plan shop.yaml", 2, "tables to migrate").names("FILE_DAMAGED").names("email masked");
    person.finds("plan shop.yaml", 2, &names(0..TABLES));
    person.reads("apply shop.yaml --wait", 3, "policy shop").names("FILE_DAMAGED");
    person.reads("approvals", 0, "plans wait for your approval").names("email masked");
    person.reads("approve shop --yes", 0, "approve: done");

    person.reads("wait shop", 3, "50 of 60 tables published").names("FILE_DAMAGED").names("shop.t00");
    person.reads("status", 0, "50 of 60 tables published").names("FILE_DAMAGED").names("shop.t00");
    person.reads("inbox", 0, "wait for you").names("FILE_DAMAGED");
    person.reads("list", 0, "60 tables").names("shop.t00");
    person.finds("list", 0, &names(0..TABLES));
    person.reads("quarantine list", 0, "10 tables quarantined").names("FILE_DAMAGED");
    person.finds("quarantine list", 0, &names(0..FIRST_SOUND));
    person.reads("sync shop --wait", 0, "50 of 50 tables in sync").names("10 skipped");

    // Twelve published tables lose their data files.
    let published = person.world.tables();
    for number in 48..TABLES {
        let file = published[table(number)]["data_files"][0].as_str().expect("it has a file");
        fs::remove_file(file.trim_start_matches("file://")).expect("it can be removed");
    }
    person.reads("verify shop", 3, "38 of 50 tables equal").names("12 tables: different").names("10 skipped");
    person.finds("verify shop --last", 3, &names(0..TABLES));
}

fn move_jobs(person: &Person<'_>) {
    let scan = "consumers scan jobs --policy shop --report etl";
    person.reads(scan, 2, "60 files").names("not understood: 12");
    let jobs = Vec::from_iter((0..TABLES).map(|number| format!("job{number:02}")));
    person.finds(scan, 2, &jobs);
}

fn cut_over(person: &Person<'_>) {
    let dry_run = person.reads("cutover shop --dry-run", 1, "it cannot begin");
    dry_run.names("paused with DIFFERENCE").names("quarantined with FILE_DAMAGED").names("Writers have not moved");
    assert_eq!(dry_run.0.matches("job00.sql").count(), 1, "a writer is listed once");
    assert!(!dry_run.0.contains("in sync as of"), "a table that is fine is listed");
    person.finds("cutover shop --dry-run", 1, &[names(0..TABLES), vec!["job56.py".to_owned()]].concat());

    let request = "cutover shop --skip-blocked --ignore-writers --yes";
    assert!(person.enter(request, 3).0.lines().count() <= SCREEN_LINES);
    person.reads("cutover shop --approve", 0, "approved");
    person.reads("cutovers 1 --wait", 3, "verified");
    person.reads("cutover shop --confirm", 0, "done at");
    person.reads("retire shop --dry-run", 0, "0 of 38 tables retired").names("Only in the source");
    person.finds("retire shop --dry-run", 0, &names(FIRST_SOUND..48));
}
