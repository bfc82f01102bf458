//! Switches on one known-bad variant for this process.

use anyhow::Result;

/// Chooses the defect of this process.
///
/// # Errors
/// When there is none of this name, or this program carries none.
#[cfg(debug_assertions)]
pub fn choose(name: &str) -> Result<()> {
    skein_model::defects::choose(name)?;
    Ok(())
}

/// Chooses the defect of this process.
///
/// # Errors
/// Always: this program carries none.
#[cfg(not(debug_assertions))]
pub fn choose(name: &str) -> Result<()> {
    anyhow::bail!("this program has no defect {name}: build it without `--release`")
}
