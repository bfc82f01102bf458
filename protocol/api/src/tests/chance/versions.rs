//! Random logs in which versions of a policy wait and are decided.

use skein_ledger::policies::versions::VersionEffect;

use super::*;

/// A version of one followed policy, a decision on it, or an entry about one of its present tables.
fn of_versions(chance: &mut Random, state: &State) -> Entry {
    let reason = "chance".to_owned();
    let Some(record) = state.policies().values().next().filter(|_| !chance.one_in(50)) else {
        let document = format!(
            "{{ apiVersion: skein/v1, kind: MigrationPolicy, metadata: {{ name: p, owner: team }}, spec: {{ \
             source: {{ connection: legacy, include: ['d.*'] }}, target: {{ connection: lake }}, filter: 'id > {}', \
             approval: {{ required: {} }}, follow: {{ maxDropPercent: {} }}, run: {{ priority: {} }} }} }}",
            chance.below(2),
            !chance.one_in(8),
            chance.pick(&[10, 20]),
            chance.pick(&[10, 20]),
        );
        let tables = ["a", "b", "c"].map(|name| (TableName::new("d", name), TableName::new("d", name)));
        let policy = AppliedPolicy::of(&skein_policy::parse(&format!("---\n{document}")).unwrap(), 1, tables.to_vec());
        return Entry::PolicyApplied {
            policy: policy.unwrap(),
            owner: NodeId(1),
            key: None,
            reason,
            accepts: None,
            base: None,
        };
    };
    let tables: Vec<&Migration> = state.migrations().values().filter(|one| !state.is_superseded(one)).collect();
    let table = chance.pick(&tables);
    match chance.below(100) {
        0 => {
            let policy = record.policy.name.clone();
            Entry::VersionDecided { policy, generation: record.generation, approve: chance.one_in(2), reason }
        }
        1 => Entry::Requested { migrations: vec![table.id], request: Request::Rollback, reason },
        2..14 => {
            let request = chance.pick(&[Request::Pause, Request::Resume, Request::Cancel, Request::Retry]);
            Entry::Requested { migrations: vec![table.id], request, reason }
        }
        _ => of_work(chance, table),
    }
}

#[test]
fn the_ledger_keeps_every_invariant_while_versions_wait_and_are_decided() {
    let mut has_proposed_round = false;
    let mut has_spared_a_copy = false;
    for log in 1..=LOGS / 3 {
        let mut chance = Random(log);
        let mut follower = Follower::default();
        let mut state = State::default();
        let opened = |session, format| {
            let seat = Seat { version: Seat::version_of("0", format), ..seat() };
            Entry::SessionOpened { node: NodeId(1), session: SessionNo(session), seat }
        };
        // The upgrade meets the pending versions of format 10, which have plans of their own.
        step(1, opened(1, Format(10)), &mut state, &mut follower);
        for index in 2..ENTRIES {
            let entry = if index == ENTRIES / 2 { opened(2, Format::NEWEST) } else { of_versions(&mut chance, &state) };
            step(index, entry, &mut state, &mut follower);
            has_proposed_round |= state.in_phase(Phase::Approval).any(|one| one.is_proposed && one.is_published());
            has_spared_a_copy |= state
                .policies()
                .values()
                .any(|record| state.effects_of(record).values().any(|effect| *effect == VersionEffect::Replanned));
        }
        assert_eq!(follower.whole(), []);
    }
    assert!(has_proposed_round);
    assert!(has_spared_a_copy);
}
