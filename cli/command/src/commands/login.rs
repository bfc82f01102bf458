//! `login` and `logout`: OAuth's device flow, which the node carries out with the identity provider.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use serde_json::json;
use skein_model::problem::Code;
use skein_protocol::api::{DeviceAnswer, DevicePoll, DeviceStart, DeviceState, SignedOut};

use crate::args::Connection;
use crate::client::sessions::{Session, Sessions};
use crate::client::{self, Client};
use crate::output::{self, note, one_line};

/// What a provider's "slow down" adds to the interval (RFC 8628, section 3.5).
const SLOW_DOWN: Duration = Duration::from_secs(5);

pub(crate) fn login(given: &Connection) -> Result<()> {
    let sessions = Sessions::load()?;
    // Before a person is sent to the browser.
    sessions.file()?;
    let stored = sessions.complete(&Connection { ca_file: client::ca_file(given), ..given.clone() });
    let client = Client::without_token(&stored)?;
    let start: DeviceStart = client.post_nothing("/v1/sign-in/device")?;
    let address = start.verification_uri_complete.as_ref().unwrap_or(&start.verification_uri);
    let verb = if start.verification_uri_complete.is_some() { "confirm" } else { "enter" };
    output::tell(&format!(
        "To sign in, open\n  {}\nand {verb} the code\n  {}\n",
        one_line(address),
        one_line(&start.user_code)
    ));
    let poll = DevicePoll { device_code: start.device_code.clone() };
    let answer = wait(&start, || client.post("/v1/sign-in/device/poll", &poll), std::thread::sleep)?;
    let token = answer.token.context("the node says that you are signed in, but sent no token")?;
    let ca_file = stored.ca_file.map(std::path::absolute).transpose().context("the CA file has no absolute path")?;
    let servers = client::addresses(&stored.server);
    // Read anew: another login may have ended meanwhile.
    Sessions::load()?.keep(Session { servers: servers.clone(), token: Some(token), ca_file })?;
    if !output::document(&json!({ "name": answer.name, "expiresAt": answer.expires_at, "servers": servers }))? {
        let name = answer.name.map(|name| format!(" as {}", one_line(&name))).unwrap_or_default();
        let until = answer.expires_at.map(|end| format!(", until {}", output::time(end))).unwrap_or_default();
        note!("signed in to {}{name}{until}", servers.join(", "));
        output::next("see how things stand", &["status"]);
    }
    if given.has_token() {
        note!("note: a token is given too, and is used instead of the session; unset SKEIN_TOKEN and SKEIN_TOKEN_FILE");
    }
    Ok(())
}

/// Polls until the person has signed in.
fn wait(
    start: &DeviceStart,
    mut poll: impl FnMut() -> Result<DeviceAnswer>,
    mut sleep: impl FnMut(Duration),
) -> Result<DeviceAnswer> {
    let (began, valid) = (Instant::now(), Duration::from_secs(start.expires_in_seconds));
    let mut interval = Duration::from_secs(start.interval_seconds.max(1)).min(valid);
    loop {
        sleep(interval);
        let answer = poll()?;
        match answer.state {
            DeviceState::SignedIn => return Ok(answer),
            DeviceState::SlowDown => interval = interval.saturating_add(SLOW_DOWN),
            DeviceState::Pending => {}
        }
        if began.elapsed() >= valid {
            bail!(
                "the code was not confirmed within {}\nnext: run skein login again",
                output::seconds(valid.as_secs())
            );
        }
    }
}

pub(crate) fn logout(given: &Connection) -> Result<()> {
    let mut sessions = Sessions::load()?;
    let own = Connection { token: None, token_file: None, ca_file: client::ca_file(given), ..given.clone() };
    let stored = sessions.complete(&own);
    let mut name = None;
    if let Some(token) = &stored.token {
        let ended = Client::new(&stored).and_then(|client| client.post_nothing::<SignedOut>("/v1/sign-out"));
        // Whatever the node says, who leaves a machine leaves no token on it.
        sessions.forget(token)?;
        match ended {
            Ok(ended) => name = Some(ended.name),
            // It had ended before.
            Err(error) if client::refusal_code(&error) == Some(Code::Unauthorized) => {}
            Err(error) => {
                return Err(error.context("the token is removed here, but its session stays valid until it expires"));
            }
        }
    }
    if !output::document(&json!({ "name": name }))? {
        let servers = client::addresses(&stored.server).join(", ");
        match name {
            Some(name) => note!("{} is signed out of {servers}", one_line(&name)),
            None => note!("you are not signed in to {servers}"),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds that were slept while the node gave these answers.
    fn polled(states: &[DeviceState], expires_in_seconds: u64) -> Result<Vec<u64>> {
        let start = DeviceStart {
            device_code: String::new(),
            user_code: String::new(),
            verification_uri: String::new(),
            verification_uri_complete: None,
            expires_in_seconds,
            interval_seconds: 2,
        };
        let (mut states, mut slept) = (states.iter(), Vec::new());
        let poll = || Ok(DeviceAnswer { state: *states.next().unwrap(), token: None, name: None, expires_at: None });
        wait(&start, poll, |interval| slept.push(interval.as_secs()))?;
        Ok(slept)
    }

    #[test]
    fn each_slow_down_adds_five_seconds_to_all_later_polls() {
        use DeviceState::{Pending, SignedIn, SlowDown};
        assert_eq!(polled(&[Pending, SlowDown, Pending, SlowDown, SignedIn], 600).unwrap(), [2, 2, 7, 7, 12]);
    }

    #[test]
    fn polling_ends_when_the_code_has_expired() {
        assert!(polled(&[DeviceState::Pending], 0).unwrap_err().to_string().contains("run skein login"));
    }
}
