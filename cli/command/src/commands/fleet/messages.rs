//! `messages test`: whether messages reach their receivers.

use anyhow::Result;
use skein_protocol::api::{MessageTest, MessageTests};

use crate::args::MessagesCommand;
use crate::client::Client;
use crate::exit::Exit;
use crate::output::{self, Table, Tone};

pub(crate) fn run(client: &Client, command: MessagesCommand) -> Result<Exit> {
    let MessagesCommand::Test { receiver } = command;
    let tests: MessageTests = client.post("/v1/messages/test", &MessageTest { receiver })?;
    let failed = tests.receivers.iter().any(|test| !test.delivered);
    let exit = Exit::Failure.unless(!failed);
    if output::document(&tests)? {
        return Ok(exit);
    }
    if !tests.receivers.is_empty() {
        let delivered = tests.receivers.iter().filter(|test| test.delivered).count();
        let all = output::counted(tests.receivers.len() as u64, "receiver");
        output::verdict(Tone::Bad.unless(!failed), &format!("The test message reached {delivered} of {all}."))?;
    }
    let mut table = Table::new(&["RESULT", "~RECEIVER", "~WHY"]);
    for test in &tests.receivers {
        let result = if test.delivered { "delivered" } else { "FAILED" };
        table.row(&[&result, &test.receiver, &test.why.clone().unwrap_or_default()]);
    }
    output::print(&table.render())?;
    if tests.receivers.is_empty() {
        output::none("receivers", false);
    }
    if failed || tests.receivers.is_empty() {
        output::next("read how receivers are configured", &["docs", "messages"]);
    }
    Ok(exit)
}
