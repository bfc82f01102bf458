//! How busy the nodes were, in rings of fixed size.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use parking_lot::Mutex;
use skein_decisions::fleet::load::PeerLoad;
use skein_model::ids::NodeId;
use skein_protocol::api::{FleetHistory, HistorySpan, NodeUsage, Usage};

/// Loads are looked at this often: gossip brings a new one about twice as often.
pub(crate) const LOOK: Duration = Duration::from_secs(1);

/// Slots of a node, added up over some looks.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
struct Sum {
    looks: u32,
    busy: u32,
    slots: u32,
}

/// One step, as it was.
#[derive(Debug, Clone, PartialEq)]
struct Interval {
    /// Its number since the node started.
    number: u64,
    nodes: Vec<(NodeId, Sum)>,
}

#[derive(Debug)]
struct Ring {
    span: HistorySpan,
    past: VecDeque<Interval>,
    /// The step that goes on.
    now: (u64, BTreeMap<NodeId, Sum>),
}

/// What is remembered.
#[derive(Debug)]
pub(crate) struct History(Mutex<(Option<Duration>, Vec<Ring>)>);

impl Default for History {
    fn default() -> Self {
        let ring = |span| Ring { span, past: VecDeque::new(), now: (0, BTreeMap::new()) };
        Self(Mutex::new((None, HistorySpan::ALL.map(ring).into())))
    }
}

impl History {
    /// Whether it is time to look again.
    pub(crate) fn is_due(&self, now: Duration) -> bool {
        let inner = self.0.lock();
        inner.0.is_none_or(|last| now.saturating_sub(last) >= LOOK)
    }

    /// Notes what is heard at a monotonic time.
    pub(crate) fn note(&self, now: Duration, loads: &[PeerLoad]) {
        let mut inner = self.0.lock();
        inner.0 = Some(now);
        inner.1.iter_mut().for_each(|ring| ring.note(now, loads));
    }

    /// How busy the fleet was, as the API says it.
    pub(crate) fn summary(&self, answered_by: NodeId, span: HistorySpan, now: (Duration, u64)) -> FleetHistory {
        let (at, steps) = self.past(span, now);
        let mut nodes: BTreeMap<NodeId, Usage> = BTreeMap::new();
        let mut fleet = Usage::default();
        let nothing = || Usage { busy: vec![None; at.len()], slots: vec![None; at.len()] };
        for (place, step) in steps.iter().enumerate() {
            let mut all: Option<(f64, f64)> = None;
            for (node, sum) in &step.nodes {
                let looks = f64::from(sum.looks.max(1));
                let (busy, slots) = (f64::from(sum.busy) / looks, f64::from(sum.slots) / looks);
                let usage = nodes.entry(*node).or_insert_with(nothing);
                (usage.busy[place], usage.slots[place]) = (Some(busy), Some(slots));
                let (all_busy, all_slots) = all.unwrap_or_default();
                all = Some((all_busy + busy, all_slots + slots));
            }
            fleet.busy.push(all.map(|all| all.0));
            fleet.slots.push(all.map(|all| all.1));
        }
        let nodes = nodes.into_iter().map(|(node, usage)| NodeUsage { node, usage }).collect();
        FleetHistory { answered_by, span, step_seconds: span.steps().0, at, fleet, nodes }
    }

    /// The past; `now` is the same moment by the monotonic and by the wall clock (milliseconds since 1970).
    fn past(&self, span: HistorySpan, now: (Duration, u64)) -> (Vec<u64>, Vec<Interval>) {
        let inner = self.0.lock();
        let Some(ring) = inner.1.iter().find(|ring| ring.span == span) else { return Default::default() };
        let (seconds, most) = span.steps();
        let present = now.0.as_secs() / seconds;
        // The step that goes on is not told: half a step is not comparable.
        let open = Interval { number: ring.now.0, nodes: ring.now.1.iter().map(|(node, sum)| (*node, *sum)).collect() };
        let closed = ring.past.iter().chain(Some(&open)).filter(|step| step.number < present && !step.nodes.is_empty());
        let known: BTreeMap<u64, &Interval> = closed.map(|step| (step.number, step)).collect();
        let oldest = present.saturating_sub(most as u64);
        let first = known.keys().next().map_or(present, |first| oldest.max(*first));
        let of = |number: u64| {
            known.get(&number).map_or(Interval { number, nodes: Vec::new() }, |step| Interval::clone(step))
        };
        let began = now.1.saturating_sub(u64::try_from(now.0.as_millis()).unwrap_or(u64::MAX));
        let steps: Vec<Interval> = (first..present).map(of).collect();
        (steps.iter().map(|step| began + step.number * seconds * 1000).collect(), steps)
    }
}

impl Ring {
    fn note(&mut self, now: Duration, loads: &[PeerLoad]) {
        let (seconds, most) = self.span.steps();
        let number = now.as_secs() / seconds;
        if number != self.now.0 {
            let (number, nodes) = std::mem::replace(&mut self.now, (number, BTreeMap::new()));
            if !nodes.is_empty() {
                self.past.push_back(Interval { number, nodes: nodes.into_iter().collect() });
            }
            while self.past.len() > most {
                self.past.pop_front();
            }
        }
        for load in loads {
            let sum = self.now.1.entry(load.node).or_default();
            sum.looks += 1;
            sum.busy = sum.busy.saturating_add(load.slots.saturating_sub(load.free));
            sum.slots = sum.slots.saturating_add(load.slots);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(node: u64, free: u32) -> PeerLoad {
        PeerLoad { node: NodeId(node), slots: 4, free, ..PeerLoad::default() }
    }

    #[test]
    fn a_step_is_the_average_of_what_was_heard_in_it() {
        let history = History::default();
        for (second, free) in [(0, 4), (1, 2), (4, 0), (5, 1), (12, 0)] {
            history.note(Duration::from_secs(second), &[load(1, free)]);
        }
        let (at, steps) = history.past(HistorySpan::Minutes, (Duration::from_secs(15), 1_000_000));
        assert_eq!(at, [985_000, 990_000, 995_000]);
        assert_eq!(steps[0].nodes, [(NodeId(1), Sum { looks: 3, busy: 6, slots: 12 })]);
        assert_eq!(steps[1].nodes, [(NodeId(1), Sum { looks: 1, busy: 3, slots: 4 })]);
        assert_eq!(steps[2].nodes, [(NodeId(1), Sum { looks: 1, busy: 4, slots: 4 })]);
        let (_, steps) = history.past(HistorySpan::Minutes, (Duration::from_secs(14), 1_000_000));
        assert_eq!(steps.len(), 2, "the third goes on");
    }

    #[test]
    fn the_past_has_a_bound_and_silence_is_a_gap() {
        let history = History::default();
        for second in 0..10_000 {
            history.note(Duration::from_secs(second), &[load(1, 0), load(2, 4)]);
        }
        let (at, steps) = history.past(HistorySpan::Minutes, (Duration::from_secs(10_030), 20_000_000));
        assert_eq!((at.len(), steps.len()), (180, 180));
        assert!(steps[..173].iter().all(|step| step.nodes.len() == 2), "{steps:?}");
        assert!(steps[175..].iter().all(|step| step.nodes.is_empty()));
        let kept: usize = history.0.lock().1.iter().map(|ring| ring.past.len()).sum();
        assert!(kept <= 180 + 240 + 432, "{kept}");
    }
}
