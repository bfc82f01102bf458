//! Calls a model over OpenAI's Chat Completions or Anthropic's Messages API, within limits on calls and tokens.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Value, json};
use skein_model::secret::Secret;
use skein_model::shown::shortened;
use skein_model::time::backoff::Backoff;
use skein_protocol::api::ModelExchange;

/// Both vendors' clients try a call three times, half a second apart at first, and obey a `Retry-After` of up to a minute.
const TRIES: u32 = 3;
const FIRST_BACKOFF: Duration = Duration::from_millis(500);
const MAX_RETRY_AFTER: Duration = Duration::from_secs(60);
const MAX_REPLY_BYTES: usize = 32 << 10;
const HOUR_MILLIS: u64 = 3_600_000;
/// The default limit of a reply. Endpoints refuse a limit that a small model's context cannot hold.
const REPLY_TOKENS: u64 = 2_000;
/// The default for a model that reasons, because its reasoning counts as part of the reply.
const REASONING_TOKENS: u64 = 25_000;

/// The protocol of an endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ModelApi {
    /// Chat Completions, as OpenAI, llama.cpp, vLLM and Ollama serve them.
    OpenAi,
    /// Anthropic's Messages API.
    Anthropic,
}

/// A model, as the node's configuration names it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModelSettings {
    /// Its protocol.
    pub api: ModelApi,
    /// The base address, which ends in `/v1`.
    pub url: String,
    /// The model's name at that address.
    pub name: String,
    /// The API key.
    pub key: Option<Secret>,
    /// Certificate authorities besides the public ones, as PEM.
    pub authorities: Option<String>,
    /// The sampling temperature; by default the endpoint's.
    pub temperature: Option<serde_json::Number>,
    /// Most replies for one question.
    pub attempts: u32,
    /// Most tokens of a reply; the default depends on whether the model reasons.
    pub max_tokens: Option<u64>,
    /// How much it reasons, in the endpoint's own word.
    pub reasoning_effort: Option<String>,
    /// Most calls of this node within an hour.
    pub calls_per_hour: usize,
    /// Most tokens of these calls.
    pub tokens_per_hour: u64,
    /// How long one call may take.
    pub timeout: Duration,
    /// Whether sample rows may be sent.
    pub sends_rows: bool,
}

/// A POST of JSON.
#[derive(Clone)]
pub struct HttpRequest {
    /// The address.
    pub url: String,
    /// Headers by name. One may be the key.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: String,
}

/// The answer to an [`HttpRequest`].
#[derive(Debug, Clone)]
pub struct HttpAnswer {
    /// Its status.
    pub status: u16,
    /// The header `Retry-After`.
    pub retry_after: Option<Duration>,
    /// Its body, or the beginning of a long one.
    pub body: Vec<u8>,
}

/// The network and the clock.
#[async_trait]
pub trait Endpoint: Sync {
    /// Makes one call. The error says why there is no answer.
    async fn post(&self, settings: &ModelSettings, request: HttpRequest) -> Result<HttpAnswer, String>;

    /// Waits.
    async fn sleep(&self, time: Duration);

    /// Milliseconds since 1970.
    fn now(&self) -> u64;
}

/// A model and what has been spent on it.
#[derive(Debug)]
pub struct Model {
    /// Its configuration.
    pub settings: ModelSettings,
    /// Time and tokens of each call of the last hour.
    spent: Mutex<VecDeque<(u64, u64)>>,
    /// OpenAI's reasoning models refuse `max_tokens`, and Ollama knows nothing else.
    wants_completion_tokens: AtomicBool,
    /// Whether its settings or an answer have shown that it reasons.
    reasons: AtomicBool,
}

fn shows_reasoning(answer: &Value) -> bool {
    let counted = answer["usage"]["completion_tokens_details"]["reasoning_tokens"].as_u64();
    let message = &answer["choices"][0]["message"];
    let has_text = |key: &str| message[key].as_str().is_some_and(|text| !text.is_empty());
    let mut blocks = answer["content"].as_array().into_iter().flatten();
    counted.is_some_and(|tokens| tokens > 0)
        || has_text("reasoning")
        || has_text("reasoning_content")
        || blocks.any(|block| block["type"] == "thinking" || block["type"] == "redacted_thinking")
}

/// Instructions, messages by role, and the reply's schema.
type Conversation<'a> = (&'a str, &'a [(&'static str, String)], &'a Value);

impl Model {
    /// A model on which nothing has been spent.
    #[must_use]
    pub fn new(settings: ModelSettings) -> Self {
        let reasons = AtomicBool::new(settings.reasoning_effort.as_ref().is_some_and(|effort| effort != "none"));
        Self { settings, spent: Mutex::default(), wants_completion_tokens: AtomicBool::new(false), reasons }
    }

    fn max_tokens(&self) -> u64 {
        match self.settings.max_tokens {
            Some(configured) => configured,
            // A default that the hour's budget cannot hold would forbid every call.
            None if self.reasons.load(Ordering::Relaxed) => {
                (self.settings.tokens_per_hour / 2).clamp(REPLY_TOKENS, REASONING_TOKENS)
            }
            None => REPLY_TOKENS,
        }
    }

    fn request(&self, (instructions, messages, schema): Conversation<'_>, max_tokens: u64) -> HttpRequest {
        let settings = &self.settings;
        let messages = messages.iter().map(|(role, content)| json!({ "role": role, "content": content }));
        let key = settings.key.as_ref().map(Secret::expose);
        let (path, mut body, headers) = match settings.api {
            ModelApi::OpenAi => {
                let messages: Vec<Value> =
                    std::iter::once(json!({ "role": "system", "content": instructions })).chain(messages).collect();
                let format = json!({ "type": "json_schema", "json_schema": { "name": "edits", "strict": true, "schema": schema } });
                let limit = if self.wants_completion_tokens.load(Ordering::Relaxed) {
                    "max_completion_tokens"
                } else {
                    "max_tokens"
                };
                let body = json!({ "model": settings.name, limit: max_tokens, "messages": messages, "response_format": format });
                ("chat/completions", body, [key.map(|key| ("authorization", format!("Bearer {key}"))), None])
            }
            ModelApi::Anthropic => {
                let (messages, output) =
                    (messages.collect::<Vec<_>>(), json!({ "format": { "type": "json_schema", "schema": schema } }));
                let body = json!({ "model": settings.name, "max_tokens": max_tokens, "system": instructions, "messages": messages, "output_config": output });
                (
                    "messages",
                    body,
                    [
                        key.map(|key| ("x-api-key", key.to_owned())),
                        Some(("anthropic-version", "2023-06-01".to_owned())),
                    ],
                )
            }
        };
        if let Some(effort) = settings.reasoning_effort.as_deref() {
            match settings.api {
                ModelApi::OpenAi => body["reasoning_effort"] = effort.into(),
                ModelApi::Anthropic => body["output_config"]["effort"] = effort.into(),
            }
        }
        if let Some(temperature) = &settings.temperature {
            body["temperature"] = temperature.clone().into();
        }
        let headers = headers.into_iter().flatten().chain([("content-type", "application/json".to_owned())]);
        let headers = headers.map(|(name, value)| (name.to_owned(), value)).collect();
        HttpRequest { url: format!("{}/{path}", settings.url.trim_end_matches('/')), headers, body: body.to_string() }
    }

    /// Sets aside the most that a call can cost, or says which limit forbids it.
    fn reserve(&self, now: u64, tokens: u64) -> Result<(), String> {
        let mut spent = self.spent.lock().unwrap_or_else(PoisonError::into_inner);
        spent.retain(|(at, _)| at + HOUR_MILLIS > now);
        let ModelSettings { calls_per_hour, tokens_per_hour, .. } = self.settings;
        if spent.len() >= calls_per_hour {
            return Err(format!("this node has made the {calls_per_hour} calls that agent.model.callsPerHour allows"));
        }
        if spent.iter().map(|(_, tokens)| tokens).sum::<u64>() + tokens > tokens_per_hour {
            return Err(format!(
                "the call could exceed the {tokens_per_hour} tokens that agent.model.tokensPerHour allows"
            ));
        }
        spent.push_back((now, tokens));
        Ok(())
    }

    fn settle(&self, reserved: (u64, u64), tokens: u64) {
        let mut spent = self.spent.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(call) = spent.iter_mut().find(|call| **call == reserved) {
            call.1 = tokens.min(self.settings.tokens_per_hour);
        }
    }

    /// The text of a reply, with the tokens of the call if the endpoint counts them.
    fn read(&self, body: &[u8], max_tokens: u64) -> (Result<String, String>, Option<u64>) {
        let Ok(answer) = serde_json::from_slice::<Value>(body) else {
            return (Err("its answer is too long, or no JSON".to_owned()), None);
        };
        self.reasons.fetch_or(shows_reasoning(&answer), Ordering::Relaxed);
        let (text, end, counts) = match self.settings.api {
            ModelApi::OpenAi => {
                let choice = &answer["choices"][0];
                (
                    choice["message"]["content"].as_str(),
                    &choice["finish_reason"],
                    ["prompt_tokens", "completion_tokens"],
                )
            }
            ModelApi::Anthropic => {
                let text = answer["content"].as_array().into_iter().flatten().find(|block| block["type"] == "text");
                (
                    text.and_then(|block| block["text"].as_str()),
                    &answer["stop_reason"],
                    ["input_tokens", "output_tokens"],
                )
            }
        };
        let reply = match (text, end.as_str()) {
            (_, Some("length" | "max_tokens")) => Err(format!(
                "its reply was cut off at {max_tokens} tokens; raise agent.model.maxTokens, or lower reasoningEffort"
            )),
            (_, Some("model_context_window_exceeded")) => {
                Err("its reply was cut off at the end of its context window; use a model with a larger one".to_owned())
            }
            (None, _) | (_, Some("refusal" | "content_filter")) => Err("it refused to reply".to_owned()),
            (Some(text), _) if text.len() > MAX_REPLY_BYTES => {
                Err(format!("its reply has {} bytes; at most {MAX_REPLY_BYTES} are read", text.len()))
            }
            (Some(text), _) => Ok(text.to_owned()),
        };
        (
            reply,
            counts.into_iter().try_fold(0_u64, |sum, name| Some(sum.saturating_add(answer["usage"][name].as_u64()?))),
        )
    }

    /// The model's reply, or why there is none. Every call is added to `exchanges`.
    pub(super) async fn ask(
        &self,
        endpoint: &dyn Endpoint,
        conversation: Conversation<'_>,
        exchanges: &mut Vec<ModelExchange>,
    ) -> Result<String, String> {
        let mut tries = 0;
        let mut delays = Backoff::new(FIRST_BACKOFF, MAX_RETRY_AFTER);
        loop {
            let max_tokens = self.max_tokens();
            let request = self.request(conversation, max_tokens);
            // No tokenizer makes more than about one token of three bytes of such JSON.
            let reserved = (endpoint.now(), request.body.len() as u64 / 3 + max_tokens);
            self.reserve(reserved.0, reserved.1)?;
            let backoff = delays.next_delay();
            let (reply, tokens, pause) = match endpoint.post(&self.settings, request.clone()).await {
                Err(why) => (Err(format!("it did not answer: {why}")), None, Some(backoff)),
                Ok(answer) if answer.status == 200 => {
                    let (reply, tokens) = self.read(&answer.body, max_tokens);
                    let gets_more_room = reply.is_err() && self.max_tokens() > max_tokens;
                    (reply, tokens, gets_more_room.then_some(Duration::ZERO))
                }
                Ok(HttpAnswer { status, retry_after, body }) => {
                    let mut said = String::from_utf8_lossy(&body).into_owned();
                    self.settings.key.iter().for_each(|key| said = said.replace(key.expose(), "(key)"));
                    let has_learned = status == 400
                        && said.contains("max_completion_tokens")
                        && !self.wants_completion_tokens.swap(true, Ordering::Relaxed);
                    // vLLM names both keys when a limit exceeds the context, and then a higher one would not help.
                    self.reasons.fetch_or(has_learned && said.contains("unsupported_parameter"), Ordering::Relaxed);
                    let pause = (has_learned || matches!(status, 408 | 409 | 429 | 500..))
                        .then(|| retry_after.unwrap_or(backoff));
                    (Err(format!("it answered with status {status}: {}", shortened(said.trim(), 200))), Some(0), pause)
                }
            };
            tokens.into_iter().for_each(|tokens| self.settle(reserved, tokens));
            let (text, outcome) = (reply.clone().unwrap_or_default(), reply.clone().err().unwrap_or_default());
            exchanges.push(ModelExchange {
                sent: request.body,
                reply: text,
                tokens: tokens.unwrap_or_default(),
                outcome,
            });
            tries += 1;
            match pause.filter(|pause| tries < TRIES && *pause <= MAX_RETRY_AFTER) {
                Some(pause) => endpoint.sleep(pause).await,
                None => return reply,
            }
        }
    }
}
