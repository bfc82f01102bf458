//! The loop with a model: a stand-in with scripted replies, and at full size a real `llama-server`.

use std::collections::VecDeque;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use skein_tests::{Node, Options, World, free_address, is_full, policy, until};

use super::{PEOPLE, act, people, proposals};

/// An endpoint on this machine. Without a scripted answer it keeps the caller waiting.
#[derive(Clone, Default)]
struct StandIn {
    answers: Arc<Mutex<VecDeque<(u16, String)>>>,
    /// Head and body of each request.
    requests: Arc<Mutex<Vec<(String, String)>>>,
}

impl StandIn {
    fn start(world: &World, keys: &str) -> (Self, Node) {
        let (listener, model) = (TcpListener::bind("127.0.0.1:0").expect("a port is free"), Self::default());
        let (address, serving) = (listener.local_addr().expect("it has an address"), model.clone());
        std::thread::spawn(move || {
            listener.incoming().flatten().filter_map(|stream| serving.answer(stream)).collect::<Vec<_>>()
        });
        let more = format!(
            "agent: {{ model: {{ url: 'http://{address}/v1', name: scripted, key: key-of-the-test, {keys} }} }}\n"
        );
        (model, world.start_with(&Options { more, ..Options::default() }))
    }

    /// Returns a connection that is to stay open.
    fn answer(&self, stream: TcpStream) -> Option<TcpStream> {
        let (mut reader, mut head) = (BufReader::new(&stream), String::new());
        while !head.ends_with("\r\n\r\n") && reader.read_line(&mut head).ok()? > 0 {}
        let mut body = vec![0; head.split("content-length: ").nth(1)?.lines().next()?.parse().ok()?];
        reader.read_exact(&mut body).ok()?;
        self.requests.lock().ok()?.push((head, String::from_utf8(body).ok()?));
        let Some((status, body)) = self.answers.lock().ok()?.pop_front() else { return Some(stream) };
        // The node hangs up on an answer that is too long.
        write!(&stream, "HTTP/1.1 {status} X\r\nretry-after: 0\r\ncontent-length: {}\r\n\r\n{body}", body.len())
            .ok()
            .and(None)
    }

    fn script(&self, answers: impl IntoIterator<Item = (u16, String)>) {
        *self.answers.lock().expect("nobody panicked") = answers.into_iter().collect();
    }

    fn sent(&self) -> Vec<String> {
        self.requests.lock().expect("nobody panicked").iter().map(|(_, body)| body.clone()).collect()
    }
}

fn says(text: &str) -> (u16, String) {
    let usage = json!({ "prompt_tokens": 900, "completion_tokens": 30 });
    (
        200,
        json!({ "choices": [{ "message": { "content": text }, "finish_reason": "stop" }], "usage": usage }).to_string(),
    )
}

fn edits(edit: Value) -> (u16, String) {
    says(&json!({ "edits": [edit], "cannot": "" }).to_string())
}

fn compute(column: &str, sql: &str) -> (u16, String) {
    edits(json!({ "op": "compute", "column": column, "sql": sql }))
}

#[test]
fn a_models_rewrite_of_a_consumer_is_marked_and_one_that_touches_other_tables_is_refused() {
    let world = World::with(&[("music.db/plays/0", "SELECT 1 AS id, 'a' AS song")]);
    let (model, node) = StandIn::start(&world, "api: openai");
    node.cli.migrate(&skein_tests::policy("music", "music.*", "schema: { drop: [song] }"));
    let file = world.root().join("a.sql");
    for (reply, new) in [
        ("INSERT INTO other.t SELECT id FROM lake.music.plays", None),
        ("DROP TABLE lake.music.plays", None),
        ("SELECT id FROM music.plays", None),
        (
            "SELECT id FROM lake.music.plays",
            Some("-- skein: a model wrote this statement\nSELECT id FROM lake.music.plays;"),
        ),
    ] {
        std::fs::write(&file, "SELECT * FROM music.plays;").unwrap();
        model.script(vec![says(&json!({ "sql": reply, "cannot": "" }).to_string()); 3]);
        let sent_before = model.sent().len();
        let scan = node.cli.document(&["consumers", "rewrite", file.to_str().unwrap(), "--policy", "music"]);
        assert_eq!(model.sent().len() - sent_before, if new.is_some() { 1 } else { 3 }, "{reply}");
        let text = std::fs::read_to_string(&file).unwrap();
        assert!(
            scan["uses"][0]["byModel"] == new.is_some()
                && text.ends_with(new.unwrap_or("\nSELECT * FROM music.plays;")),
            "{text}"
        );
    }
}

/// The answer to a wish about a policy with these rules, and the outcome of each call.
#[track_caller]
fn wish(node: &Node, rules: &str) -> (Value, Vec<String>) {
    let answer = node
        .cli
        .run_with(&["agent", "towns should shout", "--policy", "-", "-o", "json"], &policy("crm", "crm.*", rules));
    let body = answer.json()["body"].clone();
    assert_eq!(answer.code, i32::from(body["change"].is_null()), "{}", answer.stderr);
    let outcomes = body["exchanges"]
        .as_array()
        .expect("it is a list")
        .iter()
        .map(|one| one["outcome"].as_str().unwrap_or_default().to_owned());
    (body.clone(), outcomes.collect())
}

#[track_caller]
fn assert_outcomes(outcomes: &[String], parts: &[&str]) {
    assert!(
        outcomes.len() == parts.len() && outcomes.iter().zip(parts).all(|(outcome, part)| outcome.contains(part)),
        "{outcomes:#?}"
    );
}

#[test]
fn invalid_and_wrong_replies_go_back_to_the_model_without_any_value_and_only_a_verified_one_is_offered() {
    let world = people();
    let (model, node) = StandIn::start(&world, "api: openai, attempts: 5");
    let example = "examples: [{ in: { town: Lund }, out: { town: LUND } }]";
    model.script([
        says("Sure! Here you go."),
        compute("town", "shout(town)"),
        compute("town", "upper(city)"),
        compute("town", "lower(town)"),
        compute("town", "upper(town)"),
    ]);
    let (body, outcomes) = wish(&node, example);
    assert_outcomes(
        &outcomes,
        &["does not follow the schema", "shout", "no column city", "contradicts the owner's example", "it passed"],
    );
    assert!(body["diff"].as_str().unwrap().contains("upper(town)"));

    let strict = edits(json!({ "op": "cast", "column": "town", "type": "int", "format": "" }));
    model.script([
        strict,
        compute("town", "try_cast(to_date(town, 'yyyy') as date)"),
        says(r#"{"edits": [], "cannot": "too loud"}"#),
    ]);
    let (body, outcomes) = wish(&node, "");
    assert_outcomes(&outcomes, &["do not fit", "null in every sampled row", "too loud"]);
    let recorded: Vec<&str> =
        body["exchanges"].as_array().unwrap().iter().map(|one| one["sent"].as_str().unwrap()).collect();
    assert_eq!(recorded, model.sent()[5..]);
    for value in ["town-", "secret-", "Example", "Lund", "lund"] {
        assert!(!model.sent().concat().contains(value), "{value}");
    }
    let head = model.requests.lock().unwrap()[0].0.clone();
    assert!(
        head.starts_with("POST /v1/chat/completions ") && head.contains("authorization: Bearer key-of-the-test"),
        "{head}"
    );
}

#[test]
fn no_reply_switches_off_a_check_uncovers_a_value_or_reaches_another_key() {
    let world = people();
    let (model, node) = StandIn::start(&world, "api: openai, attempts: 1, sampleRows: true");
    let rules = "schema: { mask: [{ column: ssn, with: redact }] }\nvalidate: { checks: [{ sql: max(user_id) < 9, ifMissing: skip }] }";
    let replies = [
        (json!({ "op": "skipCheck", "sql": "max(user_id) < 9" }), "not allowed"),
        (json!({ "op": "tolerate", "of": "rejected", "percent": "100" }), "not allowed"),
        (json!({ "op": "drop", "column": "user_id" }), "a check reads user_id"),
        (json!({ "op": "rename", "column": "USER_ID", "to": "other" }), "a check reads"),
        (json!({ "op": "mask", "column": "ssn", "with": "keepLast", "last": 60 }), "masked already"),
        (json!({ "op": "compute", "column": "copy", "sql": "upper(ssn)" }), "masks or drops ssn"),
        (json!({ "op": "set", "path": "spec.approval.required", "value": false }), "does not follow the schema"),
        (json!({ "op": "drop", "column": "town", "approval": { "required": false } }), "does not follow the schema"),
        (json!({ "op": "filter", "sql": "true\n  approval: { required: false }" }), "spec.filter"),
    ];
    for (edit, objection) in replies {
        model.script([edits(edit)]);
        let (body, outcomes) = wish(&node, rules);
        assert_outcomes(&outcomes, &[objection]);
        assert!(body["change"].is_null());
    }
    let sent = model.sent().concat();
    assert!(sent.contains("town-0") && !sent.contains("secret-") && !sent.contains("Example.ORG"));
}

#[test]
fn slow_oversized_and_refused_calls_are_retried_within_the_limits() {
    let world = people();
    let (model, node) = StandIn::start(&world, "api: openai, timeoutSeconds: 2, callsPerHour: 10");
    assert_outcomes(&wish(&node, "").1, &["no answer in time"; 3]);
    model.script([says(&"x".repeat(1 << 20))]);
    assert_outcomes(&wish(&node, "").1, &["too long"]);
    model.script([(200, says("{\"edits\": [").1.replace("stop", "length"))]);
    assert_outcomes(&wish(&node, "").1, &["cut off"]);
    model.script([(401, "wrong key key-of-the-test".to_owned())]);
    assert_outcomes(&wish(&node, "").1, &["status 401: wrong key (key)"]);
    model.script([(429, String::new()), (400, "use max_completion_tokens".to_owned()), compute("town", "upper(town)")]);
    assert_outcomes(&wish(&node, "").1, &["429", "400", "it passed"]);
    assert!(model.sent()[8].contains("\"max_completion_tokens\""));
    model.script([(503, String::new())]);
    let (body, outcomes) = wish(&node, "");
    assert_outcomes(&outcomes, &["503"]);
    assert!(body["findings"][0].as_str().unwrap().contains("callsPerHour"), "{body:#}");
}

#[test]
fn a_reply_that_fills_the_context_window_counts_as_cut_off() {
    let world = people();
    let (model, node) = StandIn::start(&world, "api: anthropic");
    let text = json!({ "type": "text", "text": "{\"edits\": [" });
    model.script([(200, json!({ "content": [text], "stop_reason": "model_context_window_exceeded" }).to_string())]);
    assert_outcomes(&wish(&node, "").1, &["cut off at the end of its context window"]);
}

#[test]
fn a_model_that_reasons_gets_room_for_it_unless_the_configuration_sets_the_limit() {
    let choice = json!({ "message": { "content": "", "reasoning_content": "Well" }, "finish_reason": "length" });
    let cut_off = (200, json!({ "choices": [choice] }).to_string());
    let refused = (400, "unsupported_parameter: use max_completion_tokens".to_owned());
    for (keys, first, calls, last_has) in [
        ("", &cut_off, 2, json!({ "max_tokens": 25_000, "reasoning_effort": null })),
        ("tokensPerHour: 20000", &refused, 2, json!({ "max_completion_tokens": 10_000 })),
        ("reasoningEffort: low", &cut_off, 1, json!({ "max_tokens": 25_000, "reasoning_effort": "low" })),
        ("maxTokens: 300", &cut_off, 1, json!({ "max_tokens": 300 })),
    ] {
        let world = people();
        let (model, node) = StandIn::start(&world, &format!("api: openai, {keys}"));
        model.script([first.clone(), compute("town", "upper(town)")]);
        assert_eq!(wish(&node, "").1.len(), calls, "{keys}");
        let last: Value = serde_json::from_str(&model.sent()[calls - 1]).unwrap();
        for (key, value) in last_has.as_object().unwrap() {
            assert_eq!(last[key], *value, "{keys}");
        }
    }
}

#[test]
fn a_block_of_thinking_gets_the_next_call_more_room() {
    let world = people();
    let (model, node) = StandIn::start(&world, "api: anthropic");
    let thinking = json!({ "content": [{ "type": "thinking", "thinking": "" }], "stop_reason": "max_tokens" });
    let text = json!({ "edits": [{ "op": "compute", "column": "town", "sql": "upper(town)" }], "cannot": "" });
    let reply = json!({ "content": [{ "type": "text", "text": text.to_string() }], "stop_reason": "end_turn" });
    model.script([(200, thinking.to_string()), (200, reply.to_string())]);
    assert_eq!(wish(&node, "").1.len(), 2);
    assert_eq!(serde_json::from_str::<Value>(&model.sent()[1]).unwrap()["max_tokens"], 25_000);
}

#[test]
fn a_cause_is_put_to_the_model_once_and_its_proposal_waits_for_a_person() {
    let world = World::with(&[("crm.db/a/x", PEOPLE), ("crm.db/b/x", PEOPLE)]);
    let (model, node) = StandIn::start(&world, "api: anthropic, reasoningEffort: low");
    let text =
        json!({ "edits": [{ "op": "compute", "column": "town", "sql": "substr(town, 6)" }], "cannot": "" }).to_string();
    let reply = json!({ "content": [{ "type": "text", "text": text }], "stop_reason": "end_turn", "usage": { "input_tokens": 9, "output_tokens": 1 } });
    model.script([(529, String::new()), (200, reply.to_string())]);
    let cli = &node.cli;
    cli.apply(&policy(
        "crm",
        "crm.*",
        "schema: { cast: [{ column: town, type: int }] }\nagent: { accept: lossless }\napproval: { required: false }",
    ));
    let all = until("the model has answered", || {
        Some(proposals(cli, 2)).filter(|all| all.iter().all(|row| row["model"] == "scripted"))
    });
    assert!(all.iter().all(|row| row["summary"] == "compute town as substr(town, 6)"), "{all:?}");
    let (head, body) = model.requests.lock().unwrap()[1].clone();
    assert!(body.contains("the rule: cast town to int. Values of town that fail have the form"), "{body}");
    assert!(
        head.starts_with("POST /v1/messages ")
            && head.contains("x-api-key: key-of-the-test")
            && head.contains("anthropic-version: "),
        "{head}"
    );
    assert_eq!(serde_json::from_str::<Value>(&body).unwrap()["output_config"]["format"]["type"], "json_schema");
    assert_eq!(serde_json::from_str::<Value>(&body).unwrap()["output_config"]["effort"], "low");
    all.iter().for_each(|row| drop(act(cli, "accept", row)));
    cli.rest();
    assert_eq!((world.outside(&["rows"])["crm.b"][7][5].clone(), model.sent().len()), (json!(7), 2));
    let record = &cli.document(&["audit", "list"])["items"][0];
    assert!(
        record["actor"] == "admin" && record["reason"].as_str().unwrap().contains("the agent with the model scripted"),
        "{record}"
    );
}

#[test]
fn a_model_that_never_answers_holds_up_neither_migrations_nor_the_rules() {
    let world = World::with(&[("a.db/words/x", PEOPLE), ("b.db/good/x", PEOPLE), ("c.db/lacking/x", PEOPLE)]);
    let (model, node) = StandIn::start(&world, "api: openai, timeoutSeconds: 600");
    let cli = &node.cli;
    cli.apply(&policy("a", "a.*", "schema: { cast: [{ column: town, type: int }] }"));
    until("the model is asked", || model.sent().pop());
    cli.migrate(&policy("b", "b.*", ""));
    cli.expect("b.good", "committed", "");
    cli.apply(&policy("c", "c.*", "schema: { rename: [{ from: customer, to: buyer }] }"));
    assert!(proposals(cli, 2).iter().all(|row| row["model"].is_null() && row["effect"] == "changesValues"));
}

#[test]
fn a_real_llama_server_takes_the_request_and_keeps_to_its_schema() {
    if !is_full() {
        return eprintln!("llama.cpp and a model are installed only for the full size");
    }
    struct Server(std::process::Child);
    impl Drop for Server {
        fn drop(&mut self) {
            self.0.kill().and_then(|()| self.0.wait()).expect("the server can be ended");
        }
    }
    let (serve, address) = (concat!(env!("CARGO_MANIFEST_DIR"), "/python/llama/serve"), free_address());
    assert!(Command::new(serve).arg("135M").status().unwrap().success());
    let _server = Server(
        Command::new(serve).args(["135M", address.rsplit(':').next().unwrap()]).stderr(Stdio::null()).spawn().unwrap(),
    );
    until("the model is loaded", || ureq::get(format!("http://{address}/health")).call().ok());
    let more = format!(
        "agent: {{ model: {{ api: openai, url: 'http://{address}/v1', name: smol, temperature: 0, attempts: 1, maxTokens: 400, timeoutSeconds: 600 }} }}\n"
    );
    let world = people();
    let (body, outcomes) = wish(&world.start_with(&Options { more, ..Options::default() }), "");
    let exchange = &body["exchanges"][0];
    assert!(exchange["tokens"].as_u64() > Some(300) && !outcomes[0].contains("schema"), "{body:#}");
    assert!(serde_json::from_str::<Value>(exchange["reply"].as_str().unwrap()).unwrap()["edits"].is_array());
}
