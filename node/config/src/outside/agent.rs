//! The section `agent`: whether it works in the background, and the model that it may ask.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use skein_agent::{ModelApi, ModelSettings};
use skein_model::connection::{Connections, forge_tokens};
use skein_model::secret::Secret;

use super::{Lookup, authorities, service_host};
use crate::ConfigErrors;

/// How the agent works.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct AgentConfig {
    /// Whether it makes proposals for stuck tables by itself.
    pub background: bool,
    /// The model; without one the agent calls nobody.
    pub model: Option<ModelSettings>,
    /// The command that edits the jobs which rules cannot edit.
    pub coding: Option<CodingCommand>,
}

/// A coding agent.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CodingCommand {
    /// The absolute path of the program, and its arguments.
    pub command: Vec<String>,
    /// The variables of its environment. It inherits none of the node's secrets.
    #[serde(default)]
    pub environment: BTreeMap<String, Secret>,
}

impl CodingCommand {
    /// The values of the variables that are named like credentials. Hiding `HOME` or `PATH` would garble other messages.
    pub(crate) fn secrets(&self) -> impl Iterator<Item = &str> {
        let is_secret = |name: &str| ["KEY", "SECRET", "TOKEN", "PASSWORD"].iter().any(|word| name.contains(word));
        let secret = self.environment.iter().filter(move |(name, _)| is_secret(&name.to_ascii_uppercase()));
        secret.map(|(_, value)| value.expose())
    }
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AgentSection {
    /// Whether the agent proposes fixes for stuck tables without being asked; by default true.
    background: Option<bool>,
    /// A language model that supports structured output. Without one, the agent makes no outside call.
    model: Option<ModelSection>,
    /// A coding agent for the jobs that rules cannot edit.
    coding: Option<CodingCommand>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct ModelSection {
    /// The endpoint's protocol.
    api: ModelApi,
    /// The base URL, such as `https://HOST/v1`. Plain HTTP is allowed only on this machine.
    url: String,
    /// The model's name at the endpoint.
    name: String,
    /// The API key.
    key: Option<String>,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    ca_file: Option<String>,
    /// The sampling temperature; by default the endpoint's.
    temperature: Option<f64>,
    /// How many replies are tried for one question, at most 5; by default 3.
    attempts: Option<u32>,
    /// The most tokens of a reply, including its reasoning; by default 2000. For a model that reasons, the default is
    /// 25000, but at most half of `tokensPerHour`.
    max_tokens: Option<u32>,
    /// A level that the model knows, such as `low`; by default the endpoint's.
    reasoning_effort: Option<String>,
    /// The limit on each node's calls, which a restart resets; by default 100.
    calls_per_hour: Option<u32>,
    /// The limit on each node's tokens, which a restart resets; by default 500000.
    tokens_per_hour: Option<u32>,
    /// How long one call may take, at most 600; by default 120.
    timeout_seconds: Option<u32>,
    /// Whether three sample rows may be sent to the model.
    #[serde(default)]
    sample_rows: bool,
}

pub(crate) fn agent(
    given: AgentSection,
    connections: &Connections,
    lookup: Lookup<'_>,
    errors: &mut ConfigErrors,
) -> AgentConfig {
    let model = given.model.map(|model| settings(model, lookup, errors));
    if let Some(coding) = &given.coding {
        check_coding(coding, connections, errors);
    }
    AgentConfig { background: given.background.unwrap_or(true), model, coding: given.coding }
}

fn check_coding(coding: &CodingCommand, connections: &Connections, errors: &mut ConfigErrors) {
    let tokens = forge_tokens(connections);
    let mut given = coding.command.iter().map(String::as_str).chain(coding.environment.values().map(Secret::expose));
    if given.any(|text| tokens.are_in(text)) {
        let next = "take it out: the agent only edits files, and Skein pushes them";
        errors.add("agent.coding", "it contains the token of a forge", next);
    }
    // The command runs in a checkout, so a relative path could name a file of the repository.
    if !coding.command.first().is_some_and(|program| program.starts_with('/')) {
        let why = "it does not begin with the absolute path of a program";
        errors.add("agent.coding.command", why, "for example [/usr/local/bin/agent, --flag]");
    }
    for name in coding.environment.keys() {
        if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
            let why = format!("{name:?} is not the name of a variable");
            errors.add("agent.coding.environment", why, "use letters, digits and underscores");
        }
    }
}

fn settings(model: ModelSection, lookup: Lookup<'_>, errors: &mut ConfigErrors) -> ModelSettings {
    if let Err(why) = service_host(&model.url) {
        errors.add("agent.model.url", why, "write the API's base address: https://HOST/v1");
    }
    if model.name.is_empty() || model.name.len() > 200 || model.name.contains(char::is_control) {
        errors.add(
            "agent.model.name",
            "it is not one line of 1 to 200 bytes",
            "write the model's name at the endpoint",
        );
    }
    let authorities = authorities(model.ca_file, "agent.model.caFile", lookup, errors);
    if let Some(effort) = &model.reasoning_effort
        && (effort.is_empty() || !effort.bytes().all(|byte| byte.is_ascii_lowercase()))
    {
        errors.add(
            "agent.model.reasoningEffort",
            format!("it is {effort:?}"),
            "write a level that the model knows, such as low, medium or high",
        );
    }
    let mut up_to =
        |key: &str, given: Option<u32>, most: u32| errors.within(&format!("agent.model.{key}"), given, 1..=most);
    ModelSettings {
        attempts: up_to("attempts", model.attempts, 5).unwrap_or(3),
        max_tokens: up_to("maxTokens", model.max_tokens, 100_000).map(Into::into),
        reasoning_effort: model.reasoning_effort,
        calls_per_hour: up_to("callsPerHour", model.calls_per_hour, 100_000).unwrap_or(100) as usize,
        tokens_per_hour: up_to("tokensPerHour", model.tokens_per_hour, 1_000_000_000).unwrap_or(500_000).into(),
        timeout: Duration::from_secs(up_to("timeoutSeconds", model.timeout_seconds, 600).unwrap_or(120).into()),
        api: model.api,
        url: model.url,
        name: model.name,
        key: model.key.map(|key| key.trim().to_owned()).filter(|key| !key.is_empty()).map(Secret::new),
        authorities,
        temperature: model.temperature.and_then(serde_json::Number::from_f64),
        sends_rows: model.sample_rows,
    }
}
