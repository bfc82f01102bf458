//! `status --watch`: the fleet, its policies and its problems, live.
//!
//! In: nodes' answers, keys. Out: a full-screen view on a terminal; elsewhere text, or one document a line. Not here: what a
//! single status looks like (`commands::status`).

mod screen;
mod snapshot;
#[cfg(test)]
mod tests;
mod view;

use std::io::IsTerminal;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use anyhow::{Context, Result};
use ratatui::DefaultTerminal;
use ratatui::crossterm::event::{self, Event, KeyEventKind};
use skein_terminal::Stream;

use crate::client::Client;
use crate::output;
use crate::output::Format;
use screen::{Next, Screen};
use snapshot::Snapshot;

/// How often the nodes are asked.
const INTERVAL: Duration = Duration::from_millis(500);
/// Where nobody watches, a text is written this often.
const PLAIN_INTERVAL: Duration = Duration::from_secs(2);
/// How long a key may wait for new figures to be drawn first.
const KEY_INTERVAL: Duration = Duration::from_millis(100);

/// Watches until the reader has seen enough.
pub(crate) fn run(client: &Client, policy: Option<&str>) -> Result<()> {
    match output::format() {
        Format::Table if Stream::Out.is_terminal() && std::io::stdin().is_terminal() => live(client, policy),
        Format::Table | Format::Csv => {
            repeat(PLAIN_INTERVAL, || output::say_lines(&Snapshot::take(client, policy)?.text()))
        }
        Format::Json | Format::Yaml => repeat(INTERVAL, || output::streamed(&Snapshot::take(client, policy)?)),
    }
}

/// Shows again and again; a reader that goes away ends it, and so does a node that does not answer.
fn repeat(interval: Duration, show: impl Fn() -> Result<()>) -> Result<()> {
    loop {
        show()?;
        std::thread::sleep(interval);
    }
}

fn live(client: &Client, policy: Option<&str>) -> Result<()> {
    // What is wrong from the start is said on the terminal as it is: a wrong token, no node.
    let first = Snapshot::take(client, policy)?;
    let (taken, snapshots) = channel();
    let (asked, wanted) = (client.clone(), policy.map(str::to_owned));
    // The thread ends when the receiver is dropped. A call under way is not waited for.
    std::thread::spawn(move || {
        std::thread::sleep(INTERVAL);
        while taken.send(Snapshot::take(&asked, wanted.as_deref())).is_ok() {
            std::thread::sleep(INTERVAL);
        }
    });
    let mut terminal = ratatui::try_init().context("the terminal cannot be used; try -o json")?;
    let outcome = draw(&mut terminal, Screen::new(first), &snapshots);
    ratatui::restore();
    outcome
}

fn draw(terminal: &mut DefaultTerminal, mut screen: Screen, snapshots: &Receiver<Result<Snapshot>>) -> Result<()> {
    loop {
        for snapshot in snapshots.try_iter() {
            screen.show(snapshot);
        }
        terminal.draw(|frame| view::draw(frame, &mut screen)).context("the terminal cannot be drawn on")?;
        if !event::poll(KEY_INTERVAL).context("keys cannot be read")? {
            continue;
        }
        // A changed size needs nothing: the next drawing asks for it.
        if let Event::Key(key) = event::read().context("keys cannot be read")?
            && key.kind != KeyEventKind::Release
            && screen.press(key.code, key.modifiers) == Next::Quit
        {
            return Ok(());
        }
    }
}
