//! The section `scaling`: the bounds of the fleet, and who starts its machines.

use serde::Deserialize;
use skein_decisions::scaling::{MAX_NODES, Settings};

use super::{Config, ConfigErrors};

/// Where nodes of the pool may join from, unless configured: this machine and private networks.
pub const PRIVATE_NETWORKS: [&str; 7] =
    ["127.0.0.0/8", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "::1/128", "fc00::/7"];
const MAX_NETWORKS: usize = 32;
const DAY_MILLIS: u64 = 24 * 3_600_000;

/// How a fleet scales.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScalingConfig {
    /// What the decisions depend on.
    pub settings: Settings,
    /// The networks from which nodes of the pool may join.
    pub join_from: Vec<String>,
    /// Who starts and stops machines.
    pub provider: ProviderConfig,
}

/// Who starts and stops machines.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase", deny_unknown_fields)]
pub enum ProviderConfig {
    /// Your own automation reads the demand from the API.
    External {},
    /// Nodes are processes on this machine.
    Process {
        /// The folder for the nodes' data and logs.
        dir: String,
    },
    /// Skein runs your program to start and stop machines.
    Command {
        /// The program's absolute path and its arguments.
        command: Vec<String>,
    },
    /// Nodes are the pods of a Deployment or a StatefulSet.
    Kubernetes(KubernetesConfig),
}

/// A Deployment or a StatefulSet whose pods are the pool.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct KubernetesConfig {
    /// The namespace of the workload and the Secret.
    pub namespace: String,
    /// The Deployment's name.
    pub deployment: Option<String>,
    /// The StatefulSet's name, instead of `deployment`.
    pub stateful_set: Option<String>,
    /// The Secret into which the leader writes the join token.
    pub join_secret: String,
    /// Whether KEDA or a HorizontalPodAutoscaler sets the replicas. It needs `deployment`.
    #[serde(default)]
    pub external_autoscaler: bool,
    /// The API server; by default the cluster's own.
    pub server: Option<String>,
    /// A folder with the files `token` and `ca.crt`; by default the service account's.
    pub credentials_dir: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct ScalingSection {
    /// The smallest size of the fleet; by default 1.
    min_nodes: Option<u32>,
    /// The largest size of the fleet, including the nodes that you start yourself; at most 1000.
    max_nodes: u32,
    /// The time in which each migration should finish, from its approval, resume or retry; by default `1h`.
    finish_within: Option<String>,
    /// The time from asking for a machine until its node works; by default `2m`.
    startup: Option<String>,
    /// The least time between growing and shrinking; by default `5m`.
    cooldown: Option<String>,
    /// The hourly cost of one node, in any currency.
    cost_per_node_hour: Option<f64>,
    /// An hourly budget, which lowers `maxNodes`. It needs `costPerNodeHour`.
    max_cost_per_hour: Option<f64>,
    /// Up to 32 networks from which new machines may join; by default loopback and the private networks.
    join_from: Option<Vec<String>>,
    /// The provider that starts and stops machines.
    provider: ProviderConfig,
}

impl Config {
    /// The settings of scaling; without the section, the defaults.
    #[must_use]
    pub fn scaling_settings(&self) -> Settings {
        match &self.scaling {
            Some(scaling) => scaling.settings.clone(),
            None => Settings {
                slots: u32::try_from(self.slots).unwrap_or(u32::MAX),
                connections: self.connection_limits.clone(),
                ..Settings::default()
            },
        }
    }
}

pub(super) fn scaling(given: ScalingSection, config: &Config, errors: &mut ConfigErrors) -> ScalingConfig {
    if config.fleet.is_none() {
        errors.add("scaling", "the section `fleet` is missing", "found a fleet with `skein fleet init`");
    }
    let defaults = config.scaling_settings();
    let settings = Settings {
        min_nodes: given.min_nodes.unwrap_or(defaults.min_nodes),
        max_nodes: given.max_nodes,
        finish_within_millis: millis("finishWithin", given.finish_within, 365, errors)
            .unwrap_or(defaults.finish_within_millis),
        startup_millis: millis("startup", given.startup, 1, errors).unwrap_or(defaults.startup_millis),
        cooldown_millis: millis("cooldown", given.cooldown, 1, errors).unwrap_or(defaults.cooldown_millis),
        node_hour_cost: thousandths("costPerNodeHour", given.cost_per_node_hour, errors),
        max_hour_cost: thousandths("maxCostPerHour", given.max_cost_per_hour, errors),
        stops_in_order: matches!(&given.provider, ProviderConfig::Kubernetes(pods) if pods.stateful_set.is_some()),
        ..defaults
    };
    check_bounds(&settings, errors);
    check_provider(&given.provider, errors);
    let join_from = given.join_from.unwrap_or_else(|| PRIVATE_NETWORKS.map(str::to_owned).into());
    if let Err(why) = check_networks(&join_from) {
        errors.add("scaling.joinFrom", why, "write networks such as [10.0.0.0/16]");
    }
    ScalingConfig { settings, join_from, provider: given.provider }
}

/// Refuses a list that a join token cannot have as its networks.
pub fn check_networks(networks: &[String]) -> Result<(), String> {
    if !(1..=MAX_NETWORKS).contains(&networks.len()) {
        return Err(format!("it names {} networks; expected 1 to {MAX_NETWORKS}", networks.len()));
    }
    let wrong = networks.iter().find(|network| network.parse::<ipnet::IpNet>().is_err());
    wrong.map_or(Ok(()), |wrong| Err(format!("{wrong:?} is not a network")))
}

fn check_bounds(settings: &Settings, errors: &mut ConfigErrors) {
    let Settings { min_nodes, max_nodes, .. } = *settings;
    if min_nodes == 0 || min_nodes > max_nodes || max_nodes > MAX_NODES {
        let why = format!("minNodes is {min_nodes} and maxNodes is {max_nodes}");
        errors.add("scaling", why, format!("keep 1 <= minNodes <= maxNodes <= {MAX_NODES}"));
    } else if settings.node_limit() < min_nodes {
        let why = format!("it pays for {} nodes, but minNodes is {min_nodes}", settings.node_limit());
        errors.add("scaling.maxCostPerHour", why, "raise it, or lower minNodes");
    }
    if settings.max_hour_cost.is_some() && settings.node_hour_cost.is_none() {
        errors.add("scaling.maxCostPerHour", "the cost of a node is unknown", "write costPerNodeHour");
    }
}

fn check_provider(provider: &ProviderConfig, errors: &mut ConfigErrors) {
    match provider {
        ProviderConfig::External {} => {}
        ProviderConfig::Process { dir } => errors.check_absolute("scaling.provider.dir", dir),
        ProviderConfig::Command { command } => {
            errors.check_absolute("scaling.provider.command[0]", command.first().map_or("", String::as_str));
        }
        ProviderConfig::Kubernetes(pods) => {
            let mut refuse = |why: String, next: &str| errors.add("scaling.provider", why, next);
            if pods.deployment.is_some() == pods.stateful_set.is_some() {
                refuse("it names no workload, or two".to_owned(), "write either deployment or statefulSet");
            }
            if pods.external_autoscaler && pods.stateful_set.is_some() {
                refuse("an autoscaler stops a StatefulSet's last pods, even busy ones".to_owned(), "use a deployment");
            }
            if pods.server.as_ref().is_some_and(|server| !server.starts_with("https://")) {
                refuse("its server is not reached over TLS".to_owned(), "write https://HOST:PORT");
            }
            let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
            for name in
                [&pods.namespace, &pods.join_secret].into_iter().chain(&pods.deployment).chain(&pods.stateful_set)
            {
                if !name.starts_with(plain) || !name.chars().all(|c| plain(c) || "-.".contains(c)) {
                    refuse(format!("{name:?} is not a name in Kubernetes"), "write it as `kubectl get` shows it");
                }
            }
        }
    }
}

fn millis(key: &str, text: Option<String>, most_days: u64, errors: &mut ConfigErrors) -> Option<u64> {
    let text = text?;
    let parsed = skein_policy::duration_of(&text).and_then(|time| u64::try_from(time.as_millis()).ok());
    let valid = parsed.filter(|millis| (1000..=most_days * DAY_MILLIS).contains(millis));
    if valid.is_none() {
        let why = format!("{text:?} is not a duration from 1s to {most_days}d");
        errors.add(format!("scaling.{key}"), why, "write 90s, 15m or 3h");
    }
    valid
}

fn thousandths(key: &str, amount: Option<f64>, errors: &mut ConfigErrors) -> Option<u64> {
    let amount = errors.within(&format!("scaling.{key}"), amount, 0.001..=1e9)?;
    Some((amount * 1000.0).round() as u64)
}

#[cfg(test)]
mod tests {
    use crate::parse;

    #[test]
    fn settings_that_cannot_be_meant_are_refused_by_their_place() {
        let read = |keys: &str| {
            let text = format!(
                "node: {{ dataDir: /d }}\nfleet:\nscaling: {{ maxNodes: 6, provider: {{ kind: external }}, {keys} }}"
            );
            parse(&text, 4, &|_| Err(String::new()))
        };
        let settings = read("finishWithin: 1h 30m").unwrap().scaling_settings();
        assert_eq!((settings.finish_within_millis, settings.slots), (5_400_000, 4));
        for (keys, at) in [
            ("minNodes: 7", "scaling"),
            ("startup: soon", "scaling.startup"),
            ("maxCostPerHour: 3", "scaling.maxCostPerHour"),
            ("costPerNodeHour: .nan", "scaling.costPerNodeHour"),
            ("joinFrom: [office]", "scaling.joinFrom"),
        ] {
            assert_eq!(read(keys).unwrap_err()[0].at, at);
        }
    }
}
