//! The section `maskingKeys`: the secrets of keyed hashes.

use std::collections::BTreeMap;

use serde::Deserialize;
use skein_model::plan::Masking;
use skein_model::secret::Secret;

use super::{Config, ConfigErrors};

/// Plans show a key's fingerprint, against which a shorter key could be guessed.
/// RFC 7518 requires a key of at least the hash's size for HS256, with which portals sign.
pub(super) const MIN_SECRET_BYTES: usize = 32;

/// A key of keyed hashes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MaskingKey {
    /// The key.
    pub secret: Secret,
    /// The teams whose policies may use it; all if absent.
    pub teams: Option<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct KeySection {
    /// The key, at least 32 bytes.
    secret: String,
    /// The teams whose policies may use the key; by default all.
    teams: Option<Vec<String>>,
}

pub(super) fn masking_keys(
    given: BTreeMap<String, Option<KeySection>>,
    errors: &mut ConfigErrors,
) -> BTreeMap<String, MaskingKey> {
    let keys = given.into_iter().filter_map(|(name, key)| {
        let KeySection { secret, teams } = key?;
        errors.check_secret(&format!("maskingKeys.{name}.secret"), &secret, MIN_SECRET_BYTES);
        Some((name, MaskingKey { secret: Secret::new(secret), teams }))
    });
    keys.collect()
}

impl Config {
    /// The fingerprints of the masking keys that `team` may use, by name.
    #[must_use]
    pub fn masking_keys_of(&self, team: &str) -> BTreeMap<String, String> {
        let allowed = |(_, key): &(&String, &MaskingKey)| {
            key.teams.as_ref().is_none_or(|teams| teams.iter().any(|one| one == team))
        };
        self.masking_keys
            .iter()
            .filter(allowed)
            .map(|(name, key)| (name.clone(), Masking::fingerprint(&key.secret)))
            .collect()
    }
}
