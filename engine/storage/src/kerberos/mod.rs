//! Gets Kerberos tickets for services. Keys and tickets stay in the system's library, in memory.

mod fault;
mod keytab;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use skein_gssapi::{Context, Login};
use skein_model::connection::Kerberos;

pub use fault::KerberosError;

/// The ticket cache of each login with a keytab. Caches in memory belong to the process.
static CACHES: Mutex<BTreeMap<Kerberos, String>> = Mutex::new(BTreeMap::new());
static CACHES_MADE: AtomicU64 = AtomicU64::new(0);

/// Begins a context with the principal `service`; also returns the first token to send.
pub fn initiate(client: &Kerberos, service: &str) -> Result<(Context, Vec<u8>), KerberosError> {
    let cache = CACHES.lock().unwrap_or_else(PoisonError::into_inner).get(client).cloned();
    // When a renewal fails, the library says only that the cached ticket has expired. A new login gives the reason.
    cache.and_then(|cache| with_cache(client, Some(&cache), service).ok()).map_or_else(|| log_in(client, service), Ok)
}

/// Like [`initiate`], but a keytab is used even if a cached ticket is still valid.
pub fn log_in(client: &Kerberos, service: &str) -> Result<(Context, Vec<u8>), KerberosError> {
    if client.keytab.is_none() {
        return with_cache(client, client.ticket_cache.as_deref(), service);
    }
    let (begun, unused) = in_new_cache(client, |cache| with_cache(client, Some(cache), service));
    if let Some(cache) = unused.filter(|cache| !skein_gssapi::destroy_cache(cache)) {
        tracing::debug!(cache, "a ticket cache could not be destroyed");
    }
    begun
}

/// Logs in with a new cache. Also returns the cache that is no longer needed: the new one if the login failed, else the earlier.
fn in_new_cache<T, E>(client: &Kerberos, log_in: impl FnOnce(&str) -> Result<T, E>) -> (Result<T, E>, Option<String>) {
    let cache = format!("MEMORY:skein-{}", CACHES_MADE.fetch_add(1, Ordering::Relaxed));
    match log_in(&cache) {
        Ok(begun) => (Ok(begun), CACHES.lock().unwrap_or_else(PoisonError::into_inner).insert(client.clone(), cache)),
        Err(error) => (Err(error), Some(cache)),
    }
}

fn with_cache(client: &Kerberos, cache: Option<&str>, service: &str) -> Result<(Context, Vec<u8>), KerberosError> {
    let failed = |error: skein_gssapi::Error| KerberosError::of_library(client, service, &error.0);
    let login = Login { principal: client.principal.as_deref(), keytab: client.keytab.as_deref(), cache };
    let mut context = Context::new(login, service).map_err(failed)?;
    let token = context.step(&[]).map_err(failed)?;
    Ok((context, token))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_keeps_one_ticket_cache_whether_its_logins_fail_or_not() {
        let client = Kerberos { principal: Some("one-cache@EXAMPLE.COM".to_owned()), ..Kerberos::default() };
        let log_in = |works: bool| {
            in_new_cache(&client, |cache| if works { Ok(cache.to_owned()) } else { Err(cache.to_owned()) })
        };
        let (first, unused) = log_in(true);
        assert_eq!(unused, None);
        let (failed, unused) = log_in(false);
        assert_eq!(unused, failed.err());
        assert_eq!(log_in(true).1, first.ok());
    }
}
