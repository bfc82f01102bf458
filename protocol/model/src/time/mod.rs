//! Calendars and time zones.

pub mod civil;
pub mod pattern;
pub mod zone;
