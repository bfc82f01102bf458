//! What `skein login` keeps: for each fleet its addresses, the token and the CA file.
//!
//! A token is used only when every address of a call is one that it was stored for.

use std::fs::{self, DirBuilder};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::addresses;
use crate::args::Connection;
use crate::files::{unreadable, unwritable};

/// One sign-in.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Session {
    /// The addresses that `skein login` was called with.
    pub(crate) servers: Vec<String>,
    /// Absent after `skein logout`; the addresses stay, for the next login.
    pub(crate) token: Option<String>,
    /// An absolute path.
    pub(crate) ca_file: Option<PathBuf>,
}

/// All sign-ins of a user, the newest last.
pub(crate) struct Sessions {
    /// Absent for a user without a home.
    file: Option<PathBuf>,
    all: Vec<Session>,
}

impl Sessions {
    /// Those in `$XDG_CONFIG_HOME/skein`, or in `~/.config/skein`.
    pub(crate) fn load() -> Result<Self> {
        let folder = |name| std::env::var_os(name).map(PathBuf::from).filter(|folder| folder.is_absolute());
        let config = folder("XDG_CONFIG_HOME").or_else(|| Some(folder("HOME")?.join(".config")));
        match config {
            Some(config) => Self::read(config.join("skein/sessions.json")),
            None => Ok(Self { file: None, all: Vec::new() }),
        }
    }

    fn read(file: PathBuf) -> Result<Self> {
        let all = match fs::read(&file) {
            // Not the parser's own words: they may quote a token.
            Ok(bytes) => serde_json::from_slice(&bytes).ok().with_context(|| {
                format!("{} is not a list of sessions\nnext: remove it, and run skein login", file.display())
            })?,
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Vec::new(),
            Err(error) => return Err(error).with_context(|| unreadable(&file)),
        };
        Ok(Self { file: Some(file), all })
    }

    /// The session for the nodes that `connection` names; where it names none, the newest.
    pub(crate) fn find(&self, connection: &Connection) -> Option<&Session> {
        let named = addresses(&connection.server);
        let covers = |session: &&Session| named.iter().all(|server| session.servers.contains(server));
        self.all.iter().rev().find(|session| !connection.names_nodes || covers(session))
    }

    /// `connection` with what its session adds: the token, and addresses and CA file unless they are named.
    pub(crate) fn complete(&self, connection: &Connection) -> Connection {
        let Some(session) = self.find(connection).cloned() else { return connection.clone() };
        Connection {
            server: if connection.names_nodes { connection.server.clone() } else { session.servers },
            ca_file: connection.ca_file.clone().or(session.ca_file),
            signed_in: session.token.is_some(),
            token: session.token,
            ..connection.clone()
        }
    }

    /// Where they are kept.
    pub(crate) fn file(&self) -> Result<&Path> {
        let missing = "there is no folder for the session: neither XDG_CONFIG_HOME nor HOME is an absolute path";
        self.file.as_deref().with_context(|| format!("{missing}\nnext: set one of them"))
    }

    /// Keeps a session in the place of earlier ones for its addresses.
    pub(crate) fn keep(&mut self, session: Session) -> Result<()> {
        for earlier in &mut self.all {
            earlier.servers.retain(|server| !session.servers.contains(server));
        }
        self.all.retain(|earlier| !earlier.servers.is_empty());
        self.all.push(session);
        self.save()
    }

    /// Removes a token from the disk.
    pub(crate) fn forget(&mut self, token: &str) -> Result<()> {
        for session in &mut self.all {
            session.token.take_if(|kept| kept == token);
        }
        self.save()
    }

    fn save(&self) -> Result<()> {
        let file = self.file()?;
        let text = serde_json::to_string_pretty(&self.all)? + "\n";
        write_secret(file, &text).with_context(|| unwritable(file))
    }
}

/// Nobody else can read the file at any moment, and nobody finds half of it.
fn write_secret(file: &Path, text: &str) -> std::io::Result<()> {
    let folder = file.parent().unwrap_or(file);
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    // Only its owner can read a temporary file.
    let mut part = tempfile::NamedTempFile::new_in(folder)?;
    part.write_all(text.as_bytes())?;
    part.as_file().sync_all()?;
    part.persist(file)?;
    Ok(())
}

/// The connection that a command uses. A token that is given goes where it went before any login: never to a stored address.
pub(crate) fn resolve(connection: &Connection) -> Result<Connection> {
    if connection.has_token() { Ok(connection.clone()) } else { Ok(Sessions::load()?.complete(connection)) }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn session(servers: &[&str], token: &str) -> Session {
        let servers = servers.iter().map(|server| (*server).to_owned()).collect();
        Session { servers, token: Some(token.to_owned()), ca_file: Some(format!("/{token}.pem").into()) }
    }

    fn naming(servers: &[&str]) -> Connection {
        let server = servers.iter().map(|server| (*server).to_owned()).collect();
        Connection { server, names_nodes: !servers.is_empty(), ..Connection::default() }
    }

    /// Two fleets, as the next command reads them from the disk.
    fn stored(folder: &Path) -> Sessions {
        let file = folder.join("skein/sessions.json");
        let mut sessions = Sessions::read(file.clone()).unwrap();
        sessions.keep(session(&["https://a:1", "https://b:1"], "first")).unwrap();
        sessions.keep(session(&["https://c:1"], "second")).unwrap();
        Sessions::read(file).unwrap()
    }

    #[test]
    fn only_its_owner_can_read_the_file_even_if_others_could_before() {
        let folder = tempfile::tempdir().unwrap();
        let mut sessions = stored(folder.path());
        let file = sessions.file().unwrap().to_owned();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).unwrap();
        sessions.keep(session(&["https://d:1"], "third")).unwrap();
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!([mode(&file), mode(file.parent().unwrap())], [0o600, 0o700]);
    }

    #[test]
    fn a_token_goes_to_the_addresses_that_it_was_stored_for_and_to_no_other() {
        let folder = tempfile::tempdir().unwrap();
        let sessions = stored(folder.path());
        let token = |servers: &[&str]| sessions.complete(&naming(servers)).token;
        assert_eq!(token(&["b:1/"]).as_deref(), Some("first"));
        assert_eq!(token(&["https://b:1", "https://a:1"]).as_deref(), Some("first"));
        for other in [&["http://a:1"][..], &["https://a:11"], &["https://a:1", "https://c:1"], &["a:1", "x:1"]] {
            assert_eq!((token(other), sessions.complete(&naming(other)).ca_file), (None, None), "{other:?}");
        }
    }

    #[test]
    fn a_command_that_names_no_node_goes_to_the_newest_login() {
        let folder = tempfile::tempdir().unwrap();
        let found = stored(folder.path()).complete(&naming(&[]));
        assert_eq!((found.server, found.token.as_deref()), (vec!["https://c:1".to_owned()], Some("second")));
        assert_eq!(found.ca_file, Some("/second.pem".into()));
    }

    #[test]
    fn a_new_login_replaces_the_token_of_its_addresses_and_a_logout_leaves_only_the_address() {
        let folder = tempfile::tempdir().unwrap();
        let mut sessions = stored(folder.path());
        sessions.keep(session(&["https://a:1"], "again")).unwrap();
        let tokens = ["a:1", "b:1"].map(|server| sessions.complete(&naming(&[server])).token.unwrap());
        assert_eq!(tokens, ["again", "first"]);
        sessions.forget("again").unwrap();
        assert!(!fs::read_to_string(sessions.file().unwrap()).unwrap().contains("\"again\""));
        let found = sessions.complete(&naming(&[]));
        assert_eq!((found.server, found.token, found.signed_in), (vec!["https://a:1".to_owned()], None, false));
    }

    #[test]
    fn a_damaged_file_is_named_without_its_content() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("sessions.json");
        fs::write(&file, "[\"secret\"]").unwrap();
        let error = format!("{:#}", Sessions::read(file).err().unwrap());
        assert!(error.contains("sessions.json") && !error.contains("secret"), "{error}");
    }
}
