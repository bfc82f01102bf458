//! The SerDes of SequenceFile and RCFile, as plans keep them.
//!
//! In: nothing (plain types). Out: [`RecordFormat`]. Not here: codecs, which each file's header names.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::lines::LinesFormat;
use super::text::{JsonLinesFormat, OpenCsvFormat, TextFormat};
use crate::connection::HiveVersion;
use crate::time::zone::Zone;

/// How the rows of a SequenceFile or RCFile are encoded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "serde")]
pub enum RecordFormat {
    /// LazySimpleSerDe; in RCFile, ColumnarSerDe.
    Text(TextFormat),
    /// LazyBinarySerDe; in RCFile, LazyBinaryColumnarSerDe.
    Binary(BinaryFormat),
    /// OpenCSVSerde, in SequenceFile only.
    OpenCsv(OpenCsvFormat),
    /// JsonSerDe, in SequenceFile only.
    Json(JsonLinesFormat),
    /// Another SerDe of lines, in SequenceFile only.
    Lines(LinesFormat),
}

/// How the dates and timestamps of Hive's binary SerDes are read. The files name neither calendar nor zone.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct BinaryFormat {
    /// Whether days before 1582-10-15 are counted in the Julian calendar, as Hive 2 counts them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub julian: bool,
    /// The zone in which stored instants are shown. Without one, the stored time is the wall clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub writer_time_zone: Option<Zone>,
}

impl BinaryFormat {
    /// The rules of a version of Hive whose machines are in `zone`. Hive 2 stores instants, later versions the wall clock.
    #[must_use]
    pub fn of(version: HiveVersion, zone: Option<Zone>) -> Self {
        match version {
            HiveVersion::Any | HiveVersion::V2 => Self { julian: true, writer_time_zone: zone },
            HiveVersion::V3 | HiveVersion::V4 => Self::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::SourceFormat;

    /// Nodes ignore fields that they do not know, so a field beside `"kind":"text"` would let an older one read such files as lines.
    #[test]
    fn containers_are_kinds_of_their_own_and_an_unknown_kind_is_an_error() {
        let formats = [
            (SourceFormat::SequenceFile(RecordFormat::Text(TextFormat::default())), "sequenceFile"),
            (SourceFormat::RcFile(RecordFormat::Binary(BinaryFormat::of(HiveVersion::V2, None))), "rcFile"),
        ];
        for (format, kind) in formats {
            let mut json = serde_json::to_value(&format).unwrap();
            assert_eq!(json["kind"], kind);
            assert_eq!(serde_json::from_value::<SourceFormat>(json.clone()).unwrap(), format);
            json["kind"] = "later".into();
            assert!(serde_json::from_value::<SourceFormat>(json).is_err());
        }
    }
}
