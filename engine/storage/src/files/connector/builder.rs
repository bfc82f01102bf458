//! The settings that the builders of all stores get alike.

use object_store::RetryConfig;

use crate::outgoing::RETRY_FOR;

/// The library retries broken connections and server errors so often, which takes a few seconds. A longer outage is found by the
/// probe and waited for without holding a slot. Throttling never reaches the library.
const RETRIES: usize = 8;

/// Gives a builder of any store its root and its [`StoreSettings`].
macro_rules! configured {
    ($builder:expr, $root:expr, $settings:expr) => {{
        use $crate::files::connector::{Connector, retries};
        let connector = Connector::new(&$settings, $root)?;
        let mut builder = $builder.with_url($root).with_retry(retries()).with_http_connector(connector);
        for (name, value) in $settings.for_library() {
            builder = builder.with_config(name.parse()?, value);
        }
        builder
    }};
}
pub(in crate::files) use configured;

pub(in crate::files) fn retries() -> RetryConfig {
    RetryConfig { max_retries: RETRIES, retry_timeout: RETRY_FOR, ..RetryConfig::default() }
}
