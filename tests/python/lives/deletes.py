"""Commits delete files to an Iceberg table. pyiceberg has no writer for them."""

from typing import Any
from uuid import uuid4

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat, ManifestContent, ManifestWriterV2
from pyiceberg.table.snapshots import Operation, Summary


class DeleteManifestWriter(ManifestWriterV2):
    def content(self) -> ManifestContent:
        return ManifestContent.DELETES

    @property
    def _meta(self) -> dict[str, str]:
        return {**super()._meta, "content": "deletes"}


def stored_seqs(entry: Any) -> list[int]:
    seqs: list[int] = pq.ParquetFile(entry.file_path.removeprefix("file://")).read()["seq"].to_pylist()
    return seqs


def delete_by_position(table: Any, entry: Any, seq: int) -> None:
    """Deletes the rows with this `seq` from one data file."""
    rows = [{"file_path": entry.file_path, "pos": position} for position, value in enumerate(stored_seqs(entry)) if value == seq]
    schema = pa.schema([field("file_path", pa.string(), 2147483546), field("pos", pa.int64(), 2147483545)])
    commit(table, pa.Table.from_pylist(rows, schema), entry.spec_id, content=DataFileContent.POSITION_DELETES, partition=entry.partition)


def delete_by_equality(table: Any, entry: Any, seq: int) -> None:
    """Deletes the rows with this `seq` from the partition of a data file."""
    field_id = table.schema().find_field("seq").field_id
    rows = pa.table({"seq": [seq]}, pa.schema([field("seq", pa.int64(), field_id)]))
    commit(table, rows, entry.spec_id, content=DataFileContent.EQUALITY_DELETES, partition=entry.partition, equality_ids=[field_id])


def field(name: str, kind: Any, field_id: int) -> Any:
    return pa.field(name, kind, metadata={"PARQUET:field_id": str(field_id)})


def commit(table: Any, rows: Any, spec_id: int | None = None, **facts: Any) -> None:
    spec = table.spec() if spec_id is None else table.specs()[spec_id]
    path = f"{table.location()}/data/{uuid4()}-deletes.parquet"
    with table.io.new_output(path).create() as output:
        pq.write_table(rows, output)
    size = len(table.io.new_input(path))
    file = DataFile.from_args(file_path=path, file_format=FileFormat.PARQUET, record_count=len(rows), file_size_in_bytes=size, **facts)
    file.spec_id = spec.spec_id
    with table.transaction() as transaction, transaction.update_snapshot().fast_append() as snapshot:
        # pyiceberg sums up added files under the default spec, and fails on a file of another one.
        snapshot._summary = lambda _: Summary(Operation.DELETE)
        manifest = snapshot.new_manifest_output()
        snapshot.new_manifest_writer = lambda **_: DeleteManifestWriter(spec, table.schema(), manifest, snapshot.snapshot_id, "null")
        snapshot.append_data_file(file)
