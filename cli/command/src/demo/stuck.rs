//! Three tables that do not fit their policy, and the agent that mends them without a model.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use serde_json::{Map, Value, json};
use skein_ledger::Phase;
use skein_protocol::api::{ApplyAnswer, Page, PolicyRow, ProposalDecision, ProposalRow};

use super::files::Layout;
use super::{approve, step};
use crate::client::Client;
use crate::commands::{status, wait};
use crate::{agent, fixes, output};

const NAME: &str = "shop-to-iceberg";
const POLICY: &str = "\
apiVersion: skein/v1
kind: MigrationPolicy
metadata: { name: shop-to-iceberg, owner: team-playlists }
spec:
  source: { connection: exports, include: [\"shop.*\"] }
  target: { connection: lake }
  schema:
    rename: [{ from: cust, to: customer }]
    cast: [{ column: day, type: date }, { column: amount, type: int }]
";
/// Each table's columns and rows: days in another format, amounts with cents, and a missing column.
const TABLES: [(&str, &str, &str); 3] = [
    ("orders", "cust,day,amount", "17,03/01/2024,12\n4,28/01/2024,7\n"),
    ("payments", "cust,day,amount", "17,2024-01-03,11.99\n4,2024-01-28,7\n"),
    ("refunds", "day,amount", "2024-01-30,7\n"),
];
const PATIENCE: Duration = Duration::from_secs(120);
const INTERVAL: Duration = Duration::from_millis(100);

/// Writes the tables, unless they are there.
pub(super) fn write(layout: &Layout) -> Result<()> {
    let (root, mut tables) = (layout.exports(), Map::new());
    if root.join("metastore.json").exists() {
        return Ok(());
    }
    for (name, columns, rows) in TABLES {
        let folder = root.join("shop.db").join(name);
        fs::create_dir_all(&folder)
            .and_then(|()| fs::write(folder.join("part-0"), rows))
            .with_context(|| format!("{} cannot be written", folder.display()))?;
        let columns: Vec<Value> = columns.split(',').map(|name| json!({ "name": name, "type": "string" })).collect();
        let serde = "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe";
        tables.insert(name.to_owned(), json!({ "serde": serde, "storage": "[field.delim=,]", "columns": columns }));
    }
    Ok(fs::write(root.join("metastore.json"), json!({ "database": "shop", "tables": tables }).to_string())?)
}

/// Applies their policy, and accepts the agent's proposals as a person would.
pub(super) fn mend(client: &Client) -> Result<()> {
    step("Fix three other tables that are stuck");
    // Applying the first version again would undo what was accepted.
    if client.get::<Page<PolicyRow>>("/v1/policies", &[("text", NAME.to_owned())])?.total == 0 {
        client.apply(POLICY, "a demonstration")?;
    }
    let stuck = status::count(&wait::until(client, NAME, wait::at_rest)?, &[Phase::Quarantined]);
    let (began, mut rows) = (Instant::now(), Vec::<ProposalRow>::new());
    while rows.len() < stuck as usize {
        if began.elapsed() > PATIENCE {
            bail!(
                "the agent made {} of {stuck} proposals within {} s\nnext: read the nodes' logs",
                rows.len(),
                PATIENCE.as_secs()
            );
        }
        std::thread::sleep(INTERVAL);
        rows = client.get("/v1/proposals", &[("policy", NAME.to_owned())])?;
    }
    if let Some(shown) = rows.iter().find(|row| row.tables[0].table == TABLES[0].0) {
        output::say("They do not fit their policy. Skein's agent proposes a fix for each:\n")?;
        for row in &rows {
            output::print(&output::field(&format!("  {}", row.tables[0].table), 12, &row.summary))?;
        }
        if output::is_verbose() {
            let detail = fixes::get(client, shown.number)?;
            output::print(&format!("\n{}", agent::render(&detail)))?;
        }
    }
    for row in &rows {
        let decision = ProposalDecision { reason: "a demonstration".to_owned(), generation: None };
        client.post::<ApplyAnswer>(&format!("/v1/proposals/{}/accept", row.number), &decision)?;
    }
    wait::until(client, NAME, wait::at_rest)?;
    approve(client, NAME)?;
    let published = status::count(&wait::until(client, NAME, wait::at_rest)?, &[Phase::Committed]);
    output::say(&format!("With the fixes accepted, {published} of the {} tables are published.\n", TABLES.len()))
}
