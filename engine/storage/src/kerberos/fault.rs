//! Names the cause of a Kerberos failure and its repair.
//!
//! The library's words decide, not its codes: one code stands for both an unknown service and a missing trust between realms.

use std::io;

use skein_model::connection::Kerberos;
use skein_model::problem::{Code, Problem};

use super::keytab;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Fault {
    what: &'static str,
    next: &'static str,
}

const CLOCK: Fault = Fault {
    what: "the clocks differ",
    next: "Synchronise the clocks of this machine, the KDC and the service, for example with NTP",
};
const REALM: Fault = Fault {
    what: "the realm is wrong",
    next: "Correct the realm behind the @, usually in capitals, or list it under [realms] in the node's krb5.conf",
};
const KDC: Fault =
    Fault { what: "the KDC does not answer", next: "Check the realm's kdc in krb5.conf, and that its port is open" };
const OUTDATED_KEYTAB: Fault = Fault {
    what: "the keytab is out of date",
    next: "Export a new keytab for the principal and replace the file; the node needs no restart",
};
const ACCOUNT: Fault = Fault {
    what: "the principal is expired or locked",
    next: "Have the KDC's administrator enable it, then export a new keytab",
};
const WRONG_KEYTAB: Fault = Fault {
    what: "the keytab has no key for the principal",
    next: "Write hadoop.kerberos.principal exactly as `klist -k KEYTAB` shows it, including the realm",
};
const UNREADABLE_KEYTAB: Fault = Fault {
    what: "the keytab cannot be read",
    next: "Correct hadoop.kerberos.keytab, and let the node's user read the file",
};
const CLIENT: Fault = Fault {
    what: "the KDC does not know the principal",
    next: "Correct hadoop.kerberos.principal, or have it created",
};
const SERVICE: Fault = Fault {
    what: "the service name is wrong",
    next: "Use the principal that the service runs as (servicePrincipal, or the XML files); _HOST needs the full host name in the address",
};
const TRUST: Fault = Fault {
    what: "the realms have no cross-realm trust",
    next: "Log in with a principal of the service's realm, or have krbtgt/SERVICE_REALM@CLIENT_REALM created in both KDCs",
};
const NO_TICKET: Fault = Fault {
    what: "there is no valid ticket",
    next: "Name a principal and a keytab in hadoop.kerberos, or renew the ticket cache with kinit",
};
const REJECTED: Fault = Fault {
    what: "the service rejected the ticket",
    next: "Check that the service runs as this principal, and that its clock agrees with the KDC's; its log has the reason",
};
const LIBRARY: Fault = Fault {
    what: "its library is not installed",
    next: "Install libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (Red Hat), and restart the node",
};
const INCLUDE: Fault = Fault {
    what: "krb5.conf includes a file or folder that is missing",
    next: "Create what its lines include and includedir name, or remove those lines",
};
const OTHER: Fault =
    Fault { what: "the login failed", next: "Start the node with KRB5_TRACE=/dev/stderr to see each step" };

/// Words of MIT's library, in lower case. The first that is found counts.
const WORDS: [(&str, Fault); 18] = [
    ("included profile", INCLUDE),
    ("libgssapi_krb", LIBRARY),
    ("clock skew", CLOCK),
    ("not yet valid", CLOCK),
    ("never valid", CLOCK),
    ("lifetime is negative", CLOCK),
    ("cannot find kdc", REALM),
    ("default realm", REALM),
    ("realm not local", REALM),
    ("did not match expectations", REALM),
    ("cannot contact any kdc", KDC),
    ("preauthentication failed", OUTDATED_KEYTAB),
    ("password incorrect", OUTDATED_KEYTAB),
    ("decrypt integrity check failed", OUTDATED_KEYTAB),
    ("password has expired", OUTDATED_KEYTAB),
    ("entry in database has expired", ACCOUNT),
    ("have been revoked", ACCOUNT),
    ("server krbtgt/", TRUST),
];
/// Words for credentials that are not there.
const ABSENT: [&str; 6] = [
    "no kerberos credentials",
    "no credentials",
    "can't find client principal",
    "key table",
    "no suitable keys",
    "does not match desired name",
];

/// A failed login, or a ticket that a service refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("Kerberos: {}: {why}. {}", fault.what, fault.next)]
pub struct KerberosError {
    fault: Fault,
    why: String,
}

impl KerberosError {
    /// The library `said` this when `client` asked for a ticket to `service`.
    pub(crate) fn of_library(client: &Kerberos, service: &str, said: &str) -> Self {
        if let Some(error) = Self::of_keytab(client) {
            return error;
        }
        let lower = said.to_lowercase();
        let has = |words: &str| lower.contains(words);
        let has_keytab = client.keytab.is_some();
        let fault = match WORDS.iter().find(|(words, _)| has(words)) {
            Some((_, fault)) => *fault,
            None if has("not found in kerberos database") && has("client '") => CLIENT,
            None if has("not found in kerberos database") => SERVICE,
            None if has_keytab && ABSENT.into_iter().any(has) => WRONG_KEYTAB,
            // The ticket was issued a moment ago.
            None if has_keytab && has("expired") => CLOCK,
            None if has("expired") || ABSENT.into_iter().any(has) => NO_TICKET,
            None => OTHER,
        };
        let who = client.principal.as_deref().unwrap_or("the node's user");
        Self { fault, why: format!("{who} got no ticket for {service} ({said})") }
    }

    /// `service` answered a ticket with these words.
    pub(crate) fn rejected(service: &str, said: &str) -> Self {
        let fault = if said.to_lowercase().contains("clock skew") { CLOCK } else { REJECTED };
        Self { fault, why: format!("the ticket for {service} was answered with {said:?}") }
    }

    /// What is wrong with the client's keytab, as far as the file itself shows it.
    fn of_keytab(client: &Kerberos) -> Option<Self> {
        let (principal, path) = (client.principal.as_deref()?, client.keytab.as_deref()?);
        let held: Vec<String> = match keytab::principals(path) {
            Ok(held) => held.into_iter().collect(),
            Err(error) => return Some(Self { fault: UNREADABLE_KEYTAB, why: format!("{path}: {error}") }),
        };
        let has_name = held.iter().any(|one| one.split('@').next() == principal.split('@').next());
        let fits = held.iter().any(|one| one == principal) || (has_name && !principal.contains('@'));
        let why = format!("the principal is {principal}, and {path} has keys for [{}]", held.join(", "));
        (!fits).then_some(Self { fault: if has_name { REALM } else { WRONG_KEYTAB }, why })
    }

    /// The Kerberos failure that `error` carries, if any.
    pub fn inside(error: &io::Error) -> Option<&Self> {
        error.get_ref()?.downcast_ref()
    }

    /// The problem that people get; `code` says what could not be reached.
    pub fn problem(&self, code: Code) -> Problem {
        Problem::new(code, format!("Kerberos: {}", self.fault.what), self.why.clone(), self.fault.next)
    }
}

impl From<KerberosError> for io::Error {
    fn from(error: KerberosError) -> Self {
        Self::other(error)
    }
}
