//! The profiles in AWS's files `config` and `credentials`, and how each of them gets its keys.

use std::collections::BTreeMap;

use skein_model::secret::Secret;

/// Settings of a profile that need a sign-in, whose session only the AWS CLI keeps.
const SIGN_INS: [&str; 3] = ["sso_session", "sso_start_url", "login_session"];
/// Settings that say with which identity a profile's role is assumed.
const ROLE_SOURCES: [&str; 3] = ["source_profile", "credential_source", "web_identity_token_file"];

/// The settings of a section. A nested one is named `outer.inner`.
type IniSection = BTreeMap<String, String>;

/// Both files, by the section names of `config`.
pub(crate) struct AwsProfiles(BTreeMap<String, IniSection>);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AwsRole {
    pub(crate) arn: String,
    pub(crate) external_id: Option<String>,
    pub(crate) session_name: Option<String>,
}

/// A profile's first keys, and the roles that are assumed with them, in order.
#[derive(Debug)]
pub(crate) struct ProfileIdentity {
    pub(crate) name: String,
    pub(crate) keys: ProfileKeys,
    pub(crate) roles: Vec<AwsRole>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ProfileKeys {
    Stored { id: String, secret: Secret, token: Option<Secret> },
    Program(KeyProgram),
}

/// A program that prints keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum KeyProgram {
    CredentialProcess { profile: String, command: Secret },
    AwsCli { profile: String },
}

impl KeyProgram {
    pub(crate) fn profile(&self) -> &str {
        let (Self::CredentialProcess { profile, .. } | Self::AwsCli { profile }) = self;
        profile
    }

    /// The program and its arguments.
    pub(crate) fn words(&self) -> Vec<&str> {
        match self {
            Self::CredentialProcess { command, .. } => vec!["/bin/sh", "-c", command.expose()],
            Self::AwsCli { profile } => vec!["aws", "configure", "export-credentials", "--profile", profile],
        }
    }

    pub(crate) fn failure(&self, why: &str) -> String {
        match self {
            Self::CredentialProcess { profile, .. } => {
                format!("the credential_process of the AWS profile {profile} gave no keys: {why}")
            }
            Self::AwsCli { profile } => format!(
                "`{}` gave no keys: {why}; it needs version 2 of the AWS CLI and a session, as from `aws sso login --profile {profile}`",
                self.words().join(" ")
            ),
        }
    }
}

impl AwsProfiles {
    pub(crate) fn parse(config: &str, credentials: &str) -> Self {
        let mut all = BTreeMap::<String, IniSection>::new();
        for (heading, settings) in sections(config) {
            let heading = match heading.split_once([' ', '\t']) {
                Some((kind, name)) => format!("{kind} {}", name.trim().trim_matches(['"', '\''])),
                None if heading == "default" => "profile default".to_owned(),
                None => continue,
            };
            all.entry(heading).or_default().extend(settings);
        }
        for (name, settings) in sections(credentials) {
            all.entry(format!("profile {name}")).or_default().extend(settings);
        }
        Self(all)
    }

    pub(crate) fn names(&self) -> Vec<&str> {
        self.0.keys().filter_map(|heading| heading.strip_prefix("profile ")).collect()
    }

    pub(crate) fn get(&self, profile: &str, setting: &str) -> Option<&str> {
        self.0.get(&format!("profile {profile}"))?.get(setting).map(String::as_str)
    }

    /// The endpoint that a profile has for one service alone.
    pub(crate) fn endpoint_of(&self, profile: &str, service: &str) -> Result<Option<&str>, String> {
        let setting = format!("{service}.endpoint_url");
        let Some(name) = self.get(profile, "services") else { return Ok(self.get(profile, &setting)) };
        let missing = || format!("the AWS profile {profile} needs the section [services {name}], which is missing");
        let services = self.0.get(&format!("services {name}")).ok_or_else(missing)?;
        Ok(services.get(&setting).map(String::as_str))
    }

    /// The identity of a profile; none if it only has settings such as a region.
    pub(crate) fn identity(&self, name: &str) -> Result<Option<ProfileIdentity>, String> {
        let mut roles = Vec::new();
        let mut profile = name;
        let keys = loop {
            // The stored keys of a source profile go before its role, so a profile can be its own source.
            if !roles.is_empty() && self.get(profile, "aws_access_key_id").is_some() {
                break self.stored_keys(profile)?;
            }
            let Some((role, source)) = self.role(profile) else { break self.keys(profile)? };
            if roles.len() > self.0.len() {
                return Err(format!("the source_profile settings of the AWS profile {name} form a cycle"));
            }
            roles.insert(0, role);
            profile = source;
        };
        if keys.is_none() && !roles.is_empty() {
            return Err(format!("the AWS profile {name} needs the profile {profile}, which is missing or has no keys"));
        }
        Ok(keys.map(|keys| ProfileIdentity { name: name.to_owned(), keys, roles }))
    }

    /// A role that needs nothing but the keys of its source profile, and the name of that profile.
    fn role(&self, profile: &str) -> Option<(AwsRole, &str)> {
        if self.get(profile, "mfa_serial").is_some() {
            return None;
        }
        let get = |setting| self.get(profile, setting).map(str::to_owned);
        let role =
            AwsRole { arn: get("role_arn")?, external_id: get("external_id"), session_name: get("role_session_name") };
        Some((role, self.get(profile, "source_profile")?))
    }

    pub(super) fn keys(&self, profile: &str) -> Result<Option<ProfileKeys>, String> {
        let has = |setting: &str| self.get(profile, setting).is_some();
        let signs_in = SIGN_INS.into_iter().any(has);
        if has("role_arn") && !signs_in && !ROLE_SOURCES.into_iter().any(has) {
            return Err(incomplete(profile, "role_arn", &ROLE_SOURCES.join(" or ")));
        }
        if has("role_arn") || signs_in {
            return Ok(Some(ProfileKeys::Program(KeyProgram::AwsCli { profile: profile.to_owned() })));
        }
        let process = self.get(profile, "credential_process").map(Secret::new);
        let process = process.map(|command| KeyProgram::CredentialProcess { profile: profile.to_owned(), command });
        if let Some(keys) = self.stored_keys(profile)?.or(process.map(ProfileKeys::Program)) {
            return Ok(Some(keys));
        }
        let companions: [(&[&str], &str); 3] = [
            (&["aws_session_token", "aws_security_token"], "aws_access_key_id and aws_secret_access_key"),
            (&ROLE_SOURCES, "role_arn"),
            (&["sso_account_id", "sso_role_name"], "sso_session or sso_start_url"),
        ];
        for (settings, missing) in companions {
            if let Some(given) = settings.iter().find(|setting| has(setting)) {
                return Err(incomplete(profile, given, missing));
            }
        }
        Ok(None)
    }

    fn stored_keys(&self, profile: &str) -> Result<Option<ProfileKeys>, String> {
        let token = self.get(profile, "aws_session_token").or(self.get(profile, "aws_security_token")).map(Secret::new);
        match (self.get(profile, "aws_access_key_id"), self.get(profile, "aws_secret_access_key")) {
            (Some(id), Some(secret)) => {
                Ok(Some(ProfileKeys::Stored { id: id.to_owned(), secret: Secret::new(secret), token }))
            }
            (None, None) => Ok(None),
            (Some(_), None) => Err(incomplete(profile, "aws_access_key_id", "aws_secret_access_key")),
            (None, Some(_)) => Err(incomplete(profile, "aws_secret_access_key", "aws_access_key_id")),
        }
    }
}

fn incomplete(profile: &str, given: &str, missing: &str) -> String {
    format!("the credentials are incomplete: the AWS profile {profile} has {given} but no value for {missing}")
}

/// The sections of an INI file, with their headings.
fn sections(text: &str) -> Vec<(&str, IniSection)> {
    let mut all: Vec<(&str, IniSection)> = Vec::new();
    // The last setting that was not nested, and its indentation.
    let mut outer: Option<(String, usize)> = None;
    for line in text.trim_start_matches('\u{feff}').lines() {
        let content = line.trim_start();
        if content.starts_with(['#', ';']) {
            continue;
        }
        if let Some((heading, _)) = content.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            all.push((heading.trim(), IniSection::new()));
            outer = None;
            continue;
        }
        let Some((name, value)) = content.split_once(['=', ':']) else { continue };
        let Some((_, section)) = all.last_mut() else { continue };
        let mut name = name.trim().to_ascii_lowercase();
        let indentation = line.len() - content.len();
        match &outer {
            Some((outer, depth)) if indentation > *depth && !section.contains_key(outer) => {
                name = format!("{outer}.{name}")
            }
            _ => outer = Some((name.clone(), indentation)),
        }
        // A command's comment is left to the shell, which knows its quotes.
        let value = if name == "credential_process" { value } else { without_comment(value) };
        if !value.trim().is_empty() {
            section.insert(name, value.trim().to_owned());
        }
    }
    all
}

fn without_comment(value: &str) -> &str {
    let value = value.trim_start();
    let start = [" #", " ;", "\t#", "\t;"].into_iter().filter_map(|mark| value.find(mark)).min();
    &value[..start.unwrap_or(value.len())]
}
