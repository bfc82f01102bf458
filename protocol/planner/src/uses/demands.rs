//! Collects how a policy's rules use each column and field of the source.

use std::collections::BTreeMap;

use skein_expr::typed::ValueUse;
use skein_model::ids::TableName;
use skein_model::types::{DataType, is_same_name};
use skein_policy::{CleanRule, MaskWith, Policy};

/// The uses of one column or field.
#[derive(Debug, Clone, Default)]
pub(super) struct Demands {
    pub(super) cast: Option<DataType>,
    /// Whether a rule casts, computes, hashes or drops it, so that the type in which it is read is not published.
    pub(super) is_replaced: bool,
    pub(super) is_dropped: bool,
    /// Whether a mask or an expression takes its text.
    pub(super) as_text: bool,
    /// Whether an expression compares it, or computes with it.
    pub(super) as_number: bool,
    /// Whether an expression casts it to a number.
    pub(super) is_parsed: bool,
    /// Whether an expression reads it in any way.
    pub(super) is_evaluated: bool,
    pub(super) is_key: bool,
    pub(super) is_order: bool,
}

impl Demands {
    /// Whether a rule needs its values in their own order or equality.
    pub(super) fn needs_values(&self) -> bool {
        self.as_number || self.is_key || self.is_order
    }
}

/// The demands by path in lower case.
pub(super) fn of(policy: &Policy, dataset: &TableName) -> BTreeMap<String, Demands> {
    fn on<'a>(all: &'a mut BTreeMap<String, Demands>, path: &str) -> &'a mut Demands {
        all.entry(path.to_lowercase()).or_default()
    }
    let spec = &policy.spec;
    let schema = spec.schema_of(dataset);
    let mut all = BTreeMap::new();
    for rule in &schema.cast {
        let demands = on(&mut all, &rule.column);
        demands.cast = Some(rule.data_type.clone());
        demands.as_text = rule.format.is_some();
        demands.is_replaced = true;
    }
    for rule in &schema.drop {
        let demands = on(&mut all, &rule.column);
        demands.is_dropped = true;
        demands.is_replaced = true;
    }
    for rule in schema.mask.iter().filter(|rule| rule.with != MaskWith::Redact) {
        let demands = on(&mut all, &rule.column);
        demands.as_text = true;
        demands.is_replaced = true;
    }
    let mut uses = spec.filter.as_ref().map(|filter| filter.uses(ValueUse::AsPublished)).unwrap_or_default();
    for rule in &schema.compute {
        let demands = on(&mut all, &rule.name);
        demands.is_replaced = true;
        let is_text = demands.as_text || rule.data_type.as_ref().is_some_and(DataType::is_text);
        uses.extend(rule.sql.uses(if is_text { ValueUse::Text } else { ValueUse::AsPublished }));
    }
    for (path, usage) in uses {
        let demands = on(&mut all, &path);
        demands.is_evaluated = true;
        demands.as_text |= usage == ValueUse::Text;
        demands.as_number |= usage == ValueUse::Number;
        demands.is_parsed |= usage == ValueUse::Parsed;
    }
    for rule in &spec.clean {
        if let CleanRule::KeepOne(rule) = rule {
            rule.key.iter().for_each(|name| on(&mut all, name).is_key = true);
            rule.order_by.iter().for_each(|term| on(&mut all, &term.column).is_order = true);
        }
    }
    if let Some(upsert) = &spec.target.upsert {
        // Its columns are named as in the target.
        let in_source = |name: &String| {
            let renamed = schema.rename.iter().find(|rule| is_same_name(&rule.to, name));
            renamed.map_or(name, |rule| &rule.from).clone()
        };
        upsert.key.iter().for_each(|name| on(&mut all, &in_source(name)).is_key = true);
        upsert.order_by.iter().for_each(|term| on(&mut all, &in_source(&term.column)).is_order = true);
    }
    all
}
