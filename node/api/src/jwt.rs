//! The parser of all JSON Web Tokens: those of the identity provider, and the assertions of portals.
//!
//! It applies the rules that hold for every token. Each caller then verifies the signature with its own algorithms and keys.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde_json::{Map, Value};
use skein_ledger::access::identity::{CLOCK_SECONDS, Claims};

/// The purpose for which a token is presented.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum JwtKind {
    IdToken,
    LogoutToken,
    PortalAssertion,
}

impl JwtKind {
    /// A type such as `at+jwt` reserves a token for one purpose (RFC 8725, 3.11). General types such as `JWT` do not.
    fn accepts(self, media_type: &str) -> bool {
        let media_type = media_type.to_ascii_lowercase();
        match media_type.trim_start_matches("application/").split_once("+jwt") {
            None => true,
            Some(("id_token", _)) => self == Self::IdToken,
            Some(("logout", _)) => self == Self::LogoutToken,
            Some(_) => false,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, derive_more::Display)]
pub(crate) enum JwtError {
    #[display("it is not a signed JSON Web Token")]
    Malformed,
    #[display("it has critical extensions (crit)")]
    CriticalExtension,
    #[display("its type (typ) is that of another kind of token")]
    OtherPurpose,
    #[display("its claim {_0} is not a number")]
    TimeIsNoNumber(&'static str),
    #[display("it is not valid yet (nbf)")]
    NotValidYet,
}

impl JwtError {
    pub(crate) fn advice(self) -> &'static str {
        match self {
            Self::Malformed => "let its issuer sign it, and not encrypt it",
            Self::CriticalExtension => "let its issuer sign it without extensions",
            Self::OtherPurpose => "let its issuer set typ to JWT; access tokens are not accepted",
            Self::TimeIsNoNumber(_) => "let its issuer write times as seconds since 1970",
            Self::NotValidYet => "compare the clocks of its issuer and this node",
        }
    }
}

#[derive(Deserialize)]
pub(crate) struct JwtHeader {
    pub(crate) alg: String,
    pub(crate) kid: Option<String>,
    typ: Option<String>,
}

/// A token in the compact form of RFC 7515.
pub(crate) struct UnverifiedJwt<'a> {
    pub(crate) header: JwtHeader,
    pub(crate) claims: Claims,
    /// The encoded header and payload, which the signature covers.
    pub(crate) message: &'a [u8],
    pub(crate) signature: Vec<u8>,
}

impl<'a> UnverifiedJwt<'a> {
    /// `now` is in milliseconds since 1970.
    pub(crate) fn parse(token: &'a str, kind: JwtKind, now: u64) -> Result<Self, JwtError> {
        let (message, signature) = token.rsplit_once('.').ok_or(JwtError::Malformed)?;
        let (header, payload) = message.split_once('.').ok_or(JwtError::Malformed)?;
        let header = decode_object(header)?;
        let claims = decode_object(payload)?;
        let signature = decode(signature).ok_or(JwtError::Malformed)?;
        // Skein understands no extension (RFC 7515, 4.1.11).
        if header.contains_key("crit") {
            return Err(JwtError::CriticalExtension);
        }
        let header: JwtHeader = serde_json::from_value(Value::Object(header)).map_err(|_| JwtError::Malformed)?;
        if header.typ.as_ref().is_some_and(|media_type| !kind.accepts(media_type)) {
            return Err(JwtError::OtherPurpose);
        }
        for name in ["exp", "iat", "nbf"] {
            if claims.get(name).is_some_and(|time| !time.is_number()) {
                return Err(JwtError::TimeIsNoNumber(name));
            }
        }
        if claims.get("nbf").and_then(Value::as_f64).is_some_and(|start| start as u64 > now / 1000 + CLOCK_SECONDS) {
            return Err(JwtError::NotValidYet);
        }
        Ok(Self { header, claims, message: message.as_bytes(), signature })
    }
}

/// Decodes a part of a token, or a number of a JSON Web Key.
pub(crate) fn decode(part: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(part).ok()
}

fn decode_object(part: &str) -> Result<Map<String, Value>, JwtError> {
    serde_json::from_slice(&decode(part).ok_or(JwtError::Malformed)?).map_err(|_| JwtError::Malformed)
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use skein_model::random::Random;

    use super::*;

    const NOW_MILLIS: u64 = 1_000_000;
    const KINDS: [JwtKind; 3] = [JwtKind::IdToken, JwtKind::LogoutToken, JwtKind::PortalAssertion];

    fn token(header: &Value, claims: &Value, signature: &[u8]) -> String {
        let parts = [header.to_string().into_bytes(), claims.to_string().into_bytes(), signature.to_vec()];
        parts.map(|part| URL_SAFE_NO_PAD.encode(part)).join(".")
    }

    /// Sets a field to one of the JSON `values`, or leaves it out. Returns the error that this should cause.
    fn vary(
        random: &mut Random,
        object: &mut Value,
        name: &str,
        values: &[(&str, Option<JwtError>)],
    ) -> Option<JwtError> {
        if !random.one_in(3) {
            return None;
        }
        let (value, error) = random.pick(values);
        object[name] = serde_json::from_str(value).unwrap();
        error
    }

    #[test]
    fn a_random_token_is_read_back_or_refused_for_its_first_fault() {
        let mut accepted = 0;
        for seed in 0..2_000 {
            let random = &mut Random(seed);
            let kind = random.pick(&KINDS);
            let only_for = |own: JwtKind| (kind != own).then_some(JwtError::OtherPurpose);
            let types = [
                (r#""JWT""#, None),
                (r#""application/jose""#, None),
                (r#""id_token+jwt""#, only_for(JwtKind::IdToken)),
                (r#""application/logout+jwt""#, only_for(JwtKind::LogoutToken)),
                (r#""at+jwt""#, Some(JwtError::OtherPurpose)),
                (r#""Application/AT+JWT""#, Some(JwtError::OtherPurpose)),
                ("7", Some(JwtError::Malformed)),
            ];
            let extensions = [r#"["b64"]"#, "[]", r#""b64""#].map(|value| (value, Some(JwtError::CriticalExtension)));
            let mut header = json!({ "alg": "any" });
            let mut claims = json!({ "sub": random.bits().to_string() });
            let mut faults = vec![vary(random, &mut header, "crit", &extensions)];
            faults.push(vary(random, &mut header, "typ", &types));
            for name in ["exp", "iat", "nbf"] {
                let wrong = Some(JwtError::TimeIsNoNumber(name));
                let early = (name == "nbf").then_some(JwtError::NotValidYet);
                let times = [
                    ("-1", None),
                    ("999.5", None),
                    ("1060", None),
                    ("1061", early),
                    ("1e20", early),
                    (r#""5""#, wrong),
                    ("null", wrong),
                ];
                faults.push(vary(random, &mut claims, name, &times));
            }
            let signature = random.bits().to_be_bytes()[..random.place(9)].to_vec();
            let text = token(&header, &claims, &signature);
            let read =
                UnverifiedJwt::parse(&text, kind, NOW_MILLIS).map(|jwt| (Value::Object(jwt.claims), jwt.signature));
            accepted += u32::from(read.is_ok());
            assert_eq!(read, faults.into_iter().flatten().next().map_or(Ok((claims, signature)), Err), "seed {seed}");
        }
        assert!(accepted > 400, "{accepted}");
    }

    #[test]
    fn damage_never_leaves_both_the_signed_bytes_and_the_signature_as_they_were() {
        let original = token(&json!({ "alg": "any" }), &json!({ "sub": "ada", "exp": 2000 }), b"a signature");
        let signed = |text: &str| {
            UnverifiedJwt::parse(text, JwtKind::IdToken, NOW_MILLIS).map(|jwt| (jwt.message.to_vec(), jwt.signature))
        };
        let intact = signed(&original);
        assert!(intact.is_ok());
        for seed in 0..2_000 {
            let mut random = Random(seed);
            let mut text = original.clone();
            let start = random.place(text.len() + 1);
            let end = text.len().min(start + random.place(3));
            text.replace_range(start..end, random.pick(&["", ".", "=", " ", "\n", "+", "é", "V", "e30", ".e30."]));
            assert_eq!(signed(&text) == intact, text == original, "seed {seed}: {text}");
        }
    }

    #[test]
    fn header_and_claims_must_be_objects() {
        for (header, claims) in [(json!(["any", null, null]), json!({})), (json!({ "alg": "any" }), json!([]))] {
            let error = UnverifiedJwt::parse(&token(&header, &claims, b""), JwtKind::IdToken, NOW_MILLIS).err();
            assert_eq!(error, Some(JwtError::Malformed));
        }
    }
}
