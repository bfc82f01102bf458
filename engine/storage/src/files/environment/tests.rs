//! Settings are only resolved here. No client is made, and no address is called.

use skein_model::secret::Secret;

use super::identity::{COMPANIONS, IDENTITIES};
use super::profile::{KeyProgram, ProfileKeys};
use super::*;

/// Kubernetes adds variables for each service in the namespace, whatever its name.
const ANY_POD: &str =
    "HOME=/home/pod HOSTNAME=skein-0 KUBERNETES_SERVICE_HOST=10.0.0.1 KUBERNETES_PORT=tcp://10.0.0.1:443
    AWS_ENDPOINT_PROXY_PORT=tcp://10.0.0.2:80 AZURE_ENDPOINTS_SERVICE_PORT=443 GOOGLE_ENDPOINTS_SERVICE_HOST=10.0.0.3";
const EKS: &str = "AWS_STS_REGIONAL_ENDPOINTS=regional AWS_DEFAULT_REGION=eu-north-1 AWS_REGION=eu-north-1
    AWS_USE_FIPS_ENDPOINT=false AWS_USE_DUALSTACK_ENDPOINT=false AWS_ACCOUNT_ID_ENDPOINT_MODE=disabled";
const IRSA: &str =
    "AWS_ROLE_ARN=pod AWS_WEB_IDENTITY_TOKEN_FILE=/var/run/secrets/eks.amazonaws.com/serviceaccount/token";
const POD_IDENTITY: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI=http://127.0.0.1:1/v1/credentials
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=/var/run/secrets/pods.eks.amazonaws.com/serviceaccount/eks-pod-identity-token";
const AKS: &str = "AZURE_CLIENT_ID=7 AZURE_TENANT_ID=8 AZURE_AUTHORITY_HOST=https://login.example/
    AZURE_FEDERATED_TOKEN_FILE=/var/run/secrets/azure/tokens/azure-identity-token AZURE_USE_FABRIC_ENDPOINT=false";
const KEYS: &str = "AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b";
const SWITCHES: &str = "AWS_EC2_METADATA_DISABLED=True AZURE_METADATA_DISABLED=true GOOGLE_METADATA_DISABLED=1";
const GKE: &str = "GOOGLE_CLOUD_PROJECT=lake GOOGLE_API_USE_MTLS_ENDPOINT=never";

const CONFIG: &str = "
[default]
region = eu-west-1 # Ireland
[profile  \"minio\" ] ; local
  s3 =
    region = nested
  Region=eu-north-1
  services = local
  endpoint_url = https://all.example
  ca_bundle = ~/ca.pem
[services local]
s3 =
  endpoint_url = http://127.0.0.1:9000
[profile sso]
sso_session = company
[profile reader]
role_arn = read
source_profile = sso
[profile writer]
role_arn = write
source_profile = reader
[profile own]
role_arn = itself
source_profile = own
[profile mfa]
role_arn = admin
source_profile = default
mfa_serial = device
[profile cycle]
role_arn = round
source_profile = cycle
[profile orphan]
role_arn = lost
source_profile = gone
[profile half]
aws_access_key_id = id
[profile token]
aws_session_token = token
[profile sourceless]
role_arn = lonely
[profile roleless]
web_identity_token_file = /token
[profile signless]
sso_role_name = reader
[profile ftp]
endpoint_url = ftp://127.0.0.1
";

fn pairs(text: &str) -> impl Iterator<Item = (String, String)> {
    let all = text.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    all.map(|(name, value)| (name.to_owned(), value.to_owned()))
}

fn resolve(cloud: Cloud, variables: &[&str], own: &str) -> Result<StoreSettings, String> {
    resolve_for(Purpose::Store, cloud, variables, own)
}

fn resolve_for(purpose: Purpose, cloud: Cloud, variables: &[&str], own: &str) -> Result<StoreSettings, String> {
    let keys = |name| format!("[{name}]\r\naws_access_key_id={name}\r\naws_secret_access_key = a#b=\r\n");
    let read = |path: &str| match path {
        "/home/me/.aws/config" => Ok(CONFIG.to_owned()),
        "/home/me/.aws/credentials" => Ok(["default", "minio", "own"].map(keys).concat()),
        "/home/me/.config/gcloud/application_default_credentials.json" => Ok(String::new()),
        _ => Err(io::Error::from(io::ErrorKind::NotFound)),
    };
    let variables = pairs(ANY_POD).chain(variables.iter().copied().flat_map(pairs)).collect();
    let own = pairs(own).map(|(name, value)| (name, Secret::new(value))).collect();
    StoreSettings::resolve(cloud, &own, purpose, &ProcessEnvironment { variables, read: &read })
}

fn named(cloud: Cloud, variables: &[&str], own: &str) -> String {
    resolve(cloud, variables, own).unwrap().describe_identity()
}

fn laptop(profile: &str) -> Result<StoreSettings, String> {
    resolve(Cloud::Aws, &["HOME=/home/me", &format!("AWS_PROFILE={profile}")], "")
}

#[test]
fn options_are_named_as_the_library_names_them() {
    let needed = IDENTITIES.iter().flat_map(|identity| [identity.credentials, identity.needs].concat());
    let needed = needed.chain(COMPANIONS.map(|(companion, _)| companion));
    for name in needed.chain(STORE_ENDPOINTS).chain(REGIONS).chain([STS_ENDPOINT, CHECKSUM, "allow_http"]) {
        let known = [Cloud::Aws, Cloud::Azure, Cloud::Google].into_iter().find_map(|cloud| cloud.option(name));
        assert_eq!(known.as_deref(), Some(name));
    }
}

#[test]
fn an_unsupported_option_is_refused_and_its_variable_is_ignored() {
    for (cloud, name, variable) in [
        (Cloud::Azure, "credential_type", "AZURE_CREDENTIAL_TYPE=azure_cli"),
        (Cloud::Google, "bearer_token", "GOOGLE_BEARER_TOKEN=a"),
        (Cloud::Azure, "encryption_key", "AZURE_STORAGE_ENCRYPTION_KEY=a"),
        (Cloud::Aws, "use_dualstack_endpoint", "AWS_USE_DUALSTACK_ENDPOINT=true"),
        (Cloud::Aws, "disable_system_certificates", "AWS_DISABLE_SYSTEM_CERTIFICATES=true"),
        (Cloud::Aws, "read_timeout", "AWS_READ_TIMEOUT=1s"),
    ] {
        let why = resolve(cloud, &[], &format!("{name}=a")).map(drop).unwrap_err();
        assert!(why.contains(&format!("{name} is not supported")), "{why}");
        assert_eq!(resolve(cloud, &[variable], "").unwrap().for_library().count(), 0, "{variable}");
    }
}

#[test]
fn the_identity_is_found_in_the_whole_environment_of_each_platform() {
    let assuming = named(Cloud::Aws, &[EKS, IRSA], "aws_assume_role_arn=lake");
    assert_eq!(assuming, "a web identity, from the environment (pod); it assumes lake");
    assert_eq!(named(Cloud::Aws, &[EKS, POD_IDENTITY], ""), "the container's role, from the environment");
    assert_eq!(named(Cloud::Azure, &[AKS], "account_name=lake"), "a workload identity, from the environment (7)");
    assert_eq!(named(Cloud::Azure, &[AKS], "client_id=9"), "a workload identity, from the environment (9)");
    assert_eq!(named(Cloud::Google, &[GKE], ""), "the machine's own identity");
    assert_eq!(named(Cloud::Google, &["HOME=/home/me"], ""), "a credentials file, from the environment");

    let azure = resolve(Cloud::Azure, &[AKS, "IDENTITY_ENDPOINT=http://localhost:1/msi/token"], "").unwrap();
    assert_eq!(azure.get("azure_storage_authority_host"), Some("https://login.example"));
    assert_eq!(azure.get("azure_msi_endpoint"), Some("http://localhost:1/msi/token"));
}

#[test]
fn only_a_credential_turns_the_identity_of_the_environment_off() {
    for own in [
        "aws_sse_bucket_key_enabled=true",
        "sse_customer_key_base64=a",
        "aws_sse_kms_key_id=a",
        "role_session_name=a",
        "skip_signature=false",
    ] {
        assert_eq!(named(Cloud::Aws, &[EKS, IRSA], own), "a web identity, from the environment (pod)", "{own}");
    }
    assert_eq!(
        named(Cloud::Aws, &[EKS, IRSA], "ACCESS_KEY_ID=a secret_access_key=b"),
        "an access key, from the connection"
    );
    assert_eq!(named(Cloud::Azure, &[AKS], "sas_token=a"), "a shared access signature, from the connection");
    assert_eq!(named(Cloud::Azure, &[AKS], "use_azure_cli=true"), "the Azure CLI's account, from the connection");
}

#[test]
fn the_environment_gives_what_the_connection_leaves_open() {
    let variables = ["AWS_REGION=r AWS_ENDPOINT_URL_S3=https://s3.example AWS_CA_BUNDLE=/ca", KEYS];
    let taken = |own| Vec::from_iter(resolve(Cloud::Aws, &variables, own).unwrap().options.into_keys());
    let (id, secret) = ("aws_access_key_id", "aws_secret_access_key");
    assert_eq!(taken(""), [id, "aws_endpoint_url_s3", "aws_region", secret, CA_FILE]);
    assert_eq!(taken("endpoint=http://own.example"), [id, "aws_endpoint", "aws_region", secret, CA_FILE]);
    assert_eq!(taken("access_key_id=own secret_access_key=own caFile=/own"), [id, "aws_region", secret, CA_FILE]);
    let error = resolve(Cloud::Aws, &["AWS_ENDPOINT_URL=ftp://127.0.0.1"], "").err().unwrap();
    assert!(error.contains("AWS_ENDPOINT_URL"), "{error}");
}

#[test]
fn a_profile_gives_keys_region_endpoints_and_authorities() {
    let minio = laptop("minio").unwrap();
    let expected = [
        ("allow_http", "true"),
        ("aws_default_region", "eu-north-1"),
        ("aws_endpoint", "http://127.0.0.1:9000"),
        (STS_ENDPOINT, "https://all.example"),
    ];
    assert_eq!(Vec::from_iter(minio.for_library()), expected);
    assert_eq!(minio.get(CA_FILE), Some("/home/me/ca.pem"));
    let keys = ProfileKeys::Stored { id: "minio".to_owned(), secret: Secret::new("a#b="), token: None };
    assert_eq!(minio.profile.unwrap().keys, keys);
    assert_eq!(laptop("").unwrap().get("aws_default_region"), Some("eu-west-1"));
}

#[test]
fn keys_in_variables_go_before_a_profile_unless_the_connection_names_it() {
    let variables = ["HOME=/home/me AWS_PROFILE=sso", KEYS];
    assert_eq!(named(Cloud::Aws, &variables, ""), "an access key, from the environment");
    assert_eq!(named(Cloud::Aws, &variables, "aws_profile=minio"), "the AWS profile minio");
}

#[test]
fn roles_are_assumed_in_order_and_sign_ins_are_left_to_the_aws_cli() {
    assert_eq!(
        laptop("writer").unwrap().describe_identity(),
        "the AWS profile writer; it assumes read; it assumes write"
    );
    assert_eq!(laptop("own").unwrap().describe_identity(), "the AWS profile own; it assumes itself");
    for (name, signed_in) in [("writer", "sso"), ("mfa", "mfa")] {
        let cli = KeyProgram::AwsCli { profile: signed_in.to_owned() };
        assert_eq!(laptop(name).unwrap().profile.unwrap().keys, ProfileKeys::Program(cli));
    }
}

#[test]
fn a_broken_profile_is_an_error_and_not_the_machines_identity() {
    for (name, why) in [
        ("typo", "which have cycle, default"),
        ("cycle", "form a cycle"),
        ("orphan", "gone"),
        ("half", "no value for aws_secret_access_key"),
        ("token", "no value for aws_access_key_id and aws_secret_access_key"),
        ("sourceless", "no value for source_profile or"),
        ("roleless", "no value for role_arn"),
        ("signless", "no value for sso_session or"),
        ("ftp", "endpoint_url"),
    ] {
        let error = laptop(name).err().unwrap();
        assert!(error.contains(name) && error.contains(why), "{error}");
    }
}

#[test]
fn each_clouds_switch_refuses_the_machines_identity_and_no_other() {
    for (cloud, switch) in [
        (Cloud::Aws, "AWS_EC2_METADATA_DISABLED"),
        (Cloud::Azure, "AZURE_METADATA_DISABLED"),
        (Cloud::Google, "GOOGLE_METADATA_DISABLED"),
        (Cloud::Google, "NO_GCE_CHECK"),
    ] {
        let error = resolve(cloud, &[&format!("{switch}=true")], "").err().unwrap();
        assert!(error.contains(switch), "{error}");
        assert_eq!(named(cloud, &[&format!("{switch}=false")], ""), "the machine's own identity");
        assert_eq!(named(cloud, &[SWITCHES], "skip_signature=true"), "no signature, from the connection");
    }
    for (cloud, own) in [
        (Cloud::Aws, "aws_assume_role_arn=lake"),
        (Cloud::Aws, "metadata_endpoint=http://127.0.0.1:1"),
        (Cloud::Azure, "client_id=7 msi_endpoint=http://127.0.0.1:1"),
    ] {
        assert!(resolve(cloud, &[SWITCHES], own).err().unwrap().contains("METADATA_DISABLED"), "{own}");
    }
    for variables in [KEYS, IRSA, POD_IDENTITY, "HOME=/home/me"] {
        assert_eq!(named(Cloud::Aws, &[SWITCHES, variables], ""), named(Cloud::Aws, &[variables], ""));
    }
    assert!(resolve_for(Purpose::VendedStore, Cloud::Aws, &[SWITCHES], "").is_ok());
}

#[test]
fn a_catalog_needs_an_identity_even_if_its_stores_are_read_without_one() {
    let catalog = |cloud, variables: &[&str], own| resolve_for(Purpose::Catalog, cloud, variables, own);
    for (cloud, variable) in [(Cloud::Aws, "AWS_SKIP_SIGNATURE=true"), (Cloud::Google, "GOOGLE_SKIP_SIGNATURE=true")] {
        assert!(catalog(cloud, &[SWITCHES], "skip_signature=true").err().unwrap().contains("METADATA_DISABLED"));
        assert!(catalog(cloud, &[SWITCHES, variable], "").err().unwrap().contains("METADATA_DISABLED"));
    }
    let glue = catalog(Cloud::Aws, &[KEYS], "skip_signature=true").unwrap();
    assert_eq!(glue.describe_identity(), "an access key, from the environment");
}

#[test]
fn half_a_set_of_credentials_is_an_error_that_names_the_rest() {
    for (cloud, variables, own, missing) in [
        (Cloud::Aws, "HOME=/home/me AWS_ACCESS_KEY_ID=a", "", "AWS_SECRET_ACCESS_KEY"),
        (Cloud::Aws, "AWS_ACCESS_KEY_ID= AWS_SECRET_ACCESS_KEY=b", "", "AWS_ACCESS_KEY_ID"),
        (Cloud::Aws, "AWS_SESSION_TOKEN=t", "", "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"),
        (Cloud::Aws, "HOME=/home/me AWS_WEB_IDENTITY_TOKEN_FILE=/t", "", "AWS_ROLE_ARN"),
        (Cloud::Aws, "AWS_ROLE_ARN=pod", "", "AWS_WEB_IDENTITY_TOKEN_FILE"),
        (Cloud::Aws, "AWS_CONTAINER_AUTHORIZATION_TOKEN=t", "", "AWS_CONTAINER_CREDENTIALS_FULL_URI"),
        (Cloud::Aws, KEYS, "access_key_id=a", "aws_secret_access_key"),
        (Cloud::Aws, KEYS, "access_key_id=a secret_access_key=", "aws_secret_access_key"),
        (Cloud::Aws, KEYS, "session_token=t", "aws_access_key_id and aws_secret_access_key"),
        (Cloud::Aws, KEYS, "role_arn=lake", "aws_web_identity_token_file"),
        (Cloud::Aws, IRSA, "web_identity_token_file=/t", "aws_role_arn"),
        (Cloud::Azure, "AZURE_CLIENT_SECRET=s AZURE_CLIENT_ID=7", "", "AZURE_TENANT_ID"),
        (Cloud::Azure, "AZURE_FEDERATED_TOKEN_FILE=/t", "", "AZURE_CLIENT_ID and AZURE_TENANT_ID"),
        (Cloud::Azure, "AZURE_TENANT_ID=8 AZURE_CLIENT_ID=7", "", "AZURE_CLIENT_SECRET or AZURE_FEDERATED_TOKEN_FILE"),
        (Cloud::Azure, AKS, "client_secret=s tenant_id=8 sas_token=a", "azure_storage_client_id"),
        (
            Cloud::Azure,
            "",
            "fabric_session_token=t fabric_token_service_url=u fabric_workload_host=h",
            "azure_fabric_cluster_identifier",
        ),
        (Cloud::Google, "", "service_account_key=", "google_service_account_key"),
    ] {
        let error = resolve(cloud, &[variables], own).err().unwrap_or_else(|| panic!("{variables} {own} is accepted"));
        assert!(error.ends_with(&format!("no value for {missing}")), "{error}");
    }
    assert_eq!(named(Cloud::Aws, &[IRSA], "role_arn=lake"), "a web identity, from the environment (lake)");
    assert_eq!(named(Cloud::Aws, &[KEYS, "AWS_ROLE_ARN=pod"], ""), "an access key, from the environment");
    assert_eq!(named(Cloud::Azure, &["AZURE_CLIENT_ID=7"], ""), "the machine's own identity");
}

#[test]
fn only_the_service_of_the_identity_in_use_is_exempt_from_the_check_of_addresses() {
    let hosts = |cloud, variables: &str, own| resolve(cloud, &[variables], own).unwrap().identity_hosts;
    assert_eq!(hosts(Cloud::Aws, "", ""), ["169.254.169.254"]);
    assert_eq!(hosts(Cloud::Aws, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=/keys", ""), ["169.254.170.2"]);
    assert_eq!(hosts(Cloud::Aws, POD_IDENTITY, ""), ["127.0.0.1"]);
    assert_eq!(hosts(Cloud::Azure, "IDENTITY_ENDPOINT=http://localhost:1/token", ""), ["localhost"]);
    assert_eq!(hosts(Cloud::Google, "", ""), ["metadata.google.internal", "169.254.169.254"]);
    assert_eq!(
        hosts(Cloud::Google, "GCE_METADATA_HOST=a:1 GCE_METADATA_IP=127.0.0.1", "base_url=http://A"),
        ["127.0.0.1"]
    );
    assert!(hosts(Cloud::Aws, KEYS, "").is_empty() && hosts(Cloud::Aws, "", "skip_signature=true").is_empty());
}

#[test]
fn a_check_tells_incomplete_credentials_from_absent_ones_for_stores_and_catalogs() {
    let checked = |connection: &serde_json::Value, variables: &str| {
        let variables = pairs(SWITCHES).chain(pairs(variables)).collect();
        let environment = ProcessEnvironment { variables, read: &|_| Err(io::ErrorKind::NotFound.into()) };
        check::check_in(&serde_json::from_value(connection.clone()).unwrap(), &environment)
    };
    let source = |warehouse| serde_json::json!({ "kind": "hive-files", "warehouse": warehouse });
    let lake = |key: &str, catalog| serde_json::json!({ "kind": "iceberg", "warehouse": "/lake", key: catalog });
    let login = serde_json::json!({ "uri": "https://127.0.0.1:1", "login": { "kind": "sigv4", "service": "glue" } });
    let half_aws = "AWS_ACCESS_KEY_ID=a";
    for (connection, half, whole) in [
        (source("s3://legacy/w"), half_aws, KEYS),
        (source("abfss://c@a.dfs.core.windows.net/w"), "AZURE_CLIENT_SECRET=s", AKS),
        (lake("glue", serde_json::json!({ "region": "eu-north-1" })), half_aws, KEYS),
        (lake("rest", login), half_aws, KEYS),
    ] {
        assert!(matches!(checked(&connection, half), Err(CredentialsFault::Invalid(_))), "{connection}");
        assert!(matches!(checked(&connection, ""), Err(CredentialsFault::Absent(_))), "{connection}");
        assert_eq!(checked(&connection, whole), Ok(()), "{connection}");
    }
    assert_eq!(checked(&source("/warehouse"), half_aws), Ok(()));
}
