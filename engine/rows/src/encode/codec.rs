//! Compression: one zstd context for all pages of a batch, because setting one up costs as much as a page.

use parquet::basic::{Compression, ZstdLevel};
use parquet::errors::{ParquetError, Result};
use zstd::bulk::Compressor;
use zstd::zstd_safe::{CParameter, Strategy};

use super::dictionary::are_mostly_distinct;

/// Up to this level, speed counts as much as size.
const FAST_LEVELS: i32 = 3;
/// Finds the bytes that neighbouring numbers share, with a table that stays in the nearest cache.
const NEAR_MATCHES: [CParameter; 4] = [
    CParameter::Strategy(Strategy::ZSTD_fast),
    CParameter::HashLog(12),
    CParameter::MinMatch(5),
    CParameter::WindowLog(17),
];

/// Compresses pages.
pub struct Codec {
    level: ZstdLevel,
    zstd: Compressor<'static>,
    /// With [`NEAR_MATCHES`]; none at higher levels.
    near: Option<Compressor<'static>>,
}

impl Codec {
    /// A codec of zstd's `level`.
    ///
    /// # Errors
    /// The level does not exist, or there is no memory for the context.
    pub fn new(level: u8) -> Result<Self> {
        let checked = ZstdLevel::try_new(i32::from(level))?;
        let compressor = |parameters: &[CParameter]| {
            let mut compressor = Compressor::new(i32::from(level))?;
            parameters.iter().try_for_each(|parameter| compressor.set_parameter(*parameter)).map(|()| compressor)
        };
        let near =
            (i32::from(level) <= FAST_LEVELS).then(|| compressor(&NEAR_MATCHES)).transpose().map_err(external)?;
        Ok(Self { level: checked, zstd: compressor(&[]).map_err(external)?, near })
    }

    /// What footers call this codec.
    pub(super) fn compression(&self) -> Compression {
        Compression::ZSTD(self.level)
    }

    /// `bytes` compressed.
    pub(super) fn compress(&mut self, bytes: &[u8]) -> Result<Vec<u8>> {
        compressed(&mut self.zstd, bytes)
    }

    /// The same for a page that ends with numbers of eight bytes. Where few of them repeat, a wide search for matches takes twice the
    /// time and finds no more.
    pub(super) fn compress_words(&mut self, bytes: &[u8]) -> Result<Vec<u8>> {
        match &mut self.near {
            Some(near) if are_mostly_distinct(bytes.as_rchunks().1) => compressed(near, bytes),
            _ => self.compress(bytes),
        }
    }
}

fn compressed(zstd: &mut Compressor<'_>, bytes: &[u8]) -> Result<Vec<u8>> {
    let mut out = Vec::with_capacity(zstd::zstd_safe::compress_bound(bytes.len()));
    zstd.compress_to_buffer(bytes, &mut out).map_err(external)?;
    Ok(out)
}

fn external(error: std::io::Error) -> ParquetError {
    ParquetError::External(Box::new(error))
}

impl std::fmt::Debug for Codec {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Codec").field("level", &self.level).finish_non_exhaustive()
    }
}
