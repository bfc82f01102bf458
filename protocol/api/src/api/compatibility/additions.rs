//! The values that the enums of answers have gained since release 0.3, and what callers of earlier releases get for them.
//!
//! The test `programs_find_all_that_a_release_offered_them` fails if a value is missing here.

use super::ApiVersion;

/// A value that an enum has gained.
#[derive(Debug, Clone, Copy)]
pub struct Addition {
    /// The first release that knows it.
    pub since: ApiVersion,
    /// The name of the enum in the OpenAPI document.
    pub name: &'static str,
    /// The value, or the tag of a variant with fields.
    pub value: &'static str,
    /// What callers of earlier releases get.
    pub for_older: ForOlder,
}

/// What a caller gets for a value that it does not know.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForOlder {
    /// This JSON, which every release that has the enum can read. It must not look better than the value itself.
    StandIn(&'static str),
    /// The value itself, because a stand-in would do harm. `docs/upgrading.md` must name it.
    Unchanged,
}

const V0_4: ApiVersion = ApiVersion::V0_4;
const V0_5: ApiVersion = ApiVersion::V0_5;

const fn replaced(since: ApiVersion, name: &'static str, value: &'static str, stand_in: &'static str) -> Addition {
    Addition { since, name, value, for_older: ForOlder::StandIn(stand_in) }
}

const fn unchanged(since: ApiVersion, name: &'static str, value: &'static str) -> Addition {
    Addition { since, name, value, for_older: ForOlder::Unchanged }
}

/// All additions.
pub const ADDITIONS: &[Addition] = &[
    replaced(V0_4, "StageKind", "pack", r#"{"kind":"write"}"#),
    replaced(V0_4, "StageKind", "compact", r#"{"kind":"write"}"#),
    replaced(V0_4, "SourceFormat", "delta", r#"{"kind":"parquet"}"#),
    replaced(V0_4, "SourceFormat", "opaque", r#"{"kind":"parquet"}"#),
    replaced(V0_4, "SourceFormat", "plain", r#"{"kind":"jsonLines","skipHeaderLines":0}"#),
    replaced(V0_4, "DescribedBy", "delta", r#""description""#),
    replaced(V0_4, "DataType", "time", r#""string""#),
    replaced(V0_4, "DataType", "uuid", r#""string""#),
    replaced(V0_4, "Statistic", "missing", r#""rows""#),
    replaced(V0_4, "Statistic", "repeated", r#""rows""#),
    replaced(V0_4, "Statistic", "negative", r#""commonest""#),
    replaced(V0_4, "Statistic", "upperCase", r#""commonest""#),
    replaced(V0_4, "Statistic", "lowerCase", r#""commonest""#),
    replaced(V0_4, "Statistic", "usualValue", r#""commonest""#),
    replaced(V0_4, "Code", "SPARK_FAILED", r#""IO""#),
    // No earlier value says that nothing is published, and the scripts of 0.4 wait for this phase.
    unchanged(V0_4, "Phase", "compared"),
    unchanged(V0_4, "StrategyKind", "compare"),
    // The actions of audit records, which the records' hashes cover.
    unchanged(V0_4, "Action2", "unfollowed"),
    unchanged(V0_4, "Action2", "late_copy_requested"),
    // The command line writes edits into policy files.
    unchanged(V0_4, "PolicyEdit", "extendKey"),
    // Only callers that ask for these get them.
    unchanged(V0_4, "FacetName", "stage"),
    unchanged(V0_4, "PlanLine", "readiness"),
    unchanged(ApiVersion::V0_6, "Action2", "rows_read"),
    replaced(ApiVersion::V0_6, "OmissionKind", "skippedText", r#""other""#),
    replaced(ApiVersion::V0_6, "OmissionKind", "outsideWindow", r#""other""#),
    replaced(V0_5, "StageKind", "shuffle", r#"{"kind":"resolve"}"#),
    replaced(V0_5, "StageKind", "merge", r#"{"kind":"write"}"#),
    replaced(V0_5, "Code", "DOCUMENT_MISSING", r#""NOT_FOUND""#),
    replaced(V0_5, "InboxKind", "blocking", r#""paused""#),
];
