//! Who logs in with Kerberos, and to which service.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::named_enum;

/// The section `hadoop.kerberos` of a connection. If it is empty, the ticket cache of the node's user counts.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Kerberos {
    /// The principal, such as `skein@EXAMPLE.COM`.
    pub principal: Option<String>,
    /// The file with the principal's keys, absolute.
    pub keytab: Option<String>,
    /// A ticket cache that another program keeps fresh: a path, or `TYPE:name`.
    pub ticket_cache: Option<String>,
    /// The path of `krb5.conf`, which must be the same in all connections.
    pub krb5_conf: Option<String>,
}

named_enum! {
    /// SASL's quality of protection, from weakest to strongest.
    #[derive(Default)]
    pub enum Qop {
        /// Both sides prove who they are.
        #[default]
        Auth = "auth",
        /// Messages are signed.
        AuthInt = "auth-int",
        /// Messages are encrypted.
        AuthConf = "auth-conf",
    }
}

/// A service that requires Kerberos.
#[derive(Debug, Clone, Copy)]
pub struct KerberosService<'a> {
    /// Who logs in.
    pub client: &'a Kerberos,
    /// The service's principal, in which `_HOST` stands for its host.
    pub principal: &'a str,
    /// The weakest protection that is accepted.
    pub least: Qop,
}

impl<'a> KerberosService<'a> {
    /// One of Hive's services, which is `hive/_HOST` in the default realm unless `principal` says otherwise.
    pub(super) fn of_hive(client: &'a Kerberos, principal: Option<&'a str>, least: Qop) -> Self {
        Self { client, principal: principal.unwrap_or("hive/_HOST"), least }
    }

    /// The service's principal on `host`.
    #[must_use]
    pub fn principal_on(&self, host: &str) -> String {
        self.principal.replace("_HOST", &host.to_ascii_lowercase())
    }
}
