//! What pages are made of: frame, charts, forms, confirmations.

pub(crate) mod chart;
pub(crate) mod confirm;
pub(crate) mod form;
pub(crate) mod highlight;
pub(crate) mod page;
