//! The section `messages`: chats and mailboxes that are told what needs a person.

use std::collections::{BTreeMap, BTreeSet};

use lettre::Address;
use lettre::message::Mailbox;
use serde::Deserialize;
use skein_ledger::access::groups::TEAM;
use skein_model::outgoing::destination;
use skein_model::secret::Secret;
use skein_node_cluster::host::{MailServer, MailTls};
use skein_protocol::messages::render::Chat;
use skein_protocol::messages::{DEFAULT_GATHER_MILLIS, Event, Rule};

use super::{Lookup, authorities, needs_public_url, service_host};
use crate::ConfigErrors;
use crate::section::items;
use crate::tokens::check_teams;

const MAX_GATHER_SECONDS: u64 = 3600;

/// Who is told what, and how they are reached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MessagesConfig {
    /// One rule for each receiver.
    pub rules: Vec<Rule>,
    /// The webhooks of chats, by their receivers' names.
    pub webhooks: BTreeMap<String, (Chat, Secret)>,
    /// The server that takes e-mail.
    pub smtp: Option<MailServer>,
    /// Further certificate authorities of webhooks, as PEM.
    pub authorities: Option<String>,
    /// How long a cause must have had no new incident before its message is sent.
    pub gather_millis: u64,
    /// The console's origin, for links.
    pub public_url: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct MessagesSection {
    /// The mail server, for receivers with `email`.
    smtp: Option<SmtpSection>,
    /// The receivers. Each has exactly one of `slack`, `msTeams`, `googleChat` and `email`.
    receivers: Vec<Option<ReceiverSection>>,
    /// How long Skein waits for further incidents of one cause before it sends a message, at most 3600; by default 30.
    gather_seconds: Option<u64>,
    /// The absolute path of a PEM file with certificate authorities to trust besides the system's.
    ca_file: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct ReceiverSection {
    /// The receiver's unique name.
    name: String,
    /// The URL of a Slack webhook.
    slack: Option<String>,
    /// The URL of a Microsoft Teams webhook.
    ms_teams: Option<String>,
    /// The URL of a Google Chat webhook.
    google_chat: Option<String>,
    /// E-mail addresses, in which `{team}` is replaced by the policy's owner.
    #[serde(default)]
    email: Vec<String>,
    /// The teams whose policies the receiver hears about; by default all.
    teams: Option<BTreeSet<String>>,
    /// The events to send. By default these are all, except `nodeDown` for a receiver with `teams`.
    events: Option<BTreeSet<Event>>,
}

impl ReceiverSection {
    /// Each webhook, with its key.
    fn webhooks(&self) -> impl Iterator<Item = (&str, Chat, &String)> {
        let all = [
            (".slack", Chat::Slack, &self.slack),
            (".msTeams", Chat::MsTeams, &self.ms_teams),
            (".googleChat", Chat::Google, &self.google_chat),
        ];
        all.into_iter().filter_map(|(key, chat, url)| Some((key, chat, url.as_ref()?)))
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct SmtpSection {
    /// The server's host name.
    host: String,
    /// The server's port; by default 587 with `starttls`, 465 with `implicit` and 25 with `off`.
    port: Option<u16>,
    /// The encryption; by default `implicit` on port 465, and `starttls` on others.
    tls: Option<MailTls>,
    /// The user name, if the server needs a login.
    user: Option<String>,
    /// The user's password.
    password: Option<String>,
    /// The sender, such as `Skein <skein@example.com>`.
    from: String,
}

pub(crate) fn messages(
    given: MessagesSection,
    public_url: Option<&str>,
    lookup: Lookup<'_>,
    errors: &mut ConfigErrors,
) -> MessagesConfig {
    let seconds = errors.within("messages.gatherSeconds", given.gather_seconds, 0..=MAX_GATHER_SECONDS);
    let authorities = authorities(given.ca_file, "messages.caFile", lookup, errors);
    let mut config = MessagesConfig {
        rules: Vec::new(),
        webhooks: BTreeMap::new(),
        smtp: given.smtp.map(|given| smtp(given, authorities.clone(), errors)),
        authorities,
        gather_millis: seconds.map_or(DEFAULT_GATHER_MILLIS, |seconds| seconds * 1000),
        public_url: needs_public_url(public_url, "messages", errors),
    };
    for (at, given) in items(given.receivers, "messages.receivers") {
        let is_taken = config.rules.iter().any(|rule| rule.receiver == given.name);
        errors.check_name(&format!("{at}.name"), &given.name, is_taken);
        if !given.email.is_empty() && config.smtp.is_none() {
            let next = "write smtp: { host: HOST, from: ADDRESS }";
            errors.add("messages.smtp", format!("it is missing, and {at} gets e-mail"), next);
        }
        config.rules.push(rule(&given, &at, errors));
        config
            .webhooks
            .extend(given.webhooks().map(|(_, chat, url)| (given.name.clone(), (chat, Secret::new(url.clone())))));
    }
    config
}

fn rule(given: &ReceiverSection, at: &str, errors: &mut ConfigErrors) -> Rule {
    let ReceiverSection { name, email, teams, events, .. } = given;
    let mut wrong = |key: &str, why: String, next: &str| errors.add(format!("{at}{key}"), why, next);
    if given.webhooks().count() + usize::from(!email.is_empty()) != 1 {
        wrong("", "expected one of slack, msTeams, googleChat and email".to_owned(), "write one receiver for each");
    }
    for (key, why) in given.webhooks().filter_map(|(key, _, url)| Some((key, service_host(url).err()?))) {
        wrong(key, why, "write the incoming webhook's address: https://HOST/PATH");
    }
    for address in email {
        let filled = address.replace(TEAM, "team");
        if filled.parse::<Address>().is_err() || filled.contains(['{', '}']) {
            let next = format!("write NAME@HOST; the only placeholder is {TEAM}");
            wrong(".email", format!("{address:?} is not an e-mail address"), &next);
        }
    }
    if events.as_ref().is_some_and(BTreeSet::is_empty) {
        wrong(".events", "it names no event".to_owned(), "name some, or leave the key out");
    }
    check_teams(teams.as_ref(), at, errors);
    // Nodes concern whoever runs the fleet, so a team hears of them only if it asks.
    let usual = || Event::ALL.into_iter().filter(|event| teams.is_none() || *event != Event::NodeDown).collect();
    let events = events.clone().unwrap_or_else(usual);
    Rule { receiver: name.clone(), teams: teams.clone(), events, addresses: email.clone() }
}

fn smtp(given: SmtpSection, authorities: Option<String>, errors: &mut ConfigErrors) -> MailServer {
    let SmtpSection { host, port, tls, user, password, from } = given;
    let mut wrong = |key: &str, why: String, next: &str| errors.add(format!("messages.smtp.{key}"), why, next);
    let tls = tls.unwrap_or(if port == Some(465) { MailTls::Implicit } else { MailTls::Starttls });
    match destination(&format!("smtp://{host}"), &["smtp"]) {
        Ok(server) if server.port.is_some() || host.contains('/') => {
            wrong("host", "it is more than a host's name".to_owned(), "write the port under the key port");
        }
        Ok(server) if tls == MailTls::Off && !server.is_this_machine() => {
            wrong("tls", "off is for this machine alone".to_owned(), "write starttls or implicit");
        }
        Ok(_) => {}
        Err(unfit) => wrong("host", unfit.to_string(), "write the server's name: smtp.example.com"),
    }
    if from.parse::<Mailbox>().is_err() {
        wrong("from", format!("{from:?} is not a sender"), "write `Skein <skein@example.com>`");
    }
    if user.is_some() != password.is_some() {
        wrong("user", "expected both user and password, or neither".to_owned(), "add the missing one");
    }
    let usual_port = match tls {
        MailTls::Starttls => 587,
        MailTls::Implicit => 465,
        MailTls::Off => 25,
    };
    MailServer { host, port: port.unwrap_or(usual_port), tls, login: user.zip(password), from, authorities }
}
