//! Finds the dbt projects that files belong to, and loads their manifests. Only dbt knows which tables a project builds and reads.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use itertools::Itertools;
use serde::Deserialize;
use serde_json::Value;
use skein_model::hash::Hash256;

use super::yaml::{Leaf, leaves};
use crate::names::base_name;

pub(crate) const PROJECT_FILE: &str = "dbt_project.yml";
/// The keys of the folders whose files each become a node, with their defaults.
const NODE_FOLDERS: [(&str, &str); 3] =
    [("model-paths", "models"), ("seed-paths", "seeds"), ("snapshot-paths", "snapshots")];
const OTHER_FOLDERS: [(&str, &str); 3] =
    [("macro-paths", "macros"), ("test-paths", "tests"), ("analysis-paths", "analyses")];

#[derive(Debug)]
pub(crate) struct Project {
    /// Its `dbt_project.yml`, as findings show it.
    pub(crate) file: String,
    /// The path of its manifest from its folder.
    pub(crate) manifest_path: String,
    /// The manifest, or what is wrong with it.
    pub(crate) manifest: Result<Manifest, String>,
    node_folders: Vec<String>,
    other_folders: Vec<String>,
    /// The folders that only dbt fills. The project's own folder is none of them.
    output_folders: Vec<String>,
    has_ignore_file: bool,
}

/// A file's place in a project.
#[derive(Debug, Clone)]
pub(crate) struct ProjectFile {
    pub(crate) project: Arc<Project>,
    /// Its path from the project's folder.
    pub(crate) path: String,
}

/// The content of a project's file.
pub(crate) struct ProjectText<'a> {
    pub(crate) path: &'a str,
    pub(crate) text: Cow<'a, str>,
    pub(crate) modified: Option<SystemTime>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) metadata: Metadata,
    pub(crate) nodes: BTreeMap<String, Node>,
    pub(crate) sources: BTreeMap<String, Node>,
    disabled: Option<BTreeMap<String, Vec<Node>>>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Metadata {
    pub(crate) adapter_type: Option<String>,
    pub(crate) project_name: Option<String>,
    generated_at: String,
}

/// A model, seed, snapshot, test, hook or source.
#[derive(Debug, Deserialize)]
pub(crate) struct Node {
    pub(crate) resource_type: String,
    pub(crate) package_name: String,
    pub(crate) original_file_path: String,
    pub(crate) name: String,
    pub(crate) source_name: Option<String>,
    pub(crate) database: Option<String>,
    pub(crate) schema: Option<String>,
    #[serde(alias = "identifier")]
    pub(crate) alias: Option<String>,
    #[serde(default)]
    pub(crate) config: Value,
    #[serde(default)]
    pub(crate) depends_on: Dependencies,
    checksum: Option<Checksum>,
}

#[derive(Debug, Default, Deserialize)]
pub(crate) struct Dependencies {
    #[serde(default)]
    pub(crate) nodes: Vec<String>,
}

#[derive(Debug, Deserialize)]
struct Checksum {
    name: String,
    checksum: String,
}

impl Node {
    pub(crate) fn path(&self) -> String {
        self.original_file_path.replace('\\', "/").trim_start_matches("./").to_owned()
    }

    /// Whether its file had this content. Versions of dbt differ in the whitespace that they leave out.
    fn had(&self, text: &str) -> bool {
        let Some(Checksum { checksum, .. }) = self.checksum.as_ref().filter(|one| one.name == "sha256") else {
            return true;
        };
        let squeezed = text.split_whitespace().join(" ");
        [text.trim(), text, &squeezed].iter().any(|form| Hash256::of(form.as_bytes()).to_string() == *checksum)
    }
}

impl Manifest {
    /// The nodes, also those that another target or variable may enable.
    pub(crate) fn all_nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values().chain(self.disabled.iter().flat_map(BTreeMap::values).flatten())
    }

    /// Whether a node is defined in the project itself, and not in a package.
    pub(crate) fn is_own(&self, node: &Node) -> bool {
        self.metadata.project_name.as_ref().is_none_or(|name| *name == node.package_name)
    }
}

impl Project {
    pub(super) fn load(file: String, settings: &[u8], read: impl Fn(&str) -> std::io::Result<Vec<u8>>) -> Self {
        let settings = leaves(&String::from_utf8_lossy(settings));
        let all: &[Leaf] = settings.as_deref().unwrap_or_default();
        let folders = |(key, default): (&str, &str)| {
            let given = all.iter().filter(|leaf| leaf.path[0] == key);
            let given: Vec<String> =
                given.map(|leaf| leaf.text.trim_start_matches("./").trim_end_matches('/').to_owned()).collect();
            if given.is_empty() { vec![default.to_owned()] } else { given }
        };
        let given = std::env::var("DBT_TARGET_PATH").ok().filter(|path| !path.is_empty());
        let target = given.unwrap_or_else(|| folders(("target-path", "target")).remove(0));
        let manifest_path = Path::new(&target).join("manifest.json").to_string_lossy().into_owned();
        let manifest = match (&settings, read(&manifest_path)) {
            (Err(why), _) => Err(format!("is not known, because {PROJECT_FILE} cannot be read: {why}")),
            (_, Err(error)) if error.kind() == std::io::ErrorKind::NotFound => Err("is missing".to_owned()),
            (_, Err(error)) => Err(format!("cannot be read: {error}")),
            (_, Ok(bytes)) => {
                serde_json::from_slice(&bytes).map_err(|error| format!("is not a manifest of dbt: {error}"))
            }
        };
        let outputs = folders(("packages-install-path", "dbt_packages")).into_iter().chain([target]);
        Self {
            file,
            manifest_path,
            manifest,
            node_folders: NODE_FOLDERS.into_iter().flat_map(folders).collect(),
            other_folders: OTHER_FOLDERS.into_iter().flat_map(folders).collect(),
            output_folders: outputs.filter(|folder| !folder.is_empty()).collect(),
            has_ignore_file: read(".dbtignore").is_ok(),
        }
    }

    pub(super) fn is_output(&self, path: &str) -> bool {
        base_name(path).starts_with("dbt.log")
            || self.output_folders.iter().any(|output| Path::new(path).starts_with(output))
    }

    /// Whether dbt reads the file at this path.
    pub(super) fn has(&self, path: &str) -> bool {
        let is_resource = is_in(path, &self.node_folders) || is_in(path, &self.other_folders);
        path == PROJECT_FILE || is_resource && pattern!(r"\.(?:sql|py|ya?ml|csv)$").is_match(path)
    }

    /// The manifest, unless it is missing or does not describe these files of the project.
    pub(crate) fn current_manifest<'a>(
        &self,
        files: impl Iterator<Item = ProjectText<'a>>,
    ) -> Result<&Manifest, String> {
        let manifest = self.manifest.as_ref().map_err(String::clone)?;
        let generated_at =
            humantime::parse_rfc3339(&manifest.metadata.generated_at).map_err(|_| "does not say when it was made")?;
        let nodes: HashMap<String, &Node> =
            manifest.all_nodes().filter(|node| manifest.is_own(node)).map(|node| (node.path(), node)).collect();
        for ProjectText { path, text, modified } in files {
            let ending = path.rsplit('.').next().unwrap_or_default();
            // YAML files and macros have no checksums in the manifest.
            let is_newer = ending != "csv" && modified.is_some_and(|modified| modified > generated_at);
            let differs = match nodes.get(path) {
                Some(node) => matches!(ending, "sql" | "py") && !node.had(&text),
                None => {
                    ending == "sql"
                        && is_in(path, &self.node_folders)
                        && !self.has_ignore_file
                        && !text.trim().is_empty()
                }
            };
            if is_newer || differs {
                return Err(format!("is older than {path}"));
            }
        }
        Ok(manifest)
    }
}

fn is_in(path: &str, folders: &[String]) -> bool {
    folders.iter().any(|folder| folder == "." || Path::new(path).starts_with(folder))
}
