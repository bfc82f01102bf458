//! Keeps a merge from reading the same rows through two of its sources.
//!
//! For example, Skein has copied `/hive/de` to `t_de` and `/hive/fr` to `t_fr`. It has also merged either those two folders or
//! those two tables into `t_all`. A merge of `t_*` is refused, because an origin of `t_all` is also an origin of `t_de`.
//! A copy of a copy has another origin, and [`super::repeats`] recognises it after the batches have read it.

use std::collections::BTreeSet;

use skein_model::hash::Hash256;
use skein_model::ids::{MigrationId, TableName};
use skein_model::plan::Plan;
use skein_model::plan::loaded_from::{self, DISJOINT};
use skein_model::problem::Problem;
use skein_model::round::{LocationKey, Ownership};

use super::{NONE, collision, guests, overlap};

/// A location whose rows one source of the merge may have.
#[derive(Debug)]
struct Origin {
    dataset: TableName,
    location: String,
    /// Whether Skein has loaded the source from there. Otherwise the source is stored there.
    is_loaded: bool,
    /// The load, unless it is the one that created the source.
    later_load: Option<MigrationId>,
}

impl Origin {
    fn key(&self) -> String {
        let load = self.later_load.map(|load| load.to_string()).unwrap_or_default();
        format!("{}\0{}\0{load}", self.location, self.is_loaded)
    }

    fn describe(&self) -> String {
        let how = if self.is_loaded { "was loaded from" } else { "is stored in" };
        format!("{} {how} {}", self.dataset, self.location)
    }
}

/// The locations in which the sources of a merge are stored, and those from which Skein has loaded the sources.
#[derive(Debug)]
pub struct MergedOrigins<'a> {
    plan: &'a Plan,
    origins: Vec<Origin>,
    /// The statements that a person has set to `true`, each with its source.
    stated: BTreeSet<(TableName, String)>,
}

impl<'a> MergedOrigins<'a> {
    /// Begins with the sources' own locations.
    #[must_use]
    pub fn of(plan: &'a Plan) -> Self {
        let mut origins = Vec::new();
        for source in plan.sources() {
            let location = source.location.clone();
            origins.push(Origin { dataset: source.dataset.clone(), location, is_loaded: false, later_load: None });
        }
        Self { plan, origins, stated: BTreeSet::new() }
    }

    /// Adds the loads that the source `dataset` has recorded in its properties.
    pub fn add_loads(&mut self, dataset: &TableName, table: &Ownership) {
        for (name, value) in &table.properties {
            if name.starts_with(DISJOINT) && value == "true" {
                self.stated.insert((dataset.clone(), name.clone()));
            }
        }
        for load in table.creator().into_iter().chain(guests(table, &[])) {
            let recorded = table.properties.get(&loaded_from::property(load));
            let Some(recorded) = recorded.filter(|recorded| *recorded != NONE) else { continue };
            let later_load = if table.creator() == Some(load) { None } else { Some(load) };
            for location in loaded_from::split(recorded).1 {
                let location = location.to_owned();
                self.origins.push(Origin { dataset: dataset.clone(), location, is_loaded: true, later_load });
            }
        }
    }

    /// Refuses the merge if one source was loaded from another, or if two were loaded from the same location.
    ///
    /// # Errors
    /// `TARGET_COLLISION`, with both sources.
    pub fn check(mut self) -> Result<(), Problem> {
        // In this order, a folder comes right before the locations that it contains.
        self.origins.sort_by_cached_key(|origin| LocationKey::of(&origin.location));
        let mut enclosing: Vec<&Origin> = Vec::new();
        for origin in &self.origins {
            enclosing.retain(|outer| overlap(&outer.location, &origin.location));
            for outer in enclosing.iter().filter(|outer| outer.dataset != origin.dataset) {
                self.require_statement(outer, origin)?;
                self.require_statement(origin, outer)?;
            }
            enclosing.push(origin);
        }
        Ok(())
    }

    fn require_statement(&self, origin: &Origin, other: &Origin) -> Result<(), Problem> {
        if !origin.is_loaded {
            return Ok(());
        }
        let statement = self.statement(origin, other);
        if self.stated.contains(&(origin.dataset.clone(), statement.clone())) {
            return Ok(());
        }
        Err(self.shared_rows(origin, other, &statement))
    }

    /// The property by which a person states that an overlap doubles no row. Its name stands for this merge and these two origins,
    /// so it does not extend to a later load, or to the table that was copied. All copies of one table need the same property.
    fn statement(&self, one: &Origin, other: &Origin) -> String {
        let mut origins = [one, other].map(Origin::key);
        origins.sort();
        let overlap = format!("{}\0{}\0{}", self.plan.policy, self.plan.target.name, origins.concat());
        format!("{DISJOINT}{}", Hash256::of(overlap.as_bytes()).short())
    }

    /// The refusal says "may": two loads can have different filters, and a large merge records only the folder above its sources.
    fn shared_rows(&self, loaded: &Origin, other: &Origin, statement: &str) -> Problem {
        let why = format!(
            "two of its sources may have the same rows, which the merge would then have twice: {}, and {}",
            loaded.describe(),
            other.describe()
        );
        let leave_out = if self.plan.kind().is_round() {
            "no table leaves a published merge, so roll the merge back, then leave one of the two out"
        } else {
            "leave one of the two out"
        };
        let tables = if other.is_loaded {
            format!("{} and of {}", loaded.dataset, other.dataset)
        } else {
            loaded.dataset.to_string()
        };
        let next = format!(
            "{leave_out}, with the policy's source.exclude. If the two share no row, set the property {statement} of {tables} to \
             `true`, then retry"
        );
        collision(self.plan, why, next)
    }
}

#[cfg(test)]
mod tests {
    use skein_model::plan::change::marker_property;

    use super::*;
    use crate::fixture;

    fn load(name: &str) -> MigrationId {
        fixture::migration().in_ledger(&Hash256::of(name.as_bytes()))
    }

    fn copy_of_t(creator: MigrationId) -> Ownership {
        let mut table = Ownership::default();
        table.properties.insert("skein.migration".to_owned(), creator.to_string());
        table.properties.insert(loaded_from::property(creator), "/hive/t".to_owned());
        table
    }

    #[test]
    fn a_statement_does_not_extend_to_a_later_load_of_the_same_location() {
        let plan = fixture::plan(None);
        let check = |low: &Ownership, high: &Ownership| {
            let mut origins = MergedOrigins::of(&plan);
            origins.add_loads(&TableName::new("b", "low"), low);
            origins.add_loads(&TableName::new("b", "high"), high);
            origins.check()
        };
        let mut low = copy_of_t(load("low"));
        let mut high = copy_of_t(load("high"));
        let advice = check(&low, &high).unwrap_err().next;
        let statement = advice.split(' ').find(|word| word.starts_with(DISJOINT)).unwrap();
        low.properties.insert(statement.to_owned(), "true".to_owned());
        high.properties.insert(statement.to_owned(), "true".to_owned());
        assert_eq!(check(&low, &high), Ok(()));

        low.properties.insert(marker_property(load("later")), "1".to_owned());
        low.properties.insert(loaded_from::property(load("later")), "/hive/t".to_owned());
        assert!(check(&low, &high).is_err());
    }
}
