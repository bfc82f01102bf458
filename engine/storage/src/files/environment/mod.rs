//! The settings of an object store: the connection's options, then the environment's variables, then the files of the cloud's own tools.

use std::collections::BTreeMap;
use std::io;
use std::str::FromStr;

use object_store::aws::AmazonS3ConfigKey;
use object_store::azure::AzureConfigKey;
use object_store::gcp::GoogleConfigKey;
use skein_model::connection::StorageOptions;
use skein_model::outgoing::destination;
use skein_trust::Authorities;

use super::store_errors::generic;
pub use check::{CredentialsFault, check_credentials};
use identity::{CONTAINER_ROLE, CONTAINER_TOKEN, UNSIGNED};
use profile::{AwsProfiles, AwsRole, KeyProgram, ProfileIdentity, ProfileKeys};

mod check;
pub(super) mod identity;
pub(crate) mod profile;
#[cfg(test)]
mod tests;

const ASSUMED_ROLE: &str = "aws_assume_role_arn";
const EXTERNAL_ID: &str = "aws_assume_role_external_id";
const PROFILE: &str = "aws_profile";
const CA_FILE: &str = "ca_file";
pub(super) const CHECKSUM: &str = "aws_checksum_algorithm";
/// Options that Skein reads itself, and does not pass to `object_store`.
const OWN_OPTIONS: [&str; 6] = [ASSUMED_ROLE, EXTERNAL_ID, PROFILE, CA_FILE, CHECKSUM, CONTAINER_TOKEN];
/// Options of `object_store` that a connection may not set, and whose variables are ignored.
const UNSUPPORTED_OPTIONS: [&str; 6] = [
    // The library would use another identity than the one that Skein checks and reports.
    "azure_credential_type",
    "google_bearer_token",
    // A stray variable would encrypt a table with a key that its readers do not have.
    "azure_storage_encryption_key",
    // Skein's own clients would not obey these.
    "aws_use_dualstack_endpoint",
    "disable_system_certificates",
    "read_timeout",
];

pub(super) const STS_ENDPOINT: &str = "aws_endpoint_url_sts";
const STORE_ENDPOINTS: [&str; 4] = ["aws_endpoint_url_s3", "aws_endpoint", "azure_storage_endpoint", "google_base_url"];
const REGIONS: [&str; 2] = ["aws_region", "aws_default_region"];

/// What the settings are resolved for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Store,
    /// A store whose credentials come from a catalog.
    VendedStore,
    /// A cloud's catalog, which needs an identity even if the connection's stores are read without one.
    Catalog,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cloud {
    Aws,
    Azure,
    Google,
}

impl Cloud {
    pub(super) fn of_root(root: &str) -> Self {
        match root.get(..2) {
            Some("s3") => Self::Aws,
            Some("gs") => Self::Google,
            _ => Self::Azure,
        }
    }

    fn prefix(self) -> &'static str {
        match self {
            Self::Aws => "AWS_",
            Self::Azure => "AZURE_",
            Self::Google => "GOOGLE_",
        }
    }

    /// The one name of an option that has several; none for an unknown option.
    fn option(self, name: &str) -> Option<String> {
        fn known<Key: FromStr + AsRef<str>>(name: &str) -> Option<String> {
            Some(name.parse::<Key>().ok()?.as_ref().to_owned())
        }
        match (self, name.to_ascii_lowercase().as_str()) {
            (_, "cafile") | (Self::Aws, "aws_ca_bundle") => Some(CA_FILE.to_owned()),
            (Self::Aws, CONTAINER_TOKEN) => Some(CONTAINER_TOKEN.to_owned()),
            (Self::Aws, name) => known::<AmazonS3ConfigKey>(name),
            (Self::Azure, name) => known::<AzureConfigKey>(name),
            (Self::Google, name) => known::<GoogleConfigKey>(name),
        }
    }
}

/// The variables and files of a process.
struct ProcessEnvironment<'a> {
    variables: BTreeMap<String, String>,
    read: &'a dyn Fn(&str) -> io::Result<String>,
}

impl ProcessEnvironment<'static> {
    fn here() -> Self {
        let variables =
            std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        Self { variables: variables.collect(), read: &|path| std::fs::read_to_string(path) }
    }
}

impl ProcessEnvironment<'_> {
    fn get(&self, variable: &str) -> Option<&str> {
        self.variables.get(variable).map(String::as_str).filter(|value| !value.is_empty())
    }

    fn expand_home(&self, path: &str) -> String {
        match (path.strip_prefix("~/"), self.get("HOME")) {
            (Some(rest), Some(home)) => format!("{home}/{rest}"),
            _ => path.to_owned(),
        }
    }

    /// AWS's profiles, which must include the `wanted` one.
    fn aws_profiles(&self, wanted: Option<&str>) -> Result<AwsProfiles, String> {
        let config = self.expand_home(self.get("AWS_CONFIG_FILE").unwrap_or("~/.aws/config"));
        let credentials = self.expand_home(self.get("AWS_SHARED_CREDENTIALS_FILE").unwrap_or("~/.aws/credentials"));
        let read = |path: &str| {
            (self.read)(path).or_else(|error| match error.kind() {
                io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => Ok(String::new()),
                // A service is often locked out of its home folder.
                io::ErrorKind::PermissionDenied if wanted.is_none() => Ok(String::new()),
                _ => Err(format!("{path} cannot be read: {error}")),
            })
        };
        let profiles = AwsProfiles::parse(&read(&config)?, &read(&credentials)?);
        let names = profiles.names();
        if let Some(wanted) = wanted.filter(|wanted| !names.contains(wanted)) {
            let found = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
            return Err(format!("the AWS profile {wanted} is not in {config} or {credentials}, which have {found}"));
        }
        Ok(profiles)
    }
}

struct StoreOption {
    value: String,
    is_inherited: bool,
}

/// Everything that a store's client is made from.
pub(super) struct StoreSettings {
    purpose: Purpose,
    options: BTreeMap<String, StoreOption>,
    /// Present if the keys come from an AWS profile.
    pub(super) profile: Option<ProfileIdentity>,
    /// The hosts of the platform's service that gives out the credentials, if there is one.
    pub(super) identity_hosts: Vec<String>,
}

/// The program that prints the keys of an AWS profile.
pub(super) fn key_program(profile: &str) -> Result<KeyProgram, String> {
    match ProcessEnvironment::here().aws_profiles(Some(profile))?.keys(profile)? {
        Some(ProfileKeys::Program(program)) => Ok(program),
        _ => Err(format!("the AWS profile {profile} has changed; restart the node")),
    }
}

/// Says whom Glue is called as.
pub fn glue_identity(own: &StorageOptions) -> Result<String, String> {
    Ok(StoreSettings::resolve(Cloud::Aws, own, Purpose::Catalog, &ProcessEnvironment::here())?.describe_identity())
}

/// Says whom the store at `root` is called as.
pub fn identity(root: &str, own: &StorageOptions) -> Result<String, String> {
    let cloud = Cloud::of_root(root);
    Ok(StoreSettings::resolve(cloud, own, Purpose::Store, &ProcessEnvironment::here())?.describe_identity())
}

/// The settings, from the connection or the environment, that decide which store has the bucket at `root`.
pub fn store_address(root: &str, own: &StorageOptions) -> std::io::Result<String> {
    let settings = StoreSettings::here(Cloud::of_root(root), own, Purpose::Store).map_err(std::io::Error::other)?;
    let endpoint = settings.endpoint().unwrap_or_default().trim_end_matches('/');
    Ok(format!("{endpoint} {}", settings.get("azure_storage_account_name").unwrap_or_default()))
}

impl StoreSettings {
    /// The settings of a connection in this process.
    pub(super) fn here(cloud: Cloud, own: &StorageOptions, purpose: Purpose) -> object_store::Result<Self> {
        Self::resolve(cloud, own, purpose, &ProcessEnvironment::here()).map_err(|why| generic("environment", why))
    }

    /// A connection with credentials of its own, or from its catalog, takes only the region and the CA file from the variables.
    fn resolve(
        cloud: Cloud,
        own: &StorageOptions,
        purpose: Purpose,
        environment: &ProcessEnvironment<'_>,
    ) -> Result<Self, String> {
        let mut settings = Self { purpose, options: BTreeMap::new(), profile: None, identity_hosts: Vec::new() };
        let applies = |name: &str| purpose != Purpose::Catalog || !UNSIGNED.contains(&name);
        for (name, value) in own {
            let name = cloud.option(name).unwrap_or_else(|| name.to_ascii_lowercase());
            if UNSUPPORTED_OPTIONS.contains(&name.as_str()) {
                return Err(format!("the option {name} is not supported; remove it from the connection's storage"));
            }
            settings.options.insert(name, StoreOption { value: value.expose().to_owned(), is_inherited: false });
        }
        settings.options.retain(|name, _| applies(name));
        let own_profile = settings.get(PROFILE).map(str::to_owned);
        let has_credentials = purpose == Purpose::VendedStore || own_profile.is_some() || settings.identity().is_some();

        // In reverse, AWS_ENDPOINT_URL_S3 goes before AWS_ENDPOINT_URL, and AZURE_STORAGE_CLIENT_ID before AZURE_CLIENT_ID.
        for variable in environment.variables.keys().rev().filter(|variable| variable.starts_with(cloud.prefix())) {
            // Other programs have variables with this prefix, too.
            let Some(name) = cloud.option(variable).filter(|name| applies(name)) else { continue };
            if UNSUPPORTED_OPTIONS.contains(&name.as_str()) {
                continue;
            }
            if !has_credentials || name == CA_FILE || REGIONS.contains(&name.as_str()) {
                settings.inherit(&name, environment.get(variable), variable)?;
            }
        }
        match cloud {
            Cloud::Aws if own_profile.is_some() => settings.inherit_profile(own_profile.as_deref(), environment)?,
            _ if has_credentials => {}
            Cloud::Aws => {
                let named = environment.get("AWS_PROFILE").or(environment.get("AWS_DEFAULT_PROFILE"));
                settings.inherit_profile(named, environment)?;
            }
            // Container Apps and App Service have a token service of their own.
            Cloud::Azure => {
                settings.inherit("azure_msi_endpoint", environment.get("IDENTITY_ENDPOINT"), "IDENTITY_ENDPOINT")?
            }
            Cloud::Google => {
                let folder = environment.expand_home(environment.get("CLOUDSDK_CONFIG").unwrap_or("~/.config/gcloud"));
                let file = format!("{folder}/application_default_credentials.json");
                if (environment.read)(&file).is_ok() {
                    settings.inherit("google_application_credentials", Some(&file), &file)?;
                }
            }
        }
        settings.complete_addresses();
        settings.check_identity(cloud, environment)?;
        settings.identity_hosts = settings.find_identity_hosts(cloud, environment);
        Ok(settings)
    }

    /// Sets an option that is still open. An error names an endpoint that a connection could not have either.
    fn inherit(&mut self, name: &str, value: Option<&str>, origin: &str) -> Result<(), String> {
        let Some(value) = value else { return Ok(()) };
        let is_store = STORE_ENDPOINTS.contains(&name);
        if self.options.contains_key(name) || (is_store && self.store_endpoint().is_some()) {
            return Ok(());
        }
        if is_store || name == STS_ENDPOINT {
            destination(value, &["http", "https"]).map_err(|why| format!("{origin} cannot be used: {why}"))?;
        }
        self.options.insert(name.to_owned(), StoreOption { value: value.to_owned(), is_inherited: true });
        Ok(())
    }

    fn inherit_profile(&mut self, named: Option<&str>, environment: &ProcessEnvironment<'_>) -> Result<(), String> {
        let profiles = environment.aws_profiles(named)?;
        let name = named.unwrap_or("default");
        // As in AWS's own tools, a profile goes after keys and a web identity, and before the container's role.
        if self.identity().is_none_or(|(identity, _)| identity.name == CONTAINER_ROLE) {
            self.profile = profiles.identity(name)?;
        }
        let origin = format!("an endpoint_url of the AWS profile {name}");
        let common = profiles.get(name, "endpoint_url");
        self.inherit("aws_endpoint", profiles.endpoint_of(name, "s3")?.or(common), &origin)?;
        if self.profile.is_some() {
            self.inherit(STS_ENDPOINT, environment.get("AWS_ENDPOINT_URL_STS"), "AWS_ENDPOINT_URL_STS")?;
            self.inherit(STS_ENDPOINT, environment.get("AWS_ENDPOINT_URL"), "AWS_ENDPOINT_URL")?;
            self.inherit(STS_ENDPOINT, profiles.endpoint_of(name, "sts")?.or(common), &origin)?;
        }
        self.inherit("aws_default_region", profiles.get(name, "region"), name)?;
        let bundle = profiles.get(name, "ca_bundle").map(|path| environment.expand_home(path));
        self.inherit(CA_FILE, bundle.as_deref(), name)
    }

    /// Makes the library understand addresses as the clouds' own tools do.
    fn complete_addresses(&mut self) {
        // AKS ends it with a slash, and the library adds another.
        if let Some(host) = self.options.get_mut("azure_storage_authority_host") {
            host.value = host.value.trim_end_matches('/').to_owned();
        }
        // Those tools need no second setting for plain HTTP, so a profile has none.
        if self.store_endpoint().is_some_and(|endpoint| endpoint.is_inherited && endpoint.value.starts_with("http://"))
        {
            let allowed = StoreOption { value: "true".to_owned(), is_inherited: true };
            self.options.entry("allow_http".to_owned()).or_insert(allowed);
        }
    }

    fn store_endpoint(&self) -> Option<&StoreOption> {
        STORE_ENDPOINTS.into_iter().find_map(|name| self.options.get(name))
    }

    /// The store's endpoint, unless that is the cloud's own.
    pub(super) fn endpoint(&self) -> Option<&str> {
        self.store_endpoint().map(|endpoint| endpoint.value.as_str())
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.options.get(name).map(|option| option.value.as_str())
    }

    pub(super) fn is_set(&self, name: &str) -> bool {
        self.get(name).is_some_and(is_on)
    }

    /// The options for `object_store`.
    pub(super) fn for_library(&self) -> impl Iterator<Item = (&str, &str)> {
        let all = self.options.iter().map(|(name, option)| (name.as_str(), option.value.as_str()));
        all.filter(|(name, _)| !OWN_OPTIONS.contains(name))
    }

    pub(super) fn authorities(&self) -> object_store::Result<Authorities> {
        Authorities::with_file(self.get(CA_FILE)).map_err(|why| generic("TLS", why))
    }

    /// The AWS roles that are assumed, in order.
    pub(super) fn roles(&self) -> Vec<AwsRole> {
        let external_id = self.get(EXTERNAL_ID).map(str::to_owned);
        let own = self.get(ASSUMED_ROLE).map(|arn| AwsRole { arn: arn.to_owned(), external_id, session_name: None });
        self.profile.iter().flat_map(|profile| profile.roles.clone()).chain(own).collect()
    }
}

fn is_on(value: &str) -> bool {
    const OFF: [&str; 5] = ["false", "0", "off", "no", "n"];
    !OFF.iter().any(|off| value.eq_ignore_ascii_case(off))
}
