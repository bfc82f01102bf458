//! The questions about a use that its text does not answer. A mark settles only these, never a fault or an edit.

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DoubtKind {
    /// Does it name the new table?
    Name,
    /// Does its session have the right mode of overwriting, although the code does not set it?
    ClusterMode,
    /// Does it remove only the rows that the old code replaced?
    Deletion,
    /// Does it use the new table's columns, in their order?
    Columns,
    /// Does it compute a column as the policy does?
    ColumnRule,
    /// Does it filter and clean its rows as the policy does?
    RowRule,
    /// May it compute with values that the policy has changed?
    ChangedValues,
    /// May it miss the rows that the policy leaves out?
    MissingRows,
    /// May its result change, as a verification has shown that a rule makes it?
    ChangedResult,
    /// Does it stay stopped while its table's name is that of the Hive table?
    EarlyWrite,
    /// Is a model's edit right?
    Model,
    /// Is code right that no rule can check?
    Unchecked,
}

impl DoubtKind {
    /// Its name in a mark.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Name => "table-name",
            Self::ClusterMode => "cluster-mode",
            Self::Deletion => "deletion",
            Self::Columns => "columns",
            Self::ColumnRule => "column-rule",
            Self::RowRule => "row-rule",
            Self::ChangedValues => "changed-values",
            Self::MissingRows => "missing-rows",
            Self::ChangedResult => "changed-result",
            Self::EarlyWrite => "early-write",
            Self::Model => "model",
            Self::Unchecked => "unchecked",
        }
    }

    /// Whether the same result on the engine answers it. A writer runs on a sample in a scratch table, in Skein's own session.
    pub(crate) fn is_verifiable(self, writes: bool) -> bool {
        match self {
            Self::Deletion | Self::Columns | Self::ColumnRule | Self::MissingRows | Self::Model => true,
            Self::Name | Self::ChangedValues => !writes,
            Self::ClusterMode | Self::RowRule | Self::ChangedResult | Self::EarlyWrite | Self::Unchecked => false,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Doubt {
    pub(crate) kind: DoubtKind,
    /// Tells the doubts of one kind apart, such as by their column. A fingerprint has it, so that `why` can be reworded.
    pub(crate) subject: String,
    pub(crate) why: String,
}

impl Doubt {
    pub(crate) fn new(kind: DoubtKind, why: impl Into<String>) -> Self {
        Self::about(kind, "", why)
    }

    pub(crate) fn about(kind: DoubtKind, subject: &str, why: impl Into<String>) -> Self {
        Self { kind, subject: subject.to_owned(), why: why.into() }
    }
}
