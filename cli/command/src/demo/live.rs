//! `demo --live`: writes to a published table's source as a pipeline would, and shows how the fleet follows.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use serde_json::Value;
use skein_ledger::Phase;
use skein_protocol::api::FollowStatus;

use super::files::Layout;
use super::step;
use crate::client::Client;
use crate::commands::migrations::rounds;
use crate::output;

const TABLE: &str = "playlist_0001";
const PATIENCE: Duration = Duration::from_secs(120);
const INTERVAL: Duration = Duration::from_millis(100);

/// Adds a partition, adds a late file to it, overwrites it and drops it. The source ends as it began.
pub(super) fn write(client: &Client, layout: &Layout) -> Result<()> {
    step(&format!("Keep {TABLE} in sync while a job writes to its source"));
    let table = layout.warehouse().join("warehouse/playlists.db").join(TABLE);
    let new = table.join("dt=2024-01-04");
    let put = |day: u32, name: &str| -> Result<()> {
        fs::create_dir_all(&new)?;
        fs::copy(table.join(format!("dt=2024-01-0{day}/part-00000")), new.join(".writing"))?;
        Ok(fs::rename(new.join(".writing"), new.join(name))?)
    };
    follow(client, "The job adds a partition", || put(1, "part-00000").and_then(|()| register(layout, 4)))?;
    follow(client, "A late file arrives", || put(2, "part-00001"))?;
    follow(client, "The job overwrites the partition", || {
        put(3, "part-00000").and_then(|()| Ok(fs::remove_file(new.join("part-00001"))?))
    })?;
    follow(client, "The job drops the partition", || register(layout, 3).and_then(|()| Ok(fs::remove_dir_all(&new)?)))?;
    if !output::is_verbose() {
        return Ok(());
    }
    step(&format!("skein rounds playlists.{TABLE}"));
    output::print(&rounds::table(&rounds::newest(client, format!("playlists.{TABLE}"), 4)?).render())
}

/// Makes the table's description list the partitions of so many days.
fn register(layout: &Layout, days: u32) -> Result<()> {
    let (path, next) = (layout.warehouse().join("metastore.json"), layout.warehouse().join(".metastore.json"));
    let mut description: Value = serde_json::from_slice(&fs::read(&path)?)?;
    description["tables"][TABLE]["partitions"] = (1..=days).map(|day| format!("dt=2024-01-0{day}")).collect();
    fs::write(&next, serde_json::to_vec_pretty(&description)?)?;
    Ok(fs::rename(next, path)?)
}

/// Makes a change, and waits for the round that publishes it.
fn follow(client: &Client, what: &str, change: impl FnOnce() -> Result<()>) -> Result<()> {
    let (before, began) = (status(client)?, Instant::now());
    change().with_context(|| format!("the sample warehouse cannot be written ({what})"))?;
    loop {
        let now = status(client)?;
        if now.rounds > before.rounds && now.behind == 0 {
            let [before, now] = [before.rows, now.rows].map(output::number);
            return output::say(&format!("{what}, and the table goes from {before} to {now} rows.\n"));
        }
        if began.elapsed() > PATIENCE {
            bail!("no round came within {} s: {}\nnext: read the nodes' logs", PATIENCE.as_secs(), now.summary);
        }
        std::thread::sleep(INTERVAL);
    }
}

fn status(client: &Client) -> Result<FollowStatus> {
    let row = client.migration(format!("playlists.{TABLE}"))?.row;
    let next = "next: name another folder with --dir";
    row.follow
        .filter(|_| row.phase == Phase::Committed)
        .with_context(|| format!("{} is in phase {}\n{next}", row.dataset, row.phase))
}
