//! The section `portals`: programs that sign people in, and call in their names.

use serde::Deserialize;
use skein_ledger::access::Role;
use skein_ledger::access::groups::GroupRule;
use skein_model::secret::Secret;

use super::ConfigErrors;
use super::groups::{GroupSection, rules};
use super::masking::MIN_SECRET_BYTES;
use super::section::items;

/// A portal that this node trusts to say who calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Portal {
    /// The issuer in its assertions.
    pub name: String,
    /// The key with which it signs them.
    pub signing_secret: Secret,
    /// What the members of its groups may do.
    pub groups: Vec<GroupRule>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct PortalSection {
    /// The portal's name, which is the issuer of its assertions.
    name: String,
    /// The secret with which the portal signs its assertions, at least 32 bytes.
    signing_secret: String,
    /// The roles of the members of each group. A portal cannot give the role `admin`.
    groups: Vec<GroupSection>,
}

pub(super) fn portals(given: Vec<Option<PortalSection>>, errors: &mut ConfigErrors) -> Vec<Portal> {
    let mut portals: Vec<Portal> = Vec::new();
    for (at, PortalSection { name, signing_secret, groups }) in items(given, "portals") {
        errors.check_name(&format!("{at}.name"), &name, portals.iter().any(|other| other.name == name));
        errors.check_secret(&format!("{at}.signingSecret"), &signing_secret, MIN_SECRET_BYTES);
        let groups = rules(groups, &at, errors);
        // Otherwise a stolen signing secret could create tokens that outlive it.
        for (index, _) in groups.iter().enumerate().filter(|(_, rule)| rule.roles.contains(&Role::Admin)) {
            let next = "write [operator, approver]; administrators use tokens";
            let at = format!("{at}.groups[{index}].roles");
            errors.add(at, "a portal cannot give the role admin", next);
        }
        portals.push(Portal { name, signing_secret: Secret::new(signing_secret), groups });
    }
    portals
}
