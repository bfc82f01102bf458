//! The releases that callers of the API announce.

/// The request header with which a caller announces the release that it was written for, such as `0.6`.
pub const API_VERSION_HEADER: &str = "skein-api-version";

/// A release, without the number of its patch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
#[display("{major}.{minor}")]
pub struct ApiVersion {
    major: u32,
    minor: u32,
}

impl ApiVersion {
    /// The first release whose clients read the pages of a plan.
    pub const V0_5: Self = Self { major: 0, minor: 5 };
    /// The first release whose clients know pending versions of policies.
    pub const V0_6: Self = Self { major: 0, minor: 6 };
    /// The release that this build is, or will become.
    pub const NEWEST: Self = Self::V0_6;

    /// Reads `0.5` or `0.5.0`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.trim().split('.').map(str::parse);
        Some(Self { major: numbers.next()?.ok()?, minor: numbers.next()?.ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_version_is_that_of_the_programs_or_the_next() {
        let programs = ApiVersion::parse(env!("CARGO_PKG_VERSION")).unwrap();
        assert!([programs, ApiVersion { minor: programs.minor + 1, ..programs }].contains(&ApiVersion::NEWEST));
        assert!(ApiVersion::parse("0.10") > ApiVersion::parse("0.9.1"));
        assert_eq!([ApiVersion::parse("5"), ApiVersion::parse("0.x")], [None, None]);
    }
}
