//! Calendars and time zones.

pub mod civil;
pub mod zone;
