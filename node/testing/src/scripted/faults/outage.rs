//! Outages of a whole connection: every call that needs it fails, and so does its probe.

use skein_model::data_plane::{Failure, ProbeRequest, Service};
use skein_model::problem::{Code, Problem};

use super::fault::Call;
use crate::scripted::data::{LAKE, LEGACY};

/// A way in which a connection is unavailable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outage {
    /// The source's store times out. Its errors could be about one file, so only the probe tells.
    SourceDown,
    /// The target's store and catalog refuse connections.
    LakeDown,
    /// The target's store has no space, but files can be removed.
    LakeFull,
    /// The target's store denies every change. Only the probe tells that from one forbidden folder.
    LakeReadOnly,
    /// The target's catalog answers reads and the probe, and refuses commits.
    CatalogReadOnly,
}

impl Outage {
    /// All of them.
    pub const ALL: [Self; 5] =
        [Self::SourceDown, Self::LakeDown, Self::LakeFull, Self::LakeReadOnly, Self::CatalogReadOnly];

    /// The connection that is unavailable.
    #[must_use]
    pub fn connection(self) -> &'static str {
        if self == Self::SourceDown { LEGACY } else { LAKE }
    }

    /// The words of its error, under which it is also counted.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::SourceDown => "source-down",
            Self::LakeDown => "lake-down",
            Self::LakeFull => "lake-full",
            Self::LakeReadOnly => "lake-read-only",
            Self::CatalogReadOnly => "catalog-read-only",
        }
    }

    pub(in crate::scripted) fn strikes(self, call: Call) -> bool {
        let commits = matches!(call, Call::Register | Call::Replace);
        let writes = commits || matches!(call, Call::RunBatch | Call::Stage | Call::StageTombstone);
        match self {
            Self::SourceDown => matches!(call, Call::Select | Call::Inspect | Call::ListSource | Call::RunBatch),
            Self::LakeDown => {
                writes || matches!(call, Call::Inspect | Call::ReadStaged | Call::RunCheck | Call::Load | Call::Collect)
            }
            Self::LakeFull => writes,
            Self::LakeReadOnly => writes || call == Call::Collect,
            Self::CatalogReadOnly => commits,
        }
    }

    pub(in crate::scripted) fn fails(self, probe: &ProbeRequest) -> bool {
        probe.connection.0 == self.connection()
            && match self {
                Self::SourceDown | Self::LakeDown => true,
                Self::LakeFull | Self::LakeReadOnly => probe.writes,
                Self::CatalogReadOnly => false,
            }
    }

    pub(in crate::scripted) fn failure(self) -> Failure {
        let failure =
            |code| Failure::transient(Problem::new(code, "a call of the scripted data plane", self.name(), "wait"));
        match self {
            Self::SourceDown | Self::LakeReadOnly => failure(Code::Io),
            Self::LakeDown | Self::CatalogReadOnly => failure(Code::CatalogUnavailable).outage_of(Service::Target),
            Self::LakeFull => failure(Code::DiskFull).outage_of(Service::Target),
        }
    }
}
