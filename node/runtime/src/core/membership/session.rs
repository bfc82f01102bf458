//! This node's session: whether it may act.

use std::time::Duration;

use parking_lot::Mutex;
use skein_decisions::fleet::expiry;
use skein_model::ids::SessionNo;
use tokio::sync::watch;

/// Whether a node may act, as its parts follow it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SessionState {
    /// It has none yet, or none any more.
    None,
    /// It may act.
    Acting,
    /// The leader was silent for so long that others may take over any time.
    Fenced,
    /// It was removed from the fleet.
    Removed,
}

/// A node's session.
pub struct Session {
    /// Nobody can take its place: there is nobody.
    pub(crate) alone: bool,
    session_millis: u64,
    inner: Mutex<Inner>,
    state: watch::Sender<SessionState>,
}

#[derive(Debug, Clone, Copy)]
struct Inner {
    /// Sessions of this start so far.
    opened: u64,
    number: Option<SessionNo>,
    /// Monotonic time at which the last heartbeat that was answered was sent.
    acked: Duration,
    removed: bool,
}

impl Session {
    pub(crate) fn new(alone: bool, session_millis: u64) -> Self {
        let inner = Inner { opened: 0, number: None, acked: Duration::ZERO, removed: false };
        Self { alone, session_millis, inner: Mutex::new(inner), state: watch::Sender::new(SessionState::None) }
    }

    /// The number of the open session.
    pub fn number(&self) -> Option<SessionNo> {
        self.inner.lock().number
    }

    /// Whether this node may act.
    pub fn may_act(&self, now: Duration) -> bool {
        self.state_at(now) == SessionState::Acting
    }

    fn state_at(&self, now: Duration) -> SessionState {
        let inner = *self.inner.lock();
        if inner.removed {
            return SessionState::Removed;
        }
        if inner.number.is_none() {
            return SessionState::None;
        }
        let silent = u64::try_from(now.saturating_sub(inner.acked).as_millis()).unwrap_or(u64::MAX);
        if !self.alone && expiry::fence(silent, self.session_millis) {
            return SessionState::Fenced;
        }
        SessionState::Acting
    }

    /// Milliseconds since the leader answered last.
    pub(crate) fn silence(&self, now: Duration) -> u64 {
        u64::try_from(now.saturating_sub(self.inner.lock().acked).as_millis()).unwrap_or(u64::MAX)
    }

    /// Follows whether this node may act.
    pub fn watch(&self) -> watch::Receiver<SessionState> {
        self.state.subscribe()
    }

    pub(crate) fn tell(&self, now: Duration) {
        let state = self.state_at(now);
        self.state.send_if_modified(|seen| std::mem::replace(seen, state) != state);
    }

    /// Counts an attempt to open a session, and returns how many this start has made.
    pub(crate) fn count_attempt(&self) -> u64 {
        let mut inner = self.inner.lock();
        inner.opened += 1;
        inner.opened
    }

    /// The ledger has recorded the session that was asked for at `sent`.
    pub(crate) fn opened(&self, number: SessionNo, sent: Duration) {
        let mut inner = self.inner.lock();
        inner.number = Some(number);
        inner.acked = sent;
    }

    pub(crate) fn acked(&self, sent: Duration, now: Duration) {
        self.inner.lock().acked = sent;
        self.tell(now);
    }

    pub(crate) fn over(&self, now: Duration) {
        self.inner.lock().number = None;
        self.tell(now);
    }

    pub(crate) fn removed(&self, now: Duration) {
        self.inner.lock().removed = true;
        self.tell(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_the_leader_does_not_answer_stops_acting_before_its_session_can_be_over() {
        let session = Session::new(false, 4_000);
        session.inner.lock().number = Some(SessionNo(1));
        session.acked(Duration::from_secs(10), Duration::from_secs(10));
        assert!(session.may_act(Duration::from_millis(12_900)));
        assert!(!session.may_act(Duration::from_millis(13_100)));
        session.acked(Duration::from_secs(14), Duration::from_secs(14));
        assert!(
            session.may_act(Duration::from_millis(14_100)),
            "it was answered again, and nobody had taken its place"
        );
    }
}
