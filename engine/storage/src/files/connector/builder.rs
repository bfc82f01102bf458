//! The settings that the builders of all stores get alike.

use std::time::Duration;

use object_store::RetryConfig;

/// How long a request is tried again by the client itself; the control plane tries again later anyway.
const RETRY_FOR: Duration = Duration::from_secs(45);
/// Tries within that time.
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
