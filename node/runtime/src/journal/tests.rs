//! What the journal keeps, and what it says of what it does not.

use skein_ledger::Seat;
use skein_ledger::fold::Fold;
use skein_model::ids::{NodeId, SessionNo};

use super::*;

/// A ledger whose entries are drains of one node, to and fro.
struct Log {
    state: State,
    scribe: Box<dyn Witness<State>>,
    index: u64,
}

impl Log {
    fn new(journal: &Arc<Journal>) -> Self {
        let mut log = Self { state: State::default(), scribe: journal.witness(), index: 0 };
        log.apply(Entry::SessionOpened { node: NodeId(1), session: SessionNo(1), seat: Seat::default() });
        log
    }

    fn apply(&mut self, entry: Entry) {
        self.index += 1;
        let (session, sequence) = (1, self.index);
        let proposal =
            Proposal { session, sequence, at_millis: self.index, actor: "test".to_owned(), entry, traffic: None };
        self.scribe.applying(&proposal, &self.state);
        let answer = self.state.apply(self.index, &proposal);
        self.scribe.applied(self.index, &proposal, &answer, &self.state);
    }

    fn drain(&mut self, drain: bool) {
        self.apply(Entry::DrainRequested { node: NodeId(1), drain, reason: String::new() });
    }
}

fn indexes(events: &[Arc<Happened>]) -> Vec<u64> {
    events.iter().map(|event| event.index).collect()
}

#[test]
fn it_tells_what_came_after_an_index_part_by_part() {
    let journal = Arc::new(Journal::default());
    let mut log = Log::new(&journal);
    log.drain(true);
    // Nothing happens.
    log.drain(true);
    log.drain(false);
    let chunk = journal.after(0, 2);
    assert_eq!((indexes(&chunk.events), chunk.upto, chunk.more, chunk.gap), (vec![1, 2], 2, true, None));
    let chunk = journal.after(2, 2);
    assert_eq!((indexes(&chunk.events), chunk.upto, chunk.more), (vec![4], 4, false));
    assert_eq!(journal.after(9, 2).upto, 9, "somebody who comes from a node that is ahead");
    let (events, oldest) = journal.before(4, 1);
    assert_eq!((indexes(&events), oldest), (vec![2], Oldest::More));
    assert_eq!(journal.before(2, 9).1, Oldest::Reached(None));
}

#[test]
fn it_names_what_it_forgot_and_what_it_never_saw() {
    let journal = Arc::new(Journal::default());
    let mut log = Log::new(&journal);
    for number in 0..EVENTS_KEPT as u64 + 9 {
        log.drain(number.is_multiple_of(2));
    }
    let chunk = journal.after(3, 1);
    assert_eq!((chunk.gap, indexes(&chunk.events)), (Some(Gap { from: 4, to: 10 }), vec![11]));
    assert_eq!(journal.after(10, 1).gap, None);
    log.scribe.replaced(90_000, &log.state);
    let chunk = journal.after(80_000, 1);
    assert_eq!((chunk.gap, chunk.events.len(), chunk.upto), (Some(Gap { from: 80_001, to: 90_000 }), 0, 90_000));
    assert_eq!(journal.before(u64::MAX, 1).1, Oldest::Reached(Some(Gap { from: 1, to: 90_000 })));
}
