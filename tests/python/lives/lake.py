"""The catalog as pyiceberg sees it: the independent reader, and the commits of other writers."""

import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from policy import Policy, Rows
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.exceptions import CommitFailedException, NoSuchTableError
from pyiceberg.expressions import AlwaysTrue
from pyiceberg.io.pyarrow import ArrowScan, _dataframe_to_data_files
from pyiceberg.transforms import IdentityTransform


def local_path(location: str) -> Path:
    return Path(location.removeprefix("file://"))


class FilesReplaced(Exception):
    """A file that a move has chosen has left the table since it was listed."""


@dataclass(frozen=True)
class LiveFile:
    entry: Any  # pyiceberg's DataFile
    rows: Rows  # of the table of rejects: their source values

    @property
    def path(self) -> Path:
        return local_path(self.entry.file_path)


class Lake:
    """Methods that take the name of a table use the target by default."""

    def __init__(self, folder: Path, policy: Policy) -> None:
        self.target = policy.target
        self.names = policy.names
        self.catalog = SqlCatalog("skein", uri=f"sqlite:///{folder}/catalog.db?timeout=60", warehouse=f"file://{folder}")
        self.folder = folder
        self.watched_tables = {policy.target, policy.rejects}
        self.published: set[Path] = set()  # every file that a snapshot of a watched table has listed
        self.deleted: set[Path] = set()  # by the life itself

    def load(self, name: str | None = None) -> Any:
        try:
            return self.catalog.load_table(name or self.target)
        except NoSuchTableError:
            return None

    def create(self, name: str, schema: Any, partition: str | None) -> None:
        self.catalog.create_namespace_if_not_exists(name.split(".")[0])
        self.catalog.create_table(name, schema)
        self.set_spec(name, (partition,) if partition else ())

    def rename(self, old: str, new: str) -> None:
        self.catalog.create_namespace_if_not_exists(new.split(".")[0])
        self.catalog.rename_table(old, new)
        self.watched_tables.add(new)

    def delete(self, path: Path) -> None:
        path.unlink()
        self.deleted.add(path)

    def lost_files(self) -> list[Path]:
        """The published files that Skein has deleted, also of earlier snapshots and of tables that are renamed or gone."""
        for table in filter(None, map(self.load, self.watched_tables)):
            for snapshot in table.snapshots():
                self.record_files(table, snapshot)
        # Adopted files are outside of the lake, where the source's writers delete them.
        return sorted(path for path in self.published - self.deleted if self.folder in path.parents and not path.exists())

    def has_only_skeins_files(self) -> bool:
        """Whether no other writer has left a data file in the lake."""
        names = [path.name for path in self.published if self.folder in path.parents and path.suffix == ".parquet"]
        return all(re.fullmatch(r"\d+-\d+\.\d+-\d+-\d+\.parquet", name) for name in names)

    def forget_history(self) -> None:
        """After a new mask, only the files of the remaining snapshots must stay."""
        self.published.clear()

    def record_files(self, table: Any, snapshot: Any) -> None:
        if local_path(snapshot.manifest_list) in self.published:
            return
        self.published.add(local_path(snapshot.manifest_list))
        for manifest in snapshot.manifests(table.io):
            if local_path(manifest.manifest_path) not in self.published:
                self.published.add(local_path(manifest.manifest_path))
                self.published.update(local_path(entry.data_file.file_path) for entry in manifest.fetch_manifest_entry(table.io))

    def set_spec(self, name: str, columns: tuple[str, ...]) -> None:
        table = self.load(name)
        before = [field.name for field in table.spec().fields]
        after = [self.names.stored(column) for column in columns]
        if before == after:
            return
        with table.update_spec() as update:
            for column in before:
                if column not in after:
                    update.remove_field(column)
            for column in after:
                if column not in before:
                    update.add_field(column, IdentityTransform(), column)

    def modelled(self, data: Any) -> Rows:
        return [self.names.modelled_row(row.get("source", row)) for row in data.to_pylist()]

    def rows(self, name: str | None = None, snapshot: int | None = None) -> Rows:
        table = self.load(name)
        return self.modelled(table.scan(snapshot_id=snapshot).to_arrow()) if table else []

    def snapshots(self) -> list[int]:
        table = self.load()
        return [entry.snapshot_id for entry in table.history()] if table else []

    def paths(self, name: str | None = None) -> set[Path]:
        """Those of a table's data files, which need not be readable."""
        return {local_path(task.file.file_path) for task in self.load(name).scan().plan_files()}

    def files(self, name: str | None = None) -> list[LiveFile]:
        """In an order that depends on their rows, and not on their random names."""
        table = self.load(name)
        if not table:
            return []
        scan = ArrowScan(table.metadata, table.io, table.schema(), AlwaysTrue())
        tasks = table.scan().plan_files()
        files = [LiveFile(task.file, self.modelled(scan.to_table([task]))) for task in tasks]
        return sorted(files, key=lambda file: sorted(row["seq"] for row in file.rows))

    def write(self, rows: Rows, name: str | None = None) -> list[Any]:
        """Writes data files without committing them."""
        table = self.load(name)
        data = self.names.arrow(rows, table.schema().as_arrow())
        entries = list(_dataframe_to_data_files(table_metadata=table.metadata, df=data, io=table.io))
        for entry in entries:
            entry.spec_id = table.metadata.default_spec_id  # pyiceberg needs it to remove the file again.
        return entries

    def commit(self, removed: list[Any], added: list[Any], name: str | None = None) -> None:
        """Swaps data files in one snapshot. Tries again if Skein commits first."""
        while True:
            table = self.load(name)
            if removed and (name or self.target) in self.watched_tables:
                live = {task.file.file_path for task in table.scan().plan_files()}
                if any(entry.file_path not in live for entry in removed):
                    raise FilesReplaced
            try:
                with table.transaction() as transaction:
                    update = transaction.update_snapshot()
                    with update.overwrite() if removed else update.fast_append() as snapshot:
                        for entry in removed:
                            snapshot.delete_data_file(entry)
                        for entry in added:
                            snapshot.append_data_file(entry)
                return
            except CommitFailedException:
                continue

    def annotate(self, text: str) -> None:
        """Sets a property and a column's comment, as the table's owners would."""
        while True:
            try:
                with self.load().transaction() as transaction:
                    transaction.set_properties({"owners.note": text})
                    transaction.update_schema().update_column(self.names.country, doc=text).commit()
                return
            except CommitFailedException:
                continue
