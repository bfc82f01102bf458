//! The configuration file and what its references stand for.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, anyhow};
use skein_engine_storage::files::{CredentialsFault, check_credentials};
use skein_engine_storage::programs::withhold_forge_tokens;
use skein_model::connection::Connection;
use skein_model::pages::Granularity;
use skein_node_config::{Config, Reference, parse};
use skein_terminal::{one_line, tell};

use crate::output;

/// With the value `tiny`, the small tables of tests get the pages and batches of huge ones.
const TEST_GRANULARITY: &str = "SKEIN_TEST_GRANULARITY";

/// Reads the configuration, or says everything that is wrong with it.
pub(crate) fn read(file: &Path) -> Result<Config> {
    let bytes = std::fs::read(file)
        .with_context(|| format!("the configuration {} cannot be read (name it with --config)", file.display()))?;
    let text = skein_model::text::decode(&bytes).with_context(|| format!("the configuration {}", file.display()))?;
    of_text(&text, file)
}

/// Parses this process' configuration. Errors name it as `file`.
pub(crate) fn of_text(text: &str, file: &Path) -> Result<Config> {
    let mut config = parse(text, cores(), &lookup).map_err(|errors| refusal(file, &errors))?;
    withhold_forge_tokens(&config.connections);
    if std::env::var(TEST_GRANULARITY).is_ok_and(|value| value == "tiny") {
        config.granularity = Granularity::TINY;
    }
    Ok(config)
}

fn refusal(file: &Path, errors: &[impl ToString]) -> anyhow::Error {
    let list: Vec<String> = errors.iter().map(|error| format!("  {}", one_line(&error.to_string()))).collect();
    anyhow!("the configuration {} is refused:\n{}", file.display(), list.join("\n"))
}

/// Starts this program again in the same process if the configuration names another `krb5.conf` than the environment. The
/// Kerberos library takes it from there alone, and a running program cannot change its environment safely.
pub(crate) fn use_krb5_conf(config: &Config) -> Result<()> {
    const VARIABLE: &str = "KRB5_CONFIG";
    let named = config.connections.values().find_map(|connection| connection.hadoop().kerberos.krb5_conf.as_ref());
    let Some(file) = named.filter(|file| std::env::var(VARIABLE).as_ref() != Ok(file)) else { return Ok(()) };
    std::fs::File::open(file).with_context(|| format!("hadoop.kerberos.krb5Conf: {file} cannot be read"))?;
    let error = Command::new(std::env::current_exe()?).args(std::env::args_os().skip(1)).env(VARIABLE, file).exec();
    Err(error).with_context(|| format!("the node cannot restart itself; start it with {VARIABLE}={file}"))
}

/// Reads the configuration and prints what is worth a second look.
pub(crate) fn check(file: &Path) -> Result<()> {
    let config = read(file)?;
    let missing = missing(&config);
    let mut warnings = config.warnings();
    // Further tokens are in the ledger, which a running node has locked.
    if config.open_connections(false).is_none()
        && Path::new(&config.data_dir).join("ledger").exists()
        && let Some(open) = config.open_connections(true)
    {
        warnings.push(format!("if `skein token list` shows several teams, there are {open}"));
    }
    let mut errors = Vec::new();
    for (name, connection) in &config.connections {
        match check_credentials(connection) {
            Ok(()) => {}
            Err(CredentialsFault::Invalid(why)) => errors.push(format!("connections.{name}.storage: {why}")),
            // The file is right, and the node's service may get its keys from variables that this shell lacks.
            Err(CredentialsFault::Absent(why)) => warnings.push(format!("connections.{name}.storage: {why}")),
        }
    }
    for warning in warnings.iter().chain(&missing) {
        tell(&format!("warning: {}\n", one_line(warning)));
    }
    if !errors.is_empty() {
        return Err(refusal(file, &errors));
    }
    let standing = match missing.len() {
        0 => "is valid".to_owned(),
        count => format!("is well-formed, but {count} of its paths cannot be found"),
    };
    output::say(&format!(
        "{} {standing}: {} slots, {} connections",
        file.display(),
        config.slots,
        config.connections.len()
    ))?;
    Ok(())
}

/// Local places of connections that are not on this machine. What a node makes by itself needs only the folder above it.
fn missing(config: &Config) -> Vec<String> {
    let mut missing = Vec::new();
    for (name, connection) in &config.connections {
        let mut wanted: Vec<(String, bool)> = connection.places().into_iter().map(|place| (place, false)).collect();
        if let Connection::Iceberg(iceberg) = connection {
            wanted.retain(|(place, _)| *place != iceberg.warehouse);
            wanted.extend(
                [Some(&iceberg.warehouse), iceberg.catalog_file.as_ref()]
                    .into_iter()
                    .flatten()
                    .map(|place| (place.clone(), true)),
            );
        }
        let kerberos = &connection.hadoop().kerberos;
        wanted.extend(kerberos.keytab.iter().chain(&kerberos.krb5_conf).map(|file| (file.clone(), false)));
        for (place, made) in wanted {
            let path = Path::new(place.strip_prefix("file://").unwrap_or(&place));
            let needed = if made { path.parent().unwrap_or(path) } else { path };
            if path.is_absolute() && !needed.exists() {
                missing.push(format!(
                    "connections.{name}: {} does not exist; create it, or correct the path",
                    needed.display()
                ));
            }
        }
    }
    missing
}

/// A slot for each core, unless configured otherwise.
pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

fn lookup(reference: &Reference) -> Result<String, String> {
    match reference {
        Reference::Env(name) => {
            std::env::var(name).map_err(|_| format!("the variable {name} is not set, or is not a text"))
        }
        Reference::OptionalFile(path) => {
            match std::fs::read(path) {
                // Comments in Latin-1 are no reason to refuse a file.
                Ok(bytes) => {
                    Ok(skein_model::text::decode(&bytes)
                        .unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into_owned()))
                }
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(String::new()),
                Err(error) => Err(format!("{path} cannot be read: {error}")),
            }
        }
        Reference::File(path) => {
            let bytes = std::fs::read(path).map_err(|error| format!("{path} cannot be read: {error}"))?;
            let text = skein_model::text::decode(&bytes).map_err(|error| format!("{path} cannot be read: {error}"))?;
            Ok(text.trim_end_matches(['\r', '\n']).to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_was_saved_on_windows_has_the_same_value() {
        let path = std::env::temp_dir().join(format!("skein-reference-{}", std::process::id()));
        let value_of = |bytes: &[u8]| {
            std::fs::write(&path, bytes).unwrap();
            let value = lookup(&Reference::File(path.display().to_string()));
            std::fs::remove_file(&path).unwrap();
            value
        };
        assert_eq!(value_of(b"key\n").unwrap(), "key");
        assert_eq!(value_of(b"\xef\xbb\xbfkey\r\n").unwrap(), "key");
        assert_eq!(value_of(b"\xff\xfek\0e\0y\0\r\0\n\0").unwrap(), "key");
        assert!(value_of(b"k\xe9y").unwrap_err().contains("save it as UTF-8"));
    }
}
