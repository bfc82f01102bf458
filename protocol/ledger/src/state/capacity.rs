//! Refuses more tables than nodes of earlier releases can keep. Their snapshot is one frame, and they stop when it overflows.

use skein_model::problem::{Code, Problem};
use skein_model::shown;
use skein_wire::Format;

use super::State;
use crate::entry::Entry;
use crate::fold::Fold;

/// Their frame has 256 MiB, and a followed table grows to a little over 4 KiB. Other tables count half.
const MOST_FOLLOWED_TABLES: usize = 55_000;

impl State {
    /// Whether every node of the fleet has room for the migrations that `entry` would add. The proposer asks, because the fold
    /// must answer as it does on the earlier nodes.
    ///
    /// # Errors
    /// When some node has not.
    pub fn has_room_for(&self, entry: &Entry) -> Result<(), Problem> {
        if self.format() >= Format::PAGES {
            return Ok(());
        }
        let (name, follows, added) = match entry {
            Entry::PolicyApplied { policy, .. } => (
                &policy.name,
                policy.follows,
                policy.migrations(|_| true).len().saturating_sub(self.kept_by(policy).len()),
            ),
            Entry::TablesFound { policy, datasets, .. } => (policy, true, datasets.len()),
            _ => return Ok(()),
        };
        let weight = |tables: usize, follows: bool| if follows { tables } else { tables.div_ceil(2) };
        let present: usize = self.policies.values().map(|one| weight(one.migrations.len(), one.policy.follows)).sum();
        if added == 0 || present + weight(added, follows) <= MOST_FOLLOWED_TABLES {
            return Ok(());
        }
        let why = format!(
            "the fleet would have {} migrations, and nodes of earlier versions have room for {} followed tables, or twice as many others",
            shown::number((self.migrations.len() + added) as u64),
            shown::number(MOST_FOLLOWED_TABLES as u64),
        );
        let next =
            "upgrade or remove the nodes of earlier versions, which `skein fleet show` names, or select fewer tables";
        Err(Problem::new(Code::RequestInvalid, format!("policy {name}"), why, next))
    }
}

#[cfg(test)]
mod tests {
    use skein_model::ids::TableName;

    use super::*;
    use crate::entry::AppliedPolicy;
    use crate::scenario::{NODE, Scenario};

    #[test]
    fn only_a_fleet_with_earlier_nodes_limits_its_tables() {
        let mut scenario = Scenario::default();
        scenario.policy("p", &["a"], |_| ());
        let mut state = scenario.state;
        let first = state.policies[&"p".into()].policy.clone();
        let applied = |tables: usize, follows: bool| {
            let datasets = vec![(TableName::new("d", "t"), TableName::new("q", "t")); tables];
            let policy = AppliedPolicy { name: "q".into(), datasets, follows, ..first.clone() };
            Entry::PolicyApplied { policy, owner: NODE, key: None, reason: String::new(), accepts: None }
        };
        state.raised_to = Some(Format(8));
        assert_eq!(state.has_room_for(&applied(54_999, true)), Ok(()));
        assert_eq!(state.has_room_for(&applied(55_000, false)), Ok(()));
        assert_eq!(state.has_room_for(&applied(55_000, true)).unwrap_err().code, Code::RequestInvalid);
        state.raised_to = Some(Format::PAGES);
        assert_eq!(state.has_room_for(&applied(55_000, true)), Ok(()));
    }
}
