//! Verifies the signature of a provider's token (RFC 7515). What its claims must say is in `skein_ledger::access::identity`.

use ring::signature::{self, EcdsaVerificationAlgorithm, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey};
use serde_json::Value;
use skein_ledger::access::identity::{Claims, refused};
use skein_model::problem::Problem;

use crate::jwt::{JwtKind, UnverifiedJwt, decode};

/// The first byte of a curve's point that is given by both coordinates.
const UNCOMPRESSED_POINT: u8 = 4;

/// Only algorithms with a private key. With a shared key, a party that can verify can also forge.
#[derive(Clone, Copy)]
enum SignatureAlgorithm {
    Rsa(&'static RsaParameters),
    Ecdsa(&'static EcdsaVerificationAlgorithm),
    Ed25519,
}

impl SignatureAlgorithm {
    fn named(name: &str) -> Option<Self> {
        Some(match name {
            "RS256" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA256),
            "RS384" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
            "RS512" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
            "PS256" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA256),
            "PS384" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA384),
            "PS512" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA512),
            "ES256" => Self::Ecdsa(&signature::ECDSA_P256_SHA256_FIXED),
            "ES384" => Self::Ecdsa(&signature::ECDSA_P384_SHA384_FIXED),
            "EdDSA" => Self::Ed25519,
            _ => return None,
        })
    }
}

/// A token whose signature is still to be verified.
pub(super) struct SignedToken<'a> {
    algorithm: SignatureAlgorithm,
    jwt: UnverifiedJwt<'a>,
}

impl<'a> SignedToken<'a> {
    /// `now` is in milliseconds since 1970.
    pub(super) fn parse(token: &'a str, kind: JwtKind, now: u64) -> Result<Self, Problem> {
        let jwt = UnverifiedJwt::parse(token, kind, now).map_err(|error| refused(error.to_string(), error.advice()))?;
        let algorithm = SignatureAlgorithm::named(&jwt.header.alg).ok_or_else(|| {
            refused("it is not signed with RSA, ECDSA (P-256, P-384) or Ed25519", "let the provider sign with RS256")
        })?;
        Ok(Self { algorithm, jwt })
    }

    /// The claims, if one of the provider's keys signed them.
    pub(super) fn verify(self, keys: &[Value]) -> Result<Claims, Problem> {
        if keys.iter().any(|key| self.may_use(key) && self.is_signed_by(key)) {
            return Ok(self.jwt.claims);
        }
        Err(refused("no key of the provider signed it", "sign in again"))
    }

    /// A key that states its purpose or its algorithm is used for no other (RFC 8725, 3.1).
    fn may_use(&self, key: &Value) -> bool {
        let header = &self.jwt.header;
        let allows = |field: &str, value: &str| key[field].is_null() || key[field] == value;
        let operations = &key["key_ops"];
        header.kid.as_ref().is_none_or(|id| key["kid"] == **id)
            && allows("use", "sig")
            && allows("alg", &header.alg)
            && (operations.is_null() || operations.as_array().is_some_and(|all| all.iter().any(|one| one == "verify")))
    }

    /// A key set may hold kinds of keys that Skein has no use for. ring refuses a key with an empty part.
    fn is_signed_by(&self, key: &Value) -> bool {
        let part = |name: &str| key[name].as_str().and_then(decode).unwrap_or_default();
        // Some Java libraries put a sign byte before a number, which ring would refuse.
        let number = |name: &str| Vec::from_iter(part(name).into_iter().skip_while(|byte| *byte == 0));
        let UnverifiedJwt { message, signature, .. } = &self.jwt;
        let verified = match (self.algorithm, key["kty"].as_str()) {
            (SignatureAlgorithm::Rsa(parameters), Some("RSA")) => {
                RsaPublicKeyComponents { n: number("n"), e: number("e") }.verify(parameters, message, signature)
            }
            (SignatureAlgorithm::Ecdsa(curve), Some("EC")) => {
                let point = [vec![UNCOMPRESSED_POINT], part("x"), part("y")].concat();
                UnparsedPublicKey::new(curve, point).verify(message, signature)
            }
            (SignatureAlgorithm::Ed25519, Some("OKP")) => {
                UnparsedPublicKey::new(&signature::ED25519, part("x")).verify(message, signature)
            }
            _ => return false,
        };
        verified.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use serde::Deserialize;
    use serde_json::json;

    use super::*;

    /// Public keys and tokens that PyJWT made. The private keys were discarded.
    #[derive(Deserialize)]
    struct SampleTokens {
        keys: Vec<Value>,
        /// Other keys with the same ids and types.
        other_keys: Vec<Value>,
        /// One token for each algorithm, and one without a key id.
        valid: BTreeMap<String, String>,
        with_extension: String,
    }

    fn samples() -> SampleTokens {
        serde_json::from_str(include_str!("sample_tokens.json")).unwrap()
    }

    fn claims(token: &str, keys: &[Value]) -> Result<Claims, Problem> {
        SignedToken::parse(token, JwtKind::IdToken, 0)?.verify(keys)
    }

    #[test]
    fn a_token_of_each_algorithm_is_verified_by_its_own_key_alone() {
        let SampleTokens { keys, other_keys, valid, .. } = samples();
        assert_eq!(valid.len(), 10);
        for (name, token) in valid {
            assert_eq!(Value::Object(claims(&token, &keys).unwrap()), json!({ "sub": "ada" }), "{name}");
            assert!(claims(&token, &other_keys).is_err(), "{name}");
        }
    }

    #[test]
    fn an_rsa_key_may_state_its_algorithm_and_have_a_sign_byte() {
        let SampleTokens { mut keys, valid, .. } = samples();
        let modulus = decode(keys[0]["n"].as_str().unwrap()).unwrap();
        keys[0]["n"] = json!(URL_SAFE_NO_PAD.encode([vec![0], modulus].concat()));
        keys[0]["alg"] = json!("RS256");
        assert!(claims(&valid["RS256"], &keys).is_ok());
        assert!(claims(&valid["PS256"], &keys).is_err());
    }

    #[test]
    fn a_key_with_another_id_purpose_algorithm_or_type_is_passed_over() {
        let changes = json!({ "kid": "other", "use": "enc", "key_ops": ["encrypt"], "alg": "PS512", "kty": "oct" });
        for (field, value) in changes.as_object().unwrap() {
            let SampleTokens { mut keys, valid, .. } = samples();
            for key in &mut keys {
                key[field] = value.clone();
            }
            for name in ["RS256", "ES256", "EdDSA"] {
                assert!(claims(&valid[name], &keys).is_err(), "{name} {field}");
            }
        }
    }

    #[test]
    fn a_token_that_is_changed_or_cut_at_any_position_is_refused() {
        let SampleTokens { keys, valid, .. } = samples();
        for name in ["RS256", "ES256", "EdDSA"] {
            let token = &valid[name];
            for position in 0..token.len() {
                let (before, rest) = token.split_at(position);
                let other = if rest.starts_with('A') { 'B' } else { 'A' };
                let after = &rest[1..];
                for damaged in [before.to_owned(), format!("{before}.{rest}"), format!("{before}{other}{after}")] {
                    assert!(claims(&damaged, &keys).is_err(), "{damaged}");
                }
            }
        }
    }

    #[test]
    fn a_critical_extension_is_refused() {
        let SampleTokens { keys, with_extension, .. } = samples();
        assert!(claims(&with_extension, &keys).unwrap_err().why.contains("(crit)"));
    }
}
