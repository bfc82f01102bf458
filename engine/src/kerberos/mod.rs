//! Gets Kerberos tickets for services. Keys and tickets stay in the system's library, in memory.

mod fault;
mod keytab;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use skein_gssapi::{Context, Login};
use skein_model::connection::Kerberos;

pub(crate) use fault::KerberosError;

/// The ticket cache of each login with a keytab. Caches in memory belong to the process.
static CACHES: Mutex<BTreeMap<Kerberos, String>> = Mutex::new(BTreeMap::new());
static CACHES_MADE: AtomicU64 = AtomicU64::new(0);

/// Begins a context with the principal `service`; also returns the first token to send.
pub(crate) fn initiate(client: &Kerberos, service: &str) -> Result<(Context, Vec<u8>), KerberosError> {
    let cache = CACHES.lock().unwrap_or_else(PoisonError::into_inner).get(client).cloned();
    // When a renewal fails, the library says only that the cached ticket has expired. A new login gives the reason.
    cache.and_then(|cache| with_cache(client, Some(&cache), service).ok()).map_or_else(|| log_in(client, service), Ok)
}

/// Like [`initiate`], but a keytab is used even if a cached ticket is still valid.
pub(crate) fn log_in(client: &Kerberos, service: &str) -> Result<(Context, Vec<u8>), KerberosError> {
    if client.keytab.is_none() {
        return with_cache(client, client.ticket_cache.as_deref(), service);
    }
    let cache = format!("MEMORY:skein-{}", CACHES_MADE.fetch_add(1, Ordering::Relaxed));
    let begun = with_cache(client, Some(&cache), service)?;
    CACHES.lock().unwrap_or_else(PoisonError::into_inner).insert(client.clone(), cache);
    Ok(begun)
}

fn with_cache(client: &Kerberos, cache: Option<&str>, service: &str) -> Result<(Context, Vec<u8>), KerberosError> {
    let failed = |error: skein_gssapi::Error| KerberosError::of_library(client, service, &error.0);
    let login = Login { principal: client.principal.as_deref(), keytab: client.keytab.as_deref(), cache };
    let mut context = Context::new(login, service).map_err(failed)?;
    let token = context.step(&[]).map_err(failed)?;
    Ok((context, token))
}
