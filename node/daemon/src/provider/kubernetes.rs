//! The provider `kubernetes`: the pods of a Deployment or a StatefulSet are the machines.
//!
//! A machine is called `POD/UID`, because a StatefulSet uses the names of its pods again.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use reqwest::{Client, Method, RequestBuilder};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};
use serde_json::{Value, json};
use skein_decisions::scaling::Order;
use skein_node_cluster::env::system::http_client;
use skein_node_cluster::host::{Invitation, Provider};
use skein_node_config::KubernetesConfig;
use skein_trust::Authorities;

const IN_CLUSTER: &str = "https://kubernetes.default.svc";
const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
/// Among pods that are equally ready, a ReplicaSet deletes those with the lowest cost first.
const DELETION_COST: &str = "controller.kubernetes.io/pod-deletion-cost";
const LOWEST_COST: &str = "-1000";

#[derive(Debug)]
pub(super) struct Workload(pub(super) KubernetesConfig);

struct Pod {
    name: String,
    uid: String,
    /// It has the lowest deletion cost.
    marked: bool,
}

impl Pod {
    /// `None` for a pod that is ending or has ended.
    fn of(pod: &Value) -> Option<Self> {
        let metadata = &pod["metadata"];
        if !metadata["deletionTimestamp"].is_null()
            || matches!(pod["status"]["phase"].as_str(), Some("Failed" | "Succeeded"))
        {
            return None;
        }
        let marked = metadata["annotations"][DELETION_COST] == LOWEST_COST;
        Some(Self { name: metadata["name"].as_str()?.to_owned(), uid: metadata["uid"].as_str()?.to_owned(), marked })
    }

    fn machine(&self) -> String {
        format!("{}/{}", self.name, self.uid)
    }

    fn ordinal(&self) -> usize {
        self.name.rsplit('-').next().and_then(|number| number.parse().ok()).unwrap_or_default()
    }
}

#[async_trait]
impl Provider for Workload {
    async fn reconcile(&self, order: &Order, invitation: Option<&Invitation>) -> Result<Vec<String>> {
        let KubernetesConfig { namespace, deployment, stateful_set, join_secret, external_autoscaler, .. } = &self.0;
        let api = ApiServer::connect(&self.0)?;
        let core = format!("/api/v1/namespaces/{namespace}");
        if let Some(Invitation { address, token }) = invitation {
            let data = json!({ "stringData": { "address": address, "token": token } });
            api.patch(&format!("{core}/secrets/{join_secret}"), &data).await?;
        }
        let scale_path = match (deployment, stateful_set) {
            (Some(name), _) => format!("/apis/apps/v1/namespaces/{namespace}/deployments/{name}/scale"),
            (_, Some(name)) => format!("/apis/apps/v1/namespaces/{namespace}/statefulsets/{name}/scale"),
            _ => bail!("scaling.provider names no workload"),
        };
        let scale = send(api.request(Method::GET, &scale_path)).await?;
        let selector = scale["status"]["selector"].as_str().context("the workload has no selector")?;
        let listed =
            send(api.request(Method::GET, &format!("{core}/pods")).query(&[("labelSelector", selector)])).await?;
        let mut pods: Vec<Pod> = listed["items"].as_array().into_iter().flatten().filter_map(Pod::of).collect();
        pods.sort_by_key(Pod::ordinal);

        let (stopping, staying): (Vec<&Pod>, Vec<&Pod>) =
            pods.iter().partition(|pod| order.stop.contains(&pod.machine()));
        for pod in stopping.iter().filter(|pod| !pod.marked) {
            let cost = json!({ "metadata": { "uid": pod.uid, "annotations": { DELETION_COST: LOWEST_COST } } });
            api.patch(&format!("{core}/pods/{}", pod.name), &cost).await?;
        }
        let present = usize::try_from(scale["spec"]["replicas"].as_u64().unwrap_or_default())?;
        let occupied = match stateful_set {
            Some(_) => staying.last().map_or(0, |pod| pod.ordinal() + 1),
            // During a rolling update there are more pods than replicas.
            None => staying.len().min(present),
        };
        let replicas = occupied.max(order.machines as usize);
        if replicas != present && !external_autoscaler {
            // With the version, a call that arrives late cannot undo a newer one.
            let version = &scale["metadata"]["resourceVersion"];
            api.patch(
                &scale_path,
                &json!({ "metadata": { "resourceVersion": version }, "spec": { "replicas": replicas } }),
            )
            .await?;
        }
        // Fewer replicas take the other pods. These are deleted, so that new ones replace them.
        let replaced: Vec<&Pod> = match stateful_set {
            Some(_) => stopping.into_iter().filter(|pod| pod.ordinal() < order.machines as usize).collect(),
            None if replicas < present => Vec::new(),
            None => stopping.into_iter().take(replicas.saturating_sub(staying.len())).collect(),
        };
        for pod in replaced {
            let this_one = json!({ "preconditions": { "uid": pod.uid } });
            send(api.request(Method::DELETE, &format!("{core}/pods/{}", pod.name)).json(&this_one)).await?;
        }
        Ok(pods.iter().map(Pod::machine).collect())
    }
}

struct ApiServer {
    client: Client,
    address: String,
    token: String,
}

impl ApiServer {
    /// Reads the credentials each time, because Kubernetes rotates them.
    fn connect(config: &KubernetesConfig) -> Result<Self> {
        let dir = Path::new(config.credentials_dir.as_deref().unwrap_or(SERVICE_ACCOUNT));
        let read = |name: &str| {
            let path = dir.join(name);
            std::fs::read_to_string(&path).with_context(|| format!("the credential {} cannot be read", path.display()))
        };
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(read("ca.crt")?.as_bytes()) {
            roots.add(certificate.context("ca.crt is not a PEM file")?)?;
        }
        let tls = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(Self {
            client: http_client(&Authorities::default()).use_preconfigured_tls(tls).build()?,
            address: config.server.as_deref().unwrap_or(IN_CLUSTER).trim_end_matches('/').to_owned(),
            token: read("token")?.trim().to_owned(),
        })
    }

    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.client.request(method, format!("{}{path}", self.address)).bearer_auth(&self.token)
    }

    async fn patch(&self, path: &str, change: &Value) -> Result<Value> {
        send(self.request(Method::PATCH, path).header("content-type", "application/merge-patch+json").json(change))
            .await
    }
}

async fn send(request: RequestBuilder) -> Result<Value> {
    let answer = request.send().await.context("Kubernetes cannot be reached")?;
    let status = answer.status();
    let document: Value = answer.json().await.with_context(|| format!("Kubernetes answered {status} without JSON"))?;
    if !status.is_success() {
        bail!("Kubernetes answered {status}: {}", document["message"].as_str().unwrap_or_default());
    }
    Ok(document)
}
