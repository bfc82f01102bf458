//! The invariants that are checked after each entry, by topic.

pub(crate) mod audit;
pub(crate) mod counts;
pub(crate) mod failures;
pub(crate) mod history;
pub(crate) mod order;
pub(crate) mod ownership;
pub(crate) mod protection;
pub(crate) mod publishing;
pub(crate) mod requests;
pub(crate) mod rounds;
pub(crate) mod transitions;
pub(crate) mod whole;
