//! The section `agent`: whether it works in the background, and the model that it may ask.

use std::time::Duration;

use serde::Deserialize;
use serde_yaml_ng::Value;
use skein_agent::{ModelApi, ModelSettings};
use skein_model::secret::Secret;

use super::{Lookup, authorities, service_host};
use crate::config::ConfigErrors;
use crate::config::decode::section;

/// How the agent works.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct AgentConfig {
    /// Whether it makes proposals for stuck tables by itself.
    pub background: bool,
    /// The model; without one the agent calls nobody.
    pub model: Option<ModelSettings>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct AgentSection {
    /// Whether the agent proposes fixes for stuck tables without being asked; by default true.
    background: Option<bool>,
    /// A language model that supports structured output. Without one, the agent makes no outside call.
    model: Option<Value>,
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

pub(in crate::config) fn agent(value: Option<Value>, lookup: Lookup<'_>, errors: &mut ConfigErrors) -> AgentConfig {
    let AgentSection { background, model } = section(value, "agent", errors).unwrap_or_default();
    let model = section(model, "agent.model", errors).map(|model| settings(model, lookup, errors));
    AgentConfig { background: background.unwrap_or(true), model }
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
    let mut within = |key: &str, given: Option<u32>, usual: u32, most: u32| {
        let value = given.unwrap_or(usual);
        if !(1..=most).contains(&value) {
            errors.add(
                format!("agent.model.{key}"),
                format!("it is {value}"),
                format!("write 1 to {most}; {usual} is usual"),
            );
        }
        value
    };
    ModelSettings {
        attempts: within("attempts", model.attempts, 3, 5),
        max_tokens: model.max_tokens.map(|given| within("maxTokens", Some(given), 25_000, 100_000).into()),
        reasoning_effort: model.reasoning_effort,
        calls_per_hour: within("callsPerHour", model.calls_per_hour, 100, 100_000) as usize,
        tokens_per_hour: within("tokensPerHour", model.tokens_per_hour, 500_000, 1_000_000_000).into(),
        timeout: Duration::from_secs(within("timeoutSeconds", model.timeout_seconds, 120, 600).into()),
        api: model.api,
        url: model.url,
        name: model.name,
        key: model.key.map(|key| key.trim().to_owned()).filter(|key| !key.is_empty()).map(Secret::new),
        authorities,
        temperature: model.temperature.and_then(serde_json::Number::from_f64),
        sends_rows: model.sample_rows,
    }
}
