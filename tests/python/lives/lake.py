"""The catalog as pyiceberg sees it: the independent reader, and the commits of other writers."""

from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pyarrow as pa
from policy import TARGET, Rows
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.exceptions import CommitFailedException, NoSuchTableError
from pyiceberg.expressions import AlwaysTrue
from pyiceberg.io.pyarrow import ArrowScan, _dataframe_to_data_files


def arrow_schema(columns: Iterable[str], is_amount_cast: bool = False) -> Any:
    integers = {"id", "seq", "plays", *(["amount"] if is_amount_cast else [])}
    return pa.schema([(name, pa.int64() if name in integers else pa.string()) for name in columns])


@dataclass(frozen=True)
class LiveFile:
    entry: Any  # pyiceberg's DataFile
    rows: Rows  # of the table of rejects: their source values

    @property
    def path(self) -> Path:
        return Path(self.entry.file_path.removeprefix("file://"))


class Lake:
    def __init__(self, folder: Path) -> None:
        self.catalog = SqlCatalog("skein", uri=f"sqlite:///{folder}/catalog.db?timeout=60", warehouse=f"file://{folder}")

    def load(self, name: str = TARGET) -> Any:
        try:
            return self.catalog.load_table(name)
        except NoSuchTableError:
            return None

    def create(self, name: str, schema: Any, partition: str | None) -> None:
        self.catalog.create_namespace_if_not_exists(name.split(".")[0])
        table = self.catalog.create_table(name, schema)
        if partition:
            table.update_spec().add_identity(partition).commit()

    def rows(self, name: str = TARGET, snapshot: int | None = None) -> Rows:
        table = self.load(name)
        rows = table.scan(snapshot_id=snapshot).to_arrow().to_pylist() if table else []
        return [row.get("source", row) for row in rows]

    def snapshots(self) -> list[int]:
        table = self.load()
        return [entry.snapshot_id for entry in table.history()] if table else []

    def files(self, name: str = TARGET) -> list[LiveFile]:
        """In an order that depends on their rows, and not on their random names."""
        table = self.load(name)
        if not table:
            return []
        scan = ArrowScan(table.metadata, table.io, table.schema(), AlwaysTrue())
        tasks = table.scan().plan_files()
        files = [LiveFile(task.file, [row.get("source", row) for row in scan.to_table([task]).to_pylist()]) for task in tasks]
        return sorted(files, key=lambda file: sorted(row["seq"] for row in file.rows))

    def write(self, rows: Rows, name: str = TARGET) -> list[Any]:
        """Writes data files without committing them."""
        table = self.load(name)
        data = pa.Table.from_pylist(rows, table.schema().as_arrow())
        entries = list(_dataframe_to_data_files(table_metadata=table.metadata, df=data, io=table.io))
        for entry in entries:
            entry.spec_id = table.metadata.default_spec_id  # pyiceberg needs it to remove the file again.
        return entries

    def commit(self, removed: list[Any], added: list[Any], name: str = TARGET) -> None:
        """Swaps data files in one snapshot. Tries again if Skein commits first."""
        while True:
            try:
                with self.load(name).transaction() as transaction:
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
                    transaction.update_schema().update_column("country", doc=text).commit()
                return
            except CommitFailedException:
                continue
