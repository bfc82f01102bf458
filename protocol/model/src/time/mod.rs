//! Calendars and time zones.

pub mod backoff;
pub mod civil;
pub mod pattern;
pub mod zone;
