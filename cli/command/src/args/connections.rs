//! Arguments of `connections`.

use clap::Args;
use skein_model::ids::TableName;

// `check` is no subcommand, because a connection may have that name.
#[derive(Debug, Args)]
#[command(override_usage = "skein connections [OPTIONS] [CONNECTION]\n       skein connections check [OPTIONS] <NAME>")]
pub(crate) struct ConnectionsArgs {
    /// The connection whose tables are listed, with the policies that migrate them.
    pub(crate) connection: Option<String>,
    /// After `check`: the connection to check. Every node tries name, port, ticket, metastore, one table, one file and a write to the lake.
    #[arg(conflicts_with_all = ["text", "free", "limit"])]
    pub(crate) name: Option<String>,
    /// Text that the table's name contains.
    #[arg(long, requires = "connection")]
    pub(crate) text: Option<String>,
    /// Only tables that no policy migrates.
    #[arg(long, requires = "connection")]
    pub(crate) free: bool,
    /// Maximum number of tables.
    #[arg(long, default_value_t = 1000)]
    pub(crate) limit: u32,
    /// With `check`: the table to read. By default the first that has a file.
    #[arg(long, requires = "name", value_name = "DATABASE.TABLE")]
    pub(crate) table: Option<TableName>,
    /// With `check`: the lake to write to. By default the node's only one.
    #[arg(long, requires = "name", value_name = "CONNECTION")]
    pub(crate) target: Option<String>,
    /// With `check`: try the lake's rights, commits, tags and format 3 with empty tables in this database, and drop them.
    #[arg(long, requires = "name")]
    pub(crate) database: Option<String>,
}
