//! `events`: what happened, and what happens.

use anyhow::{Context, Result};
use serde_json::json;
use skein_protocol::api::{Event, EventPage, GAP_EVENT, Gap};

use crate::args::EventsArgs;
use crate::client::{Client, Message, given};
use crate::exit::Exit;
use crate::output::Format;
use crate::output::{self, note};

/// Where events are.
const PATH: &str = "/v1/events";

pub(crate) fn run(client: &Client, events: &EventsArgs, format: Format) -> Result<Exit> {
    let filters = given([("policy", &events.policy), ("migration", &events.migration), ("kind", &events.kind)]);
    let after = match (events.follow, events.after) {
        (true, Some(after)) => after,
        (follow, after) => {
            let mut query = filters.clone();
            query.push(("limit", events.limit.to_string()));
            query.extend(after.map(|after| ("after", after.to_string())));
            let page: EventPage = client.get(PATH, &query)?;
            if !follow && output::document(format, &page)? {
                return Ok(Exit::Success);
            }
            // The newest are asked for: what came long before them is not missed.
            if let Some(gap) = page.gap.filter(|_| after.is_some()) {
                show_gap(gap, format)?;
            }
            page.events.iter().try_for_each(|event| show(event, format))?;
            if !follow {
                if page.events.is_empty() {
                    output::none("events", !filters.is_empty() || after.is_some());
                }
                return Ok(Exit::Success);
            }
            page.next
        }
    };
    client.follow(PATH, &filters, after, |message: Message| match message.name.as_str() {
        "" => show(&crate::client::parse::<Event>("an event", &message.data)?, format),
        GAP_EVENT => show_gap(serde_json::from_str(&message.data).context("a gap is not understood")?, format),
        _ => Ok(()),
    })?;
    Ok(Exit::Success)
}

fn show(event: &Event, format: Format) -> Result<()> {
    match format {
        Format::Table | Format::Csv => {
            let Event { index, at_millis, actor, kind, what, .. } = event;
            let head = format!("{index:>7}  {}  {kind:<20}  ", output::time(*at_millis));
            output::print(&output::hanging(&head, &output::one_line(&format!("{what}  ({actor})"))))
        }
        Format::Json => output::line(event),
        Format::Yaml => {
            output::print("---\n")?;
            output::document(format, event).map(|_| ())
        }
    }
}

fn show_gap(gap: Gap, format: Format) -> Result<()> {
    let Gap { from, to } = gap;
    match format {
        Format::Table | Format::Csv => {
            note!("the node no longer has the events from {from} to {to}; `skein list` shows the current state");
            Ok(())
        }
        _ => output::line(&json!({ GAP_EVENT: gap })),
    }
}
