//! Parses the filter of `--log`.

use anyhow::{Context, Result};
use tracing_subscriber::filter::Targets;

/// Up to release 0.4, the node and the engine were one crate each. Filters such as `skein_node::ledger=debug` still select the
/// module in the crate that has it now.
const MOVED_MODULES: [(&str, &[&str]); 5] = [
    ("skein_node::api", &["skein_node_api"]),
    ("skein_node::", &["skein_node_cluster::", "skein_node_runtime::"]),
    ("skein_engine::source::formats", &["skein_engine_formats"]),
    ("skein_engine::source", &["skein_engine_sources"]),
    (
        "skein_engine::",
        &["skein_engine_storage::", "skein_engine_rows::", "skein_engine_catalogs::", "skein_engine_batches::"],
    ),
];

pub(crate) fn parse(filter: &str) -> Result<Targets> {
    let given: Targets = filter.parse().with_context(|| {
        format!("{filter:?} is not a log filter; expected a level such as info, or warn,skein_engine=debug")
    })?;
    let mut targets = given.clone();
    for (target, level) in &given {
        let moved = MOVED_MODULES.iter().find_map(|(old, new)| Some((target.strip_prefix(old)?, new)));
        if let Some((module, prefixes)) = moved {
            targets.extend(prefixes.iter().map(|prefix| (format!("{prefix}{module}"), level)));
        }
    }
    Ok(targets)
}

#[cfg(test)]
mod tests {
    use tracing::Level;

    #[test]
    fn a_released_filter_selects_its_module_in_the_new_crate() {
        let filter =
            super::parse("warn,skein_node::ledger=debug,skein_node::api::server=debug,skein_engine=info").unwrap();
        assert!(filter.would_enable("skein_node_cluster::ledger::store", &Level::DEBUG));
        assert!(filter.would_enable("skein_node_api::server::tls", &Level::DEBUG));
        assert!(filter.would_enable("skein_engine_storage::files", &Level::INFO));
        assert!(!filter.would_enable("skein_node_cluster::fabric", &Level::INFO));
    }
}
