//! A connection to the catalog's database.
//!
//! In: the connection's configuration. Out: a client whose tables exist. Not here: statements about tables.

use std::net::IpAddr;
use std::time::Duration;

use skein_engine_storage::classify::{FailureCause, ServiceError};
use skein_model::connection::PostgresCatalog as Config;
use skein_trust::Authorities;
use tokio_postgres::Client;
use tokio_postgres::config::{Host, SslMode};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::super::sql::SQL_TABLES;

/// How long a connection may take to be made.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a statement waits for others' locks: their transactions are short, a longer lock is a program that hangs.
const LOCK_TIMEOUT: &str = "SET lock_timeout = '10s'";
/// Serialises the making of the tables: two nodes that start together must not both create them. Any number that
/// other programs are unlikely to take.
const TABLES_LOCK: i64 = 0x736b_6569_6e00_0001;

/// Whether the table of tables has a column for its kind.
const HAS_TYPE: &str = "SELECT EXISTS (SELECT 1 FROM pg_attribute \
    WHERE attrelid = to_regclass('iceberg_tables') AND attname = 'iceberg_type' AND NOT attisdropped)";

/// An open connection.
#[derive(Debug)]
pub(super) struct Open {
    /// The client.
    pub(super) client: Client,
    /// Whether tables and views are told apart.
    pub(super) has_type: bool,
}

/// The settings of a URL or a connection string. Unless it states `sslmode`, TLS is required of any server on another host.
fn settings(url: &str) -> Result<tokio_postgres::Config, String> {
    let mut parsed: tokio_postgres::Config = url.parse().map_err(|error| format!("its url: {}", sentence(&error)))?;
    let states_mode = url.split(['?', '&', ' ']).any(|setting| setting.split('=').next() == Some("sslmode"));
    let is_local = |host: &Host| match host {
        Host::Tcp(name) => name == "localhost" || name.parse::<IpAddr>().is_ok_and(|address| address.is_loopback()),
        Host::Unix(_) => true,
    };
    let stays_on_host =
        parsed.get_hosts().iter().all(is_local) && parsed.get_hostaddrs().iter().all(IpAddr::is_loopback);
    if !states_mode && !stays_on_host {
        parsed.ssl_mode(SslMode::Require);
    }
    parsed.connect_timeout(CONNECT_TIMEOUT).application_name("skein");
    Ok(parsed)
}

async fn connect(config: &Config) -> Result<Client, ServiceError> {
    let parsed = settings(config.url.expose())?;
    let tls = MakeRustlsConnect::new(Authorities::with_file(config.ca_file.as_ref())?.tls());
    let (client, connection) = parsed.connect(tls).await.map_err(failed)?;
    tokio::spawn(async move {
        if let Err(error) = connection.await {
            tracing::debug!(error = sentence(&error), "catalog_connection_ended");
        }
    });
    Ok(client)
}

/// The server's system identifier, if the user may read it. Unlike [`open`], this creates no tables, because the database may be a source.
pub(super) async fn system_identifier(config: &Config) -> Result<Option<String>, ServiceError> {
    const MAY_ASK: &str =
        "SELECT 1 FROM pg_proc WHERE proname = 'pg_control_system' AND has_function_privilege(oid, 'execute')";
    const IDENTIFIER: &str = "SELECT system_identifier::text FROM pg_control_system()";
    let client = connect(config).await?;
    if client.query(MAY_ASK, &[]).await.map_err(failed)?.is_empty() {
        return Ok(None);
    }
    client.query_one(IDENTIFIER, &[]).await.and_then(|row| row.try_get(0)).map_err(failed)
}

/// Connects, and creates the catalog's tables if they are missing.
///
/// # Errors
/// A sentence without the password.
pub(super) async fn open(config: &Config) -> Result<Open, ServiceError> {
    let mut client = connect(config).await?;
    let made = async {
        client.batch_execute(LOCK_TIMEOUT).await?;
        let there = client.query_one("SELECT to_regclass('iceberg_tables') IS NOT NULL", &[]).await?;
        if !there.try_get::<_, bool>(0)? {
            let transaction = client.transaction().await?;
            transaction.execute("SELECT pg_advisory_xact_lock($1)", &[&TABLES_LOCK]).await?;
            transaction.batch_execute(SQL_TABLES).await?;
            transaction.commit().await?;
        }
        client.query_one(HAS_TYPE, &[]).await?.try_get(0)
    };
    let has_type = made.await.map_err(failed)?;
    Ok(Open { client, has_type })
}

/// An error without a state is one of the connection, and the database may have committed before it broke.
pub(super) fn failed(error: tokio_postgres::Error) -> ServiceError {
    let cause = error.code().map_or(FailureCause::Down, |state| FailureCause::of_sql_state(state.code()));
    ServiceError { cause, why: sentence(&error) }
}

/// An error with what the database said of it.
fn sentence(error: &tokio_postgres::Error) -> String {
    match (error.as_db_error(), std::error::Error::source(error)) {
        (Some(database), _) => format!("{}: {}", database.code().code(), database.message()),
        (None, Some(cause)) => format!("{error}: {cause}"),
        (None, None) => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tls_is_required_of_other_hosts_unless_a_mode_is_stated() {
        for (url, mode) in [
            ("postgresql://me@db.example.org/lake", SslMode::Require),
            ("postgresql://me:sslmode=x@10.0.0.5/lake", SslMode::Require),
            ("postgresql://localhost,db.example.org/lake", SslMode::Require),
            ("host=localhost hostaddr=10.0.0.5", SslMode::Require),
            ("postgresql://db.example.org/lake?user=me&sslmode=prefer", SslMode::Prefer),
            ("host=db.example.org sslmode = disable", SslMode::Disable),
            ("postgresql://localhost/lake", SslMode::Prefer),
            ("postgresql://[::1]:5432/lake", SslMode::Prefer),
            ("host=/run/postgresql", SslMode::Prefer),
        ] {
            assert_eq!(settings(url).unwrap().get_ssl_mode(), mode, "{url}");
        }
    }
}
