//! Reads one part of a policy in its stored form, which is JSON.

/// The value at a JSON pointer in a stored policy. Lists ask this for each table, so a document without the key is not parsed.
pub(crate) fn stored_part<T: serde::de::DeserializeOwned>(document: &str, pointer: &str) -> Option<T> {
    let (_, key) = pointer.rsplit_once('/')?;
    if !document.contains(&format!("\"{key}\":")) {
        return None;
    }
    let policy: serde_json::Value = serde_json::from_str(document).ok()?;
    T::deserialize(policy.pointer(pointer)?).ok()
}
