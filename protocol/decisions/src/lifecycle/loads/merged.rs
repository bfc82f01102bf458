//! Keeps a merge of Iceberg tables from reading the same rows through two of its sources.
//!
//! For example, Skein has copied `/hive/de` to `t_de` and `/hive/fr` to `t_fr`. It has also merged either those two folders or
//! those two tables into `t_all`. A merge of `t_*` is refused, because an origin of `t_all` is also an origin of `t_de`.

use skein_model::hash::Hash256;
use skein_model::ids::TableName;
use skein_model::lifecycle::{LocationKey, Ownership};
use skein_model::plan::{Plan, loaded_from};
use skein_model::problem::Problem;

use super::{NONE, collision, creator, guests, overlap};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum OriginKind {
    /// The source is stored there.
    Own,
    /// Skein has loaded the source from there.
    Loaded,
    /// The same, and a person has stated that the source shares no row with the merge's other sources.
    Disjoint,
}

/// A location whose rows one source of the merge may have.
#[derive(Debug)]
struct Origin {
    dataset: TableName,
    location: String,
    kind: OriginKind,
}

impl Origin {
    fn describe(&self) -> String {
        let how = if self.kind == OriginKind::Own { "is stored in" } else { "was loaded from" };
        format!("{} {how} {}", self.dataset, self.location)
    }
}

/// The locations in which the sources of a merge are stored, and those from which Skein has loaded the sources.
#[derive(Debug)]
pub struct MergedOrigins<'a> {
    plan: &'a Plan,
    origins: Vec<Origin>,
}

impl<'a> MergedOrigins<'a> {
    /// Begins with the sources' own locations.
    #[must_use]
    pub fn of(plan: &'a Plan) -> Self {
        let mut origins = Vec::new();
        for source in &plan.merged {
            let location = source.location.clone();
            origins.push(Origin { dataset: source.dataset.clone(), location, kind: OriginKind::Own });
        }
        Self { plan, origins }
    }

    /// Adds the loads that the source `dataset` has recorded in its properties.
    pub fn add_loads(&mut self, dataset: &TableName, table: &Ownership) {
        let is_stated = table.properties.get(&self.statement()).is_some_and(|value| value == "true");
        let kind = if is_stated { OriginKind::Disjoint } else { OriginKind::Loaded };
        for load in creator(table).into_iter().chain(guests(table, &[])) {
            let recorded = table.properties.get(&loaded_from::property(load));
            let Some(recorded) = recorded.filter(|recorded| *recorded != NONE) else { continue };
            for location in loaded_from::split(recorded).1 {
                self.origins.push(Origin { dataset: dataset.clone(), location: location.to_owned(), kind });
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
                if outer.kind == OriginKind::Loaded {
                    return Err(self.shared_rows(outer, origin));
                }
                if origin.kind == OriginKind::Loaded {
                    return Err(self.shared_rows(origin, outer));
                }
            }
            enclosing.push(origin);
        }
        Ok(())
    }

    /// The property of a source that lets it into this merge, and into no other.
    fn statement(&self) -> String {
        let merge = format!("{}\0{}", self.plan.policy, self.plan.target.name);
        format!("skein.disjoint.{}", Hash256::of(merge.as_bytes()).short())
    }

    /// The refusal says "may": two loads can have different filters, and a large merge records only the folder above its sources.
    fn shared_rows(&self, loaded: &Origin, other: &Origin) -> Problem {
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
        let tables = match other.kind {
            OriginKind::Loaded => format!("{} and of {}", loaded.dataset, other.dataset),
            OriginKind::Own | OriginKind::Disjoint => loaded.dataset.to_string(),
        };
        let next = format!(
            "{leave_out}, with the policy's source.exclude. If the sources share no row, set the property {} of {tables} to \
             `true`, then retry",
            self.statement()
        );
        collision(self.plan, why, next)
    }
}
