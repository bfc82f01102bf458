//! Messages for people, from whole nodes: one for each cause, none twice, none lost.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use serde_json::{Value, json};
use skein_ledger::{Phase, Standing};
use skein_model::data_plane::Failure;
use skein_model::problem::Code;
use skein_node_config::{Config, parse};
use skein_testing::memory::MemoryOutbound;
use skein_testing::scripted::{Call, Change, Effect, Fault, World};
use tokio::time::sleep;

use crate::failures::problem;
use crate::support::company::Company;
use crate::support::site::{DAWN, Ground, Site, add_tables, policy, simulate, table};

const CHAT: &str = "https://chat.example/hooks/secret-path";
const MAILBOX: &str = "team@example.com";
const HOUR: Duration = Duration::from_secs(3600);

fn configure(config: &mut Config) {
    let text = format!(
        "node: {{ dataDir: /data, publicUrl: 'https://skein.example' }}
messages:
  smtp: {{ host: smtp.example, from: skein@example.com }}
  receivers: [{{ name: chat, slack: '{CHAT}' }}, {{ name: owners, email: ['{{team}}@example.com'] }}]"
    );
    config.messages = parse(&text, 1, &|_| Err(String::new())).unwrap().messages;
}

fn ground() -> Ground {
    let mut ground = Ground::new(5);
    configure(&mut ground.config);
    ground
}

fn fail(world: &World, name: &str) {
    world.fault(
        Fault::once(Call::RunBatch, Effect::Fail(Failure::permanent(problem(Code::CastFailed)))).of(&table(name)),
    );
}

/// The titles of what the chat got.
fn chat(outbound: &MemoryOutbound) -> Vec<String> {
    let title = |body: Value| body["text"].as_str().unwrap().split(['|', '>']).nth(1).unwrap().to_owned();
    outbound.calls().iter().map(|call| title(serde_json::from_slice(&call.body).unwrap())).collect()
}

async fn until_waiting(site: &Site, count: usize) {
    site.until(&format!("{count} messages wait"), |state| state.outbox().waiting().len() == count).await;
}

#[test]
fn three_hundred_tables_that_fail_for_one_cause_are_one_message() {
    simulate(async {
        let (ground, names) = (ground(), (0..300).map(|number| format!("t{number:03}")).collect::<Vec<_>>());
        add_tables(&ground.world, &names.iter().map(String::as_str).collect::<Vec<_>>(), 1, 1);
        names.iter().for_each(|name| fail(&ground.world, name));
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy("")).await;
        site.until("all failed", |state| state.count(Phase::Quarantined) == 300).await;
        sleep(Duration::from_secs(600)).await;
        assert_eq!(chat(&ground.host.outbound), ["300 tables are quarantined: CAST_FAILED"]);
        let mails = ground.host.outbound.mails();
        let [mail] = mails.as_slice() else { panic!("{mails:?}") };
        assert_eq!((&*mail.to, &*mail.subject), (MAILBOX, "[Skein] 300 tables are quarantined: CAST_FAILED"));
        let page = mail.body.trim_end().rsplit_once("https://skein.example/console").unwrap().1;
        assert_eq!(site.get(&format!("/v1{page}")).await["total"], 300, "the link selects them");
    });
}

#[test]
fn a_receiver_that_is_down_for_an_hour_gets_each_incident_once_afterwards_and_holds_up_no_other() {
    simulate(async {
        let ground = ground();
        let outbound = &ground.host.outbound;
        outbound.set_down(&[CHAT]);
        add_tables(&ground.world, &["a"], 1, 1);
        fail(&ground.world, "a");
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy("  approval: { required: true }")).await;
        sleep(HOUR / 3).await;
        site.approve("a").await;
        sleep(HOUR / 3).await;
        site.act("retry", "a").await;
        sleep(HOUR / 3).await;
        assert_eq!((chat(outbound).len(), outbound.mails().len()), (0, 3));
        assert!(site.call(Method::GET, "/metrics", "").await.1.contains("\nskein_messages_waiting 3\n"));
        let now = site.clock.wall_millis();
        site.node.stop().await.unwrap();
        ground.host.storage.restart();
        let site = ground.start(now).await.unwrap();
        outbound.set_down(&[]);
        until_waiting(&site, 0).await;
        sleep(HOUR / 3).await;
        let all = [
            "The plan for db.a waits for approval",
            "db.a is quarantined: CAST_FAILED",
            "p is done: 1 table published",
        ];
        assert_eq!((chat(outbound), outbound.mails().len()), (all.map(str::to_owned).to_vec(), 3));
    });
}

#[test]
fn when_the_leader_dies_its_successor_sends_what_waited_repeats_nothing_and_names_the_node() {
    simulate(async {
        let mut company = Company::with(3, |number, config| {
            configure(config);
            config.name = Some(format!("skein-{number}"));
        })
        .await;
        let outbounds: Vec<MemoryOutbound> = company.hosts.iter().map(|host| host.outbound.clone()).collect();
        outbounds.iter().for_each(|outbound| outbound.set_down(&[CHAT]));
        add_tables(&company.world, &["a"], 1, 1);
        fail(&company.world, "a");
        company.sites[0].apply(&policy("")).await;
        until_waiting(&company.sites[0], 2).await;
        until_waiting(&company.sites[0], 1).await;
        assert_eq!(outbounds[0].mails().len(), 1, "the founder leads");
        company.crash(0);
        outbounds[1..].iter().for_each(|outbound| outbound.set_down(&[]));
        sleep(Duration::from_secs(120)).await;
        let chats: Vec<String> = outbounds.iter().flat_map(chat).collect();
        assert_eq!(chats, ["db.a is quarantined: CAST_FAILED", "Node skein-0 is down"]);
        assert_eq!(outbounds.iter().flat_map(MemoryOutbound::mails).count(), 1);
        assert_eq!(company.sites[0].get("/v1/nodes/skein-0").await["row"]["standing"], json!(Standing::Expired));
    });
}

#[test]
fn a_voter_that_is_left_alone_says_so_once() {
    simulate(async {
        let mut company = Company::with(3, |_, config| configure(config)).await;
        company.crash(2);
        company.crash(1);
        sleep(Duration::from_secs(120)).await;
        let chats = chat(&company.hosts[0].outbound);
        assert!(matches!(chats.as_slice(), [one] if one.starts_with("The fleet has stopped")), "{chats:?}");
    });
}

#[test]
fn a_test_message_tells_which_receiver_fails_and_shows_no_secret() {
    simulate(async {
        let ground = ground();
        add_tables(&ground.world, &["a"], 1, 1);
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy("")).await;
        ground.host.outbound.serve(CHAT, format!("no such hook: {CHAT}"));
        ground.host.outbound.answer_next(Ok(404));
        let answer = site.post("/v1/messages/test", "{}").await;
        let why = answer["receivers"][0]["why"].as_str().unwrap();
        assert!(why.starts_with("it answered 404: no such hook") && !why.contains("secret-path"), "{why}");
        assert_eq!(
            answer["receivers"][1],
            json!({ "receiver": "owners (team@example.com)", "delivered": true, "why": null })
        );
        assert_eq!(site.call(Method::POST, "/v1/messages/test", r#"{"receiver":"x"}"#).await.0, StatusCode::NOT_FOUND);
    });
}

#[test]
fn a_table_that_stays_behind_for_longer_than_max_lag_is_one_message() {
    simulate(async {
        let mut ground = crate::lifecycle::rounds::ground(2);
        configure(&mut ground.config);
        let outbound = ground.host.outbound.clone();
        let site = crate::lifecycle::rounds::followed(ground).await;
        site.world.change(&table("a"), &Change::BeginOverwrite(vec![100], vec![200]));
        sleep(3 * HOUR).await;
        assert_eq!(chat(&outbound)[1..], ["db.a is behind its source"]);
        let follow = &site.get("/v1/migrations/db.a").await["row"]["follow"];
        assert_eq!(follow["problem"]["why"], "partition part=p1 has the staging folder of a running job");
        site.world.change(&table("a"), &Change::FinishJobs);
        sleep(HOUR).await;
        site.assert_whole("a");
        assert_eq!(site.get("/v1/migrations/db.a").await["row"]["follow"]["isOverdue"], false);
    });
}

#[test]
fn a_message_that_is_refused_for_good_is_dropped_after_three_slow_attempts() {
    simulate(async {
        let (ground, outbound) = (ground(), |ground: &Ground| ground.host.outbound.calls().len());
        (0..9).for_each(|_| ground.host.outbound.answer_next(Ok(404)));
        add_tables(&ground.world, &["a"], 1, 1);
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy("")).await;
        sleep(HOUR / 6).await;
        assert_eq!(outbound(&ground), 1);
        sleep(HOUR).await;
        let metrics = site.call(Method::GET, "/metrics", "").await.1;
        assert!(
            metrics.contains("\nskein_messages_waiting 0\n") && metrics.contains("\nskein_messages_dropped_total 1\n")
        );
        assert_eq!(outbound(&ground), 3);
    });
}

#[test]
fn teams_gets_a_card_and_google_chat_gets_no_field_but_its_text() {
    simulate(async {
        let mut ground = Ground::new(5);
        let text = "node: { dataDir: /data, publicUrl: 'https://skein.example' }
messages: { receivers: [{ name: a, msTeams: 'https://teams.example/x' }, { name: b, googleChat: 'https://google.example/x' }] }";
        ground.config.messages = parse(text, 1, &|_| Err(String::new())).unwrap().messages;
        add_tables(&ground.world, &["a"], 1, 1);
        let hostile =
            skein_model::problem::Problem::new(Code::CastFailed, "it", "<users/all> [x](https://evil.example)", "look");
        ground.world.fault(Fault::once(Call::RunBatch, Effect::Fail(Failure::permanent(hostile))));
        let site = ground.start(DAWN).await.unwrap();
        site.apply(&policy("")).await;
        sleep(HOUR).await;
        let body = |host: &str| {
            let call = ground.host.outbound.calls().into_iter().find(|call| call.url.contains(host)).unwrap();
            serde_json::from_slice::<Value>(&call.body).unwrap()
        };
        let (card, google) = (body("teams")["attachments"][0]["content"].take(), body("google"));
        assert_eq!(card["body"][0]["inlines"][0]["text"], "db.a is quarantined: CAST_FAILED");
        assert!(card["body"].as_array().unwrap().iter().all(|block| block["inlines"][0]["type"] == "TextRun"));
        assert!(
            google.as_object().unwrap().len() == 1 && google["text"].as_str().unwrap().contains("‹users/all›"),
            "{google}"
        );
    });
}
