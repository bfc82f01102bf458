//! The target's catalog in a scripted world.

use async_trait::async_trait;
use skein_model::connection::{Ability, CatalogAbilities};
use skein_model::data_plane::{
    AbilitiesRequest, CommitRequest, Failure, LoadedTable, RegisterRequest, Registered, ReplaceRequest, Replaced,
    ReserveRequest, TargetCatalog,
};
use skein_model::ids::{ConnectionName, TableName};
use skein_model::inspection::TargetState;
use skein_model::plan::PlanTarget;
use skein_model::plan::change::{ExistingRequest, ExistingTable};
use skein_model::round::{LiveTable, TagRequest, TargetHead};

use super::ScriptedPlane;
use crate::scripted::faults::Strike;
use crate::scripted::faults::fault::Call;
use crate::scripted::operations::{existing, footprints, rounds, tables};
use crate::scripted::state::{Inner, NameChange};

#[async_trait]
impl TargetCatalog for ScriptedPlane {
    async fn load(&self, connection: ConnectionName, name: TableName) -> Result<Option<LoadedTable>, Failure> {
        let target = name.clone();
        self.call(Call::Load, Some(&target), |inner, _| tables::load(inner, &(connection, name))).await
    }

    async fn target_state(&self, connection: ConnectionName, name: TableName) -> Result<TargetState, Failure> {
        let name = (connection, name);
        self.call(Call::Load, Some(&name.1), |inner, _| Ok(tables::target_state(inner, &name))).await
    }

    async fn target_head(&self, connection: ConnectionName, name: TableName) -> Result<Option<TargetHead>, Failure> {
        let name = (connection, name);
        self.call(Call::Load, Some(&name.1), |inner, _| Ok(rounds::head(inner, &name))).await
    }

    async fn existing_table(&self, request: ExistingRequest) -> Result<Option<ExistingTable>, Failure> {
        let name = (request.connection, request.name);
        self.call(Call::Load, Some(&name.1), |inner, _| Ok(existing::table(inner, &name, request.lists_files))).await
    }

    async fn live_table(&self, name: TableName, target: PlanTarget) -> Result<Option<LiveTable>, Failure> {
        let name = (target.connection, name);
        self.call(Call::Load, Some(&name.1), |inner, _| Ok(footprints::live_table(inner, &name))).await
    }

    async fn reserve(&self, request: ReserveRequest) -> Result<(), Failure> {
        let target = &request.plan.target;
        let reserve = |inner: &mut Inner, strike: Option<&Strike>| {
            let change = NameChange {
                name: (target.connection.clone(), target.name.clone()),
                expected: None,
                free: true,
                location: Some(tables::stage_reservation(inner, &request)),
                machine: None,
            };
            self.change_name(inner, change, strike).map(drop)
        };
        self.call(Call::Register, Some(&target.name), reserve).await
    }

    async fn register(&self, request: RegisterRequest) -> Result<Registered, Failure> {
        let target = request.name.clone();
        let register = |inner: &mut Inner, strike: Option<&Strike>| {
            let change = NameChange {
                name: (request.connection.clone(), request.name.clone()),
                expected: request.replacing.clone(),
                free: !inner.places_tables,
                location: Some(request.metadata_location.clone()),
                machine: None,
            };
            let done = self.change_name(inner, change, strike)?;
            tables::mark_registration(inner, &request, done, strike);
            Ok(if done { Registered::Now } else { Registered::NameTaken })
        };
        self.call(Call::Register, Some(&target), register).await
    }

    async fn replace(&self, request: ReplaceRequest) -> Result<Replaced, Failure> {
        let target = request.name.clone();
        let replace = |inner: &mut Inner, strike: Option<&Strike>| {
            let name = (request.connection.clone(), request.name.clone());
            let change = NameChange {
                name: name.clone(),
                expected: Some(request.expected.clone()),
                free: false,
                location: request.replacement.clone(),
                machine: None,
            };
            let done = self.change_name(inner, change, strike)?;
            Ok(if done { Replaced::Now } else { Replaced::Differs { found: inner.catalog.get(&name).cloned() } })
        };
        self.call(Call::Replace, Some(&target), replace).await
    }

    async fn commit_round(&self, request: CommitRequest) -> Result<(), Failure> {
        let commit =
            |inner: &mut Inner, strike: Option<&Strike>| match rounds::prepare_commit(inner, self.machine, &request)? {
                Some(change) => self.change_name(inner, change, strike).map(drop),
                None => Ok(()),
            };
        self.call(Call::Replace, Some(&request.name), commit).await
    }

    async fn abilities(&self, request: AbilitiesRequest) -> Result<CatalogAbilities, Failure> {
        let mut found = CatalogAbilities::all(Ability::Present);
        if request.new_table.is_none()
            && let Err(failure) = self.call(Call::ProbeCommit, Some(&request.name), |_, _| Ok(())).await
        {
            found.commits = Ability::Missing(failure.problem.why);
        }
        Ok(found)
    }

    async fn tag(&self, request: TagRequest) -> Result<(), Failure> {
        let tag = |inner: &mut Inner, strike: Option<&Strike>| match rounds::prepare_mark(inner, self.machine, &request)
        {
            Some(change) => self.change_name(inner, change, strike).map(drop),
            None => Ok(()),
        };
        self.call(Call::Replace, Some(&request.name), tag).await
    }
}
