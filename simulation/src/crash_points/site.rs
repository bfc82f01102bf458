//! One start of the node of a trial, and the client that uses it.
//!
//! In: a machine, a world, a wire. Out: how the start ended. Holds: [`Site`]. Not here: starting again (`trial`).

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use axum::body::{Body, to_bytes};
use axum::http::{Method, Request};
use serde_json::{Value, json};
use skein_ledger::access::tables::{ConnectionRules, CutoverRights};
use skein_ledger::{Migration, Phase};
use skein_node::{Node, NodeHandle};
use skein_node_cluster::env::Env;
use skein_node_config::Config;
use skein_testing::memory::{MemoryHost, MemoryStorage};
use skein_testing::scripted::{Call, Faulty, Hold, LEGACY, ScriptedPlane, VirtualClock, World, connections};
use tokio::time::{sleep, timeout};
use tower::ServiceExt;

use super::revert::Writes;
use super::scenario::{Next, Scenario};
use super::trial;
use super::trip::Trip;

/// A client looks this often.
const LOOK: Duration = Duration::from_millis(20);
/// It waits for an answer this long: longer than the slowest call of the data plane.
const PATIENCE: Duration = Duration::from_secs(10);
/// A start that takes longer hangs; virtual time.
const LONG: Duration = Duration::from_secs(3600);
/// A tombstone stands for this long: longer than a late change of the catalog takes.
pub(super) const TOMBSTONE: Duration = Duration::from_secs(120);
/// No answer of the API is longer.
const MOST_ANSWER_BYTES: usize = 1 << 20;

/// Its plan may run, but no batch starts, because it comes after a policy that nobody applies.
const MASKING_POLICY: &str = "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: { name: masking, owner: other }\nspec:\n  \
    source: { connection: legacy, include: [db.t] }\n  target: { connection: lake, name: masked.t }\n  \
    approval: { required: false }\n  schema: { mask: [{ column: plays, with: redact }] }\n  run: { after: [absent] }\n";

/// What becomes of one start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ended {
    /// The scenario is over.
    Done(Phase),
    /// The machine lost its power.
    Crashed,
}

/// What a trial's client does, and what it was told so far.
pub(super) struct Client<'a> {
    pub(super) scenario: Scenario,
    pub(super) policy: &'a str,
    pub(super) world: &'a World,
    pub(super) trip: &'a Trip,
    /// What goes wrong from the moment on at which the wire is armed.
    pub(super) storm: &'a dyn Fn(&World),
    /// Whether the weather has turned.
    pub(super) stormy: bool,
    /// Registrations wait here until a request to cancel is on its way.
    pub(super) hold: Option<Hold>,
    /// The action was acknowledged.
    pub(super) acknowledged: bool,
    pub(super) writes: &'a mut Writes,
}

/// A running node.
pub(super) struct Site {
    pub(super) node: NodeHandle,
    token: String,
    storage: MemoryStorage,
}

/// Starts the node at this wall time, and lets the client go on; how it ended, and the wall time then.
pub(super) async fn live(host: &MemoryHost, wall: u64, client: &mut Client<'_>) -> Result<(Ended, u64)> {
    // The trial's faults are in the world, so the wrapper has none of its own and never uses its seed.
    let plane = Faulty::new(ScriptedPlane::at(client.world.clone(), 0), 0).watched_by(Arc::new(client.trip.clone()));
    let env = Env { clock: Arc::new(VirtualClock::starting_at(wall)), ..host.env(Arc::new(plane)) };
    let clock = env.clock.clone();
    let mut config = Config {
        connections: connections(),
        tombstone_millis: u64::try_from(TOMBSTONE.as_millis()).expect("two minutes"),
        ..Config::for_tests()
    };
    let cutover = Some(CutoverRights { rename: client.scenario.reverts(), ..CutoverRights::default() });
    config.connection_rules.insert(LEGACY.into(), ConnectionRules { cutover, ..ConnectionRules::default() });
    let ended = match Node::start(config, env.clone()).await {
        Err(_) if host.storage.is_crashed() => Ended::Crashed,
        Err(error) => return Err(error.into()),
        Ok(node) => {
            let Some(token) = env.files.read(node.token_file()).ok().flatten() else {
                return Ok((Ended::Crashed, clock.wall_millis()));
            };
            let token = String::from_utf8(token)?.trim().to_owned();
            let site = Site { node, token, storage: host.storage.clone() };
            timeout(LONG, site.serve(client)).await.map_err(|_| site.hangs())??
        }
    };
    Ok((ended, clock.wall_millis()))
}

impl Site {
    async fn serve(&self, client: &mut Client<'_>) -> Result<Ended> {
        loop {
            if self.storage.is_crashed() {
                return Ok(Ended::Crashed);
            }
            if client.trip.is_armed() && !client.stormy {
                client.stormy = true;
                (client.storm)(client.world);
            }
            if client.scenario.reverts() {
                if self.revert(client).await? {
                    return Ok(Ended::Done(Phase::Committed));
                }
                sleep(LOOK).await;
                continue;
            }
            if client.scenario == Scenario::Protect && self.protect(client).await? {
                sleep(LOOK).await;
                continue;
            }
            let (next, phase) = self.node.read(|state| {
                let migration = state.migrations_of_policy(&"p".into()).last();
                let rests = Phase::ALL.into_iter().all(|phase| state.due(phase).next().is_none());
                (client.scenario.next(migration, rests), migration.map(|one| one.phase))
            });
            match (next, phase) {
                (Next::End, Some(phase)) => return Ok(Ended::Done(phase)),
                (Next::Submit, _) => {
                    let _ = self.post("/v1/policies", client.policy.to_owned()).await?;
                }
                (Next::Act { action, arms }, _) => self.act(client, action, arms).await?,
                (Next::Accept, _) => self.accept(client).await?,
                (Next::Mask, _) => self.mask(client).await?,
                _ => {}
            }
            sleep(LOOK).await;
        }
    }

    async fn act(&self, client: &mut Client<'_>, action: &'static str, arms: bool) -> Result<()> {
        if let Some(hold) = &mut client.hold {
            hold.entered(1).await;
        }
        if arms && client.trip.arm() {
            client.world.heal();
            client.stormy = true;
            (client.storm)(client.world);
        }
        let id = self.node.read(|state| state.migrations().keys().next().copied()).context("no migration")?;
        let body = json!({ "action": action, "migrations": [id], "reason": "a trial" });
        let answer = self.post("/v1/actions", body.to_string()).await?;
        client.acknowledged |= arms && answer.is_some_and(|answer| answer["done"] == json!(1));
        if let Some(hold) = client.hold.take() {
            hold.release();
        }
        Ok(())
    }

    async fn mask(&self, client: &mut Client<'_>) -> Result<()> {
        let recipe = trial::masked_recipe();
        if client.trip.arm() {
            let table = trial::table();
            client.world.expect_from_now(&table, &table, recipe.clone());
        }
        self.post("/v1/policies", trial::policy(&recipe)).await.map(drop)
    }

    async fn accept(&self, client: &mut Client<'_>) -> Result<()> {
        let target = self.node.read(|state| state.migrations().values().next().map(|one| one.target.clone()));
        ensure!(client.world.read(&target.context("no migration")?).is_none(), "it is visible before the answer");
        // The answer may be recorded although the machine loses its power before it responds.
        client.acknowledged = true;
        self.post("/v1/policies/p/accept", json!({ "answer": "shortenedValues" }).to_string()).await.map(drop)
    }

    /// Lets another team mask the source and cancel its migration, and then approve the trial's plan. Returns false while the
    /// scenario's usual steps go on.
    async fn protect(&self, client: &mut Client<'_>) -> Result<bool> {
        client.trip.arm();
        let of = |policy: &str| self.node.read(|state| state.migrations_of_policy(&policy.into()).next().cloned());
        let (path, body) = match (of("masking"), of("p")) {
            (None, _) => ("/v1/policies", MASKING_POLICY.to_owned()),
            (Some(masking), _) if masking.phase == Phase::Ready => {
                ("/v1/actions", json!({ "action": "cancel", "migrations": [masking.id] }).to_string())
            }
            (_, Some(clear)) if clear.phase == Phase::Approval => {
                ensure!(client.world.calls(Call::RunBatch) == 0, "a batch has run before the approval");
                client.acknowledged = true;
                let item = json!({ "migration": clear.id, "plan": clear.plan_hash() });
                ("/v1/decisions", json!({ "approve": true, "items": [item] }).to_string())
            }
            (Some(masking), _) => return Ok(masking.phase != Phase::Cancelled),
        };
        self.post(path, body).await.map(|_| true)
    }

    pub(super) async fn post(&self, path: &str, body: String) -> Result<Option<Value>> {
        self.call(Method::POST, path, body).await
    }

    pub(super) async fn get(&self, path: &str) -> Result<Option<Value>> {
        self.call(Method::GET, path, String::new()).await
    }

    /// Makes a call; nothing when there is no answer, as from a machine without power.
    async fn call(&self, method: Method, path: &str, body: String) -> Result<Option<Value>> {
        let request =
            Request::builder().method(method).uri(path).header("authorization", format!("Bearer {}", self.token));
        let request = request.body(Body::from(body))?;
        let ask = async {
            let Ok(response) = self.node.router().oneshot(request).await;
            let status = response.status();
            let bytes = to_bytes(response.into_body(), MOST_ANSWER_BYTES).await.unwrap_or_default();
            (status, bytes)
        };
        let dark = async {
            while !self.storage.is_crashed() {
                sleep(LOOK).await;
            }
        };
        let answered = tokio::select! {
            biased;
            answered = timeout(PATIENCE, ask) => answered.ok(),
            () = dark => None,
        };
        let Some((status, bytes)) = answered else { return Ok(None) };
        let text = String::from_utf8_lossy(&bytes);
        if status.is_client_error() {
            return Err(anyhow!("{path} is refused: {status} {text}"));
        }
        Ok(if status.is_success() { Some(serde_json::from_str(&text)?) } else { None })
    }

    fn hangs(&self) -> anyhow::Error {
        let state = self.node.read(|state| {
            let told = |one: &Migration| format!("{} {:?} {:?}", one.phase, one.problem, one.history.last());
            state.migrations().values().map(told).collect::<Vec<_>>()
        });
        anyhow!("it hangs: {state:?}")
    }
}

/// Lets registrations wait, where the scenario wants one to be under way.
pub(super) fn hold(scenario: Scenario, world: &World) -> Option<Hold> {
    (scenario == Scenario::Cancel).then(|| world.hold(Call::Register, None))
}
