//! The steps that find out what a lake's catalog can do.

use skein_engine_catalogs::iceberg::catalog::trial::ScratchTable;
use skein_model::connection::Ability;
use skein_model::data_plane::Failure;
use skein_model::ids::TableName;
use skein_model::problem::{Code, Problem};

use super::steps::Stopped;
use super::{Check, Target};

/// A step that a plain copy does not need.
struct OptionalStep {
    name: &'static str,
    present: &'static str,
    missing: &'static str,
    next: &'static str,
}

const COMMIT: OptionalStep = OptionalStep {
    name: "commit",
    present: "takes commits",
    missing: "The catalog takes no commits",
    next: "Tables cannot be followed, synced, repaired or cut over. Grant the right to change tables, or use another catalog. \
           SeaweedFS's catalog needs rest.managedLocations, and shows its readers empty tables without that",
};
const TAG: OptionalStep = OptionalStep {
    name: "tag",
    present: "keeps tags",
    missing: "The catalog keeps no tags",
    next: "Nothing: a hand-over is recorded in table properties, which do not keep its snapshot from expiring",
};
const FORMAT_3: OptionalStep = OptionalStep {
    name: "format3",
    present: "takes format version 3",
    missing: "The catalog does not take format version 3",
    next: "Leave spec.target.formatVersion out of policies",
};

impl Check {
    pub(super) fn abilities(&mut self, lake: &str, target: &Target) -> Result<(), Stopped> {
        if let Some(database) = self.database.clone() {
            return self.trial(&database, target);
        }
        let told = target.catalog.abilities(&TableName::new("default", "skein_check"), Some(3));
        let told = told.map_err(|failure| failure.problem);
        let told = self.steps.record(("catalog", lake), told, |_| "answers".to_owned())?;
        for (step, ability) in [(COMMIT, told.commits), (TAG, told.tags), (FORMAT_3, told.format_3)] {
            self.optional(&step, lake, ability)?;
        }
        self.steps.skip(("create", lake), "--database NAME tries the rights and all of these with an empty table");
        Ok(())
    }

    fn trial(&mut self, database: &str, target: &Target) -> Result<(), Stopped> {
        let files = self.files.clone();
        let scratch = || ScratchTable::new(&files, &*target.catalog, &target.warehouse, database);
        let mut table = scratch();
        let created = table.create(2).map_err(|failure| failure.problem);
        if self.steps.record(("create", database), created, |()| "created an empty table".to_owned()).is_err() {
            // The request may have been applied all the same.
            if let Err(problem) = remove(table) {
                self.steps.warn(("drop", database), problem);
            }
            return Err(Stopped);
        }
        let commits = ability(table.commit());
        let tags = match commits {
            Ability::Present => ability(table.tag()),
            _ => Ability::Unknown("a tag needs a commit".to_owned()),
        };
        self.optional(&COMMIT, database, commits)?;
        self.optional(&TAG, database, tags)?;
        let dropped = |(): &()| "dropped the table".to_owned();
        self.steps.record(("drop", database), remove(table), dropped)?;

        let mut table = scratch();
        // Nessie keeps an entry that nobody can load for a registration whose version it refuses, so the catalog is asked first.
        match target.catalog.abilities(&table.name, Some(3)).map(|told| told.format_3) {
            Ok(Ability::Present | Ability::Unknown(_)) => {}
            Ok(missing) => return self.optional(&FORMAT_3, database, missing),
            Err(failure) => return self.optional(&FORMAT_3, database, Ability::Unknown(failure.problem.why)),
        }
        self.optional(&FORMAT_3, database, ability(table.create(3)))?;
        self.steps.record(("drop", database), remove(table), dropped)
    }

    fn optional(&mut self, step: &OptionalStep, subject: &str, ability: Ability) -> Result<(), Stopped> {
        let place = (step.name, subject);
        match ability {
            Ability::Present => self.steps.record(place, Ok(()), |()| step.present.to_owned())?,
            Ability::Unknown(why) => self.steps.skip(place, &why),
            Ability::Missing(why) => {
                self.steps.warn(place, Problem::new(Code::CatalogUnavailable, step.missing, why, step.next));
            }
        }
        Ok(())
    }
}

fn ability(tried: Result<(), Failure>) -> Ability {
    tried.map_or_else(|failure| Ability::Missing(failure.problem.why), |()| Ability::Present)
}

fn remove(table: ScratchTable<'_>) -> Result<(), Problem> {
    let next = format!("Remove {} yourself. A rollback needs the rights to drop tables and delete files", table.name);
    table.remove().map_err(|failure| Problem { next, ..failure.problem })
}
