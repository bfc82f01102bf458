//! Limits how often one address may try to sign in.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use axum::Extension;
use axum::http::StatusCode;
use parking_lot::Mutex;

use crate::error::ApiError;
use crate::server::serve::Peer;

/// The time in which attempts count.
pub const WINDOW_MILLIS: u64 = 60 * 1000;
/// Addresses whose attempts are remembered.
const ADDRESSES_KEPT: usize = 10_000;

/// Counted attempts by address: when the first was, and how many.
#[derive(Debug)]
pub struct Attempts {
    most: u32,
    known: Mutex<BTreeMap<IpAddr, (u64, u32)>>,
}

impl Attempts {
    /// Allows so many within [`WINDOW_MILLIS`].
    pub(crate) fn new(most: u32) -> Self {
        Self { most, known: Mutex::default() }
    }

    /// Refuses an address that has used up its attempts.
    pub fn check(&self, from: IpAddr, now: u64) -> Result<(), ApiError> {
        let known = self.known.lock();
        if known.get(&from).is_none_or(|(since, count)| *count < self.most || now >= since + WINDOW_MILLIS) {
            return Ok(());
        }
        let why = format!("{} attempts came from this address within a minute", self.most);
        let error = ApiError::invalid("the sign-in", why, "wait a minute, then try again");
        Err(error.with_status(StatusCode::TOO_MANY_REQUESTS))
    }

    pub fn count(&self, from: IpAddr, now: u64) {
        let mut known = self.known.lock();
        known.retain(|_, (since, _)| now < *since + WINDOW_MILLIS);
        if known.len() < ADDRESSES_KEPT {
            known.entry(from).or_insert((now, 0)).1 += 1;
        }
    }
}

/// Where a call comes from. One that came through no socket comes from this machine.
pub fn address(peer: Option<Extension<Peer>>) -> IpAddr {
    peer.map_or(IpAddr::V4(Ipv4Addr::LOCALHOST), |Extension(Peer(peer))| peer.ip())
}
