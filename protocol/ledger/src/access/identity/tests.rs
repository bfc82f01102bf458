use serde_json::json;

use super::*;
use crate::access::Role;

const NOW: u64 = 1_000_000;

fn trust() -> Trust {
    Trust {
        issuer: "https://id.example".to_owned(),
        client_id: "skein".to_owned(),
        name_claim: "email".to_owned(),
        groups_claim: "groups".to_owned(),
        groups: vec![GroupRule { group: "data-{team}".to_owned(), roles: [Role::Operator].into(), teams: None }],
    }
}

/// Good claims with some changed; null removes one.
fn claims(changes: Value) -> Claims {
    let good = json!({
        "iss": "https://id.example", "aud": "skein", "sub": "7", "iat": NOW, "exp": NOW + 300, "nonce": "n",
        "email": "Anna@Example.com", "groups": ["sales", "data-red"],
    });
    let mut all = good.as_object().unwrap().clone();
    all.extend(changes.as_object().unwrap().clone());
    all.retain(|_, value| !value.is_null());
    all
}

fn check(changes: Value) -> Result<String, String> {
    trust().check_id_token(&claims(changes), Some("n"), NOW * 1000).map(str::to_owned).map_err(|problem| problem.why)
}

#[test]
fn a_fresh_token_for_this_client_and_this_sign_in_is_accepted() {
    for changes in [
        json!({}),
        json!({ "aud": ["skein"] }),
        json!({ "aud": ["api", "skein"], "azp": "skein" }),
        json!({ "iat": NOW + 30 }),
        json!({ "exp": NOW as f64 + 0.5 }),
    ] {
        assert_eq!(check(changes.clone()), Ok("7".to_owned()), "{changes}");
    }
}

#[test]
fn expired_foreign_and_replayed_tokens_are_refused_each_with_its_reason() {
    for (changes, why) in [
        (json!({ "exp": NOW - 60 }), "expired"),
        (json!({ "exp": "never" }), "expired"),
        (json!({ "exp": null }), "not an ID token"),
        (json!({ "iat": NOW - 600 }), "within the last"),
        (json!({ "iat": null }), "within the last"),
        (json!({ "iat": NOW + 61 }), "not valid yet"),
        (json!({ "iss": "https://id.example/" }), "its issuer"),
        (json!({ "aud": "other" }), "another client"),
        (json!({ "aud": "other", "azp": "skein" }), "another client"),
        (json!({ "aud": ["skein", "other"] }), "another client"),
        (json!({ "azp": "other" }), "another client"),
        (json!({ "nonce": "m" }), "another sign-in"),
        (json!({ "nonce": null }), "another sign-in"),
        (json!({ "events": { LOGOUT_EVENT: {} } }), "not an ID token"),
        (json!({ "sub": "" }), "no claim sub"),
    ] {
        assert!(check(changes.clone()).unwrap_err().contains(why), "{changes}");
    }
}

#[test]
fn only_a_logout_token_signs_out() {
    let logout = |changes| trust().check_logout_token(&claims(changes), NOW * 1000).ok();
    let events = json!({ LOGOUT_EVENT: {} });
    assert_eq!(logout(json!({ "events": events, "nonce": null })), Some(Logout::Account(trust().key("7"))));
    let one = logout(json!({ "events": events, "nonce": null, "sid": "s" }));
    assert_eq!(one, Some(Logout::ProviderSession(trust().key("s"))));
    assert_eq!((logout(json!({ "nonce": null })), logout(json!({ "events": events }))), (None, None));
}

#[test]
fn a_person_has_one_spelling_and_keeps_the_groups_that_have_a_rule() {
    let anna = Ok(("user:anna@example.com".to_owned(), vec!["data-red".to_owned()]));
    assert_eq!(trust().person(&claims(json!({}))), anna);
    assert_eq!(trust().person(&claims(json!({ "groups": "data-red" }))), anna);
    let nested = Trust { groups_claim: "realm.roles".to_owned(), ..trust() };
    assert_eq!(nested.person(&claims(json!({ "realm": { "roles": ["data-red"] } }))), anna);
    assert_eq!(nested.person(&claims(json!({ "realm.roles": ["data-red"] }))), anna);
}

#[test]
fn a_verified_address_can_stand_for_groups_as_google_sends_none() {
    let rule = GroupRule { group: "anna@example.com".to_owned(), roles: [Role::Admin].into(), teams: None };
    let google =
        Trust { name_claim: "sub".to_owned(), groups_claim: "email".to_owned(), groups: vec![rule], ..trust() };
    assert_eq!(google.person(&claims(json!({ "groups": null }))).unwrap().1, ["Anna@Example.com"]);
    assert!(google.person(&claims(json!({ "email_verified": false }))).unwrap_err().next.contains("Trust Email"));
}

#[test]
fn a_person_without_a_verified_name_or_a_role_is_told_what_is_missing() {
    for (changes, why) in [
        (json!({ "email": null }), "no claim \"email\""),
        (json!({ "email": "a\nb" }), "one line"),
        (json!({ "email_verified": false }), "not verified"),
        (json!({ "email_verified": "false" }), "not verified"),
        (json!({ "groups": null }), "no claim \"groups\""),
        (json!({ "groups": null, "_claim_names": { "groups": "src1" } }), "too many groups"),
        (json!({ "groups": ["sales"] }), "none of their groups"),
        (json!({ "groups": ["/data-red"] }), "the provider sent [\"/data-red\"]"),
    ] {
        assert!(trust().person(&claims(changes.clone())).unwrap_err().why.contains(why), "{changes}");
    }
}
