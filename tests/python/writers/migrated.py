#!/usr/bin/env python3
"""Writes Hive tables to FOLDER/legacy/d.db, and pyiceberg's copies to FOLDER/lake. Each is named after what was done to its copy."""

import sys
from pathlib import Path

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog.sql import SqlCatalog

ROWS = """SELECT i::int AS id, 'secret' || i AS name, (i / 4)::decimal(9, 2) AS amount, {'a': i::int, 'b': [i::int]} AS nested,
  MAP {'k': i::int} AS tags, TIMESTAMP '2024-01-01' + INTERVAL (i) HOUR AS ts, DATE '1200-06-01' + i::int AS day, 'p' || i % 3 AS part
  FROM range(300) t(i)"""
COPIES = {
    "reshaped": """SELECT part AS PART, day, ts::timestamptz AS ts, tags::map(text, bigint) AS tags, amount::decimal(20, 4) AS amount,
      {'B': nested.b::bigint[], 'a': nested.a} AS nested, name, id::bigint AS ID FROM rows ORDER BY hash(id)""",
    "cleaned": "FROM rows WHERE id IN (197, 198, 199)",
    "value": "SELECT * REPLACE (if(id = 100, 7, amount) AS amount) FROM rows",
    "swapped": "SELECT * REPLACE (CASE id WHEN 1 THEN 4 WHEN 4 THEN 1 ELSE id END AS id) FROM rows",
    "lost_row": "FROM rows WHERE id <> 100",
    "lost_file": "FROM rows WHERE part <> 'p1' OR id < 150",
    "doubled": "FROM rows UNION ALL FROM rows WHERE part = 'p1' AND id < 150",
    "zone": "SELECT * REPLACE (ts - INTERVAL 5 HOUR AS ts) FROM rows",
    "calendar": "SELECT * REPLACE (day + 7 AS day) FROM rows",
    "lost_column": "SELECT * EXCLUDE (amount) FROM rows",
    "added": "FROM rows LIMIT 0",
    "added_twice": "FROM rows",
    "misplaced": "FROM rows",
    "narrow_bounds": "FROM rows",
    "nanoseconds": "FROM rows",
    "repeated_key": "FROM rows",
    "missing": None,
}


def main(folder: Path) -> None:
    duckdb.sql(f"SET TimeZone = 'UTC'; CREATE TABLE rows AS {ROWS}")
    (folder / "lake").mkdir()
    catalog = SqlCatalog("theirs", uri=f"sqlite:///{folder}/lake/catalog.db", warehouse=f"file://{folder}/lake")
    catalog.create_namespace("d")
    for name, query in COPIES.items():
        source = folder / "legacy/d.db" / name
        for part in ("p0", "p1", "p2"):
            (source / f"part={part}").mkdir(parents=True)
            for half in (0, 1):
                own = duckdb.sql(f"SELECT * EXCLUDE (part) FROM rows WHERE part = '{part}' AND id // 150 = {half}")
                if name == "nanoseconds":
                    own = own.project("* REPLACE (make_timestamp_ns(epoch_ns(ts) + 1) AS ts)")
                pq.write_table(own.to_arrow_table(), source / f"part={part}/{half}.parquet")
        if query is None:
            continue
        copy = duckdb.sql(query).to_arrow_table()
        if name == "repeated_key":
            tags = pa.array([[("k", -1), *entries] for entries in copy["tags"].to_pylist()], copy["tags"].type)
            copy = copy.set_column(copy.column_names.index("tags"), "tags", tags)
        table = catalog.create_table(f"d.{name}", copy.schema)
        if name in ("value", "misplaced"):
            table.update_spec().add_identity("part").commit()
        table.append(copy)
        if name == "added":
            table.add_files([str(path) for path in source.glob("*/*")])
        if name in ("added_twice", "misplaced", "narrow_bounds"):
            files = [task.file for task in table.scan().plan_files()]
            if name == "misplaced":
                table.delete()
                files[0].partition[0] = None
            if name == "narrow_bounds":
                table.delete()
                files[0].upper_bounds[1] = (100).to_bytes(4, "little")
            with table.transaction() as change, change.update_snapshot().fast_append() as append:
                for file in files:
                    append.append_data_file(file)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
