//! The errors of a configuration, and the checks that several sections share.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::RangeInclusive;

use skein_model::connection::{Connections, is_object};
use skein_model::ids::ConnectionName;
use skein_policy::{MAX_NAME_CHARS, PolicyError};

/// The place of an error that is not about a key.
pub(super) const WHOLE_FILE: &str = "the file";

/// One thing that is wrong with a configuration.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}{at}: {why}. {next}", line.map(|line| format!("line {line}: ")).unwrap_or_default())]
pub struct ConfigError {
    /// Where: `connections.lake.warehouse`.
    pub at: String,
    /// The line of that key, or of the nearest one around it; from 1.
    pub line: Option<u32>,
    /// What is wrong.
    pub why: String,
    /// What to do.
    pub next: String,
}

impl ConfigError {
    pub(super) fn new(at: impl Into<String>, why: impl Into<String>, next: impl Into<String>) -> Self {
        Self { at: at.into(), line: None, why: why.into(), next: next.into() }
    }

    pub(super) fn of_syntax(fault: PolicyError) -> Self {
        let next = fault.hint.as_deref().unwrap_or("correct the YAML at that place");
        Self { line: Some(fault.line), ..Self::new(WHOLE_FILE, fault.message, next) }
    }
}

/// The errors that were found so far. Decoding goes on after an error, so that one run reports all of them.
#[derive(Debug, Default)]
pub(super) struct ConfigErrors {
    pub(super) found: Vec<ConfigError>,
    /// The places whose values could not be read. Further errors about them would be false.
    pub(super) left_out: BTreeSet<String>,
    /// The places whose strings come from references. A wrong type is not yet an error there.
    pub(super) references: BTreeSet<String>,
}

impl ConfigErrors {
    pub(super) fn add(&mut self, at: impl Into<String>, why: impl Into<String>, next: impl Into<String>) {
        let error = ConfigError::new(at, why, next);
        if !self.left_out.contains(&error.at) {
            self.found.push(error);
        }
    }

    /// Returns the given number if it is in `range`, and reports it otherwise.
    pub(super) fn within<T: PartialOrd + Display>(
        &mut self,
        at: &str,
        given: Option<T>,
        range: RangeInclusive<T>,
    ) -> Option<T> {
        let given = given?;
        if range.contains(&given) {
            return Some(given);
        }
        let next = format!("write a number from {} to {}", range.start(), range.end());
        self.add(at, format!("{given} is out of range"), next);
        None
    }

    /// Checks the name of a connection, token, portal, receiver or data catalog.
    pub(super) fn check_name(&mut self, at: &str, name: &str, is_taken: bool) {
        let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-' || c == '_';
        if name.is_empty() || name.len() > MAX_NAME_CHARS || !name.chars().all(plain) {
            let next = format!("write up to {MAX_NAME_CHARS} lower-case letters, digits, `-` and `_`");
            self.add(at, format!("{name:?} is not a name"), next);
        }
        if is_taken {
            self.add(at, format!("{name:?} is taken"), "choose another name");
        }
    }

    pub(super) fn check_connection(&mut self, at: &str, name: &ConnectionName, connections: &Connections) {
        if !connections.contains_key(name) {
            self.add(at, format!("there is no connection {name}"), "name one of the section connections");
        }
    }

    /// Refuses a secret that is short enough to be guessed.
    pub(super) fn check_secret(&mut self, at: &str, secret: &str, least_bytes: usize) {
        if secret.len() < least_bytes {
            let why = format!("it has {} bytes; expected at least {least_bytes}", secret.len());
            self.add(at, why, "make one with `openssl rand -hex 32`");
        }
    }

    pub(super) fn check_absolute(&mut self, at: &str, path: &str) {
        let of_data = ["warehouse", "tablesAt", "description", "].to"].iter().any(|key| at.ends_with(key))
            || at.contains("allowedRoots");
        let place = of_data && is_object(path);
        if of_data && !place && path.contains("://") {
            let next = "write /…, hdfs://NAME/…, s3://BUCKET/…, gs://BUCKET/… or abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/…";
            self.add(at, format!("{path:?} is not a supported kind of location"), next);
        } else if !path.starts_with('/') && !place {
            self.add(at, format!("{path:?} is not an absolute path"), "write it from the root: /…");
        } else if path.split('/').any(|part| part == "..") {
            self.add(at, format!("{path:?} goes up with `..`"), "write the path without `..`");
        }
    }
}

/// The place of a key of the mapping at `at`, which is empty for the whole file.
pub(super) fn key_below(at: &str, key: &str) -> String {
    if at.is_empty() { key.to_owned() } else { format!("{at}.{key}") }
}
