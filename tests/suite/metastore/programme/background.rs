//! The fleet moves twenty tables and the jobs of two repositories on Gitea, while a person only answers its inbox.

use std::collections::BTreeMap;
use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use skein_decisions::repositories::follower_of;
use skein_model::ids::NodeId;
use skein_tests::{Cli, Gitea, Program, World, contents, run, until};

use crate::site::{CALL_SECONDS, Metastore};
use crate::support::{Fleet, Options};

const WAREHOUSE: &str = include_str!("background/warehouse.py");
const TABLES: u64 = 20;
const SHOPS: u32 = 18;
const REPOSITORIES: [&str; 2] = ["etl", "reports"];
/// Apart from answers to doubts about code.
const MOST_ACTIONS: usize = 5;

struct Job {
    repository: &'static str,
    file: &'static str,
    code: String,
}

/// The last job is committed while the migration is under way. A night runs them in the order of their files.
fn jobs() -> [Job; 4] {
    let shops: Vec<String> = (1..=SHOPS).map(|shop| format!("SELECT cents FROM mart.shop_{shop:02}")).collect();
    let job = |repository, file, code: &str| Job { repository, file, code: format!("{code};\n") };
    [
        job("reports", "report/buyers.sql", "SELECT id, email FROM mart.customers"),
        job(
            "reports",
            "report/shops.sql",
            &format!("SELECT sum(cents) AS cents FROM ({}) s", shops.join(" UNION ALL ")),
        ),
        job(
            "etl",
            "load/customers.sql",
            "INSERT INTO mart.customers SELECT id, email, dt FROM mart_in.events WHERE dt = 'd2'",
        ),
        job(
            "etl",
            "load/orders.sql",
            "INSERT OVERWRITE TABLE mart.orders PARTITION (dt) SELECT id, cents, dt FROM mart_in.events WHERE dt > 'd0'",
        ),
    ]
}

/// Its slot began with the present hour.
fn policy() -> String {
    let hour = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later").as_secs() / 3600 % 24;
    format!(
        "apiVersion: skein/v1
kind: MigrationPolicy
metadata: {{ name: mart, owner: shop }}
spec:
  source: {{ connection: legacy, include: ['mart.*'] }}
  target: {{ connection: lake, name: 'mart_new.{{table}}' }}
  exceptions: [{{ datasets: [mart.customers], schema: {{ mask: [{{ column: email, with: hash }}] }} }}]
  accept: [unkeyedHashes]
  follow: {{ every: 1h, settle: 1s }}
  repositories:
    connection: git
    every: 2s
    verify: {{ connection: thrift, scratch: mart_scratch }}
    include: [{{ name: team/etl }}, {{ name: team/reports }}]
  cutover: {{ stop: command, merge: true, quiet: 1s, slot: {{ at: '{hour:02}:00', length: 2h }} }}
"
    )
}

fn start(spark: &Metastore, gitea: &Gitea, world: &World) -> Fleet {
    let scheduler = json!(["/bin/sh", "-c", "echo $SKEIN_ACTION >>\"$0\"/scheduler", world.root()]);
    let hive = json!({ "uris": [spark.uri()], "callSeconds": CALL_SECONDS });
    let mut thrift = spark.engine();
    thrift["settings"] = json!({
        "spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog",
        "spark.sql.catalog.lake.type": "hive",
        "spark.sql.catalog.lake.cache-enabled": "false",
    });
    let token = world.root().join("forge-token");
    fs::write(&token, gitea.text("token")).expect("it can be written");
    let git = json!({
        "kind": "gitea",
        "url": gitea.text("url"),
        "token": format!("${{file:{}}}", token.display()),
        "access": [{ "teams": ["shop"], "repositories": ["team/*"] }],
    });
    let connections = format!(
        "connections:\n  legacy:\n{}    callSeconds: {CALL_SECONDS}\n    cutover: {}\n  lake: {}\n  thrift: {thrift}\n  git: {git}\n",
        spark.source(),
        json!({ "command": scheduler }),
        json!({ "kind": "iceberg", "hive": hive, "warehouse": world.lake() }),
    );
    Fleet::start(world.root(), 3, Options::new(Program::Node, 2, connections))
}

/// The team's engineer, at a terminal.
struct Person {
    cli: Cli,
    actions: Vec<String>,
    answers: Vec<String>,
}

impl Person {
    fn enter(&self, command: &str) -> String {
        let printed = run(self.cli.shell(&format!("exec 2>&1; {command}")), "").ended_with(0).stdout;
        println!("$ {command}\n{printed}");
        printed
    }

    fn act(&mut self, command: &str) {
        self.enter(command);
        self.actions.push(command.to_owned());
    }

    /// Pastes the first command that the inbox offers for the question.
    fn answer(&mut self, question: &Value) {
        let inbox = self.enter("skein inbox");
        assert!(question["why"].to_string().contains("masks or computes mart.customers.email"), "{question:#}");
        let id = question["id"].as_str().expect("it has an id");
        let mut offered = inbox.lines().map(str::trim).filter(|line| line.starts_with("skein consumers answer"));
        self.enter(offered.find(|line| line.contains(id)).expect("the question has an answer"));
        self.answers.push(question["file"].as_str().expect("it has a file").to_owned());
    }
}

/// The first item of this kind that waits for the person. The inbox must never ask for more than an approval or an answer.
fn waiting(fleet: &Fleet, kind: &str) -> Option<Value> {
    let inbox = fleet.client().get("/v1/inbox").ok()?;
    let items = inbox.as_array().expect("it is a list");
    let mut mine = items.iter().filter(|item| item["isMine"] == true);
    for item in mine.clone() {
        let has_choices = item["question"]["question"]["choices"][0].is_object();
        let is_approval = item["kind"] == "approval" || item["condition"] == "cutover-approval";
        assert!(has_choices || is_approval, "{inbox:#}");
    }
    mine.find(|item| item["kind"] == kind).cloned()
}

fn has_current_pull_requests(fleet: &Fleet) -> bool {
    let repositories = fleet.client().read("/v1/policies/mart/repositories");
    let is_delivered = |one: &Value| one["isCurrent"] == true && one["pullRequest"]["state"] == "open";
    repositories.as_array().expect("it is a list").iter().all(is_delivered)
}

fn pull_requests(gitea: &Gitea, repository: &str) -> Vec<Value> {
    let pulls = gitea.call("GET", &format!("repos/team/{repository}/pulls?state=all"), &Value::Null);
    pulls.as_array().unwrap_or_else(|| panic!("{pulls}")).clone()
}

/// Commits a job, and kills the node that follows its repository as soon as that has fetched the commit. Returns its place.
fn commit_and_kill(fleet: &mut Fleet, gitea: &Gitea, job: &Job) -> usize {
    let nodes: Vec<NodeId> = fleet.nodes.iter().map(|node| NodeId(node.id)).collect();
    let name = format!("team/{}", job.repository);
    let follower = fleet.place(follower_of(&nodes, &"mart".into(), &name).expect("there are nodes").0);
    let fetches =
        || gitea.log().lines().filter(|line| line.contains(&name) && line.contains("/git-upload-pack")).count();
    let before = fetches();
    gitea.commit(job.repository, "trunk", job.file, &job.code);
    until("the commit is fetched", || (fetches() > before).then_some(()));
    fleet.nodes[follower].kill();
    follower
}

fn assert_token_is_nowhere(fleet: &Fleet, gitea: &Gitea) {
    let token = gitea.text("token");
    let paths = ["audit", "connections", "cutovers", "inbox", "policies/mart/consumers", "policies/mart/repositories"];
    for path in paths {
        assert!(!fleet.client().read(&format!("/v1/{path}")).to_string().contains(token), "{path}");
    }
    assert!(!gitea.log().contains(token), "Gitea's log");
    for node in &fleet.nodes {
        assert!(!node.log().contains(token), "the log of {}", node.name);
        for (file, bytes) in contents(&node.data.join("ledger")) {
            assert!(!String::from_utf8_lossy(&bytes).contains(token), "{}", file.display());
        }
    }
}

#[test]
fn the_fleet_moves_tables_and_jobs_through_a_commit_and_a_kill_and_a_person_only_answers_and_approves() {
    let spark = Metastore::shared();
    let world = World::empty();
    let gitea = Gitea::start();
    spark.run(&format!("!python {WAREHOUSE}\ncreate(spark, '{{folder}}/warehouse')"));
    let jobs = jobs();
    let (late, early) = jobs.split_last().unwrap();
    REPOSITORIES.iter().for_each(|repository| gitea.create(repository));
    early.iter().for_each(|job| gitea.commit(job.repository, "trunk", job.file, &job.code));
    let mut fleet = start(spark, &gitea, &world);
    let mut person = Person { cli: fleet.nodes[0].cli(), actions: Vec::new(), answers: Vec::new() };

    let document = world.root().join("mart.yaml");
    fs::write(&document, policy()).unwrap();
    person.act(&format!("skein apply {}", document.display()));
    until("all plans wait", || waiting(&fleet, "approval").filter(|item| item["tables"] == TABLES));
    person.enter("skein inbox");
    person.act("skein approve --policy mart --yes");

    until("the tables are published, and their pull requests are open", || {
        waiting(&fleet, "codeQuestion");
        (fleet.client().count("mart", "committed") == TABLES && has_current_pull_requests(&fleet)).then_some(())
    });
    person.enter("skein consumers list --policy mart");
    for repository in REPOSITORIES {
        assert_eq!(pull_requests(&gitea, repository)[0]["draft"], true);
    }
    let killed = commit_and_kill(&mut fleet, &gitea, late);
    person.cli = fleet.nodes.iter().find(|node| node.runs()).unwrap().cli();
    until("another node has edited the new job", || {
        let description = pull_requests(&gitea, late.repository)[0]["body"].to_string();
        (description.contains(late.file) && has_current_pull_requests(&fleet)).then_some(())
    });
    // As its service manager would. The final proof of local files needs every host.
    fleet.nodes[killed].restart();
    fleet.active(3);

    until("the fleet has requested the cut-over", || {
        if let Some(item) = waiting(&fleet, "codeQuestion") {
            person.answer(&item["question"]["question"]);
        }
        waiting(&fleet, "cutover")
    });
    let scheduler = world.root().join("scheduler");
    assert!(!scheduler.exists(), "the writers run until the approval");
    person.enter("skein inbox");
    person.enter("skein cutovers 1");
    person.act("skein cutover --policy mart --approve --yes");
    until("the cut-over is done", || {
        let cutover = fleet.client().read("/v1/cutovers/1");
        assert_ne!(cutover["step"], "aborted", "{cutover:#}");
        (cutover["step"] == "done").then_some(())
    });
    person.enter("skein cutovers 1");
    person.enter("skein consumers list --policy mart");
    assert_eq!(fs::read_to_string(scheduler).unwrap(), "stop\nswitch\n");
    assert_eq!(person.answers, ["report/buyers.sql"], "only the report of masked values is in doubt");
    assert!(person.actions.len() <= MOST_ACTIONS, "{:#?}", person.actions);
    println!("actions: {}, answers: {}", person.actions.len(), person.answers.len());

    let unchanged: BTreeMap<_, _> = jobs.iter().map(|job| (job.file, &job.code)).collect();
    let merged: BTreeMap<_, _> = jobs.iter().map(|job| (job.file, gitea.read(job.repository, job.file))).collect();
    spark.run(&format!("!python {WAREHOUSE}\ncompare_night(spark, {}, {})", json!(unchanged), json!(merged)));

    for repository in REPOSITORIES {
        let pulls = pull_requests(&gitea, repository);
        assert_eq!(pulls.len(), 1, "{pulls:#?}");
        assert_eq!(pulls[0]["merged"], true);
        assert!(!pulls[0]["body"].to_string().contains("@example.org"), "{}", pulls[0]["body"]);
    }
    assert_eq!(fleet.client().read("/v1/inbox"), json!([]));
    assert_token_is_nowhere(&fleet, &gitea);
}
