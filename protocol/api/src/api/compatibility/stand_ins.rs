//! What a client shows for a value of a later release.

/// By the name of the enum in the OpenAPI document. No stand-in counts as a success, or makes a command do more than the
/// user asked for.
const STAND_INS: &[(&str, &str)] = &[
    ("AccessTokenState", r#""valid""#),
    ("BottleneckCause", r#""unknown""#),
    ("CheckResult", r#""failed""#),
    ("Code", r#""INTERNAL""#),
    ("ColumnFate", r#""dropped""#),
    ("Comparison", r#""unknown""#),
    ("ConsumerState", r#""needsPerson""#),
    ("CutoverStep", r#""verify""#),
    ("DataType", r#""binary""#),
    ("Depth", r#""quick""#),
    ("DescribedBy", r#""description""#),
    ("DeviceState", r#""pending""#),
    ("Dialect", r#""hive""#),
    ("DiffKind", r#""other""#),
    ("DiffSign", r#""warning""#),
    ("EventKind", r#""task""#),
    ("Fate", r#""kept""#),
    ("FleetCauseKind", r#""unreachable""#),
    ("InboxKind", r#""paused""#),
    ("LogLevel", r#""warn""#),
    ("NextKind", r#""unknown""#),
    ("NodeRole", r#""none""#),
    ("OmissionKind", r#""other""#),
    ("Phase", r#""paused""#),
    ("PlanPart", r#""note""#),
    ("PolicyCode", r#""POLICY_SYNTAX""#),
    ("ProposalEffect", r#""loses""#),
    ("ProposalKind", r#""suggestion""#),
    ("ProposalState", r#""obsolete""#),
    ("PullState", r#""open""#),
    ("ReadinessKey", r#""catalog""#),
    ("ReadinessState", r#""open""#),
    ("RowFate", r#""stops""#),
    ("RulesEffect", r#""unknown""#),
    ("SourceFormat", r#"{"kind":"opaque","what":"unknown","location":"","keys":[]}"#),
    ("StageKind", r#"{"kind":"write"}"#),
    ("Standing", r#""admitted""#),
    ("Statistic", r#""rows""#),
    ("StrategyKind", r#""transform""#),
    ("TableStage", r#""planned""#),
    ("TableStatus", r#""decision""#),
];

/// The JSON that takes the place of an unknown value of this enum, if there is any.
#[must_use]
pub fn stand_in_for_unknown(name: &str) -> Option<&'static str> {
    STAND_INS.iter().find(|(known, _)| *known == name).map(|(_, json)| *json)
}
