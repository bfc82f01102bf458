//! Which datasets a policy is about.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::glob::Glob;

use super::error::PolicyCode;
use super::yaml::decode::{Decode, Decoder};
use super::yaml::tree::Node;
use crate::ids::{ConnectionName, TableName};

/// Where the data comes from, and which datasets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Source {
    /// Name of a connection in the nodes' configuration.
    #[schemars(with = "String", regex(pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"))]
    pub connection: ConnectionName,
    /// Datasets to migrate: those that match at least one of these patterns.
    #[schemars(length(min = 1))]
    pub include: Vec<Glob>,
    /// Datasets to leave out, whatever `include` says.
    #[serde(default)]
    pub exclude: Vec<Glob>,
}

impl Source {
    /// True when `dataset` is selected.
    #[must_use]
    pub fn selects(&self, dataset: &TableName) -> bool {
        let any = |globs: &[Glob]| globs.iter().any(|glob| glob.matches(dataset));
        any(&self.include) && !any(&self.exclude)
    }
}

impl Decode for Glob {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.parse(node, PolicyCode::PolicyBadGlob, str::parse).unwrap_or_else(Self::blank)
    }

    fn blank() -> Self {
        Self::default()
    }
}

impl Decode for Source {
    fn decode(node: &Node, decoder: &mut Decoder<'_>) -> Self {
        decoder.object(node, |fields| Self {
            connection: fields.required("connection"),
            include: fields.some("include"),
            exclude: fields.set("exclude").unwrap_or_default(),
        })
    }

    fn blank() -> Self {
        Self { connection: ConnectionName::blank(), include: Vec::new(), exclude: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exclusion_wins() {
        let source = Source {
            connection: "legacy".into(),
            include: vec!["a.*".parse().unwrap(), "b.keep".parse().unwrap()],
            exclude: vec!["*.tmp_*".parse().unwrap()],
        };
        let selected = |name: &str| source.selects(&name.parse().unwrap());
        assert!(selected("a.x") && selected("b.keep"));
        assert!(!selected("a.tmp_x") && !selected("b.other"));
    }
}
