//! The certificate that the API presents: made, signed, renewed, or read again when somebody else replaces it.
//!
//! In: the configuration, the authority of the fleet (here or on another node) or of this node alone, files of others. Out: the way in
//! for callers. Holds: when what is done. Not here: how certificates are made (`pki`), handshakes (`entrance`).

use std::sync::Arc;
use std::time::Duration;

use skein_model::problem::{Code, Problem};
use skein_model::time::backoff::Backoff;
use skein_node_cluster::fabric::Address;
use skein_node_cluster::pki::{self, ApiCredentials, ApiNames, Authority, PkiError};
use skein_node_config::ApiCertificate;
use skein_node_runtime::core::Core;
use skein_node_runtime::fleet;
use skein_node_runtime::task::Task;
use skein_rpc::certificates::{CertificateKind, CertificateValidity};
use tokio::sync::watch;
use tokio::time::sleep;

use super::entrance::Acceptor;

/// The age of an own certificate is looked at this often.
const LOOK: Duration = Duration::from_secs(60);
/// A certificate that cannot be had is asked for again soon at first: a fresh
/// member finds a node that signs within a second.
const BACKOFF: Backoff = Backoff::from_millis(250, 60_000);
/// Trouble that is over sooner is not worth a line in the log.
const QUIET: Duration = Duration::from_secs(4);
/// Files of others are looked at this often: who has replaced them wants to see it.
const LOOK_AT_GIVEN: Duration = Duration::from_secs(10);
/// A given certificate that ends within this time is warned of: nobody may have thought of it.
const WARN_BEFORE_MILLIS: u64 = 14 * 24 * 3600 * 1000;
/// How often that is said.
const WARN_EVERY_MILLIS: u64 = 24 * 3600 * 1000;

type Presenting = watch::Sender<Option<ApiCredentials>>;

/// The way in for callers, and what keeps its certificate fresh.
///
/// # Errors
/// When a certificate that the configuration names cannot be used, or none can be made where that is possible.
pub async fn entrance(core: &Arc<Core>) -> Result<(Acceptor, Option<Task>), PkiError> {
    let listening = &core.config.api;
    let Some(tls) = &listening.tls else { return Ok((Acceptor::plain(&listening.proxies), None)) };
    let (presenting, presented) = watch::channel(None);
    let task = match &tls.certificate {
        ApiCertificate::Own => {
            let names = names(core)?;
            let files = core.env.files.clone();
            let mut stored = blocking(core, move || pki::load_api(files.as_ref())).await?;
            let first = match stored.take_if(|stored| stored.is_valid(&names, core.env.clock.wall_millis())) {
                Some(valid) => Some(valid),
                None => sign_locally(core, &names).await?,
            };
            if let Some(first) = first {
                publish(core, &presenting, first, CertificateKind::Api);
            }
            Task::start(keep_own(core.clone(), names, stored, presenting))
        }
        ApiCertificate::Given { certificate, key } => {
            let files = (certificate.clone(), key.clone());
            let first = read_given(core, files.clone()).await?;
            publish(core, &presenting, first.1.clone(), CertificateKind::ConfiguredApi);
            Task::start(keep_given(core.clone(), files, first, presenting))
        }
    };
    let entrance = Acceptor::encrypted(&listening.proxies, presented, core.env.clock.clone());
    Ok((entrance.map_err(|error| PkiError::Certificate(error.to_string()))?, Some(task)))
}

/// Presents a certificate from the next handshake on, and records its expiry for the status.
fn publish(core: &Core, presenting: &Presenting, credentials: ApiCredentials, kind: CertificateKind) {
    let mut validities = vec![CertificateValidity {
        kind,
        not_before: credentials.not_before_millis,
        not_after: credentials.not_after_millis,
    }];
    if kind == CertificateKind::Api
        && let [_, .., authority] = credentials.key.cert.as_slice()
    {
        match pki::validity(authority, CertificateKind::Authority) {
            Ok(validity) => validities.push(validity),
            Err(error) => tracing::warn!(%error, "the authority's certificate cannot be read"),
        }
    }
    core.certificates.set_api(validities);
    presenting.send_replace(Some(credentials));
}

/// What callers may call this node: what is sure to lead here, and what the configuration says.
fn names(core: &Core) -> Result<ApiNames, PkiError> {
    let mut addresses = vec![core.config.listen];
    let mut hosts = Vec::from_iter(core.env.network.host_name());
    if let Some(fleet) = &core.config.fleet {
        addresses.push(fleet.listen);
        match &fleet.advertise {
            Some(Address::Ip(address)) => addresses.push(*address),
            Some(Address::Name { host, .. }) => hosts.push(host.trim_end_matches('.').to_owned()),
            None => {}
        }
    }
    hosts.retain(|host| pki::is_name(&host.to_lowercase()));
    let addresses = addresses.into_iter().map(|address| address.ip()).filter(|address| !address.is_unspecified());
    let always = ["localhost", "127.0.0.1", "::1"].map(str::to_owned).into_iter();
    ApiNames::new(
        always.chain(addresses.map(|address| address.to_string())).chain(hosts).chain(core.config.api.names.clone()),
    )
}

/// A new certificate, or `None` if another node has to sign it.
async fn sign_locally(core: &Arc<Core>, names: &ApiNames) -> Result<Option<ApiCredentials>, PkiError> {
    let (shared, names, now) = (core.clone(), names.clone(), core.env.clock.wall_millis());
    let alone = core.fleet.peers.fabric().is_none();
    let work = move || {
        let core = shared;
        let (files, entropy) = (core.env.files.as_ref(), core.env.entropy.as_ref());
        let authority = match core.certificates.authority() {
            Some(authority) => authority,
            None if !alone => return Ok(None),
            None => core
                .certificates
                .set_authority(Authority::load(files)?.map_or_else(|| Authority::create(files, entropy, now), Ok)?),
        };
        let (key, csr) = pki::api_request()?;
        let signed = authority.sign_api(&csr, &names, entropy, now)?;
        pki::install_api(files, &key, &signed, &names, now).map(Some)
    };
    blocking(core, work).await
}

/// Has this node's certificate signed by one that has the authority's key.
async fn from_others(core: &Arc<Core>, names: &ApiNames) -> Result<ApiCredentials, Problem> {
    let (key, csr) = blocking(core, pki::api_request).await.map_err(unavailable)?;
    let signed = fleet::sign_api(core, csr, names).await?;
    let (env, names, now) = (core.env.clone(), names.clone(), core.env.clock.wall_millis());
    blocking(core, move || pki::install_api(env.files.as_ref(), &key, &signed, &names, now)).await.map_err(unavailable)
}

async fn blocking<T: Send + 'static>(
    core: &Core,
    work: impl FnOnce() -> Result<T, PkiError> + Send + 'static,
) -> Result<T, PkiError> {
    core.env.blocking.call(work).await.map_err(|error| PkiError::Making(error.to_string()))?
}

fn unavailable(error: PkiError) -> Problem {
    Problem::new(Code::AuthorityUnavailable, "the API's certificate", error.to_string(), "look at the log")
}

/// Renews the certificate in time, for as long as the node runs.
///
/// `outdated` is a stored certificate that has expired or lacks a name. It is presented if no signer is found, because callers
/// then see the reason instead of a timeout, and its other names still work.
async fn keep_own(core: Arc<Core>, names: ApiNames, mut outdated: Option<ApiCredentials>, presenting: Presenting) {
    let mut backoff = BACKOFF;
    loop {
        let present = presenting.borrow().clone();
        if present.as_ref().is_some_and(|present| !present.needs_renewal(&names, core.env.clock.wall_millis())) {
            sleep(LOOK).await;
            continue;
        }
        let renewed = match sign_locally(&core, &names).await {
            Ok(Some(made)) => Ok(made),
            Ok(None) => from_others(&core, &names).await,
            Err(error) => Err(unavailable(error)),
        };
        match renewed {
            Ok(renewed) => {
                tracing::info!(until = renewed.not_after_millis, "the API has a new certificate");
                publish(&core, &presenting, renewed, CertificateKind::Api);
                backoff = BACKOFF;
            }
            Err(problem) => {
                let pause = backoff.next_delay();
                if pause > QUIET {
                    let answers = present.is_some();
                    if !answers && let Some(outdated) = outdated.take() {
                        publish(&core, &presenting, outdated, CertificateKind::Api);
                    }
                    tracing::warn!(code = %problem.code, why = %problem.why, answers, "the API gets no certificate: check that a node with ca.key runs and can be reached over UDP, or name a certificate in node.tls");
                }
                sleep(pause).await;
            }
        }
    }
}

/// The bytes of both files, to see whether they have changed, and what they are.
type Read = ((Vec<u8>, Vec<u8>), ApiCredentials);

async fn read_given(core: &Core, (certificate, key): (String, String)) -> Result<Read, PkiError> {
    let files = core.env.files.clone();
    let read = move || {
        let read = |path: &str| {
            let given = |error: std::io::Error| PkiError::Given { path: path.to_owned(), why: error.to_string() };
            files.read_given(path).map_err(given)
        };
        let bytes = (read(&certificate)?, read(&key)?);
        let credentials = ApiCredentials::read(&bytes.0, &bytes.1);
        let credentials = credentials.map_err(|why| PkiError::Given { path: certificate.clone(), why })?;
        Ok((bytes, credentials))
    };
    blocking(core, read).await
}

/// Presents what somebody else puts into the files, for as long as the node runs.
async fn keep_given(core: Arc<Core>, files: (String, String), first: Read, presenting: Presenting) {
    let (mut known, mut present) = first;
    let (mut trouble, mut warned) = (String::new(), 0);
    loop {
        let now = core.env.clock.wall_millis();
        if now + WARN_BEFORE_MILLIS > present.not_after_millis && now >= warned + WARN_EVERY_MILLIS {
            warned = now;
            let until = skein_model::shown::time(present.not_after_millis);
            tracing::warn!(file = %files.0, %until, "the API's certificate has expired or expires soon: replace the file");
        }
        sleep(LOOK_AT_GIVEN).await;
        match read_given(&core, files.clone()).await {
            Ok((bytes, _)) if bytes == known => trouble.clear(),
            Ok((bytes, read)) => {
                tracing::info!(file = %files.0, until = read.not_after_millis, "the API has a new certificate");
                (known, present) = (bytes, read.clone());
                publish(&core, &presenting, read, CertificateKind::ConfiguredApi);
                trouble.clear();
            }
            // Perhaps one of the two files is replaced just now; the earlier certificate stays.
            Err(error) if error.to_string() != trouble => {
                trouble = error.to_string();
                tracing::warn!(%error, "the API keeps its earlier certificate");
            }
            Err(_) => {}
        }
    }
}
