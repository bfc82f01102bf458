//! How many nodes the runnable work needs at this moment, and why.

use std::collections::{BTreeMap, BTreeSet};

use skein_ledger::State;
use skein_model::ids::ConnectionName;
use skein_model::shown;

use super::Settings;
use super::work::{PolicyWork, Work, measure};

/// Sums of fractions must not ask for a node because of a rounding error.
const ROUNDING: f64 = 1e-6;

/// What the work needs, without hysteresis.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Demand {
    /// Nodes, fixed ones included.
    pub nodes: u32,
    /// Those of them that the pool must supply.
    pub machines: u32,
    /// Estimated seconds of one slot that could run now.
    pub runnable_seconds: u64,
    /// Estimated seconds that wait for a person, another policy or a retry.
    pub blocked_seconds: u64,
    /// The number of nodes and its reasons. It names no policy and no table, because every caller may read it.
    pub reason: String,
}

/// The demand at the time `now`, in milliseconds since 1970.
#[must_use]
pub fn demand(state: &State, settings: &Settings, now: u64) -> Demand {
    let work = measure(state, now);
    let (slots, limits) = needed_slots(state, settings, &work, now);
    let fixed_slots: u32 = state.active().filter(|one| !one.pooled && one.takes_work()).map(|one| one.seat.slots).sum();
    let each = f64::from(machine_slots(state, settings));
    let needed = ((slots - ROUNDING - f64::from(fixed_slots)) / each).ceil().max(0.0) as u32;
    let fixed = state.fixed_size();
    let machines = needed.max(settings.min_nodes.saturating_sub(fixed)).min(settings.machine_limit(state));
    let nodes = fixed + machines;

    let (runnable_seconds, blocked_seconds) = (work.runnable_seconds.ceil() as u64, work.blocked_seconds.ceil() as u64);
    let mut reasons = vec![match runnable_seconds {
        0 => "no work can run".to_owned(),
        seconds => format!(
            "{} of work, {} wished",
            shown::seconds(seconds),
            shown::seconds(settings.finish_within_millis / 1000)
        ),
    }];
    reasons.extend(limits);
    if machines > needed {
        reasons.push(format!("minNodes is {}", settings.min_nodes));
    } else if machines < needed && settings.node_limit() < settings.max_nodes {
        reasons.push(format!("maxCostPerHour allows {}", settings.node_limit()));
    } else if machines < needed {
        reasons.push(format!("maxNodes is {}", settings.max_nodes));
    }
    if let Some(cost) = settings.node_hour_cost.filter(|_| runnable_seconds > 0) {
        reasons
            .push(format!("the work costs about {:.2}", work.runnable_seconds / each / 3600.0 * cost as f64 / 1000.0));
    }
    let reason = format!("{nodes} {}: {}", if nodes == 1 { "node" } else { "nodes" }, reasons.join(", "));
    Demand { nodes, machines, runnable_seconds, blocked_seconds, reason }
}

/// Slots that the work needs and can use, and the limits that keep that number down.
fn needed_slots(state: &State, settings: &Settings, work: &Work<'_>, now: u64) -> (f64, BTreeSet<String>) {
    // A machine is not worth starting for less work than this, and nothing ends sooner than its longest batch.
    let shortest_seconds = (settings.startup_millis as f64 / 500.0).max(work.longest_batch_seconds);
    let mut used: BTreeMap<&ConnectionName, f64> = BTreeMap::new();
    let (mut total, mut limits) = (0.0, BTreeSet::new());
    for (name, work) in &work.policies {
        let Some(policy) = state.policies().get(*name).map(|record| &record.policy) else { continue };
        let mut caps = vec![
            (f64::from(work.pieces), "some work has too few batches for more".to_owned()),
            (f64::from(policy.max_parallel), "a policy's maxParallel allows no more".to_owned()),
        ];
        let connections = BTreeSet::from([&policy.source_connection, &policy.target_connection]);
        for connection in &connections {
            if let Some(most) = settings.connections.get(*connection) {
                let left = f64::from(*most) - used.get(*connection).copied().unwrap_or_default();
                let most = shown::counted_as(u64::from(*most), "batch", "batches");
                caps.push((left.max(0.0), format!("{connection} allows {most}")));
            }
        }
        let mut slots = slots_in_time(work, settings, shortest_seconds, now);
        if let Some((cap, why)) = caps.into_iter().filter(|(cap, _)| *cap < slots).min_by(|a, b| a.0.total_cmp(&b.0)) {
            slots = cap;
            limits.insert(why);
        }
        connections.into_iter().for_each(|connection| *used.entry(connection).or_default() += slots);
        total += slots;
    }
    (total, limits)
}

/// The fewest slots with which every migration of a policy meets its deadline, if new machines only help once they are up.
fn slots_in_time(work: &PolicyWork, settings: &Settings, shortest_seconds: f64, now: u64) -> f64 {
    let (mut due, mut slots) = (0.0, 0.0_f64);
    for (since, seconds) in &work.seconds_since {
        due += seconds;
        let left = since.saturating_add(settings.finish_within_millis).saturating_sub(now + settings.startup_millis);
        slots = slots.max(due / (left as f64 / 1000.0).max(shortest_seconds));
    }
    slots
}

/// Slots of the newest node of the pool.
fn machine_slots(state: &State, settings: &Settings) -> u32 {
    let known = state.members().values().filter(|member| member.pooled && member.seat.slots > 0);
    known.max_by_key(|member| member.admitted_at).map_or(settings.slots, |member| member.seat.slots).max(1)
}
