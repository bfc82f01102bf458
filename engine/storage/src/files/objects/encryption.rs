//! The server-side encryption that a REST catalog asks its writers to use in S3 (`s3.sse.*`).
//!
//! The REST specification gives the order: a table's settings win over the catalog's overrides, those over the connection's own
//! options, and those over the catalog's defaults.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;

use serde::{Deserialize, Serialize};
use skein_model::connection::StorageOptions;
use skein_model::data_plane::Failure;
use skein_model::problem::{Code, Problem};
use skein_model::secret::Secret;

use crate::files::environment::{Cloud, Purpose, StoreSettings};

/// The names of `object_store`'s options, which may also have the prefix `aws_`.
const KIND_OPTION: &str = "server_side_encryption";
const KEY_OPTION: &str = "sse_kms_key_id";

/// Tells the encryption of a whole warehouse. Calls block.
pub trait EncryptionSource: Debug + Send + Sync {
    /// The settings in the catalog's configuration.
    ///
    /// # Errors
    /// When the catalog does not answer.
    fn encryption(&self) -> Result<Encryption, Failure>;
}

/// A catalog's settings for the files in one folder. The default value leaves a connection's options as they are.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Encryption {
    defaults: EncryptionLayer,
    overrides: EncryptionLayer,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct EncryptionLayer {
    /// In S3's words, if Skein supports it.
    kind: Option<String>,
    kms_key: Option<String>,
}

impl EncryptionLayer {
    fn of(config: &BTreeMap<String, String>) -> Self {
        let kind = config.get("s3.sse.type").map(|kind| match kind.to_ascii_lowercase().as_str() {
            "kms" => "aws:kms".to_owned(),
            "dsse-kms" => "aws:kms:dsse".to_owned(),
            "s3" => "AES256".to_owned(),
            other => other.to_owned(),
        });
        // With SSE-C, this is the secret key itself.
        let kms_key = if kind.as_deref() == Some("custom") { None } else { config.get("s3.sse.key").cloned() };
        Self { kind, kms_key }
    }

    fn over(self, lower: &Self) -> Self {
        Self { kind: self.kind.or(lower.kind.clone()), kms_key: self.kms_key.or(lower.kms_key.clone()) }
    }
}

impl Encryption {
    /// The settings in a catalog's configuration.
    #[must_use]
    pub fn new(defaults: &BTreeMap<String, String>, overrides: &BTreeMap<String, String>) -> Self {
        Self { defaults: EncryptionLayer::of(defaults), overrides: EncryptionLayer::of(overrides) }
    }

    /// The settings for a table that was served with this `config`.
    #[must_use]
    pub fn of_table(&self, config: &BTreeMap<String, String>) -> Self {
        Self { defaults: self.defaults.clone(), overrides: EncryptionLayer::of(config).over(&self.overrides) }
    }

    /// The options of a client that writes to `location`. Fails for a kind of encryption that Skein cannot apply.
    pub(in crate::files) fn applied_to(
        &self,
        mut options: StorageOptions,
        purpose: Purpose,
        location: &str,
    ) -> io::Result<StorageOptions> {
        if *self == Self::default() {
            return Ok(options);
        }
        let settings = StoreSettings::here(Cloud::Aws, &options, purpose).map_err(io::Error::other)?;
        let setting = |option: &str| settings.get(&format!("aws_{option}")).map(str::to_owned);
        let own = EncryptionLayer { kind: setting(KIND_OPTION), kms_key: setting(KEY_OPTION) };
        let chosen = self.overrides.clone().over(&own).over(&self.defaults);
        let Some(kind) = chosen.kind else { return Ok(options) };
        let kms_key = match kind.as_str() {
            "aws:kms" | "aws:kms:dsse" => chosen.kms_key,
            "AES256" => None,
            // A catalog cannot turn the connection's encryption off.
            "none" => return Ok(options),
            _ if own.kind.as_ref() == Some(&kind) => return Ok(options),
            _ => return Err(io::Error::other(unsupported(&kind, location))),
        };
        options.retain(|name, _| ![KIND_OPTION, KEY_OPTION].iter().any(|option| name.to_lowercase().ends_with(option)));
        options.insert(KIND_OPTION.to_owned(), Secret::new(kind));
        options.extend(kms_key.map(|key| (KEY_OPTION.to_owned(), Secret::new(key))));
        Ok(options)
    }
}

fn unsupported(kind: &str, location: &str) -> Failure {
    let why = format!("its catalog asks for s3.sse.type={kind}, and Skein can apply only s3, kms and dsse-kms");
    let next = "Choose one of those in the catalog, or use another warehouse";
    Failure::permanent(Problem::new(Code::LocationForbidden, format!("{location} cannot be written"), why, next))
}

#[cfg(test)]
mod tests {
    use skein_model::data_plane::Class;

    use super::*;
    use crate::failure::of_io;

    /// The properties for `TYPE KEY`, where `-` leaves one out.
    fn config(text: &str) -> BTreeMap<String, String> {
        let named = ["s3.sse.type", "s3.sse.key"].into_iter().zip(text.split_whitespace());
        named.filter(|(_, value)| *value != "-").map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    /// The kind and the key of the client, as the library would read them.
    fn chosen([defaults, own, overrides, table]: [&str; 4]) -> io::Result<String> {
        let own = ["AWS_SERVER_SIDE_ENCRYPTION", "sse_kms_key_id"].into_iter().zip(own.split_whitespace());
        let options = own.map(|(name, value)| (name.to_owned(), Secret::new(value))).collect();
        let encryption = Encryption::new(&config(defaults), &config(overrides)).of_table(&config(table));
        let options = encryption.applied_to(options, Purpose::VendedStore, "s3://w/t")?;
        let settings = StoreSettings::here(Cloud::Aws, &options, Purpose::VendedStore).unwrap();
        let values = ["aws_server_side_encryption", "aws_sse_kms_key_id"].map(|name| settings.get(name));
        Ok(values.into_iter().flatten().collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn a_table_wins_over_overrides_those_over_the_connection_and_that_over_defaults() {
        for (layers, expected) in [
            (["", "", "", ""], ""),
            (["KMS default", "", "", ""], "aws:kms default"),
            (["kms default", "aws:kms own", "", ""], "aws:kms own"),
            (["kms default", "AES256", "", ""], "AES256"),
            (["custom secret", "aws:kms", "", ""], "aws:kms"),
            (["kms default", "sse-c", "", ""], "sse-c"),
            (["", "aws:kms own", "s3", ""], "AES256"),
            (["", "aws:kms own", "none", ""], "aws:kms own"),
            (["kms default", "aws:kms own", "dsse-kms override", ""], "aws:kms:dsse override"),
            (["kms default", "", "- override", "- table"], "aws:kms table"),
        ] {
            assert_eq!(chosen(layers).unwrap(), expected, "{layers:?}");
        }
    }

    #[test]
    fn a_kind_that_skein_cannot_apply_refuses_the_write_and_its_key_is_not_kept() {
        for layers in [["custom secret", "", "", ""], ["", "aws:kms own", "", "unheard-of"]] {
            let failure = of_io("writing", "s3://w/t", &chosen(layers).unwrap_err());
            assert_eq!(failure.class, Class::Permanent);
            assert!(failure.problem.why.contains("s3.sse.type="), "{failure}");
        }
        assert!(!format!("{:?}", Encryption::new(&config("custom secret"), &config(""))).contains("secret"));
    }
}
