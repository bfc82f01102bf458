#!/usr/bin/env python3
"""The lake as an outsider finds it: which tables are visible, what they refer to, and how others change them.

  lake.py --catalog CATALOG list                          every visible table: metadata, rows, spec, files
  lake.py --catalog CATALOG rows                          the rows of every visible table
  lake.py --catalog CATALOG count NAMESPACE.TABLE FILTER  rows that pyiceberg finds with a row filter
  lake.py --catalog CATALOG append NAMESPACE.TABLE        appends the table's first row once more, as somebody else
  lake.py --catalog CATALOG delete NAMESPACE.TABLE FILTER deletes rows, as somebody else
  lake.py --catalog CATALOG compact NAMESPACE.TABLE       rewrites all rows into new files, as somebody else
  lake.py --catalog CATALOG create NAMESPACE.TABLE DIR    makes a table of somebody else, with one row, under DIR
  lake.py --catalog CATALOG remove NAMESPACE.TABLE        takes the name out of the catalog
  lake.py --catalog CATALOG eval NAMESPACE.TABLE EXPR...  evaluates expressions over `table`, and prints the last
  lake.py --catalog CATALOG gzip NAMESPACE.TABLE          compresses the metadata file in place, and prints its path

Prints JSON. `files` are all local paths that the current metadata refers to, itself included.
"""

from __future__ import annotations

import argparse
import gzip
import json
import sys
from pathlib import Path

import iceberg_target
import pyarrow as pa
from iceberg_target import local_path
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.exceptions import NoSuchTableError


def referred(table) -> list[str]:
    """Every file that the table's metadata refers to."""
    files = {local_path(table.metadata_location)}
    for snapshot in table.metadata.snapshots:
        files.add(local_path(snapshot.manifest_list))
        for manifest in snapshot.manifests(table.io):
            files.add(local_path(manifest.manifest_path))
            for entry in manifest.fetch_manifest_entry(table.io, discard_deleted=True):
                files.add(local_path(entry.data_file.file_path))
    return sorted(files)


def bounds(table) -> list[str]:
    """The bounds in the current snapshot's manifests, also those of deleted entries."""
    manifests = table.current_snapshot().manifests(table.io)
    files = [entry.data_file for one in manifests for entry in one.fetch_manifest_entry(table.io, discard_deleted=False)]
    return [repr(bound) for file in files for side in (file.lower_bounds, file.upper_bounds) for bound in (side or {}).values()]


def described(catalog_file: Path, tables: iceberg_target.PyIcebergTables) -> dict:
    """Every visible table by name."""
    out = {}
    entries = iceberg_target.entries(catalog_file) if catalog_file.is_file() else []
    for entry in entries:
        try:
            table = tables.load(entry)
        except NoSuchTableError:
            # The name became free since the catalog was listed, as a tombstone's does.
            continue
        snapshots = table.metadata.snapshots
        out[f"{entry.namespace}.{entry.table}"] = {
            "metadata": local_path(entry.metadata_location),
            "uuid": str(table.metadata.table_uuid),
            "rows": table.scan().to_arrow().num_rows if snapshots else 0,
            "snapshots": len(snapshots),
            "summary": dict(snapshots[-1].summary.additional_properties) if snapshots else {},
            "properties": dict(table.properties),
            "columns": {field.name: str(field.field_type) for field in table.schema().fields},
            "partitioning": {field.name: str(field.transform) for field in table.spec().fields},
            "format_version": table.metadata.format_version,
            "sort": [
                f"{table.schema().find_column_name(field.source_id)} {field.direction} {field.null_order}"
                for field in table.sort_order().fields
            ],
            "refs": sorted(table.metadata.refs),
            "files": referred(table),
            "data_files": [local_path(task.file.file_path) for task in table.scan().plan_files()],
        }
    return out


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--catalog", type=Path, required=True)
    verbs = ["list", "rows", "count", "bounds", "append", "delete", "compact", "create", "remove", "eval", "gzip"]
    parser.add_argument("verb", choices=verbs)
    parser.add_argument("rest", nargs="*")
    args = parser.parse_args()
    tables = iceberg_target.PyIcebergTables(args.catalog)
    answer: object = None
    if args.verb == "list":
        answer = described(args.catalog, tables)
    elif args.verb == "rows":
        answer = {
            f"{entry.namespace}.{entry.table}": [
                list(row.values()) for row in tables.load(entry).scan().to_arrow().to_pylist()
            ]
            for entry in iceberg_target.entries(args.catalog)
        }
    elif args.verb == "count":
        entry = iceberg_target.find(args.catalog, args.rest[0])
        answer = tables.load(entry).scan(row_filter=args.rest[1]).to_arrow().num_rows
    elif args.verb == "bounds":
        answer = bounds(tables.load(iceberg_target.find(args.catalog, args.rest[0])))
    elif args.verb == "append":
        table = tables.load(iceberg_target.find(args.catalog, args.rest[0]))
        table.append(table.scan(limit=1).to_arrow())
    elif args.verb == "delete":
        tables.load(iceberg_target.find(args.catalog, args.rest[0])).delete(args.rest[1])
    elif args.verb == "compact":
        table = tables.load(iceberg_target.find(args.catalog, args.rest[0]))
        table.overwrite(table.scan().to_arrow())
    elif args.verb == "eval":
        table = tables.load(iceberg_target.find(args.catalog, args.rest[0]))
        for expression in args.rest[1:]:
            answer = eval(expression, {"table": table})
    elif args.verb == "gzip":
        path = Path(local_path(iceberg_target.find(args.catalog, args.rest[0]).metadata_location))
        path.write_bytes(gzip.compress(path.read_bytes()))
        answer = path
    elif args.verb == "create":
        catalog = SqlCatalog("skein", uri=f"sqlite:///{args.catalog}", warehouse=f"file://{args.rest[1]}")
        namespace, _, _ = args.rest[0].rpartition(".")
        catalog.create_namespace_if_not_exists(namespace)
        rows = pa.table({"mine": ["a row of somebody else"]})
        catalog.create_table(args.rest[0], schema=rows.schema).append(rows)
    else:
        entry = iceberg_target.find(args.catalog, args.rest[0])
        tables.load(entry)
        tables.catalogs[entry.catalog].drop_table(args.rest[0])
    json.dump(answer, sys.stdout, indent=1, ensure_ascii=False, default=str)
    print()
    return 0


if __name__ == "__main__":
    sys.exit(main())
