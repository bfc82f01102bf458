//! Reads the files below some paths, and writes edited ones back.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use anyhow::{Context, Result, bail};
use itertools::Itertools;
use serde::Serialize;

use super::dbt::{PROJECT_FILE, Project, ProjectFile};
use super::stated::{NAMES, Stated};

/// Larger code is listed as not understood.
const MAX_FILE_BYTES: u64 = 4 << 20;
/// The same for notebooks, which have outputs, and for files that are only searched.
const MAX_SEARCHED_BYTES: u64 = 64 << 20;
/// How much of a file shows whether it is text.
const HEAD_BYTES: u64 = 8192;
/// Folders of tools and their output. `target` is Maven's, sbt's and dbt's, if such a project is beside it.
const SKIPPED: [&str; 11] = [
    ".skein",
    "skein-state",
    ".git",
    ".idea",
    ".ipynb_checkpoints",
    ".hg",
    ".svn",
    "node_modules",
    "__pycache__",
    "dbt_packages",
    ".tox",
];
const BUILDS: [&str; 3] = ["pom.xml", "build.sbt", "dbt_project.yml"];
/// Endings of prose and of tools' output, which use no table.
const NO_CODE: &str = "md rst adoc html css svg map lock log out sarif diff patch orig";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Language {
    Sql,
    Python,
    /// Scala, and Java, whose strings and calls are read alike.
    Scala,
    Shell,
    Notebook,
    /// Configuration, which sets variables.
    Settings,
    /// A programming language without a lexer here. Its identifiers name no tables.
    OtherProgram,
    /// Rows, which may be a list of tables for a job.
    Data,
    Prose,
    /// Any other text. It may be a script.
    Other,
}

impl Language {
    fn of(path: &Path) -> Self {
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
        let name = [".j2", ".jinja", ".tpl", ".tmpl", ".template"]
            .iter()
            .find_map(|end| name.strip_suffix(end))
            .unwrap_or(&name);
        match name.rsplit('.').next().unwrap_or(name) {
            _ if NAMES.contains(&name) => Self::Prose,
            "gitignore" | "dockerignore" => Self::Prose,
            // A node's configuration and Iceberg's metadata name the old folders, and are no jobs.
            _ if name == "skein-node.yaml" || name.ends_with(".metadata.json") => Self::Prose,
            "sql" | "hql" | "q" | "ddl" | "hive" | "hiveql" | "sparksql" => Self::Sql,
            "py" => Self::Python,
            "scala" | "sc" | "java" => Self::Scala,
            "sh" | "bash" | "ksh" | "zsh" => Self::Shell,
            "ipynb" | "zpln" => Self::Notebook,
            "properties" | "yaml" | "yml" | "json" | "toml" | "ini" | "cfg" | "conf" | "env" | "xml" | "makefile" => {
                Self::Settings
            }
            "r" | "kt" | "groovy" | "pig" | "js" | "jsx" | "ts" | "tsx" | "vue" | "go" | "rb" | "php" | "rs" | "cs" => {
                Self::OtherProgram
            }
            "csv" | "tsv" | "psv" | "dat" | "jsonl" | "ndjson" => Self::Data,
            ending if NO_CODE.split(' ').any(|one| one == ending) => Self::Prose,
            _ => Self::Other,
        }
    }

    /// How a comment line begins.
    pub(crate) fn comment_mark(self) -> &'static str {
        match self {
            Self::Sql => "--",
            Self::Scala => "//",
            _ => "#",
        }
    }

    /// Whether Skein reads it as a program with SQL in its strings.
    pub(crate) fn is_program(self) -> bool {
        matches!(self, Self::Python | Self::Scala | Self::Notebook)
    }

    pub(crate) fn may_be_code(self) -> bool {
        !matches!(self, Self::Data | Self::Prose)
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
    /// The nearest `.skein-engines`, and the path from its folder.
    pub(crate) stated: Arc<Stated>,
    pub(crate) stated_path: String,
    pub(crate) dbt: Option<ProjectFile>,
    /// Whether a model or a coding agent has edited it, whatever its comments say.
    pub(crate) by_model: bool,
    /// When its content last changed; none for a file in memory that was never edited.
    pub(crate) modified: Option<SystemTime>,
}

impl File {
    /// A file in memory.
    #[must_use]
    pub fn new(name: &str, bytes: impl Into<Vec<u8>>) -> Self {
        let path = PathBuf::from(name);
        Self {
            name: name.to_owned(),
            bytes: bytes.into(),
            language: Language::of(&path),
            path,
            stated: Arc::new(Stated::empty(NAMES[0])),
            stated_path: name.to_owned(),
            dbt: None,
            by_model: false,
            modified: None,
        }
    }

    /// Changes its content in memory.
    pub(crate) fn replace(&mut self, bytes: Vec<u8>) {
        if bytes != self.bytes {
            self.bytes = bytes;
            self.modified = Some(SystemTime::now());
        }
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

/// A file, or a part of one, that is not understood. It may use any table.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Unread {
    /// Its path.
    pub file: String,
    /// The line, from 1.
    pub line: u32,
    /// The reason.
    pub why: String,
    /// Whether it was parsed, and only the value of a variable is missing.
    pub lacks_value: bool,
    /// The comment with which a person settles it after checking it.
    pub mark: Option<String>,
}

/// The code below some paths.
#[derive(Debug, Clone, Default)]
pub struct Files {
    /// The files that were read, by name.
    pub read: Vec<File>,
    /// Those that could not be.
    pub unread: Vec<Unread>,
    /// The folder that names are relative to, and the paths from it that were read.
    pub(crate) root: PathBuf,
    pub(crate) paths: Vec<PathBuf>,
}

impl Files {
    /// Reads `paths`, which are relative to `root`. Links below them are not followed.
    ///
    /// # Errors
    /// When one of the paths does not exist or is a file of no known kind, or a `.skein-engines` has a mistake.
    pub fn read(root: &Path, paths: &[PathBuf]) -> Result<Self> {
        Self::read_with(root, paths, |path| std::fs::read(path))
    }

    /// Reads an untrusted checkout. A dbt project in it may name any folder for its manifest, and gets none from outside.
    pub(crate) fn of_checkout(folder: &Path) -> Result<Self> {
        let top = real(folder)?;
        Self::read_with(folder, &[".".into()], |path| match path.canonicalize() {
            Ok(path) if path.starts_with(&top) => std::fs::read(path),
            _ => Err(std::io::ErrorKind::NotFound.into()),
        })
    }

    /// The same files, with answers from the inbox as further lines of `.skein-engines`.
    #[must_use]
    pub fn with_answers(mut self, answers: &[String]) -> Self {
        let mut by_name = HashMap::new();
        for file in &mut self.read {
            let answered = by_name.entry(file.stated.name.clone());
            file.stated = Arc::clone(answered.or_insert_with(|| Arc::new(file.stated.with_answers(answers))));
        }
        self
    }

    /// `read_dbt` reads the settings and the manifests of dbt's projects.
    fn read_with(root: &Path, paths: &[PathBuf], read_dbt: impl Fn(&Path) -> std::io::Result<Vec<u8>>) -> Result<Self> {
        let mut files = Self { root: root.to_owned(), paths: paths.to_vec(), ..Self::default() };
        for path in paths {
            let whole = root.join(path);
            let kind = whole.metadata().with_context(|| format!("{} cannot be read", path.display()))?;
            if kind.is_file() && Language::of(path) == Language::Prose {
                bail!("{} is no kind of code that Skein knows\nnext: see `skein docs consumers`", path.display());
            }
            let first = files.read.len();
            files.add(root, &whole, kind.is_dir());
            attach_stated(root, &whole, &mut files.read[first..], real)?;
        }
        files.read.sort_by(|one, other| one.name.cmp(&other.name));
        let locate = |file: &File| file.path.canonicalize().unwrap_or_else(|_| file.path.clone());
        files.read = files.read.into_iter().unique_by(locate).collect();
        let root = root.join(".").canonicalize().context("the working folder cannot be read")?;
        attach_projects(&mut files.read, locate, |path| relative(&root, path), read_dbt);
        Ok(files)
    }

    /// Files in memory, with the `.skein-engines` and dbt's manifests among them.
    ///
    /// # Errors
    /// When that has a mistake.
    pub fn of(mut read: Vec<File>) -> Result<Self> {
        if let Some(file) = read.iter().find(|file| file.name == NAMES[0]) {
            let stated = Arc::new(Stated::parse(&file.name, &file.bytes)?);
            read.iter_mut().for_each(|file| file.stated = Arc::clone(&stated));
        }
        let contents: HashMap<PathBuf, Vec<u8>> =
            read.iter().map(|file| (file.path.clone(), file.bytes.clone())).collect();
        attach_projects(
            &mut read,
            |file| file.path.clone(),
            |path| path.to_string_lossy().into_owned(),
            |path| contents.get(path).cloned().ok_or_else(|| std::io::ErrorKind::NotFound.into()),
        );
        Ok(Self { read, ..Self::default() })
    }

    /// The likely mistakes in the names and the lines of `.skein-engines`.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let mut by_stated = BTreeMap::new();
        for file in self.read.iter().filter(|file| file.language != Language::Prose) {
            if pattern!(r"(?i)(?:^|/)\.?skein[-_.]?engines?(?:\.\w+)?$").is_match(&file.name) {
                warnings.push(format!("{} has no effect: name it {}", file.name, NAMES[0]));
            }
            let (_, files) = by_stated.entry(&file.stated.name).or_insert_with(|| (&file.stated, Vec::new()));
            files.push((file.stated_path.as_str(), file.text()));
        }
        warnings.extend(by_stated.values().flat_map(|(stated, files)| stated.unused(files)));
        warnings
    }

    fn add(&mut self, root: &Path, path: &Path, is_folder: bool) {
        let name = shown_name(root, path);
        let outcome = if is_folder { self.add_folder(root, path) } else { self.add_file(&name, path) };
        if let Err(error) = outcome {
            self.unread.push(Unread::of_file(name, error.to_string()));
        }
    }

    fn add_folder(&mut self, root: &Path, folder: &Path) -> Result<()> {
        for entry in folder.read_dir()? {
            let entry = entry?;
            let kind = entry.file_type()?;
            let path = entry.path();
            if kind.is_file() || (kind.is_dir() && !is_skipped(&path)) {
                self.add(root, &path, kind.is_dir());
            }
        }
        Ok(())
    }

    /// Adds a file that no longer exists at the path `below` the folder `scanned`, unless a scan would have skipped it.
    pub(crate) fn add_deleted(
        &mut self,
        scanned: &Path,
        below: &Path,
        bytes: impl FnOnce() -> Result<Vec<u8>>,
    ) -> Result<()> {
        let mut folders = below.ancestors().skip(1).filter(|folder| folder.file_name().is_some());
        if Language::of(below) == Language::Prose || folders.any(|folder| is_skipped(&scanned.join(folder))) {
            return Ok(());
        }
        let path = scanned.join(below);
        let name = shown_name(&self.root, &path);
        let real = scanned.canonicalize()?.join(below);
        let may_build_table =
            real.extension().is_some_and(|ending| ["sql", "py", "csv"].iter().any(|one| ending == *one));
        if may_build_table && real.ancestors().any(|folder| folder.join("dbt_project.yml").exists()) {
            let why = "it was deleted or renamed in a dbt project, so the table that it built was not compared";
            self.unread.push(Unread::of_file(name, why.to_owned()));
            return Ok(());
        }
        let bytes = bytes()?;
        let first = self.read.len();
        if let Err(error) = self.add_content(&name, &path, bytes.len() as u64, None, || Ok(&bytes[..])) {
            self.unread.push(Unread::of_file(name, error.to_string()));
        }
        attach_stated(&self.root, scanned, &mut self.read[first..], |_| Ok(real.clone()))
    }

    fn add_file(&mut self, name: &str, path: &Path) -> Result<()> {
        let metadata = path.metadata()?;
        self.add_content(name, path, metadata.len(), metadata.modified().ok(), || std::fs::File::open(path))
    }

    fn add_content<R: Read>(
        &mut self,
        name: &str,
        path: &Path,
        size: u64,
        modified: Option<SystemTime>,
        open: impl FnOnce() -> std::io::Result<R>,
    ) -> Result<()> {
        let mut language = Language::of(path);
        if language == Language::Prose || language == Language::Data && size > MAX_FILE_BYTES {
            return Ok(());
        }
        let mut file = open()?;
        let mut bytes = Vec::new();
        (&mut file).take(HEAD_BYTES).read_to_end(&mut bytes)?;
        let is_utf16 = bytes.starts_with(b"\xff\xfe") || bytes.starts_with(b"\xfe\xff");
        match language {
            _ if !bytes.contains(&0) => {}
            Language::Data => return Ok(()),
            Language::Other if !is_utf16 => return Ok(()),
            _ => bail!("it is binary or UTF-16; expected UTF-8 or another superset of ASCII"),
        }
        let is_parsed = matches!(language, Language::Sql | Language::Python | Language::Scala | Language::Shell);
        let limit = if is_parsed { MAX_FILE_BYTES } else { MAX_SEARCHED_BYTES };
        if size > limit {
            bail!("it has more than {limit} bytes");
        }
        if language == Language::Settings && size > MAX_FILE_BYTES {
            language = Language::Other;
        }
        file.read_to_end(&mut bytes)?;
        self.read.push(File { language, path: path.to_owned(), modified, ..File::new(name, bytes) });
        Ok(())
    }
}

fn shown_name(root: &Path, path: &Path) -> String {
    relative(Path::new("."), path.strip_prefix(root).unwrap_or(path))
}

/// The path from `folder`, or the whole path if it is not below that folder.
fn relative(folder: &Path, path: &Path) -> String {
    path.strip_prefix(folder).unwrap_or(path).to_string_lossy().into_owned()
}

fn is_skipped(folder: &Path) -> bool {
    let name = folder.file_name().unwrap_or_default();
    let is_output = name == "target" && BUILDS.iter().any(|build| folder.with_file_name(build).exists());
    is_output || SKIPPED.iter().any(|one| name == *one) || folder.join("pyvenv.cfg").exists()
}

fn real(path: &Path) -> Result<PathBuf> {
    path.canonicalize().with_context(|| format!("{} cannot be read", path.display()))
}

/// Gives each file below `scanned` the nearest `.skein-engines` of its git repository, or the place where one belongs.
fn attach_stated(
    root: &Path,
    scanned: &Path,
    files: &mut [File],
    locate: impl Fn(&Path) -> Result<PathBuf>,
) -> Result<()> {
    let root = real(&root.join("."))?;
    let scanned = real(scanned)?;
    let outermost = scanned.ancestors().find(|folder| folder.is_dir()).unwrap_or(&root);
    let file_in =
        |folder: &Path| NAMES.iter().map(|name| folder.join(name)).find(|path| path.symlink_metadata().is_ok());
    let shown = |path: &Path| relative(&root, path);
    let mut by_home: HashMap<PathBuf, Arc<Stated>> = HashMap::new();
    for file in files {
        let path = locate(&file.path)?;
        let is_home = |folder: &&Path| file_in(folder).is_some() || folder.join(".git").exists();
        let home = path.ancestors().skip(1).find(is_home).unwrap_or(outermost);
        if !by_home.contains_key(home) {
            let mut stated = match file_in(home) {
                Some(found) => Stated::read(&shown(&found), &found)?,
                None => Stated::empty(&shown(&home.join(NAMES[0]))),
            };
            if let Some(top) = home.ancestors().find(|folder| folder.join(".git").exists()).filter(|top| *top != home) {
                stated.folder = relative(top, home) + "/";
            }
            by_home.insert(home.to_owned(), Arc::new(stated));
        }
        file.stated = Arc::clone(&by_home[home]);
        file.stated_path = relative(home, &path).replace('\\', "/");
    }
    Ok(())
}

/// Gives each file its project, and removes dbt's own output. `locate` gives the path by which `read` finds a file.
fn attach_projects(
    files: &mut Vec<File>,
    locate: impl Fn(&File) -> PathBuf,
    shown: impl Fn(&Path) -> String,
    read: impl Fn(&Path) -> std::io::Result<Vec<u8>>,
) {
    let mut by_folder: HashMap<PathBuf, Option<Arc<Project>>> = HashMap::new();
    let mut project_in = |folder: &Path| {
        let load = || {
            let path = folder.join(PROJECT_FILE);
            Some(Arc::new(Project::load(shown(&path), &read(&path).ok()?, |name| read(&folder.join(name)))))
        };
        by_folder.entry(folder.to_owned()).or_insert_with(load).clone()
    };
    files.retain_mut(|file| {
        let whole = locate(file);
        let nearest = whole.ancestors().skip(1).find_map(|folder| Some((folder, project_in(folder)?)));
        let Some((folder, project)) = nearest else { return true };
        let path = relative(folder, &whole).replace('\\', "/");
        if project.is_output(&path) {
            return false;
        }
        if project.has(&path) {
            file.dbt = Some(ProjectFile { project, path });
        }
        true
    });
}
