//! The facts that an inspection collects about a table, whichever kind of table it is.

use std::collections::BTreeMap;

use skein_model::source::{
    DescribedBy, Documentation, FilePositions, OtherFormat, SourceColumn, SourceFiles, SourceFormat,
};

/// What an inspection saw, apart from problems and notes.
#[derive(Default)]
pub(super) struct Seen {
    pub(super) location: String,
    pub(super) described_by: DescribedBy,
    pub(super) format: Option<SourceFormat>,
    pub(super) columns: Vec<SourceColumn>,
    pub(super) files: SourceFiles,
    pub(super) other_formats: Vec<OtherFormat>,
    pub(super) documentation: Documentation,
    pub(super) absent_columns: BTreeMap<String, FilePositions>,
    pub(super) deferred: Option<String>,
    pub(super) misread: BTreeMap<String, Vec<skein_model::round::Partition>>,
    pub(super) carriable: skein_model::inspection::CarriableChunks,
}

impl Seen {
    /// Nothing yet.
    pub(super) fn nothing(described_by: DescribedBy) -> Self {
        Self { described_by, ..Self::default() }
    }
}
