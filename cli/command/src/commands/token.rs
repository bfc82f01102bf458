//! `token` and `whoami`: access tokens, and who one is.

use std::collections::BTreeSet;

use anyhow::Result;
use itertools::Itertools;
use skein_ledger::access::{Rights, Role};
use skein_protocol::api::{AccessTokenRequest, AccessTokenRow, AccessTokenState, IssuedAccessToken, WhoAmI};

use crate::args::{RoleArg, TokenCommand, TokenCreate};
use crate::client::Client;
use crate::output::{self, Table, note};

pub(crate) fn run(client: &Client, command: &TokenCommand) -> Result<()> {
    match command {
        TokenCommand::Create(create) => self::create(client, create),
        TokenCommand::List { all } => list(client, *all),
        TokenCommand::Revoke { named, reason } => revoke(client, named, reason),
    }
}

fn create(client: &Client, create: &TokenCreate) -> Result<()> {
    let roles = create.roles.iter().map(|role| match role {
        RoleArg::Viewer => Role::Viewer,
        RoleArg::Operator => Role::Operator,
        RoleArg::Approver => Role::Approver,
        RoleArg::Admin => Role::Admin,
    });
    let request = AccessTokenRequest {
        name: create.name.clone(),
        roles: roles.collect(),
        teams: (!create.teams.is_empty()).then(|| create.teams.iter().cloned().collect()),
        valid_seconds: create.valid,
        reason: create.reason.clone(),
    };
    let issued: IssuedAccessToken = client.post("/v1/tokens", &request)?;
    if output::document(&issued)? {
        return Ok(());
    }
    let until = issued
        .expires_at
        .map_or_else(|| "until it is revoked".to_owned(), |end| format!("until {}", output::time(end)));
    note!("a token for {}: {}; valid {until}", issued.name, rights(issued.roles, issued.teams));
    note!("it is shown this once; use it with --token-file or SKEIN_TOKEN_FILE");
    output::print(&format!("{}\n", issued.token))
}

fn rights(roles: BTreeSet<Role>, teams: Option<BTreeSet<String>>) -> String {
    Rights { roles, teams }.to_string()
}

fn list(client: &Client, all: bool) -> Result<()> {
    let mut rows: Vec<AccessTokenRow> = client.get("/v1/tokens", &[])?;
    if !all {
        rows.retain(|row| matches!(row.state, AccessTokenState::Valid | AccessTokenState::Configured));
    }
    if output::document(&rows)? {
        return Ok(());
    }
    let mut table = Table::new(&["NAME", "ROLES", "~TEAMS", "STATE", "VALID UNTIL", "?LAST USED", "?MADE BY"]);
    if rows.is_empty() {
        output::none("tokens", false);
        output::next("make one", &["token", "create", "--help"]);
    }
    for row in rows {
        let time = |time: Option<u64>, none: &str| time.map_or_else(|| none.to_owned(), output::time);
        let state = match (row.state, &row.revoked_by) {
            (AccessTokenState::Valid, _) => "valid".to_owned(),
            (AccessTokenState::Configured, _) => "configured".to_owned(),
            (AccessTokenState::Expired, _) => "expired".to_owned(),
            (AccessTokenState::Revoked, by) => format!("revoked by {}", by.as_deref().unwrap_or("?")),
        };
        table.row(&[
            &row.name,
            &row.roles.iter().join(", "),
            &row.teams.map_or_else(|| "all".to_owned(), |teams| teams.iter().join(", ")),
            &state,
            &time(row.expires_at, ""),
            &time(row.last_used, "never"),
            &row.issued_by.unwrap_or_default(),
        ]);
    }
    output::print(&table.render())
}

fn revoke(client: &Client, named: &str, reason: &str) -> Result<()> {
    let row: AccessTokenRow = client.delete(&format!("/v1/tokens/{named}"), &[("reason", reason.to_owned())])?;
    if !output::document(&row)? {
        note!("the token of {} is revoked", row.name);
    }
    Ok(())
}

/// Who the caller is.
pub(crate) fn who_am_i(client: &Client) -> Result<()> {
    let who: WhoAmI = client.get("/v1/whoami", &[])?;
    if output::document(&who)? {
        return Ok(());
    }
    let until = who.expires_at.map(|end| format!(", until {}", output::time(end))).unwrap_or_default();
    output::say(&format!("{}: {}{until}\n", who.name, rights(who.roles, who.teams)))
}
