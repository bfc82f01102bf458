//! Verifies the signature of a provider's token. What its claims must say is in `skein_ledger::access::identity`.

use jsonwebtoken::{Algorithm, DecodingKey, Header, Validation};
use serde_json::Value;
use skein_ledger::access::identity::{Claims, refused};
use skein_model::problem::Problem;

/// The header of a token that is signed with a private key. With a shared key, whoever can verify can also forge.
pub(super) fn header(token: &str) -> Result<Header, Problem> {
    let is_shared = |header: &Header| matches!(header.alg, Algorithm::HS256 | Algorithm::HS384 | Algorithm::HS512);
    jsonwebtoken::decode_header(token).ok().filter(|header| !is_shared(header)).ok_or_else(|| {
        let why = "it is not signed with RSA, ECDSA (P-256, P-384) or Ed25519";
        refused(why, "let the provider sign with RS256, and not encrypt")
    })
}

/// The claims, if one of the provider's keys signed them.
pub(super) fn verify(token: &str, header: &Header, keys: &[Value]) -> Result<Claims, Problem> {
    // The library would read the machine's clock.
    let mut signature_only = Validation::new(header.alg);
    (signature_only.validate_exp, signature_only.validate_aud) = (false, false);
    signature_only.required_spec_claims.clear();
    let named = keys.iter().filter(|key| header.kid.as_ref().is_none_or(|id| key["kid"] == **id));
    let mut usable = named.filter(|key| key["use"] != "enc").filter_map(public_key);
    let verified = usable.find_map(|key| jsonwebtoken::decode(token, &key, &signature_only).ok());
    verified.map(|token| token.claims).ok_or_else(|| refused("no key of the provider signed it", "sign in again"))
}

/// A key set may hold kinds of keys that Skein has no use for.
fn public_key(key: &Value) -> Option<DecodingKey> {
    let part = |name: &str| key[name].as_str();
    match part("kty")? {
        "RSA" => DecodingKey::from_rsa_components(part("n")?, part("e")?).ok(),
        "EC" => DecodingKey::from_ec_components(part("x")?, part("y")?).ok(),
        "OKP" => DecodingKey::from_ed_components(part("x")?).ok(),
        _ => None,
    }
}
