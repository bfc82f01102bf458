//! The end of a migration in virtual time: schedules, the real quiet time and probation, rights, and the console's forms.

use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::Phase;
use skein_ledger::cutover::CutoverStep;
use skein_testing::scripted::{Call, Change, Effect, Fault, ForeignCommit};
use tokio::time::sleep;

use super::rounds::{followed, ground};
use crate::support::browser::{Browser, HOST, token};
use crate::support::site::{DAWN, Site, policy, simulate, table};

const MINUTE: Duration = Duration::from_secs(60);

async fn cutover(site: &Site) -> Value {
    site.get("/v1/cutovers").await[0].clone()
}

async fn begin(site: &Site) {
    site.post("/v1/cutovers", json!({ "migrations": [site.id("a")] }).to_string()).await;
    sleep(MINUTE).await;
    let path = format!("/v1/cutovers/{}/decision", cutover(site).await["number"]);
    site.post(&path, json!({ "decision": "confirm" }).to_string()).await;
}

#[test]
fn a_scheduled_verification_finds_a_foreign_change_of_a_table_that_is_not_followed() {
    simulate(async {
        let site = ground(2).start(DAWN).await.unwrap();
        site.apply(&policy("  verify: { every: 1h }")).await;
        site.until_committed().await;
        let verified = || site.look("a", |migration| migration.verified().map(|verified| verified.at_millis));
        sleep(59 * MINUTE).await;
        assert_eq!(verified(), None);
        sleep(2 * MINUTE).await;
        let first = verified().unwrap();
        site.world.commit(&table("a"), ForeignCommit::Update);
        sleep(61 * MINUTE).await;
        assert_eq!((site.phase("a"), site.problem("a").as_str()), (Phase::Paused, "DIFFERENCE"));
        assert!(verified() >= Some(first + 3_600_000));
    });
}

#[test]
fn a_rotten_file_is_found_whatever_has_become_of_the_source() {
    for change in [Change::Touch, Change::DropPartition, Change::Vanish] {
        simulate(async {
            let site = followed(ground(2)).await;
            assert!(site.world.rot(&table("a")) && site.world.change(&table("a"), &change));
            site.post("/v1/verify", json!({ "migrations": [site.id("a")] }).to_string()).await;
            site.until_phase("a", Phase::Paused).await;
            assert_eq!(site.problem("a"), "DIFFERENCE", "{change:?}");
        });
    }
}

#[test]
fn the_final_proof_reads_the_files_of_rounds_that_followed_the_verification() {
    simulate(async {
        let site = followed(ground(1)).await;
        site.post("/v1/cutovers", json!({ "migrations": [site.id("a")] }).to_string()).await;
        sleep(MINUTE).await;
        site.world.change(&table("a"), &Change::Replace);
        site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
        sleep(MINUTE).await;
        assert!(cutover(&site).await["step"] == "quiet" && site.world.rot(&table("a")));
        site.until_phase("a", Phase::Paused).await;
        sleep(MINUTE).await;
        assert_eq!(cutover(&site).await["step"], "aborted");
    });
}

#[test]
fn a_write_during_the_quiet_time_is_copied_and_the_quiet_time_begins_again() {
    simulate(async {
        let site = followed(ground(2)).await;
        begin(&site).await;
        sleep(10 * MINUTE).await;
        site.world.grow(&table("a"), &[100]);
        sleep(10 * MINUTE).await;
        let waiting = cutover(&site).await;
        assert_eq!((&waiting["step"], &waiting["problem"]["code"]), (&json!("quiet"), &json!("SOURCE_CHANGED")));
        assert!(waiting["summary"].to_string().contains("writers have been waiting for 20 min"), "{waiting}");
        sleep(10 * MINUTE).await;
        assert_eq!(cutover(&site).await["step"], "done");
        site.assert_whole("a");
    });
}

#[test]
fn no_table_is_handed_over_while_the_final_proof_finds_another_one_behind() {
    simulate(async {
        let site = Site::with_tables(&["a", "b"], 1, 2).await;
        site.apply(&policy("")).await;
        site.until_committed().await;
        site.post("/v1/cutovers", json!({ "migrations": [site.id("a"), site.id("b")] }).to_string()).await;
        sleep(MINUTE).await;
        site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
        site.until("the final proof begins", |state| state.cutovers()[&1].step == CutoverStep::Proof).await;
        site.world.grow(&table("b"), &[100]);
        site.until("it is done", |state| state.cutovers()[&1].step.is_end()).await;
        site.assert_whole("b");
    });
}

#[test]
fn a_late_write_pauses_a_table_that_is_handed_over_and_is_not_copied() {
    simulate(async {
        let site = followed(ground(2)).await;
        begin(&site).await;
        site.until("it is done", |state| state.cutovers()[&1].step.is_end()).await;
        let handed_over = site.world.visible(&table("a"));
        site.world.grow(&table("a"), &[100]);
        let synced = site.post("/v1/sync", json!({ "migrations": [site.id("a")] }).to_string()).await;
        assert_eq!(synced["refused"][0]["problem"]["code"], "WRONG_PHASE", "{synced}");
        sleep(60 * MINUTE).await;
        assert_eq!((site.phase("a"), site.world.visible(&table("a"))), (Phase::Paused, handed_over));
        assert_eq!(site.problem("a"), "LATE_WRITE");
    });
}

#[test]
fn a_late_overwrite_is_never_copied() {
    simulate(async {
        let site = followed(ground(2)).await;
        begin(&site).await;
        site.until("it is done", |state| state.cutovers()[&1].step.is_end()).await;
        let handed_over = site.world.visible(&table("a"));
        site.world.change(&table("a"), &Change::Replace);
        site.post("/v1/late", json!({ "migrations": [site.id("a")] }).to_string()).await;
        sleep(60 * MINUTE).await;
        assert_eq!(site.world.violations(), Vec::<String>::new());
        assert_eq!(site.world.visible(&table("a")), handed_over);
        let status = site.get("/v1/migrations/db.a").await;
        assert_eq!(status["row"]["follow"]["taskProblem"]["code"], "LATE_WRITE", "{status:#}");
    });
}

#[test]
fn after_a_timeout_the_table_is_followed_again() {
    simulate(async {
        let site = followed(ground(2)).await;
        begin(&site).await;
        for value in 100..108 {
            sleep(10 * MINUTE).await;
            site.world.grow(&table("a"), &[value]);
        }
        sleep(2 * MINUTE).await;
        assert_eq!(cutover(&site).await["step"], "aborted");
        site.assert_whole("a");
    });
}

#[test]
fn the_console_rolls_back_a_partition_and_hands_over_with_another_persons_approval() {
    simulate(async {
        let site = ground(2).start(DAWN).await.unwrap();
        site.apply(&policy("  approval: { required: true, notBySubmitter: true }\n  cutover: { probation: 1h }")).await;
        site.until_phase("a", Phase::Approval).await;
        let mut people = Vec::new();
        for (name, roles, team) in [
            ("olga", &["operator", "approver"][..], "team"),
            ("paul", &["approver"], "team"),
            ("otto", &["operator"], "other"),
        ] {
            people.push(Browser::signed_in(&site, &token(&site, name, roles, Some(team)).await).await);
        }
        let [olga, paul, otto] = people.as_slice() else { unreachable!() };
        paul.act("approve", "a").await;
        site.until_committed().await;
        let page = format!("/console/migrations/{}", site.id("a"));
        let send = async |who: &Browser<'_>, path: &str, field: (&str, &str)| {
            who.send(path, &[("csrf", &who.csrf().await), field], Some(HOST)).await
        };

        let mistaken = send(olga, &format!("{page}/rollback"), ("partitions", "part=p9")).await.text;
        assert!(mistaken.contains("has no partition part=p9"), "{mistaken}");
        assert!(mistaken.contains(">part=p9</textarea>"), "the form keeps what was typed: {mistaken}");
        let asked = send(olga, &format!("{page}/rollback"), ("partitions", "part=p0")).await;
        assert_eq!(asked.status, 303, "{}", asked.text);
        sleep(MINUTE).await;
        let rounds = olga.page(&format!("{page}/rounds")).await;
        assert!(rounds.contains("took out part=p0"), "{rounds}");
        assert!(!rounds.contains("sync by"), "{rounds}");
        assert!(!rounds.contains("skein resume"), "the page has a button for that: {rounds}");
        olga.act("resume", "a").await;
        sleep(MINUTE).await;

        olga.act("cutOver", "a").await;
        let decide = async |who: &Browser<'_>, decision| {
            send(who, "/console/cutovers/1", ("decision", decision)).await.status.as_u16()
        };
        assert_eq!(
            [decide(olga, "approve").await, decide(otto, "abort").await, decide(paul, "approve").await],
            [403, 404, 303]
        );
        sleep(MINUTE).await;
        assert_eq!([decide(paul, "confirm").await, decide(olga, "confirm").await], [403, 303]);
        sleep(20 * MINUTE).await;
        assert!(paul.page("/console/cutovers").await.contains("writers waited 15 min"));
        assert!(!otto.page("/console/cutovers").await.contains("Cut-over 1"));
        assert!(paul.page(&format!("{page}/verification")).await.contains("every data file was read"));

        assert!(olga.act("retire", "a").await.text.contains("its probation lasts until"));
        site.world.change(&table("a"), &Change::AddPartition(vec![100]));
        sleep(60 * MINUTE).await;
        assert_eq!(site.problem("a"), "LATE_WRITE");
        olga.act("resume", "a").await;
        sleep(60 * MINUTE).await;
        olga.act("retire", "a").await;
        sleep(MINUTE).await;
        let advice = olga.page(&format!("{page}/retirement")).await;
        assert!(advice.contains("never migrated: 1 file") && !advice.contains("skein-retired"), "{advice}");
        site.world.change(&table("a"), &Change::RemoveFile);
        let advice = olga.page(&format!("{page}/retirement")).await;
        let steps = ["mv '/legacy/db.db/a'", "bring the old data back", "rm -r '/legacy/db.db/.a.skein-retired'"];
        let places = steps.map(|step| advice.find(step));
        assert!(places[0].is_some() && places.is_sorted(), "{advice}");
        assert_eq!(site.get("/v1/reports").await["programme"]["all"]["retired"]["tables"], 1);
    });
}

#[test]
fn a_wave_of_retirements_reads_each_connection_once_however_long_that_takes() {
    simulate(async {
        let names = ["a", "b", "c", "d", "e", "f"];
        let site = Site::with_tables(&names, 1, 2).await;
        site.apply(&policy("  cutover: { probation: 1min }")).await;
        site.until_committed().await;
        let wave = json!({ "migrations": names.map(|name| site.id(name)) }).to_string();
        site.post("/v1/cutovers", wave.clone()).await;
        sleep(MINUTE).await;
        site.post("/v1/cutovers/1/decision", json!({ "decision": "confirm" }).to_string()).await;
        sleep(20 * MINUTE).await;

        let before = site.world.calls(Call::Select);
        site.post("/v1/retire", wave.clone()).await;
        sleep(MINUTE).await;
        let results = site.post("/v1/retire/results", wave.clone()).await;
        for (position, name) in names.iter().enumerate() {
            assert_eq!(results[position]["dataset"], format!("db.{name}"));
            assert!(results[position]["commands"][0].is_string(), "{results:#}");
        }
        assert_eq!(site.world.calls(Call::Select) - before, 2);

        site.world.fault(Fault::once(Call::Select, Effect::Slow(3 * MINUTE)));
        let pending = site.get("/v1/migrations/db.a/retirement").await;
        assert_eq!((&pending["isPending"], &pending["commands"]), (&json!(true), &json!([])));
        sleep(3 * MINUTE).await;
        assert!(site.get("/v1/migrations/db.a/retirement").await["commands"][0].is_string());
        for name in names {
            let advice = site.get(&format!("/v1/migrations/db.{name}/retirement?since={}", pending["since"])).await;
            assert!(advice["retiredAt"].is_u64() && advice["commands"][0].is_string(), "{advice}");
        }
        assert_eq!(site.world.calls(Call::Select) - before, 4);

        site.get("/v1/migrations/db.a/retirement").await;
        assert_eq!(site.world.calls(Call::Select) - before, 6, "a new request must see tables that were created since");

        sleep(10 * MINUTE).await;
        assert_eq!(site.post("/v1/retire/results", wave).await, json!(names.map(|_| Value::Null)));
    });
}

#[test]
fn a_verification_is_not_refused_by_a_round_that_finds_the_same_change() {
    simulate(async {
        let site = followed(ground(2)).await;
        let mut reading = site.world.hold(Call::ReadStaged, None);
        site.world.commit(&table("a"), ForeignCommit::Update);
        reading.entered(1).await;
        site.post("/v1/verify", json!({ "migrations": [site.id("a")] }).to_string()).await;
        site.world.heal();
        reading.release();
        site.until_phase("a", Phase::Paused).await;
        assert!(site.look("a", |migration| migration.verified().is_some()));
    });
}
