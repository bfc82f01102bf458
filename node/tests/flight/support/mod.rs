//! Simulated sites, and the clients that tests reach them with.

pub(crate) mod browser;
pub(crate) mod company;
pub(crate) mod forge;
pub(crate) mod markup;
pub(crate) mod reader;
pub(crate) mod site;
