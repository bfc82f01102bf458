//! The files of a demonstration: its folder, the nodes' configurations, the policy.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use crate::files::{create_folder, write};

/// Marks a folder as one of ours, so that nothing else is ever written into.
const MARKER: &str = ".skein-demo";

const POLICY: &str = "\
apiVersion: skein/v1
kind: MigrationPolicy
metadata: { name: playlists-to-iceberg, owner: team-playlists, labels: { wave: demo } }
spec:
  source: { connection: legacy, include: [\"playlists.*\"] }
  target: { connection: lake }
  schema: { add: [{ name: description, type: string, default: \"\" }] }
  clean: [{ dropDuplicates: exact }]
  validate:
    final: [count, checksum, nulls, spark64]
    checks: [{ name: every playlist has an id, sql: count_if(playlist_id is null) = 0 }]
  approval: { required: true, by: owner }
  cutover: { quiet: 1s, probation: 1s, require: [consumersScanned] }
";

/// Where everything of a demonstration lies.
#[derive(Debug)]
pub(super) struct Layout {
    root: PathBuf,
}

impl Layout {
    /// Makes the folder, or takes one that an earlier demonstration made.
    pub(super) fn prepare(folder: &Path) -> Result<Self> {
        let root = std::path::absolute(folder).with_context(|| format!("{} has no absolute form", folder.display()))?;
        let marker = root.join(MARKER);
        let occupied = root.read_dir().is_ok_and(|mut entries| entries.next().is_some());
        if occupied && !marker.exists() {
            bail!(
                "{} is not empty and was not made by a demonstration\nnext: name another folder with --dir",
                root.display()
            );
        }
        create_folder(&root)?;
        write(&marker, "This folder belongs to `skein demo`; it may be deleted.\n")?;
        let layout = Self { root };
        // In a clone of any repository, nothing of a demonstration is a change of it.
        write(&layout.root.join(".gitignore"), "*\n")?;
        Ok(layout)
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    pub(super) fn warehouse(&self) -> PathBuf {
        self.root.join("legacy")
    }

    /// A second warehouse, of text files.
    pub(super) fn exports(&self) -> PathBuf {
        self.root.join("exports")
    }

    /// Where the files of a node lie; nodes count from 1.
    pub(super) fn node(&self, number: u32) -> PathBuf {
        self.root.join("nodes").join(number.to_string())
    }

    /// A node's data folder.
    pub(super) fn data(&self, number: u32) -> PathBuf {
        self.node(number).join("data")
    }

    /// A node's configuration.
    pub(super) fn config(&self, number: u32) -> PathBuf {
        self.node(number).join("skein-node.yaml")
    }

    pub(super) fn log(&self, number: u32) -> PathBuf {
        self.node(number).join("node.log")
    }

    /// Writes the policy; its text.
    pub(super) fn write_policy(&self, is_live: bool) -> Result<String> {
        let mut policy = POLICY.to_owned();
        if is_live {
            // The live job drops a quarter of its small table on purpose, and nobody is there to approve that.
            policy = policy.replace("by: owner", "by: owner, maxRemovedPercent: 50");
            policy += "  follow: { every: 1s, settle: 1s }\n";
        }
        write(&self.root.join("policy.yaml"), &policy)?;
        Ok(policy)
    }

    /// Writes a node's configuration.
    pub(super) fn write_config(
        &self,
        number: u32,
        listen: &str,
        fleet_listen: &str,
        slots: usize,
        scaling: &str,
    ) -> Result<()> {
        let quoted = |path: PathBuf| serde_json::to_string(&path.display().to_string());
        let text = format!(
            "# Node {number} of the demonstration. Paths are absolute; connections are what policies name, and all nodes of a
# fleet have the same.
node:
  name: demo-{number}
  listen: {listen}
  tls: off              # for a browser on this machine, which would warn of a certificate that it does not know
  dataDir: {data}
  slots: {slots}
fleet:
  listen: {fleet_listen}
  zone: zone-{number}
  stableSeconds: 1      # usual is 10: so that the nodes of a demonstration vote at once
{scaling}connections:
  legacy:
    kind: hive-files
    warehouse: {warehouse}
    description: {description}
  exports:
    kind: hive-files
    warehouse: {exports}
    description: {exports_description}
  lake:
    kind: iceberg
    catalogFile: {catalog}
    catalogName: skein
    warehouse: {lake}
",
            data = quoted(self.data(number))?,
            warehouse = quoted(self.warehouse().join("warehouse"))?,
            description = quoted(self.warehouse().join("metastore.json"))?,
            exports = quoted(self.exports())?,
            exports_description = quoted(self.exports().join("metastore.json"))?,
            catalog = quoted(self.root.join("lake").join("catalog.db"))?,
            lake = quoted(self.root.join("lake"))?,
        );
        let folder = self.node(number);
        create_folder(&folder)?;
        write(&self.config(number), &text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_policy_of_the_demonstration_is_in_order() {
        assert_eq!(
            skein_policy::parse(POLICY).map(|policy| policy.metadata.name.0),
            Ok("playlists-to-iceberg".to_owned())
        );
    }
}
