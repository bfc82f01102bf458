//! What must hold while a fleet scales, and in the end. The ledger's own invariants are checked by the tape.

use skein_ledger::{Phase, State};
use skein_model::ids::NodeId;
use skein_node::NodeHandle;
use skein_testing::scripted::Call as PlaneCall;

use super::course::Course;
use crate::client::{self, Call, Said};

fn runs_batch(state: &State, node: NodeId) -> bool {
    let mut batches = state.due(Phase::Execution).flat_map(|migration| migration.stages.iter().flatten());
    batches.any(|batch| batch.running.is_some() && batch.runner == Some(node))
}

impl Course {
    /// What must hold at every moment.
    pub(super) fn check(&self, node: &NodeHandle) -> Result<(), String> {
        let (limit, voters) = (self.plan.settings.max_nodes as usize, node.voters());
        let ordered = 1 + self.cloud.lock().instances.iter().filter(|instance| !instance.extra).count();
        let active = node.read(|state| state.active().count());
        if ordered.max(active) > limit {
            return Err(format!(
                "never-above-the-limit: {ordered} machines and {active} nodes, but the limit is {limit}"
            ));
        }
        let left = voters.iter().filter(|voter| !self.gone.contains(voter)).count();
        if !voters.is_empty() && !node.is_changing_voters() && left <= voters.len() / 2 {
            return Err(format!("voters-never-below-quorum: {left} of {} voters are left", voters.len()));
        }
        let situations = node.read(|state| {
            let draining = || state.active().filter(|member| member.draining).map(|member| member.node);
            [
                ("fleet at its limit", active == limit),
                ("busy node drained", draining().any(|node| runs_batch(state, node))),
                ("voter drained", draining().any(|node| voters.contains(&node))),
                ("machine abandoned", !state.pool().target.abandoned.is_empty()),
            ]
        });
        situations.into_iter().filter(|(_, holds)| *holds).for_each(|(situation, _)| self.tape.mark(situation));
        Ok(())
    }

    /// What must hold when an order stops a machine.
    pub(super) fn check_stop(&self, machine: usize) -> Result<(), String> {
        match self.nodes.get(&machine).zip(self.newest()) {
            Some((id, node)) if node.read(|state| runs_batch(state, *id)) => {
                Err(format!("no-drain-loses-a-batch: machine {machine} is stopped while it runs one"))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn check_end(&mut self) -> Result<(), String> {
        let state = self.newest().ok_or("no node runs in the end")?.read(State::clone);
        let (removals, mut batches) = (self.tape.removals(), 0);
        for migration in state.in_phase(Phase::Committed) {
            let dataset = &migration.dataset;
            batches += u64::from(migration.batch_counts().1);
            let mut by_removals = migration.history.iter().filter(|item| removals.contains(&item.index));
            if let Some(item) =
                by_removals.find(|item| matches!(item.phase, Phase::Execution | Phase::Validation | Phase::Commit))
            {
                return Err(format!("no-drain-loses-a-batch: {dataset}, at entry {}: {}", item.index, item.what));
            }
            if self.world.visible(&migration.target) != Some(self.world.source(dataset)) {
                return Err(format!("world: {dataset} is committed, and its target differs from it"));
            }
            self.check_report(&dataset.to_string())?;
        }
        let begun = self.world.calls(PlaneCall::RunBatch);
        if self.failed_at.is_none() && begun != batches {
            return Err(format!(
                "no-drain-loses-a-batch: {batches} batches were begun {begun} times, and no machine failed"
            ));
        }
        Ok(())
    }

    /// A report needs every document of its migration, whichever machine wrote it.
    fn check_report(&mut self, dataset: &str) -> Result<(), String> {
        let call = Call::get(format!("/v1/migrations/{dataset}/report"));
        let asked = client::call(&self.fleet.machines[0], call).ok_or("the fixed node does not run")?;
        loop {
            self.fleet.pass();
            match asked.take() {
                Some(Said::Done(_)) => return Ok(()),
                Some(said) => return Err(format!("no-document-is-lost: the report of {dataset}: {said:?}")),
                None => {}
            }
        }
    }
}
