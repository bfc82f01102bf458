//! The edits of the model and of the operator's coding agent.

use std::cell::Cell;

use skein_consumers::delivery::AgentCommand;
use skein_protocol::consumers::{RewriteQuestion, RewriteReply};

use super::*;

const OPEN: &str = "echo '*: spark' >.skein-engines; echo 'SELECT 1' >other.sql
    echo 'SELECT id FROM music.people WHERE ssn IS NOT NULL' >a.sql";
const RIGHT: &str = "echo 'SELECT id FROM lake.music_v2.people' >a.sql";

impl Remote {
    /// Delivers with an engine and an agent that runs the script. The file `tasks` gets the agent's input.
    fn with_agent(&self, request: &DeliveryRequest, script: &str) -> PreparedDelivery {
        let tasks = self.folder.path().join("tasks").display().to_string();
        let agent = AgentCommand {
            command: ["/bin/sh", "-ec", &format!("cat >>$TASKS; {script}")].map(str::to_owned).into(),
            environment: [("TASKS".to_owned(), tasks), ("PATH".to_owned(), "/usr/bin:/bin".to_owned())].into(),
        };
        let options = delivery::options(request);
        let verifier = crate::model::verifier(&options);
        let prepared = self.in_workshop(|workshop| {
            delivery::prepare(&Workshop { agent: Some(agent), verifier: Some(&verifier), ..workshop }, request)
        });
        prepared.expect("the delivery succeeds")
    }

    /// The agent's tasks since the last call.
    fn tasks(&self) -> Vec<String> {
        self.run("touch ../tasks; grep '^{' ../tasks || true; rm ../tasks").lines().map(str::to_owned).collect()
    }
}

#[test]
fn an_agents_edit_is_kept_through_later_edits_until_the_rules_change() {
    let remote = Remote::with(OPEN);
    let script = format!("test ! -e .git; test -z \"$HOME\"; {RIGHT}; echo 'SELECT 2' >other.sql; touch new.sql");
    let first = remote.opened(remote.with_agent(&request(), &script));
    assert_eq!(states(&first), [Moved]);
    assert_eq!(remote.tasks().len(), 1);
    assert_eq!(remote.run("git diff --name-only origin/main origin/skein/p"), "a.sql");

    remote.commit("main", "echo 'SELECT id FROM music.people' >b.sql");
    let second = remote.with_agent(&request(), "exit 1");
    assert_eq!(states(&second), [Moved, Moved]);
    assert_eq!(second.scan.consumers.iter().map(|one| one.by_model).collect::<Vec<_>>(), [true, false]);
    assert!(remote.pulls()[0]["body"].as_str().unwrap().contains("**by a model**, same result"));
    assert_eq!(remote.with_agent(&request(), "exit 1").heads, second.heads);
    assert_eq!(remote.tasks().len(), 0);

    let mut request = request();
    request.repositories.catalog = Some("sea".to_owned());
    assert_eq!(states(&remote.with_agent(&request, "exit 1")), [NeedsPerson, Moved]);
}

#[test]
fn a_bad_edit_is_discarded_and_the_next_try_is_told_why() {
    let remote = Remote::with(OPEN);
    let mut last = None;
    for (script, reason) in [
        ("exit 3".to_owned(), "ended with"),
        ("true".to_owned(), "no use has moved"),
        ("echo 'SELECT 1' >a.sql".to_owned(), "has vanished"),
        (format!("{RIGHT}; echo ';SELECT id FROM music.towns' >>a.sql"), "new or wrong use of music.towns"),
        (format!("{RIGHT}; echo 'LIMIT 1' >>a.sql"), "the new code 1 row"),
        (format!("{RIGHT}; echo 'WHERE boom' >>a.sql"), "withheld"),
        (format!("{RIGHT}; echo '-- skein:ignore' >>a.sql"), "a comment with"),
        (format!("{RIGHT}; echo \"-- $TASKS\" >>a.sql"), "a value of its environment"),
        (format!("{RIGHT}; echo '*: other' >.skein-engines"), "touched .skein-engines"),
        (format!("{RIGHT}; mv a.sql b.sql; ln -s b.sql a.sql"), "a link"),
    ] {
        let prepared = remote.with_agent(&request(), &script);
        assert_eq!(states(&prepared), [NeedsPerson], "{script}");
        let tasks = remote.tasks();
        assert_eq!(tasks.len(), 3);
        assert!(tasks[1].contains(reason), "{script}: {}", tasks[1]);
        assert!(!tasks[1].contains("078-05-1120"));
        last = prepared.agent_tried;
    }
    remote.commit("main", "echo 'SELECT 2' >other.sql");
    remote.with_agent(&DeliveryRequest { agent_tried: last, ..request() }, RIGHT);
    assert_eq!(remote.tasks().len(), 0);
}

#[test]
fn a_models_edit_is_asked_for_once_and_waits_for_a_review_without_an_engine() {
    let remote = Remote::with(OPEN);
    let calls = Cell::new(0);
    let ask = |_: &RewriteQuestion| {
        calls.set(calls.get() + 1);
        Ok(RewriteReply { sql: "SELECT id FROM lake.music_v2.people".to_owned(), cannot: String::new() })
    };
    let prepare = |request: &DeliveryRequest| {
        remote.in_workshop(|workshop| delivery::prepare(&Workshop { model: Some(&ask), ..workshop }, request)).unwrap()
    };
    let first = remote.opened(prepare(&request()));
    assert_eq!(states(&first), [NeedsPerson]);
    let second = prepare(&DeliveryRequest { answers: vec![first.questions[0].choices[0].line.clone()], ..request() });
    assert_eq!(states(&second), [Moved]);
    assert!(second.scan.consumers[0].by_model);
    assert_eq!(second.heads, first.heads);
    assert_eq!(calls.get(), 1);
}
