//! What older formats cost: the snapshot of a stopped node, written and read in each format that this build knows.

use std::hint::black_box;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition};
use serde_json::json;
use skein_ledger::State;
use skein_ledger::fold::Folded;
use skein_wire::{Format, Kind};

const SNAPSHOT: TableDefinition<'_, u32, &[u8]> = TableDefinition::new("snapshot");
/// Each is repeated for so long.
const MEASURED_FOR: Duration = Duration::from_secs(2);

#[derive(clap::Args)]
pub(crate) struct Frames {
    /// The data folder of a node that does not run and has written a snapshot.
    data: PathBuf,
}

pub(crate) fn run(arguments: &Frames) -> Result<()> {
    let database = Database::open(arguments.data.join("ledger/ledger.redb"))?;
    let mut stored = Vec::new();
    for piece in database.begin_read()?.open_table(SNAPSHOT)?.iter()? {
        stored.extend_from_slice(piece?.1.value());
    }
    let folded: Folded<State> = skein_wire::decode(Kind::Snapshot, &stored)?;
    for format in [Format::OLDEST, Format::NEWEST] {
        let frame = format.encode(Kind::Snapshot, &folded)?;
        let write = micros(|| format.encode(Kind::Snapshot, &folded).is_ok());
        let read = micros(|| skein_wire::decode::<Folded<State>>(Kind::Snapshot, &frame).is_ok());
        let migrations = folded.state().migrations().len();
        let line = json!({
            "format": format.0, "migrations": migrations, "bytes": frame.len(), "writeMicros": write, "readMicros": read,
        });
        println!("{line}");
    }
    Ok(())
}

/// The median of how long it takes.
fn micros(work: impl Fn() -> bool) -> u128 {
    let (begun, mut times) = (Instant::now(), Vec::new());
    while begun.elapsed() < MEASURED_FOR {
        let since = Instant::now();
        black_box(work());
        times.push(since.elapsed().as_micros());
    }
    times.sort_unstable();
    times[times.len() / 2]
}
