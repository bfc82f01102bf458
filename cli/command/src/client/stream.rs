//! Following a stream of server-sent events over the nodes that there are.

use std::io::{BufRead, BufReader};
use std::time::Duration;

use anyhow::{Context, Result};
use skein_model::problem::Code;
use skein_protocol::api::{EVENT_STREAM, GAP_EVENT, LAST_EVENT_ID};

use super::{Client, refusal_code};
use crate::node_process::NodeEnded;
use crate::output::{self, note};

/// A stream is asked for anew this often at least. Nobody says so when a machine vanishes from the network, and coming back with the
/// last id costs one call and loses nothing.
const LONGEST: Duration = Duration::from_secs(60);
/// Between two rounds over all nodes while none answers.
const PATIENCE: Duration = Duration::from_secs(1);

/// One message of a stream.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Message {
    /// Its name; empty for what the stream is about.
    pub(crate) name: String,
    /// Its data.
    pub(crate) data: String,
}

impl Client {
    /// Follows a stream for ever, from the node that answers, and from another one when that is gone: each goes on after the last
    /// message that came. It ends with an error of `each`, or when the nodes refuse.
    pub(crate) fn follow(
        &self,
        path: &str,
        query: &[(&str, String)],
        mut last: u64,
        mut each: impl FnMut(Message) -> Result<()>,
    ) -> Result<()> {
        let (mut heard, mut waits, mut ignorant) = (false, false, 0);
        loop {
            match self.listen(path, query, last) {
                Ok(lines) => {
                    (heard, waits) = (true, false);
                    let before = last;
                    // What one node does not know any more, another may: a gap is told when all have one.
                    let all_asked = ignorant + 1 >= self.servers.len();
                    let end = read(lines, &mut last, all_asked, &mut each)?;
                    // Whatever became of that node, the next one knows the same.
                    self.turn();
                    ignorant = if end == End::Gap { ignorant + 1 } else { 0 };
                    if last == before && end == End::Broke {
                        std::thread::sleep(PATIENCE);
                    }
                }
                // A wrong token or filter does not get better, and who never reached a node has named none.
                Err(error) if !heard || is_final(&error) => return Err(error),
                Err(error) => {
                    if !std::mem::replace(&mut waits, true) {
                        output::tell(&output::fitted_lines(&format!("{error:#}\n")));
                        note!("the stream resumes as soon as a node answers");
                    }
                    std::thread::sleep(PATIENCE);
                }
            }
        }
    }

    fn listen(&self, path: &str, query: &[(&str, String)], last: u64) -> Result<impl BufRead + use<>> {
        let answer = self.with_another(true, |server| {
            let request = self.agent.get(format!("{server}{path}")).query_pairs(query.iter().cloned());
            let request = request.header("accept", EVENT_STREAM).header(LAST_EVENT_ID, last.to_string());
            let request = self.authorized(request).config().timeout_recv_body(Some(LONGEST)).build();
            move || request.call()
        })?;
        Ok(BufReader::new(answer.into_body().into_reader()))
    }
}

/// Whether asking again gives the same answer.
fn is_final(error: &anyhow::Error) -> bool {
    let passing = [Code::ShuttingDown, Code::NodeBusy, Code::LedgerUnavailable];
    error.is::<NodeEnded>() || refusal_code(error).is_some_and(|code| !passing.contains(&code))
}

/// Why a stream is not read any further.
#[derive(Debug, PartialEq, Eq)]
enum End {
    /// It broke off.
    Broke,
    /// The node does not know what came next, and gaps are not wanted.
    Gap,
}

/// Reads messages until the stream breaks off, and notes how far it came. A message that is not complete did not come.
fn read(
    lines: impl BufRead,
    last: &mut u64,
    with_gaps: bool,
    each: &mut impl FnMut(Message) -> Result<()>,
) -> Result<End> {
    let (mut message, mut id) = (Message::default(), *last);
    for line in lines.lines() {
        let Ok(line) = line else { return Ok(End::Broke) };
        let (field, value) = line.split_once(':').unwrap_or((&line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match field {
            "event" => value.clone_into(&mut message.name),
            "data" => message.data.push_str(value),
            "id" => id = value.parse().with_context(|| format!("the node gave an event the id {value:?}"))?,
            // An empty line ends a message; one without data moves the place only.
            "" if line.is_empty() => {
                let complete = std::mem::take(&mut message);
                if complete.name == GAP_EVENT && !with_gaps {
                    return Ok(End::Gap);
                }
                if !complete.data.is_empty() {
                    each(complete)?;
                }
                *last = id;
            }
            _ => {}
        }
    }
    Ok(End::Broke)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

    use super::*;

    #[test]
    fn a_message_counts_when_it_is_complete() {
        let text = ": hello\nid: 3\n\nid: 5\ndata: {\"a\":1}\n\nevent: gap\nid: 9\ndata: {}\n\nid: 12\ndata: {\"b\"";
        let reads = |with_gaps| {
            let (mut last, mut got) = (2, Vec::new());
            let mut each = |message: Message| {
                got.push(format!("{}{}", message.name, message.data));
                Ok(())
            };
            let end = read(text.as_bytes(), &mut last, with_gaps, &mut each).unwrap();
            (end, last, got)
        };
        let event = "{\"a\":1}".to_owned();
        assert_eq!(reads(true), (End::Broke, 9, vec![event.clone(), "gap{}".to_owned()]));
        assert_eq!(reads(false), (End::Gap, 5, vec![event]));
    }
}
