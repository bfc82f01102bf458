//! `sample`: writes the sample warehouse and shows how far it is.

use std::path::Path;

use anyhow::Result;
use skein_engine::sample::{Sample, write as write_sample};
use skein_terminal::{Stream, tell};

/// Where nobody watches, a line is written after this many datasets.
const DATASETS_PER_LINE: u32 = 250;

/// Writes a sample warehouse unless it is there.
pub(crate) fn write(folder: &Path, datasets: u32, rows: u32) -> Result<()> {
    let terminal = Stream::Err.is_terminal();
    // Progress that cannot be shown is not worth a failure.
    let erase = || drop(Stream::Err.erase_line());
    let written = write_sample(folder, Sample { datasets, rows }, |done| {
        if terminal {
            erase();
            tell(&format!("{done} of {datasets} datasets"));
        } else if done % DATASETS_PER_LINE == 0 {
            tell(&format!("{done} of {datasets} datasets\n"));
        }
    })?;
    if terminal && written {
        erase();
    }
    let verb = if written { "written" } else { "there already" };
    tell(&format!("{datasets} datasets of {rows} rows are {verb}: {}\n", folder.display()));
    Ok(())
}
