//! A node whose policy `p` names two repositories on a forge in memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde_json::{Value, json};
use skein_ledger::cutover::CutoverStep;
use skein_node_cluster::env::Env;
use skein_testing::forge::{self, Event, Job, MemoryForge};
use skein_testing::scripted::{LEGACY, Recipe, VirtualClock};
use tokio::time::{Instant, sleep};

use super::company::SkippingClock;
use super::site::{DAWN, Ground, Site, policy, table};

/// Its job `load.sql` writes `db.a` and `db.b`.
pub(crate) const ETL: &str = "data/etl";
/// Its job `daily.sql` writes `db.c`.
pub(crate) const REPORTS: &str = "data/reports";
/// The time between two polls of a repository.
pub(crate) const POLL: Duration = Duration::from_secs(10);
/// Rules of a cut-over in which Skein does everything, daily from 02:00 to 03:00.
pub(crate) const UNATTENDED: &str = "stop: command, merge: true, slot: { at: \"02:00\", length: 1h }";
const HOUR_MILLIS: u64 = 3_600_000;
/// A condition that does not hold within this virtual time never will.
const PATIENCE: Duration = Duration::from_secs(20 * 60);

pub(crate) struct Shop {
    pub(crate) site: Site,
    pub(crate) forge: MemoryForge,
    skipped_millis: Arc<AtomicU64>,
}

/// The policy over these repositories, with further keys of `spec.cutover`.
pub(crate) fn policy_with(repositories: &[&str], cutover: &str) -> String {
    let include = json!(Vec::from_iter(repositories.iter().map(|name| json!({ "name": name }))));
    policy(&format!(
        "  follow: {{ every: 1h, maxLag: 96h }}\n  cutover: {{ quiet: 30s, {cutover} }}\n  \
         repositories: {{ connection: git, every: {}s, include: {include} }}",
        POLL.as_secs()
    ))
}

impl Shop {
    /// The node, the tables and the repositories, before any policy.
    pub(crate) async fn new() -> Self {
        let mut ground = Ground::new(3);
        ground.config.connections.insert("git".into(), forge::connection());
        ground.config.connection_rules.insert("git".into(), forge::access());
        ground.config.connection_rules.insert(LEGACY.into(), forge::scheduled_writers());
        for name in ["a", "b", "c"] {
            ground.world.add_partitioned(&table(name), &[vec![1], vec![2]], 2);
            ground.world.expect(&table(name), &table(name), Recipe::default());
        }
        let forge = MemoryForge::default();
        forge.commit(ETL, &[Job::writing("load.sql", &[table("a"), table("b")])]);
        forge.commit(REPORTS, &[Job::writing("daily.sql", &[table("c")])]);
        let skipped_millis = Arc::<AtomicU64>::default();
        let clock = SkippingClock { running: VirtualClock::starting_at(DAWN), skipped_millis: skipped_millis.clone() };
        let env = forge.attach(Env { clock: Arc::new(clock), ..ground.env(DAWN) });
        Self { site: ground.start_in(env).await.unwrap(), forge, skipped_millis }
    }

    /// The same, once the tables are published and both pull requests are recorded.
    pub(crate) async fn start(cutover: &str) -> Self {
        let shop = Self::new().await;
        shop.apply(cutover).await;
        shop
    }

    /// Applies the policy, and waits until the tables are published and both pull requests are recorded.
    pub(crate) async fn apply(&self, cutover: &str) {
        self.site.apply(&policy_with(&[ETL, REPORTS], cutover)).await;
        self.site.until_committed().await;
        self.until_read().await;
    }

    /// Waits until the ledger has the present head of both pull requests, and their scans are current.
    pub(crate) async fn until_read(&self) {
        self.until("both pull requests are recorded", async || {
            let recorded = self.site.node.read(|state| state.reviewed_commits(&"p".into()));
            let is_recorded = |name: &&str| {
                let head = self.forge.pulls(name).pop().map(|pull| pull.head);
                recorded.get(*name).is_some_and(|one| Some(&one.commit) == head.as_ref())
            };
            let views = self.repositories().await;
            [ETL, REPORTS].iter().all(is_recorded) && views.iter().all(|view| view["isCurrent"] == true)
        })
        .await;
    }

    /// Waits for a condition that may depend on the forge or the time, which no entry announces.
    pub(crate) async fn until(&self, what: &str, holds: impl AsyncFn() -> bool) {
        let deadline = Instant::now() + PATIENCE;
        while !holds().await {
            if Instant::now() > deadline {
                let cutovers = self.site.node.read(|state| format!("{:?}", state.cutovers()));
                let repositories = self.repositories().await;
                panic!("never {what}: {cutovers}\n{repositories:?}\n{}", self.inbox().await);
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    pub(crate) async fn repositories(&self) -> Vec<Value> {
        serde_json::from_value(self.site.get("/v1/policies/p/repositories").await).unwrap()
    }

    pub(crate) async fn inbox(&self) -> String {
        self.site.get("/v1/inbox").await.to_string()
    }

    /// The step of a cut-over, if it exists.
    pub(crate) fn step(&self, number: u64) -> Option<CutoverStep> {
        self.site.node.read(|state| state.cutovers().get(&number).map(|cutover| cutover.step))
    }

    pub(crate) async fn reach(&self, number: u64, step: CutoverStep) {
        self.until(step.name(), async || self.step(number) == Some(step)).await;
    }

    pub(crate) async fn cutover(&self, number: u64) -> Value {
        self.site.get(&format!("/v1/cutovers/{number}")).await
    }

    /// Waits until a cut-over asks for an approval, and gives it for the commits that it shows.
    pub(crate) async fn approve(&self, number: u64) {
        self.reach(number, CutoverStep::Approval).await;
        self.until("it asks for an approval", async || self.cutover(number).await["waitsFor"] == "approve").await;
        let seen = self.cutover(number).await;
        for pull in seen["pullRequests"].as_array().unwrap() {
            self.forge.note(Event::Approved { commit: pull["commit"].as_str().unwrap().to_owned() });
        }
        self.site.post(&format!("/v1/cutovers/{number}/decision"), decision("approve", &seen)).await;
    }

    /// Moves the wall clock on to the next time that it shows this hour.
    pub(crate) fn skip_to(&self, hour: u64) {
        let day = 24 * HOUR_MILLIS;
        let ahead = (hour * HOUR_MILLIS + day - self.site.clock.wall_millis() % day) % day;
        self.skipped_millis.fetch_add(ahead, Ordering::Relaxed);
    }
}

/// A decision that vouches for the scans of a cut-over's view.
pub(crate) fn decision(decision: &str, seen: &Value) -> String {
    let confirmed = Vec::from_iter(seen["scans"].as_array().unwrap().iter().map(|scan| &scan["id"]));
    json!({ "decision": decision, "commits": { "confirmed": confirmed } }).to_string()
}
