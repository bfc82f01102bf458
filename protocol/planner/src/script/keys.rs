//! Keyed hashes in Spark, which has no HMAC: it is built from SHA-256 as RFC 2104 says. No script holds a key.

use skein_model::plan::Plan;
use skein_model::text::sql::quote_text;

use super::spark_sql::Script;

/// Declares the padded keys, if the plan has keyed hashes.
pub(super) fn declare(script: &mut Script, plan: &Plan) {
    if plan.masking.keys.is_empty() {
        return;
    }
    let names: Vec<&str> = plan.masking.keys.keys().map(String::as_str).collect();
    script
        .section(&format!("Keyed hashes need a view skein_keys(name, secret) with these keys: {}.", names.join(", ")));
    let pad = |byte: u8| {
        format!(
            "unhex(array_join(transform(sequence(0, 63), i -> lpad(hex(int(conv(substr(block, 2 * i + 1, 2), 16, 10)) ^ {byte}), 2, '0')), ''))"
        )
    };
    script.statement(&format!(
        "CREATE OR REPLACE TEMPORARY VIEW skein_pads AS\nSELECT name,\n  {} AS inner_pad,\n  {} AS outer_pad\n\
         FROM (SELECT name, rpad(if(octet_length(secret) > 64, sha2(secret, 256), hex(secret)), 128, '0') AS block FROM skein_keys)",
        pad(0x36),
        pad(0x5c)
    ));
}

/// The keyed hash of `value`.
pub(super) fn hash(value: &str, key: &str) -> String {
    let (missing, key) = (quote_text("skein_keys lacks a key"), quote_text(key));
    let pad = |side: &str| {
        format!("coalesce((SELECT max({side}_pad) FROM skein_pads WHERE name = {key}), raise_error({missing}))")
    };
    format!("sha2(concat({}, unhex(sha2(concat({}, CAST({value} AS binary)), 256))), 256)", pad("outer"), pad("inner"))
}
