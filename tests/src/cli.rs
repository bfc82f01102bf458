//! `skein` against one node, as a script would call it.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use super::{Answer, Program, run, until, without_clouds};

/// The command line with a node's address and token.
#[derive(Debug, Clone)]
pub struct Cli {
    /// `http://host:port`
    pub server: String,
    /// The file with its token, if it has one.
    pub token_file: Option<PathBuf>,
}

impl Cli {
    /// A command line that speaks to nobody.
    pub fn alone() -> Self {
        Self { server: "http://127.0.0.1:1".to_owned(), token_file: None }
    }

    fn command(&self, program: Program, arguments: &[&str]) -> Command {
        let mut command = without_clouds(program.path());
        // Tests look for whole sentences.
        command.args(arguments).env("COLUMNS", "10000");
        self.with_environment(command)
    }

    /// A shell that runs `script` as a person would type it: `skein` and `skein-node` are installed, and text has its usual width.
    pub fn shell(&self, script: &str) -> Command {
        let programs = [Program::CommandLine, Program::Node].map(|program| program.path().with_file_name(""));
        let others = std::env::var_os("PATH").unwrap_or_default();
        let path = std::env::join_paths(programs.into_iter().chain(std::env::split_paths(&others)));
        let mut command = without_clouds("bash");
        command.args(["-c", script]).env("PATH", path.expect("they are folders")).env_remove("COLUMNS");
        self.with_environment(command)
    }

    fn with_environment(&self, mut command: Command) -> Command {
        // The sessions of whoever runs the tests are none of their business.
        command.env("SKEIN_SERVER", &self.server).env("NO_COLOR", "1").env("XDG_CONFIG_HOME", "/nonexistent");
        // With cargo's variables it would build the node that it looks for.
        for name in ["SKEIN_TOKEN", "SKEIN_TOKEN_FILE", "SKEIN_CA_FILE", "CARGO", "CARGO_MANIFEST_DIR"] {
            command.env_remove(name);
        }
        if let Some(file) = &self.token_file {
            command.env("SKEIN_TOKEN_FILE", file);
        }
        command
    }

    /// Starts a command that goes on; what it prints goes to `out`.
    ///
    /// # Panics
    /// When it does not start.
    pub fn start(&self, arguments: &[&str], out: Stdio) -> Child {
        self.command(Program::CommandLine, arguments)
            .stdin(Stdio::null())
            .stdout(out)
            .spawn()
            .expect("the program starts")
    }

    /// Runs a command to its end.
    pub fn run(&self, arguments: &[&str]) -> Answer {
        self.run_with(arguments, "")
    }

    /// Runs a command to its end, with a text on its standard input.
    pub fn run_with(&self, arguments: &[&str], input: &str) -> Answer {
        run(self.command(Program::CommandLine, arguments), input)
    }

    /// Runs a command of the released command line to its end.
    pub fn run_released(&self, arguments: &[&str]) -> Answer {
        run(self.command(Program::ReleasedCommandLine, arguments), "")
    }

    /// Runs a command that must succeed; its document.
    #[track_caller]
    pub fn document(&self, arguments: &[&str]) -> Value {
        let mut all = arguments.to_vec();
        all.extend(["-o", "json"]);
        self.run(&all).ended_with(0).json()
    }

    /// Applies a policy, and waits until nothing goes on by itself.
    #[track_caller]
    pub fn apply(&self, policy: &str) -> Value {
        let answer = self.run_with(&["apply", "-", "-o", "json"], policy).ended_with(0).json();
        self.rest();
        answer
    }

    /// Applies a policy and approves all of its plans.
    #[track_caller]
    pub fn migrate(&self, policy: &str) {
        let name = self.apply(policy)["policy"].as_str().expect("it has a name").to_owned();
        self.run(&["approve", "--policy", &name, "--yes"]).ended_with(0);
        self.rest();
    }

    /// The node at a glance, asked directly: this is what conditions are looked at with.
    pub fn status(&self) -> Value {
        let file = self.token_file.as_ref().expect("there is a token");
        let token = std::fs::read_to_string(file).expect("the token is readable");
        let request = ureq::get(format!("{}/v1/status", self.server));
        let mut answer =
            request.header("authorization", format!("Bearer {}", token.trim())).call().expect("it answers");
        answer.body_mut().read_json().expect("it is JSON")
    }

    /// Waits until nothing goes on by itself. Each finished batch of a first copy, and each migration that comes to
    /// rest, starts the time limit anew. So the limit catches a stuck node, and does not depend on the size of a table.
    pub fn rest(&self) {
        let resting = ["approval", "committed", "compared", "rolled_back", "paused", "quarantined", "cancelled"];
        let mut fewest = u64::MAX;
        let mut most_batches = 0;
        while fewest > 0 {
            until("everything has come to rest", || {
                let status = self.status();
                let phases = status["phases"].as_object().expect("phases are counted");
                let moving = phases.iter().filter(|(phase, _)| !resting.contains(&phase.as_str()));
                let moving: u64 = moving.filter_map(|(_, count)| count.as_u64()).sum();
                let batches = status["batchesDone"].as_u64().expect("batches are counted");
                let has_progressed = moving < fewest || batches > most_batches;
                fewest = fewest.min(moving);
                most_batches = most_batches.max(batches);
                has_progressed.then_some(())
            });
        }
    }

    /// One migration.
    #[track_caller]
    pub fn show(&self, dataset: &str) -> Value {
        self.document(&["show", dataset])
    }

    /// The phase of one migration.
    #[track_caller]
    pub fn phase(&self, dataset: &str) -> String {
        self.show(dataset)["row"]["phase"].as_str().expect("it has a phase").to_owned()
    }

    /// Phase and problem's code of one migration.
    #[track_caller]
    pub fn outcome(&self, dataset: &str) -> (String, String) {
        let detail = self.show(dataset);
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        (text(&detail["row"]["phase"]), text(&detail["problem"]["code"]))
    }

    /// Asserts phase and code, and shows everything else when they are not that.
    #[track_caller]
    pub fn expect(&self, dataset: &str, phase: &str, code: &str) {
        let found = self.outcome(dataset);
        let wanted = (phase.to_owned(), code.to_owned());
        assert_eq!(found, wanted, "{dataset}: {:#}", self.show(dataset));
    }

    /// Approves the present plan of one migration, and waits for that first copy or round.
    #[track_caller]
    pub fn approve(&self, dataset: &str) {
        self.run(&["approve", dataset, "--yes"]).ended_with(0);
        self.rest();
        // A table stays in the phase `committed` during a round, so `rest` does not wait for the round.
        until("the approved round has ended", || {
            let row = self.show(dataset)["row"].take();
            (row["phase"] != "committed" || row["follow"]["step"].is_null()).then_some(())
        });
    }

    /// Verifies a table, cuts it over and retires its source. Its policy must have a probation of one second.
    #[track_caller]
    pub fn verify_and_retire(&self, policy: &str, dataset: &str) -> Value {
        self.run(&["verify", dataset]).ended_with(0);
        self.run(&["cutover", "--policy", policy, "--yes"]).ended_with(3);
        self.run(&["cutover", "--policy", policy, "--yes", "--confirm"]).ended_with(0);
        let handed_over = std::time::Instant::now();
        until("the probation ends", || (handed_over.elapsed().as_secs() >= 1).then_some(()));
        self.document(&["retire", dataset, "--yes"])["tables"][0].take()
    }

    /// Does something with one migration and waits.
    #[track_caller]
    pub fn act(&self, verb: &str, dataset: &str) {
        self.run(&[verb, dataset, "--yes"]).ended_with(0);
        self.rest();
    }
}
