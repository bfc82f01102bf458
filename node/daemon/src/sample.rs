//! `sample`: writes the sample warehouse and shows how far it is.

use std::path::Path;

use anyhow::Result;
use skein_engine::sample::{Sample, write as write_sample};
use skein_terminal::{Stream, tell};

/// Writes a sample warehouse unless it is there.
pub(crate) fn write(folder: &Path, datasets: u32, rows: u32) -> Result<()> {
    let terminal = Stream::Err.is_terminal();
    // Progress that cannot be shown is not worth a failure.
    let erase = || drop(Stream::Err.erase_line());
    let written = write_sample(folder, Sample { datasets, rows }, |done| {
        if terminal {
            erase();
            tell(&format!("{done} of {datasets} tables"));
        }
    })?;
    if terminal && written {
        erase();
    }
    let verb = if written { "written" } else { "there already" };
    tell(&format!("{datasets} tables of {rows} rows are {verb}: {}\n", folder.display()));
    Ok(())
}
