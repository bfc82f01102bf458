//! A provider whose machines are late, missing or doubled, and whose calls fail.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Result, bail};
use async_trait::async_trait;
use skein_decisions::scaling::Order;
use skein_node_cluster::host::{Invitation, Provider};

use super::plan::{Chances, Plan};
use crate::plan::Draw;

/// A machine that somebody pays for.
pub(super) struct Instance {
    pub(super) name: String,
    /// When its node starts next.
    pub(super) starts_at: Option<Duration>,
    /// Its number in the fleet, once it has booted.
    pub(super) machine: Option<usize>,
    /// The cloud started it without being asked.
    pub(super) extra: bool,
}

pub(super) struct CloudState {
    pub(super) draw: Draw,
    pub(super) chances: Chances,
    pub(super) instances: Vec<Instance>,
    /// Booted machines that an order stopped, and that the fleet has yet to switch off.
    pub(super) stopped: Vec<usize>,
    /// What a machine reads when its node starts.
    pub(super) invitation: Option<Invitation>,
    pub(super) inflicted: BTreeMap<String, u64>,
    late: Vec<(Duration, Order)>,
    startup_millis: u64,
    started: u64,
    now: Duration,
}

/// Clones are the same cloud.
#[derive(Clone)]
pub(super) struct Cloud(Arc<Mutex<CloudState>>);

impl std::fmt::Debug for Cloud {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Cloud")
    }
}

impl Cloud {
    pub(super) fn new(seed: u64, plan: &Plan) -> Self {
        Self(Arc::new(Mutex::new(CloudState {
            draw: Draw::new(!seed),
            chances: plan.chances,
            instances: Vec::new(),
            stopped: Vec::new(),
            invitation: None,
            inflicted: BTreeMap::new(),
            late: Vec::new(),
            startup_millis: plan.settings.startup_millis,
            started: 0,
            now: Duration::ZERO,
        })))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, CloudState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl CloudState {
    /// Lets time pass, and carries out the late orders that are due.
    pub(super) fn advance(&mut self, now: Duration) {
        self.now = now;
        let due: Vec<_> = self.late.extract_if(.., |(at, _)| *at <= now).collect();
        due.iter().for_each(|(_, order)| self.carry_out(order));
    }

    pub(super) fn has_late_orders(&self) -> bool {
        !self.late.is_empty()
    }

    /// Draws whether a fault happens, and counts it.
    pub(super) fn strikes(&mut self, fault: &str, percent: u64) -> bool {
        let strikes = self.draw.chance(percent);
        if strikes {
            *self.inflicted.entry(fault.to_owned()).or_default() += 1;
        }
        strikes
    }

    fn carry_out(&mut self, order: &Order) {
        let stopped = self.instances.extract_if(.., |instance| order.stop.contains(&instance.name));
        self.stopped.extend(stopped.filter_map(|instance| instance.machine));
        for _ in self.instances.len()..order.machines as usize {
            self.start(false);
            if self.strikes("machine comes twice", self.chances.comes_twice) {
                self.start(true);
            }
        }
    }

    fn start(&mut self, extra: bool) {
        self.started += 1;
        let takes = self.draw.millis(self.startup_millis / 2, self.startup_millis * 7 / 2);
        self.strikes("machine takes minutes", if takes.as_secs() >= 60 { 100 } else { 0 });
        let comes = !self.strikes("machine never comes", self.chances.never_comes);
        let (name, starts_at) = (format!("m{}", self.started), comes.then_some(self.now + takes));
        self.instances.push(Instance { name, starts_at, machine: None, extra });
    }
}

#[async_trait]
impl Provider for Cloud {
    async fn reconcile(&self, order: &Order, invitation: Option<&Invitation>) -> Result<Vec<String>> {
        let takes = self.lock().draw.millis(10, 300);
        tokio::time::sleep(takes).await;
        let cloud = &mut *self.lock();
        let percent = cloud.chances.call_fails / 3;
        if cloud.strikes("provider call fails", percent) {
            bail!("rate limit");
        }
        cloud.invitation = invitation.cloned().or(cloud.invitation.take());
        if cloud.strikes("provider call succeeds late", percent) {
            let at = cloud.now + cloud.draw.millis(0, 5 * cloud.startup_millis);
            cloud.late.push((at, order.clone()));
            bail!("timeout");
        }
        cloud.carry_out(order);
        if cloud.strikes("provider answer lost", percent) {
            bail!("connection reset");
        }
        Ok(cloud.instances.iter().map(|instance| instance.name.clone()).collect())
    }
}
