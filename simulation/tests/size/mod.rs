//! The two sizes of the tests.

/// The small size of every change, or the full size of `tests/run full`.
pub(crate) fn sized<T>(small: T, full: T) -> T {
    if std::env::var_os("SKEIN_TEST_SIZE").is_some_and(|size| size == "full") { full } else { small }
}
