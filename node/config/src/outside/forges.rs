//! Checks the connections to forges, and a policy's right to use them.

use skein_model::connection::{ForgeConnection, ForgeKind};
use skein_model::ids::TableName;
use skein_model::problem::Problem;
use skein_policy::Policy;

use super::service_host;
use crate::{Config, ConfigErrors};

pub(crate) const FORGE_KINDS: [&str; 3] = ["github", "gitlab", "gitea"];

impl Config {
    /// Refuses a policy whose team may not use its forge, one of its repositories, or the engine that verifies edits.
    ///
    /// # Errors
    /// `CONNECTION_UNKNOWN`, `CONNECTION_KIND` or `FORBIDDEN`.
    pub fn check_repositories(&self, policy: &Policy) -> Result<(), Problem> {
        let Some(repositories) = &policy.spec.repositories else { return Ok(()) };
        let team = &policy.metadata.owner;
        let forge = &repositories.connection;
        self.check_connection(forge, "forge", &FORGE_KINDS)?;
        let rules = self.rules_of(forge);
        for repository in &repositories.include {
            rules.check_repository(forge, team, &repository.name)?;
        }
        rules.check_approval(forge, policy.spec.approval)?;

        let Some(verify) = &repositories.verify else { return Ok(()) };
        let engine = &verify.connection;
        self.check_connection(engine, "verification", &["hiveserver2"])?;
        let rules = self.rules_of(engine);
        rules.check_team(engine, team)?;
        if let Some(scratch) = &verify.scratch {
            // The names of scratch tables are not known yet, so the team needs the whole database.
            rules.check_table(engine, team, &TableName::new(scratch.clone(), "*"))?;
        }
        rules.check_approval(engine, policy.spec.approval)
    }
}

/// No error repeats a value: a URL may hold a token, too.
pub(crate) fn check_forge(at: &str, kind: ForgeKind, forge: &ForgeConnection, errors: &mut ConfigErrors) {
    if let Err(why) = service_host(&forge.url).and_then(|_| check_path(kind, &forge.url)) {
        errors.add(format!("{at}.url"), why, "write the address of the forge's start page: https://HOST");
    }
    let token = forge.token.expose();
    if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        let why = "it is empty, or has a space or another character that no token has";
        errors.add(format!("{at}.token"), why, "write the token alone: ${env:NAME} or ${file:/path}");
    }
    if forge.author.is_some() && forge.author_parts().is_none() {
        let next = "for example \"Skein <skein@example.org>\"";
        errors.add(format!("{at}.author"), "it is not a name followed by an address in < >", next);
    }
}

/// The names of repositories and API routes are appended to the URL.
fn check_path(kind: ForgeKind, url: &str) -> Result<(), String> {
    let (_, address) = url.split_once("://").unwrap_or_default();
    let (_, path) = address.split_once('/').unwrap_or_default();
    let is_plain = path.chars().all(|c| c.is_ascii_alphanumeric() || "/._-~".contains(c));
    if address.contains(['?', '#']) || !is_plain || path.contains("..") {
        return Err("it has a query, a fragment, or a path that is not plain".to_owned());
    }
    if kind == ForgeKind::GitHub && !path.is_empty() {
        return Err("it has a path, and GitHub is always at the root of its host".to_owned());
    }
    Ok(())
}

/// Whether an access rule's entry is `*`, a group followed by `/*`, or a repository's name.
pub(crate) fn is_repository_pattern(pattern: &str) -> bool {
    let is_part = |part: &str| !part.is_empty() && part.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    match pattern.rsplit_once('/') {
        Some((group, name)) => group.split('/').all(is_part) && (name == "*" || is_part(name)),
        None => pattern == "*",
    }
}

#[cfg(test)]
mod tests {
    use skein_model::problem::Code;

    use super::*;
    use crate::ConfigError;

    const TOKEN: &str = "hunter2-hunter2";

    fn parse(sections: &str) -> Result<Config, Vec<ConfigError>> {
        crate::parse(&format!("node: {{ dataDir: /data }}\n{sections}"), 2, &|_| Ok(TOKEN.to_owned()))
    }

    /// The places of the errors, none of which may show the token.
    fn refused(sections: &str) -> Vec<String> {
        let errors = parse(sections).err().unwrap_or_default();
        assert!(!format!("{errors:?}").contains(TOKEN), "{errors:?}");
        errors.into_iter().map(|error| error.at.replace("connections.git.", "")).collect()
    }

    fn forge(kind: &str, url: &str, more: &str) -> String {
        format!("connections:\n  git: {{ kind: {kind}, url: '{url}', token: '${{env:T}}', {more} }}\n")
    }

    #[test]
    fn a_token_goes_only_to_a_plain_encrypted_address() {
        for (kind, url) in [
            ("github", "https://github.example/"),
            ("gitlab", "https://example.org:8443/tools/gitlab"),
            ("gitea", "http://127.0.0.1:3000/git/"),
        ] {
            assert_eq!(refused(&forge(kind, url, "")), [""; 0], "{url}");
        }
        for (kind, url) in [
            ("gitea", "http://git.example.org"),
            ("gitea", "ssh://git.example.org"),
            ("gitea", "https://me:${env:T}@git.example.org"),
            ("gitea", "https://git.example.org?token=${env:T}"),
            ("gitlab", "https://example.org/a/../b"),
            ("gitlab", "https://example.org/%2e%2e"),
            ("github", "https://github.example/api/v3"),
        ] {
            assert_eq!(refused(&forge(kind, url, "")), ["url"], "{url}");
        }
    }

    #[test]
    fn keys_that_cannot_work_on_a_forge_are_refused_by_name() {
        for (more, place) in [
            ("author: Skein", "author"),
            ("caFile: ca.pem", "caFile"),
            ("cutover: { rename: true }", "cutover"),
            ("access: [{ teams: [a], tables: ['a.*'] }]", "access[0]"),
            ("access: [{ teams: [a], repositories: ['data*'] }]", "access[0].repositories"),
            ("access: [{ teams: [a], repositories: ['*/etl'] }]", "access[0].repositories"),
        ] {
            assert_eq!(refused(&forge("gitea", "https://git.example.org", more)), [place], "{more}");
        }
        let spaced = forge("gitea", "https://git.example.org", "").replace("${env:T}", "Bearer ${env:T}");
        assert_eq!(refused(&spaced), ["token"]);
        for rule in ["{ teams: [a] }", "{ teams: [a], tables: ['a.*'], repositories: ['*'] }"] {
            let files = format!("connections: {{ git: {{ kind: hive-files, warehouse: /w, access: [{rule}] }} }}");
            assert_eq!(refused(&files), ["access[0]"], "{rule}");
        }
    }

    #[test]
    fn the_token_is_hidden_and_is_not_shared_with_the_fleet() {
        let config = parse(&forge("gitea", "https://git.example.org", "author: 'Skein <s@example.org>'")).unwrap();
        let shared = config.shared_settings(&"git".into()).unwrap();
        assert!(!format!("{shared:?} {:?}", config.connections).contains(TOKEN));
        assert_eq!(config.secrets().hide(&format!("401: {TOKEN}")), "401: (secret)");

        let with_rule = forge(
            "gitea",
            "https://git.example.org",
            "author: 'Skein <s@example.org>', access: [{ teams: [a], repositories: [a/b] }]",
        );
        let settings = |text: &str| parse(text).unwrap().shared_settings(&"git".into());
        assert_eq!(settings(&with_rule), settings(&with_rule.replace("${env:T}", "another-token")));
        assert_ne!(settings(&with_rule), settings(&with_rule.replace("a/b", "a/c")));
    }

    #[test]
    fn a_coding_agent_has_an_absolute_program_and_never_gets_the_token() {
        let coding =
            |keys: &str| forge("gitea", "https://git.example.org", "") + &format!("agent: {{ coding: {keys} }}");
        for (keys, place) in [
            ("{ command: [] }", "agent.coding.command"),
            ("{ command: [./agent] }", "agent.coding.command"),
            ("{ command: [/bin/agent], environment: { 'A=B': c } }", "agent.coding.environment"),
            ("{ command: [/bin/agent], environment: { GIT: '${env:T}' } }", "agent.coding"),
            ("{ command: [/bin/agent, '--token=${env:T}'] }", "agent.coding"),
        ] {
            assert_eq!(refused(&coding(keys)), [place], "{keys}");
        }
        let config = parse(&coding("{ command: [/bin/a], environment: { API_KEY: key-of-agent, HOME: /home/agent } }"));
        assert_eq!(config.unwrap().secrets().hide("key-of-agent in /home/agent"), "(secret) in /home/agent");
    }

    #[test]
    fn a_team_needs_a_rule_for_each_repository_and_for_the_engine() {
        let config = parse(
            "connections:
  git:
    { kind: gitea, url: 'https://g.example', token: t, access: [{ teams: [shop], repositories: ['data/*', ops/cron] }, { teams: ['*'], repositories: [all/docs] }] }
  closed: { kind: github, url: 'https://h.example', token: t }
  strict: { kind: gitlab, url: 'https://l.example', token: t, access: [{ teams: [shop], repositories: ['*'] }], approval: { count: 2 } }
  thrift: { kind: hiveserver2, address: 'h.example:1', access: [{ teams: [shop], tables: ['shop.*', 'scratch.*', hr.holidays] }] }",
        )
        .unwrap();
        let check = |team: &str, forge: &str, name: &str, verify: &str| {
            let text = format!(
                "apiVersion: skein/v1\nkind: MigrationPolicy\nmetadata: {{ name: p, owner: {team} }}\nspec:\n  \
                 source: {{ connection: a, include: ['a.*'] }}\n  target: {{ connection: b }}\n  \
                 repositories: {{ connection: {forge}, include: [{{ name: {name} }}], verify: {verify} }}"
            );
            config.check_repositories(&skein_policy::parse(&text).unwrap()).err().map(|problem| problem.code)
        };
        let forbidden = Some(Code::Forbidden);
        for (team, forge, name, verify, expected) in [
            ("shop", "git", "Data/sub/etl", "null", None),
            ("shop", "git", "ops/cron", "{ connection: thrift, scratch: scratch }", None),
            ("hr", "git", "all/docs", "null", None),
            ("shop", "git", "database/etl", "null", forbidden),
            ("shop", "git", "ops/cron2", "null", forbidden),
            ("hr", "git", "data/etl", "null", forbidden),
            ("shop", "closed", "data/etl", "null", forbidden),
            ("shop", "strict", "data/etl", "null", forbidden),
            ("hr", "git", "all/docs", "{ connection: thrift }", forbidden),
            ("shop", "git", "data/etl", "{ connection: thrift, scratch: hr }", forbidden),
            ("shop", "git", "data/etl", "{ connection: git }", Some(Code::ConnectionKind)),
            ("shop", "thrift", "data/etl", "null", Some(Code::ConnectionKind)),
            ("shop", "other", "data/etl", "null", Some(Code::ConnectionUnknown)),
        ] {
            assert_eq!(check(team, forge, name, verify), expected, "{team} {forge} {name} {verify}");
        }
    }
}
