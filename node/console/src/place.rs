//! A route of the console, and the permission that it needs.

use axum::http::Method;
use skein_ledger::access::Permission;

/// Who may ask.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Needs {
    /// Anybody.
    Nothing,
    /// Somebody who is signed in and has one of these; none named: any of them will do.
    SignedIn(&'static [Permission]),
}

/// One page, form or file of the console.
#[derive(Debug, Clone)]
pub struct Place {
    /// How it is asked for.
    pub method: Method,
    /// Its path, with `{name}` for what varies.
    pub path: &'static str,
    /// Who may ask.
    pub needs: Needs,
    /// What it is, for whoever may not have it.
    pub what: &'static str,
}

pub(crate) const APPROVALS: &str = "/console/approvals";
pub(crate) const QUARANTINE: &str = "/console/quarantine";
pub(crate) const INBOX: &str = "/console/inbox";
pub(crate) const PROPOSALS: &str = "/console/proposals";
pub(crate) const CUTOVERS: &str = "/console/cutovers";
