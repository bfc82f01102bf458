//! Reads the files below some paths, and writes edited ones back.

use std::borrow::Cow;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use crate::Unread;

/// Larger files are listed as not understood.
const MAX_FILE_BYTES: u64 = 4 << 20;
/// Folders of tools and their output. `target` is Maven's, sbt's and dbt's, if such a project is beside it.
const SKIPPED: [&str; 7] = [".git", ".hg", ".svn", "node_modules", "__pycache__", "dbt_packages", ".tox"];
const BUILDS: [&str; 3] = ["pom.xml", "build.sbt", "dbt_project.yml"];
/// Endings of prose, data and tools' output. Any other text file may be a script.
const NO_CODE: &str = "md rst adoc html css svg map lock log out csv tsv psv dat jsonl ndjson sarif diff patch orig";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Language {
    Sql,
    Python,
    /// Scala, and Java, whose strings and calls are read alike.
    Scala,
    /// Configuration and shell scripts, which set variables.
    Settings,
    /// Code in which only names and folders are searched.
    Other,
}

impl Language {
    fn of(path: &Path) -> Option<Self> {
        let name = path.file_name()?.to_string_lossy().to_lowercase();
        let name = [".j2", ".jinja", ".tpl"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(&name);
        Some(match name.rsplit('.').next()? {
            "sql" | "hql" | "q" | "ddl" | "hiveql" | "sparksql" => Self::Sql,
            "py" => Self::Python,
            "scala" | "sc" | "java" => Self::Scala,
            "properties" | "yaml" | "yml" | "json" | "toml" | "ini" | "cfg" | "conf" | "env" | "xml" | "sh"
            | "bash" | "makefile" => Self::Settings,
            "ipynb" | "zpln" | "r" | "rmd" | "kt" | "groovy" | "pig" | "js" | "ts" | "go" | "rb" | "pl" | "tf"
            | "lkml" | "cs" => Self::Other,
            _ => return None,
        })
    }
}

/// A file of code.
#[derive(Debug, Clone)]
pub struct File {
    /// Its path as findings show it.
    pub name: String,
    /// Its content.
    pub bytes: Vec<u8>,
    pub(crate) language: Language,
    pub(crate) path: PathBuf,
}

impl File {
    /// A file in memory, if its name is that of code.
    #[must_use]
    pub fn new(name: &str, bytes: impl Into<Vec<u8>>) -> Option<Self> {
        let (path, bytes) = (PathBuf::from(name), bytes.into());
        Some(Self { name: name.to_owned(), bytes, language: Language::of(&path)?, path })
    }

    /// Its content with `?` for each byte that is not UTF-8, so that positions hold.
    pub(crate) fn text(&self) -> Cow<'_, str> {
        let mended =
            || self.bytes.utf8_chunks().map(|part| part.valid().to_owned() + &"?".repeat(part.invalid().len()));
        std::str::from_utf8(&self.bytes).map_or_else(|_| mended().collect(), Cow::Borrowed)
    }

    /// Writes its content in one step, with the permissions that it has.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn save(&self) -> Result<()> {
        let write = || -> std::io::Result<()> {
            let path = self.path.canonicalize()?;
            let mut next = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(&path))?;
            next.write_all(&self.bytes)?;
            next.as_file().set_permissions(path.metadata()?.permissions())?;
            next.persist(&path).map(drop).map_err(|error| error.error)
        };
        write().with_context(|| format!("{} cannot be written", self.path.display()))
    }
}

/// The code below some paths.
#[derive(Debug, Clone, Default)]
pub struct Files {
    /// The files that were read, by name.
    pub read: Vec<File>,
    /// Those that could not be.
    pub unread: Vec<Unread>,
}

impl Files {
    /// Reads `paths`, which are relative to `root`. Links below them are not followed.
    ///
    /// # Errors
    /// When one of the paths does not exist, or is a file of no known kind.
    pub fn read(root: &Path, paths: &[PathBuf]) -> Result<Self> {
        let mut files = Self::default();
        for path in paths {
            let whole = root.join(path);
            let kind = whole.metadata().with_context(|| format!("{} cannot be read", path.display()))?;
            if kind.is_file() && Language::of(path).is_none() {
                bail!("{} is no kind of code that Skein knows\nnext: see `skein docs consumers`", path.display());
            }
            files.add(root, &whole, kind.is_dir());
        }
        files.read.sort_by(|one, other| one.name.cmp(&other.name));
        let mut seen = std::collections::HashSet::new();
        files.read.retain(|file| seen.insert(file.path.canonicalize().unwrap_or_else(|_| file.path.clone())));
        Ok(files)
    }

    fn add(&mut self, root: &Path, path: &Path, is_folder: bool) {
        let relative = path.strip_prefix(root).unwrap_or(path);
        let name = relative.strip_prefix(".").unwrap_or(relative).to_string_lossy().into_owned();
        let outcome = if is_folder { self.add_folder(root, path) } else { self.add_file(&name, path) };
        if let Err(error) = outcome {
            self.unread.push(Unread { file: name, line: 1, why: error.to_string(), lacks_value: false });
        }
    }

    fn add_folder(&mut self, root: &Path, folder: &Path) -> Result<()> {
        for entry in folder.read_dir()? {
            let entry = entry?;
            let (kind, path, name) = (entry.file_type()?, entry.path(), entry.file_name());
            let is_output = || name == "target" && BUILDS.iter().any(|build| folder.join(build).exists());
            let is_skipped =
                || SKIPPED.iter().any(|one| name == *one) || is_output() || path.join("pyvenv.cfg").exists();
            if kind.is_file() || (kind.is_dir() && !is_skipped()) {
                self.add(root, &path, kind.is_dir());
            }
        }
        Ok(())
    }

    /// Adds a file with an unknown ending, or none, if it can be a script.
    fn add_unknown(&mut self, name: &str, path: &Path) -> Result<()> {
        let ending = path.extension().unwrap_or_default();
        if NO_CODE.split(' ').any(|one| ending.eq_ignore_ascii_case(one)) || path.metadata()?.len() > MAX_FILE_BYTES {
            return Ok(());
        }
        let bytes = std::fs::read(path)?;
        if !bytes.contains(&0) {
            self.read.push(File { name: name.to_owned(), bytes, language: Language::Other, path: path.to_owned() });
        }
        Ok(())
    }

    fn add_file(&mut self, name: &str, path: &Path) -> Result<()> {
        let Some(language) = Language::of(path) else { return self.add_unknown(name, path) };
        if path.metadata()?.len() > MAX_FILE_BYTES {
            bail!("it has more than {MAX_FILE_BYTES} bytes");
        }
        let bytes = std::fs::read(path)?;
        if bytes.contains(&0) {
            bail!("it is binary or UTF-16; expected UTF-8 or another superset of ASCII");
        }
        self.read.push(File { name: name.to_owned(), bytes, language, path: path.to_owned() });
        Ok(())
    }
}
