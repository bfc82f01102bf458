//! Lists of migrations: which, in what order, and how many there are of each kind.

use std::str::FromStr;

use itertools::Itertools;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use skein_model::named_enum;

/// Words of one search: more are a sentence.
pub const MAX_WORDS: usize = 8;
/// Values of one facet in an answer, those with the most migrations first.
pub const MAX_FACET_VALUES: usize = 200;

/// A filter of migrations. All given conditions must hold. A condition may list alternatives, comma-separated; write a comma within a
/// value as `\,`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Filter {
    /// `active` (nodes work on it or will), `attention` (it is in the inbox), `completed`.
    pub state: Option<String>,
    /// Stages: `planned`, `copied`, `in-step`, `consumers-moved`, `handed-over`, `retired`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// `moved`: only the tables that the programme counts as "consumers moved": the recorded scans show it, at that stage or a later one.
    /// `writers`: only the published tables that have writers which have not moved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub consumers: Option<String>,
    /// Phases.
    pub phase: Option<String>,
    /// Teams: owners of policies.
    pub team: Option<String>,
    /// Policies.
    pub policy: Option<String>,
    /// Strategies: `copy`, `transform`.
    pub strategy: Option<String>,
    /// Connections, of the source or of the target.
    pub connection: Option<String>,
    /// `key=value`: labels of the policy. Of several values of one key one must hold.
    pub label: Option<String>,
    /// Codes of problems.
    pub code: Option<String>,
    /// The nodes that hold them.
    pub owner: Option<String>,
    /// Words, each of which must be in the names of dataset, target, policy or team, in a label, or in the problem's code or text.
    pub text: Option<String>,
    /// Also migrations that a newer generation of their policy superseded.
    pub superseded: Option<bool>,
    /// The sort key: `dataset`, `target`, `policy`, `team`, `phase`, `code`, `strategy`, `progress`, `rows`, `size`, `owner` or
    /// `changed`. A leading `-` reverses the order.
    pub sort: Option<String>,
    /// Items on a page.
    pub limit: Option<u32>,
    /// The cursor of the previous page.
    pub cursor: Option<String>,
}

impl Filter {
    /// What is asked of a facet.
    #[must_use]
    pub fn of(&self, facet: FacetName) -> Option<&str> {
        let field = match facet {
            FacetName::State => &self.state,
            FacetName::Stage => &self.stage,
            FacetName::Phase => &self.phase,
            FacetName::Team => &self.team,
            FacetName::Policy => &self.policy,
            FacetName::Strategy => &self.strategy,
            FacetName::Connection => &self.connection,
            FacetName::Label => &self.label,
            FacetName::Code => &self.code,
            FacetName::Owner => &self.owner,
        };
        field.as_deref().filter(|text| !text.is_empty())
    }

    /// The place of what is asked of a facet.
    pub fn of_mut(&mut self, facet: FacetName) -> &mut Option<String> {
        match facet {
            FacetName::State => &mut self.state,
            FacetName::Stage => &mut self.stage,
            FacetName::Phase => &mut self.phase,
            FacetName::Team => &mut self.team,
            FacetName::Policy => &mut self.policy,
            FacetName::Strategy => &mut self.strategy,
            FacetName::Connection => &mut self.connection,
            FacetName::Label => &mut self.label,
            FacetName::Code => &mut self.code,
            FacetName::Owner => &mut self.owner,
        }
    }

    /// The conditions and the order as parameters of an address, without those that say nothing and without the page.
    #[must_use]
    pub fn parameters(&self) -> Vec<(&'static str, String)> {
        let facets = FacetName::ALL.into_iter().filter_map(|name| Some((name.as_str(), self.of(name)?.to_owned())));
        let mut all: Vec<_> = facets.collect();
        let given = |text: &Option<String>| text.clone().filter(|text| !text.trim().is_empty());
        all.extend(given(&self.text).map(|text| ("text", text)));
        all.extend(given(&self.consumers).map(|consumers| ("consumers", consumers)));
        all.extend(self.superseded.filter(|wanted| *wanted).map(|wanted| ("superseded", wanted.to_string())));
        all.extend(given(&self.sort).map(|sort| ("sort", sort)));
        all
    }

    /// The same as the query of an address.
    #[must_use]
    pub fn query(&self) -> String {
        self.parameters().into_iter().map(|(name, value)| format!("{name}={}", encoded(&value))).join("&")
    }

    /// The same filter with a value more in a facet, or without it if it is there.
    #[must_use]
    pub fn toggled(&self, facet: FacetName, value: &str) -> Self {
        let mut all = self.of(facet).map(split_values).unwrap_or_default();
        let before = all.len();
        all.retain(|known| known != value);
        if all.len() == before {
            all.push(value.to_owned());
        }
        let mut other = Self { cursor: None, ..self.clone() };
        *other.of_mut(facet) = Some(join_values(&all)).filter(|text| !text.is_empty());
        other
    }
}

/// A text as a part of an address.
#[must_use]
pub fn encoded(text: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    utf8_percent_encode(text, ESCAPED).to_string()
}

/// The values of a condition.
#[must_use]
pub fn split_values(text: &str) -> Vec<String> {
    let (mut all, mut value, mut escaped) = (Vec::new(), String::new(), false);
    for c in text.chars() {
        match c {
            _ if escaped => {
                value.push(c);
                escaped = false;
            }
            '\\' => escaped = true,
            ',' => all.push(std::mem::take(&mut value)),
            c => value.push(c),
        }
    }
    all.push(value);
    all.iter().map(|value| value.trim().to_owned()).filter(|value| !value.is_empty()).collect()
}

/// Values as a condition has them.
#[must_use]
pub fn join_values(values: &[String]) -> String {
    values.iter().map(|value| value.replace('\\', "\\\\").replace(',', "\\,")).join(",")
}

named_enum! {
    /// Whether a migration is running, needs a person, or has ended.
    pub enum ListState {
        /// Nodes work on it, or will without being asked.
        Active = "active",
        /// The migration waits for a person.
        Attention = "attention",
        /// Nothing is left to do.
        Completed = "completed",
    }
}

named_enum! {
    /** Something that migrations are counted by, and its parameter in a filter. */
    pub enum FacetName {
        /** Active, waiting for a person, completed. */ State = "state",
        /** Stage in the programme. */ Stage = "stage",
        /** Phase. */ Phase = "phase",
        /** Team. */ Team = "team",
        /** Policy. */ Policy = "policy",
        /** Strategy. */ Strategy = "strategy",
        /** Connection of source or target. */ Connection = "connection",
        /** Label of the policy. */ Label = "label",
        /** Code of the problem. */ Code = "code",
        /** Node that holds it. */ Owner = "owner",
    }
}

named_enum! {
    /** What a list is sorted by. */
    pub enum SortKey {
        /** The source table. */ Dataset = "dataset",
        /** The target table. */ Target = "target",
        /** The policy. */ Policy = "policy",
        /** The team. */ Team = "team",
        /** The phase, in the order in which a migration goes through them. */ Phase = "phase",
        /** The code of the problem; those without come last. */ Code = "code",
        /** The strategy. */ Strategy = "strategy",
        /** The part of the batches that is done. */ Progress = "progress",
        /** Rows of the published table, or else those of the source. */ Rows = "rows",
        /** Bytes of the source. */ Size = "size",
        /** The node. */ Owner = "owner",
        /** When the phase changed last. */ Changed = "changed",
    }
}

/// The order of a list: by what, then by dataset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, derive_more::Display)]
#[display("{}{key}", if *descending { "-" } else { "" })]
pub struct Sort {
    /// By what.
    pub key: SortKey,
    /// The greatest comes first.
    pub descending: bool,
}

impl Default for Sort {
    fn default() -> Self {
        Self { key: SortKey::Dataset, descending: false }
    }
}

/// A text that names no order.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not an order")]
pub struct NotASort(pub String);

impl FromStr for Sort {
    type Err = NotASort;

    fn from_str(text: &str) -> Result<Self, NotASort> {
        let (name, descending) = text.strip_prefix('-').map_or((text, false), |name| (name, true));
        let key = SortKey::from_name(name);
        Ok(Self { key: key.ok_or_else(|| NotASort(text.to_owned()))?, descending })
    }
}

/// How many migrations there are of each kind, with a filter.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Facets {
    /// Migrations with this filter.
    pub total: u64,
    /// How many of the migrations in the state `completed` were cancelled or rolled back, and so are not done.
    pub abandoned: u64,
    /// Facets that have a value at all.
    pub facets: Vec<Facet>,
}

/// Migrations counted by one thing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Facet {
    /// By what; the parameter of the filter.
    pub name: FacetName,
    /// Its values, those with the most migrations first; states and phases in their order. What is chosen is always there.
    pub values: Vec<FacetValue>,
    /// Further values.
    pub more: u64,
}

/// One value of a facet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FacetValue {
    /// As a filter has it.
    pub value: String,
    /// Migrations that have it, with all that the filter says of other facets.
    pub count: u64,
    /// Whether the filter names it.
    pub chosen: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_survive_a_condition_whatever_is_in_them() {
        for all in [vec!["a".to_owned()], vec!["a,b".to_owned(), "c\\".to_owned(), "d=e".to_owned()], vec![]] {
            assert_eq!(split_values(&join_values(&all)), all);
        }
        assert_eq!(split_values(" a, ,b ,"), ["a", "b"]);
    }

    #[test]
    fn a_value_is_put_in_and_taken_out() {
        let filter = Filter { phase: Some("paused".to_owned()), cursor: Some("x".to_owned()), ..Filter::default() };
        let two = filter.toggled(FacetName::Phase, "ready");
        assert_eq!((two.phase.as_deref(), &two.cursor), (Some("paused,ready"), &None));
        assert_eq!(two.toggled(FacetName::Phase, "paused").toggled(FacetName::Phase, "ready").phase, None);
    }

    #[test]
    fn parameters_are_what_a_filter_reads_back() {
        let mut filter = Filter { sort: Some("-size".to_owned()), superseded: Some(true), ..Filter::default() };
        for name in FacetName::ALL {
            *filter.of_mut(name) = Some(name.as_str().to_owned());
        }
        let object = |(name, value): (&str, String)| {
            (
                name.to_owned(),
                match name {
                    "superseded" => serde_json::Value::Bool(true),
                    _ => value.into(),
                },
            )
        };
        let read = serde_json::Value::Object(filter.parameters().into_iter().map(object).collect());
        assert_eq!(serde_json::from_value::<Filter>(read).unwrap(), filter);
    }

    #[test]
    fn an_order_is_read_as_it_is_written() {
        for key in SortKey::ALL {
            for descending in [false, true] {
                let sort = Sort { key, descending };
                assert_eq!(sort.to_string().parse(), Ok(sort));
            }
        }
        assert_eq!("--size".parse::<Sort>(), Err(NotASort("--size".to_owned())));
    }
}
