//! Chooses the IP address at which one peer is dialled.
//!
//! The ledger, gossip and DNS all say where a peer is, and each can be out of date. So a source counts when its answer changes, and
//! an address that fails gives way to another. A wrong choice is harmless, because a peer proves its identity with its certificate.

use std::net::SocketAddr;

use super::Address;

/// The known addresses of one peer.
#[derive(Debug, Default)]
pub(crate) struct Route {
    /// The address in the ledger.
    advertised: Option<Address>,
    /// The last answer for an advertised name; empty if it did not resolve.
    resolved: Option<Vec<SocketAddr>>,
    /// The IP address that the peer has stated last.
    pub(crate) reported: Option<SocketAddr>,
    /// The address to dial.
    pub(crate) current: Option<SocketAddr>,
}

impl Route {
    pub(crate) fn advertise(&mut self, address: Address) {
        if self.advertised.as_ref() == Some(&address) {
            return;
        }
        if let Address::Ip(ip) = address {
            self.reported = Some(ip);
            self.current = Some(ip);
        }
        self.resolved = None;
        self.advertised = Some(address);
    }

    pub(crate) fn report(&mut self, address: SocketAddr) {
        if self.reported.replace(address) != Some(address) {
            self.current = Some(address);
        }
    }

    /// Takes the latest answer for the advertised name. `has_failed` says whether the last dial of an address failed.
    pub(crate) fn resolve(&mut self, found: &[SocketAddr], has_failed: impl Fn(SocketAddr) -> bool) {
        let is_news = self.resolved.as_deref() != Some(found);
        let must_move = |current: SocketAddr| has_failed(current) || (is_news && !found.contains(&current));
        if self.current.is_none_or(must_move) {
            let mut candidates = found.iter().copied().chain(self.reported);
            self.current = candidates.find(|address| !has_failed(*address)).or(found.first().copied()).or(self.current);
        }
        self.resolved = Some(found.to_vec());
    }

    pub(crate) fn is_unresolved(&self) -> bool {
        self.resolved.as_ref().is_some_and(Vec::is_empty)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(host: u8) -> SocketAddr {
        SocketAddr::from(([192, 0, 2, host], 7401))
    }

    #[test]
    fn an_old_address_in_the_ledger_does_not_replace_a_new_one_from_gossip() {
        let mut route = Route::default();
        route.advertise(at(1).into());
        route.report(at(2));
        route.advertise(at(1).into());
        assert_eq!(route.current, Some(at(2)));
    }

    #[test]
    fn a_failing_address_gives_way_to_the_next_record_and_then_to_the_reported_one() {
        let mut route = Route::default();
        let records = [at(1), at(2)];
        route.report(at(3));
        route.resolve(&records, |_| false);
        route.report(at(3));
        assert_eq!(route.current, Some(at(1)));
        route.resolve(&records, |address| address == at(1));
        assert_eq!(route.current, Some(at(2)));
        route.resolve(&records, |address| address != at(3));
        route.resolve(&records, |_| false);
        assert_eq!(route.current, Some(at(3)));
    }

    #[test]
    fn the_last_address_stays_while_the_name_does_not_resolve() {
        let mut route = Route::default();
        route.resolve(&[at(1)], |_| false);
        route.resolve(&[], |_| true);
        assert_eq!(route.current, Some(at(1)));
        assert!(route.is_unresolved());
    }
}
