//! The edits of the model and of the operator's coding agent.

use std::cell::Cell;

use skein_consumers::delivery::AgentCommand;
use skein_model::source::ViewDefinition;
use skein_protocol::consumers::{RewriteQuestion, RewriteReply, ViewMapping};

use super::remote::TOKEN;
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
        (format!("{RIGHT}; echo 'LIMIT 1' >>a.sql"), "the old code gives more rows than the new code"),
        (format!("{RIGHT}; echo 'WHERE boom' >>a.sql"), "withheld"),
        (format!("{RIGHT}; echo '-- skein:ignore' >>a.sql"), "a comment with"),
        (format!("{RIGHT}; echo \"-- $TASKS\" >>a.sql"), "a value of its environment"),
        (format!("{RIGHT}; echo '-- {TOKEN}' >>a.sql"), "the forge's token"),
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

#[test]
fn an_agents_edit_that_was_not_compared_stays_open_until_an_answer() {
    let remote = Remote::with(OPEN);
    let first = remote.opened(remote.with_agent(&request(), &format!("{RIGHT}; echo 'LIMIT 1; SELECT 1' >>a.sql")));
    assert_eq!(states(&first), [NeedsPerson]);
    assert_eq!(states(&remote.with_agent(&request(), "exit 1")), [NeedsPerson]);
    let answers = vec![first.questions[0].choices[0].line.clone()];
    assert_eq!(states(&remote.with_agent(&DeliveryRequest { answers, ..request() }, "exit 1")), [Moved]);
}

#[test]
fn a_try_is_reported_before_it_fails_and_is_not_repeated() {
    let remote = Remote::with(OPEN);
    let tried = Cell::new(None);
    let note_try = |uses| {
        tried.set(Some(uses));
        Ok(())
    };
    let ask = |_: &RewriteQuestion| -> anyhow::Result<RewriteReply> { anyhow::bail!("the node has gone") };
    let prepare = |request: &DeliveryRequest| {
        remote.in_workshop(|workshop| {
            delivery::prepare(&Workshop { model: Some(&ask), note_try: &note_try, ..workshop }, request)
        })
    };
    prepare(&request()).unwrap_err();
    let second = prepare(&DeliveryRequest { agent_tried: tried.get(), ..request() }).unwrap();
    assert_eq!(states(&second), [NeedsPerson]);
}

#[test]
fn an_answer_holds_only_for_its_engines_file_and_yields_to_a_committed_line() {
    let remote = Remote::with(
        "for folder in . sub; do mkdir -p $folder; touch $folder/.skein-engines
           echo 'db.fire(\"SELECT song FROM music.plays\")' >$folder/a.py
         done",
    );
    let asked = remote.prepare(&request()).questions;
    assert_eq!(asked.len(), 2, "{asked:?}");
    let answered = |at: usize| DeliveryRequest { answers: vec![asked[at].choices[0].line.clone()], ..request() };
    assert_eq!(states(&remote.prepare(&answered(0))), [Moved, NeedsPerson]);
    assert_eq!(states(&remote.prepare(&answered(1))), [NeedsPerson, Moved]);

    let remote =
        Remote::with("echo '*: trino' >.skein-engines; mkdir etl; echo 'SELECT song FROM music.plays' >etl/a.sql");
    let outranked = DeliveryRequest { answers: vec!["etl/**/*.sql: spark".to_owned()], ..request() };
    assert_eq!(states(&remote.prepare(&outranked)), [NeedsPerson]);
}

#[test]
fn a_delivery_has_the_record_of_the_sources_views() {
    let remote = Remote::with(READER);
    let mut request = request();
    assert_eq!(remote.prepare(&request).views, None);
    let view = TableName::new("music", "hits");
    let definition = ViewDefinition {
        query: "SELECT id FROM music.towns".to_owned(),
        reads: vec![TableName::new("music", "towns")],
        ..ViewDefinition::default()
    };
    request.mapping.keeps_names = true;
    request.mapping.other_views = Some(vec![ViewMapping { old: view.clone(), new: view.clone(), definition }]);
    let report = remote.prepare(&request).views.unwrap();
    assert!(report.views.contains_key(&view));
    assert!(report.scan.unwrap().consumers[0].has_moved());
}
