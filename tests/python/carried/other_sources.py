#!/usr/bin/env python3
"""A Delta table, an Iceberg table and two tables to merge, whose column chunks Skein carries over.

  other_sources.py write FOLDER   writes the folders `delta`, `iceberg` and `merged`; prints the rules
  other_sources.py check FOLDER   prints each fault of their copies, which are in `FOLDER/lake`
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog.sql import SqlCatalog
from tables import chunks, connect, iceberg_target

# Smaller row groups are carried only if each is alone in its new file, which those of a merge are not.
ROWS = 50_000
RULES = {"schema": {"rename": [{"from": "title", "to": "name"}], "mask": [{"column": "email", "with": "redact"}]}}


def rows(part: int) -> pa.Table:
    columns = "i AS id, if(i % 11 = 5, NULL, left(md5(i::VARCHAR), 8)) AS title, 'secret-' || hash(i) % 100 AS email"
    return connect().sql(f"SELECT {columns} FROM range({part * ROWS}, {(part + 1) * ROWS}) t(i)").to_arrow_table()


def write_file(folder: Path, table: pa.Table) -> Path:
    folder.mkdir(parents=True)
    pq.write_table(table, folder / "0.parquet", compression="zstd")
    return folder / "0.parquet"


def write_delta(folder: Path) -> None:
    """Its file has other names than its columns, so a chunk that was chosen by name would be the wrong one."""
    stored = {"id": "col-1", "title": "email", "email": "title"}
    file = write_file(folder, rows(0).rename_columns(list(stored.values())))
    fields = []
    for number, (name, physical) in enumerate(stored.items(), 1):
        mapping = {"delta.columnMapping.id": number, "delta.columnMapping.physicalName": physical}
        fields.append({"name": name, "type": "long" if name == "id" else "string", "nullable": True, "metadata": mapping})
    definition = {
        "id": "5b1c77aa-2024-4c1d-8000-000000000001",
        "format": {"provider": "parquet", "options": {}},
        "schemaString": json.dumps({"type": "struct", "fields": fields}),
        "partitionColumns": [],
        "configuration": {"delta.columnMapping.mode": "name", "delta.columnMapping.maxColumnId": "3"},
    }
    actions = [
        {"protocol": {"minReaderVersion": 2, "minWriterVersion": 5}},
        {"metaData": definition},
        {"add": {"path": file.name, "partitionValues": {}, "size": file.stat().st_size, "modificationTime": 1, "dataChange": True}},
    ]
    (folder / "_delta_log").mkdir()
    (folder / f"_delta_log/{0:020}.json").write_text("".join(json.dumps(action) + "\n" for action in actions))


def write_iceberg(folder: Path) -> None:
    """Two columns swap their names after the file is written."""
    folder.mkdir(parents=True)
    catalog = SqlCatalog("source", uri=f"sqlite:///{folder}/catalog.db", warehouse=f"file://{folder}")
    catalog.create_namespace("db")
    stored = rows(0).rename_columns(["id", "email", "title"])
    table = catalog.create_table("db.iceberg", stored.schema)
    table.append(stored)
    for old, new in [("email", "swapped"), ("title", "email"), ("swapped", "title")]:
        table.update_schema().rename_column(old, new).commit()


def write(folder: Path) -> None:
    write_delta(folder / "delta")
    write_iceberg(folder / "iceberg")
    write_file(folder / "merged/a", rows(0))
    write_file(folder / "merged/b", rows(1).select(["email", "title", "id"]))


def faults(folder: Path, name: str, parts: int) -> Iterator[str]:
    catalog = folder / "lake/catalog.db"
    table = iceberg_target.PyIcebergTables(catalog).load(iceberg_target.find(catalog, f"carried.{name}"))
    source = pa.concat_tables(map(rows, range(parts)))
    expected = {"id": source["id"].to_pylist(), "name": source["title"].to_pylist(), "email": ["***"] * len(source)}
    if table.scan().to_arrow().sort_by("id").to_pydict() != expected:
        yield "the rows differ"
    old_chunks = {chunk for file in (folder / name).rglob("*.parquet") for _, chunk in chunks(file)}
    for task in table.scan().plan_files():
        for column, chunk in chunks(Path(iceberg_target.local_path(task.file.file_path))):
            if (chunk in old_chunks) == (column == "email"):
                yield f"a chunk of {column} is {'carried' if chunk in old_chunks else 'encoded'}"


if __name__ == "__main__":
    command, place = sys.argv[1:]
    if command == "write":
        write(Path(place))
        print(json.dumps({"rules": RULES}))
    else:
        sources = {"delta": 1, "iceberg": 1, "merged": 2}
        print(json.dumps([f"{name}: {fault}" for name, parts in sources.items() for fault in faults(Path(place), name, parts)]))
