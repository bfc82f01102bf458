//! `anomalies`: the partitions of a table that are unlike its history.

use anyhow::Result;
use skein_protocol::api::{Anomalies, AnomalyRow, ExpectRequest};

use crate::args::AnomaliesArgs;
use crate::client::Client;
use crate::output::{self, field, one_line};

const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

pub(crate) fn run(client: &Client, arguments: &AnomaliesArgs) -> Result<()> {
    let AnomaliesArgs { migration, expect, unexpect, reason } = arguments;
    let (path, expected) = (format!("/v1/migrations/{migration}/anomalies"), unexpect.is_empty());
    let partitions = if expected { expect } else { unexpect }.clone();
    let anomalies: Anomalies = if partitions.is_empty() {
        client.get(&path, &[])?
    } else {
        client.post(&path, &ExpectRequest { partitions, expected, reason: reason.clone() })?
    };
    if !output::document(&anomalies)? {
        output::print(&render(&anomalies, usize::MAX))?;
        if let Some(row) = anomalies.findings().find(|row| row.expected_by.is_none()) {
            let purpose = if row.holds { "if its data is right, publish it" } else { "if its data is right, say so" };
            output::next(purpose, &["anomalies", migration, "--expect", &row.partition]);
        }
    }
    Ok(())
}

/// The summary, and at most `most` findings under their causes.
pub(crate) fn render(anomalies: &Anomalies, most: usize) -> String {
    let (mut text, mut left) = (output::fitted(&format!("{}\n", anomalies.summary)), most);
    for cause in &anomalies.causes {
        for (position, row) in cause.findings.iter().take(left).enumerate() {
            if position == 0 {
                text += &format!("\n{}\n", output::bold(&one_line(&cause.cause)));
            }
            text += &field("", 2, &row.sentence);
            text += &field("", 4, format!("{}  {}", chart(row), row.remarks()).trim_end());
            left -= 1;
        }
    }
    let hidden = anomalies.more + anomalies.findings().count().saturating_sub(most) as u64;
    if hidden > 0 {
        text += &format!("\nand {}\n", output::counted(hidden, "more finding"));
    }
    text
}

/// A bar for each partition, with the odd one in brackets.
fn chart(row: &AnomalyRow) -> String {
    let bar = |(position, height): (u32, Option<f64>)| {
        let bar = height.map_or('·', |height| BARS[(height * 7.0).round() as usize]);
        if position == row.signal.at { format!("[{bar}]") } else { bar.to_string() }
    };
    (0..).zip(row.heights()).map(bar).collect()
}
