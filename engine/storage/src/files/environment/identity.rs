//! Which identity a store's settings give, whether it is complete, and whether the machine's own identity may be used.

use reqwest::Url;

use super::{Cloud, ProcessEnvironment, Purpose, StoreSettings, is_on};

pub(super) const CONTAINER_TOKEN: &str = "aws_container_authorization_token";
pub(super) const CONTAINER_ROLE: &str = "the container's role";
const CONTAINER_TOKEN_FILE: &str = "aws_container_authorization_token_file";
const CONTAINER_URI: &str = "aws_container_credentials_full_uri";
const CONTAINER_PATH: &str = "aws_container_credentials_relative_uri";
const KEY_ID: &str = "aws_access_key_id";
const SECRET_KEY: &str = "aws_secret_access_key";
const WEB_TOKEN_FILE: &str = "aws_web_identity_token_file";
const WEB_ROLE: &str = "aws_role_arn";
const CLIENT_ID: &str = "azure_storage_client_id";
const TENANT_ID: &str = "azure_storage_tenant_id";
const CLIENT_SECRET: &str = "azure_storage_client_secret";
const FEDERATED_TOKEN_FILE: &str = "azure_federated_token_file";
const FABRIC_TOKEN: &str = "azure_fabric_session_token";
pub(super) const UNSIGNED: [&str; 3] = ["aws_skip_signature", "azure_skip_signature", "google_skip_signature"];

/// The library's defaults for the services that give out a machine's or a container's credentials.
const METADATA_ADDRESS: &str = "169.254.169.254";
const CONTAINER_ADDRESS: &str = "169.254.170.2";
const GOOGLE_METADATA_HOST: &str = "metadata.google.internal";

/// One way to authenticate.
pub(super) struct Identity {
    pub(super) name: &'static str,
    /// Any of these options selects it.
    pub(super) credentials: &'static [&'static str],
    /// It is an error if one of these is missing then.
    pub(super) needs: &'static [&'static str],
}

impl Identity {
    const fn single(name: &'static str, option: &'static [&'static str; 1]) -> Self {
        Self { name, credentials: option, needs: option }
    }
}

/// In the order in which the library looks.
pub(super) static IDENTITIES: [Identity; 18] = [
    Identity::single("no signature", &[UNSIGNED[0]]),
    Identity {
        name: "an access key",
        credentials: &[KEY_ID, SECRET_KEY, "aws_session_token"],
        needs: &[KEY_ID, SECRET_KEY],
    },
    Identity { name: "a web identity", credentials: &[WEB_TOKEN_FILE], needs: &[WEB_TOKEN_FILE, WEB_ROLE] },
    Identity::single(CONTAINER_ROLE, &[CONTAINER_PATH]),
    Identity { name: CONTAINER_ROLE, credentials: &[CONTAINER_URI], needs: &[CONTAINER_URI] },
    Identity::single("no signature", &[UNSIGNED[1]]),
    Identity::single("the emulator's account", &["azure_storage_use_emulator"]),
    Identity {
        name: "a session of Fabric",
        credentials: &[FABRIC_TOKEN],
        needs: &[
            FABRIC_TOKEN,
            "azure_fabric_token_service_url",
            "azure_fabric_workload_host",
            "azure_fabric_cluster_identifier",
        ],
    },
    Identity::single("a bearer token", &["azure_storage_token"]),
    Identity::single("the account's key", &["azure_storage_account_key"]),
    Identity {
        name: "a workload identity",
        credentials: &[FEDERATED_TOKEN_FILE],
        needs: &[FEDERATED_TOKEN_FILE, CLIENT_ID, TENANT_ID],
    },
    Identity { name: "a client secret", credentials: &[CLIENT_SECRET], needs: &[CLIENT_SECRET, CLIENT_ID, TENANT_ID] },
    Identity::single("a shared access signature", &["azure_storage_sas_key"]),
    Identity::single("the Azure CLI's account", &["azure_use_azure_cli"]),
    Identity::single("no signature", &[UNSIGNED[2]]),
    Identity::single("a service account", &["google_service_account"]),
    Identity::single("a service account", &["google_service_account_key"]),
    Identity::single("a credentials file", &["google_application_credentials"]),
];

/// Options that are only of use beside one of some others. A connection may set them and leave those to the environment.
/// Azure's client id is not among them, because alone it selects one of the machine's managed identities.
pub(super) const COMPANIONS: [(&str, &[&str]); 4] = [
    (WEB_ROLE, &[WEB_TOKEN_FILE]),
    (CONTAINER_TOKEN, &[CONTAINER_URI]),
    (CONTAINER_TOKEN_FILE, &[CONTAINER_URI]),
    (TENANT_ID, &[CLIENT_SECRET, FEDERATED_TOKEN_FILE]),
];

impl Cloud {
    /// The variables that switch the machine's own identity off. Google's own libraries obey `NO_GCE_CHECK`.
    pub(super) fn switches(self) -> &'static [&'static str] {
        match self {
            Self::Aws => &["AWS_EC2_METADATA_DISABLED"],
            Self::Azure => &["AZURE_METADATA_DISABLED"],
            Self::Google => &["GOOGLE_METADATA_DISABLED", "NO_GCE_CHECK"],
        }
    }

    fn usual_credentials(self) -> &'static str {
        match self {
            Self::Aws => "AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
            Self::Azure => "AZURE_STORAGE_ACCOUNT_KEY",
            Self::Google => "GOOGLE_APPLICATION_CREDENTIALS",
        }
    }
}

impl StoreSettings {
    /// The identity that the options select, complete or not, and the option that selects it.
    pub(super) fn identity(&self) -> Option<(&'static Identity, &'static str)> {
        IDENTITIES
            .iter()
            .find_map(|identity| Some((identity, *identity.credentials.iter().find(|name| self.is_set(name))?)))
    }

    fn is_machine_identity(&self) -> bool {
        self.purpose != Purpose::VendedStore && self.profile.is_none() && self.identity().is_none()
    }

    pub(in crate::files) fn is_unsigned(&self) -> bool {
        UNSIGNED.iter().any(|name| self.is_set(name))
    }

    /// The container's credentials endpoint and its token, if there is no token file. The library supports only the file.
    pub(in crate::files) fn container_endpoint(&self) -> Option<(&str, Option<&str>)> {
        let (_, selector) = self.identity()?;
        if selector != CONTAINER_URI || self.is_set(CONTAINER_TOKEN_FILE) {
            return None;
        }
        Some((self.get(CONTAINER_URI)?, self.get(CONTAINER_TOKEN)))
    }

    /// Refuses half a set of credentials, which the library would pass over, and a machine identity that is switched off.
    pub(super) fn check_identity(&self, cloud: Cloud, environment: &ProcessEnvironment<'_>) -> Result<(), String> {
        if self.purpose == Purpose::VendedStore {
            return Ok(());
        }
        let identity = self.identity();
        if let Some((identity, selector)) = identity.filter(|_| self.profile.is_none()) {
            let is_missing = |name: &&str| self.get(name).is_none_or(str::is_empty);
            let missing: Vec<&str> = identity.needs.iter().copied().filter(is_missing).collect();
            if !missing.is_empty() {
                return Err(self.incomplete(selector, &missing, " and "));
            }
        }
        let is_own = |name: &str| self.options.get(name).is_some_and(|option| !option.is_inherited);
        let has_own_identity = is_own(super::PROFILE) || identity.is_some_and(|(_, selector)| is_own(selector));
        for (companion, credentials) in COMPANIONS {
            // A complete identity makes a stray variable harmless, but only the connection's own outranks its options.
            let is_outranked = if is_own(companion) { has_own_identity } else { !self.is_machine_identity() };
            if self.is_set(companion) && !is_outranked && !credentials.iter().any(|name| self.is_set(name)) {
                return Err(self.incomplete(companion, credentials, " or "));
            }
        }
        match cloud.switches().iter().find(|switch| environment.get(switch).is_some_and(is_on)) {
            Some(switch) if self.is_machine_identity() => Err(format!(
                "no credentials were found, and {switch} switches the machine's own identity off; \
                 write keys into the connection's storage, or set {}",
                cloud.usual_credentials()
            )),
            _ => Ok(()),
        }
    }

    /// Names the options as the user has to write them: as variables if the given one is a variable.
    fn incomplete(&self, given: &str, missing: &[&str], conjunction: &str) -> String {
        let is_variable = self.options[given].is_inherited;
        let spelled = |name: &str| {
            if is_variable { name.replace("azure_storage_", "azure_").to_ascii_uppercase() } else { name.to_owned() }
        };
        let place = if is_variable { "the environment" } else { "the connection's storage" };
        let missing = missing.iter().map(|name| spelled(name)).collect::<Vec<_>>().join(conjunction);
        format!("the credentials are incomplete: {place} has {} but no value for {missing}", spelled(given))
    }

    /// The hosts that give out this identity's credentials. Only they may have link-local addresses, and a store is never one.
    pub(super) fn find_identity_hosts(&self, cloud: Cloud, environment: &ProcessEnvironment<'_>) -> Vec<String> {
        let addresses = match (self.identity(), cloud) {
            (Some((_, CONTAINER_PATH)), _) => vec![CONTAINER_ADDRESS],
            (Some((_, CONTAINER_URI)), _) => Vec::from_iter(self.get(CONTAINER_URI)),
            _ if !self.is_machine_identity() => Vec::new(),
            (_, Cloud::Aws) => vec![self.get("aws_metadata_endpoint").unwrap_or(METADATA_ADDRESS)],
            (_, Cloud::Azure) => vec![self.get("azure_msi_endpoint").unwrap_or(METADATA_ADDRESS)],
            (_, Cloud::Google) => {
                let host = environment.get("GCE_METADATA_HOST").or(environment.get("GCE_METADATA_ROOT"));
                vec![
                    host.unwrap_or(GOOGLE_METADATA_HOST),
                    environment.get("GCE_METADATA_IP").unwrap_or(METADATA_ADDRESS),
                ]
            }
        };
        let store = self.store_endpoint().and_then(|endpoint| host_of(&endpoint.value));
        addresses.into_iter().filter_map(host_of).filter(|host| Some(host) != store.as_ref()).collect()
    }

    pub(super) fn describe_identity(&self) -> String {
        let mut said = match (&self.profile, self.identity()) {
            (Some(profile), _) => format!("the AWS profile {}", profile.name),
            (None, None) => "the machine's own identity".to_owned(),
            (None, Some((Identity { name, needs, .. }, selector))) => {
                let origin = if self.options[selector].is_inherited { "environment" } else { "connection" };
                let account = [WEB_ROLE, CLIENT_ID].into_iter().find(|name| needs.contains(name));
                match account.and_then(|name| self.get(name)) {
                    Some(account) => format!("{name}, from the {origin} ({account})"),
                    None => format!("{name}, from the {origin}"),
                }
            }
        };
        said.extend(self.roles().iter().map(|role| format!("; it assumes {}", role.arn)));
        said
    }
}

/// The host of a URL or of `HOST:PORT`, as the HTTP client reads it.
pub(crate) fn host_of(address: &str) -> Option<String> {
    let url = if address.contains("://") { Url::parse(address) } else { Url::parse(&format!("http://{address}")) };
    Some(url.ok()?.host_str()?.to_owned())
}
