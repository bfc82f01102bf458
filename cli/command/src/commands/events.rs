//! `events`: what happened, and what happens.

use anyhow::{Context, Result};
use serde_json::json;
use skein_protocol::api::{Event, EventPage, GAP_EVENT, Gap};

use crate::args::EventsArgs;
use crate::client::{Client, Message, given};
use crate::output::{self, Format, note};

/// Where events are.
const PATH: &str = "/v1/events";

pub(crate) fn run(client: &Client, events: &EventsArgs) -> Result<()> {
    let filters = given([("policy", &events.policy), ("migration", &events.migration), ("kind", &events.kind)]);
    let after = match (events.follow, events.after) {
        (true, Some(after)) => after,
        (follow, after) => {
            let mut query = filters.clone();
            query.push(("limit", events.limit.to_string()));
            query.extend(after.map(|after| ("after", after.to_string())));
            let page: EventPage = client.get(PATH, &query)?;
            if !follow && output::document(&page)? {
                return Ok(());
            }
            // The newest are asked for: what came long before them is not missed.
            if let Some(gap) = page.gap.filter(|_| after.is_some()) {
                show_gap(gap)?;
            }
            page.events.iter().try_for_each(show)?;
            if !follow {
                if page.events.is_empty() {
                    output::none("events", !filters.is_empty() || after.is_some());
                }
                return Ok(());
            }
            page.next
        }
    };
    client.follow(PATH, &filters, after, |message: Message| match message.name.as_str() {
        "" => show(&crate::client::parse::<Event>("an event", &message.data)?),
        GAP_EVENT => show_gap(serde_json::from_str(&message.data).context("a gap is not understood")?),
        _ => Ok(()),
    })?;
    Ok(())
}

fn show(event: &Event) -> Result<()> {
    match output::format() {
        Format::Table | Format::Csv => {
            let Event { index, at_millis, actor, kind, what, .. } = event;
            let head = format!("{index:>7}  {}  {kind:<20}  ", output::time(*at_millis));
            output::print(&output::hanging(&head, &format!("{what}  ({actor})")))
        }
        Format::Json | Format::Yaml => output::streamed(event),
    }
}

fn show_gap(gap: Gap) -> Result<()> {
    let Gap { from, to } = gap;
    match output::format() {
        Format::Table | Format::Csv => {
            note!("the node no longer has the events from {from} to {to}; `skein list` shows the current state");
            Ok(())
        }
        _ => output::line(&json!({ GAP_EVENT: gap })),
    }
}
