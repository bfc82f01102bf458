//! Calls to the outside, in memory: they are noted, and answered as the test says.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use skein_node_cluster::host::{Mail, MailError, MailServer, Outbound, OutboundAnswer, OutboundCall, OutboundError};

/// Notes every call. Clones are the same.
#[derive(Debug, Clone, Default)]
pub struct MemoryOutbound(Arc<Mutex<Inner>>);

#[derive(Debug, Default)]
struct Inner {
    calls: Vec<OutboundCall>,
    mails: Vec<Mail>,
    /// What the next calls get; without one: 200.
    answers: VecDeque<Result<u16, String>>,
    /// The bodies of answers, by address.
    bodies: BTreeMap<String, Vec<u8>>,
    /// Webhooks and mailboxes that cannot be reached.
    down: Vec<String>,
}

impl MemoryOutbound {
    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The next call that has no answer yet gets this one: a status, or no answer at all.
    pub fn answer_next(&self, answer: Result<u16, String>) {
        self.inner().answers.push_back(answer);
    }

    /// From now on, calls to this address are answered with this body.
    pub fn serve(&self, url: &str, body: impl Into<Vec<u8>>) {
        self.inner().bodies.insert(url.to_owned(), body.into());
    }

    /// From now on, exactly these webhooks and mailboxes cannot be reached. Attempts on them are not noted.
    pub fn set_down(&self, addresses: &[&str]) {
        self.inner().down = addresses.iter().map(|address| (*address).to_owned()).collect();
    }

    /// All calls so far.
    #[must_use]
    pub fn calls(&self) -> Vec<OutboundCall> {
        self.inner().calls.clone()
    }

    /// All e-mails so far.
    #[must_use]
    pub fn mails(&self) -> Vec<Mail> {
        self.inner().mails.clone()
    }
}

impl Inner {
    fn reach(&self, address: &String) -> Result<(), OutboundError> {
        if self.down.contains(address) { Err(OutboundError("connection refused".to_owned())) } else { Ok(()) }
    }
}

#[async_trait]
impl Outbound for MemoryOutbound {
    async fn call(&self, call: OutboundCall) -> Result<OutboundAnswer, OutboundError> {
        let mut inner = self.inner();
        inner.reach(&call.url)?;
        let body = inner.bodies.get(&call.url).cloned().unwrap_or_default();
        inner.calls.push(call);
        inner
            .answers
            .pop_front()
            .unwrap_or(Ok(200))
            .map(|status| OutboundAnswer { status, retry_after: None, body })
            .map_err(OutboundError)
    }

    async fn mail(&self, _: &MailServer, mail: Mail) -> Result<(), MailError> {
        let mut inner = self.inner();
        inner.reach(&mail.to)?;
        inner.mails.push(mail);
        Ok(())
    }
}
