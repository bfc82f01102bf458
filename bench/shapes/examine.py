"""examine.py TABLE OUT [PROGRAM...]: compares the result in each folder below OUT with DuckDB's, and prints JSON.

Queries are answered and timed on the results of the named programs.
"""

from __future__ import annotations

import json
import math
import sys
import time
from pathlib import Path
from typing import Any

import duckdb

Rows = list[tuple[Any, ...]]

# A short query runs more often than this, until it has used the CPU time.
MIN_QUERY_RUNS = 3
MIN_QUERY_SECONDS = 0.2
# A look-up, a range and an aggregate over all rows.
OF_LINEITEM = [
    "SELECT count(*), max(l_comment) FROM t WHERE l_partkey = 4711",
    "SELECT sum(l_extendedprice * l_discount) FROM t WHERE l_shipdate BETWEEN '1994-03-01' AND '1994-03-31'",
    "SELECT l_returnflag, l_shipmode, sum(l_quantity), sum(l_tax), count(*) FROM t GROUP BY ALL ORDER BY ALL",
]
OF_EVENTS = ["FROM t WHERE id = 4711", "SELECT sum(len(items)) FROM t WHERE device.place.lat < 9",
             "SELECT device.os, max(tags['page']) FROM t GROUP BY 1 ORDER BY 1"]
QUERIES = {
    **dict.fromkeys(["lineitem", "zstd", "skewed", "orc", "csv", "csv_gz"], OF_LINEITEM),
    "wide": ["SELECT max(c1999) FROM t WHERE c0 = 47", "SELECT count(c5) FROM t WHERE c3 < 100", "SELECT c1, sum(c6) FROM t GROUP BY 1 ORDER BY 1"],
    **dict.fromkeys(["nested", "json"], OF_EVENTS),
    "json_flat": ["FROM t WHERE id = 4711", "SELECT sum(amount) FROM t WHERE status < 100", "SELECT remark, max(url) FROM t GROUP BY 1 ORDER BY 1"],
    "documents": ["SELECT md5(body) FROM t WHERE id = 47", "SELECT sum(strlen(body)) FROM t WHERE id < 500", "SELECT max(left(body, 9)) FROM t"],
    "hits": ["SELECT count(*), max(title) FROM t WHERE i4 = 47",
             "SELECT count(*) FROM t WHERE event_time < '2013-07-01 12:00:00' AND url LIKE '%shop%'",
             "SELECT s0, max(search_phrase), sum(f0), sum(strlen(referer)) FROM t GROUP BY 1 ORDER BY 1"],
}


def connect(files: list[Path]) -> duckdb.DuckDBPyConnection:
    """A database in which the files are the view `t`."""
    database = duckdb.connect()
    database.execute("SET enable_external_file_cache = false; SET enable_progress_bar = false")
    database.read_parquet([str(file) for file in files], hive_partitioning=False).create_view("t")
    return database


def checksum_query(reference: duckdb.DuckDBPyConnection) -> str:
    """A hash depends on the type, and each program infers its own types for CSV, so values are cast to those of the reference."""
    values = ", ".join(f'"{name}"::{kind}' for name, kind, *_ in reference.sql("DESCRIBE t").fetchall())
    return f"SELECT count(*), sum(hash({values})) FROM t"


def same_value(value: Any, expected: Any) -> bool:
    if isinstance(expected, float) and value is not None:
        # A sum of doubles depends on the order of the rows.
        return math.isclose(value, expected)
    return bool(value == expected)


def same_answer(answer: Rows, expected: Rows) -> bool:
    return len(answer) == len(expected) and all(all(map(same_value, row, other)) for row, other in zip(answer, expected))


def time_query(query: str, databases: dict[str, duckdb.DuckDBPyConnection]) -> tuple[dict[str, float], dict[str, Rows]]:
    """The least CPU time and the answer of each database. They take turns, so that a slow spell affects them all."""
    seconds: dict[str, list[float]] = {program: [] for program in databases}
    answers = {}
    for database in databases.values():
        # With a thread that has no row group to read, the CPU time of one query varies by a factor of four.
        database.execute("SET threads = 1")
    while any(len(runs) < MIN_QUERY_RUNS or sum(runs) < MIN_QUERY_SECONDS for runs in seconds.values()):
        for program, database in databases.items():
            before = time.process_time()
            answers[program] = database.execute(query).fetchall()
            seconds[program].append(time.process_time() - before)
    return {program: min(runs) for program, runs in seconds.items()}, answers


def examine(table: str, out: Path, queried: list[str]) -> dict[str, dict[str, Any]]:
    files = {folder.name: sorted(folder.rglob("*.parquet")) for folder in out.iterdir() if folder.is_dir()}
    databases = {program: connect(paths) for program, paths in files.items()}
    checksum = checksum_query(databases["duckdb"])
    sums = {program: database.execute(checksum).fetchall()[0] for program, database in databases.items()}
    found: dict[str, dict[str, Any]] = {}
    for program, paths in files.items():
        found[program] = {
            "files": len(paths),
            "bytes": sum(path.stat().st_size for path in paths),
            "rows": sums[program][0],
            "agrees": sums[program] == sums["duckdb"],
            "query_seconds": [],
        }
    for query in QUERIES[table]:
        seconds, answers = time_query(query, {program: databases[program] for program in queried})
        for program in queried:
            found[program]["query_seconds"].append(seconds[program])
            # Wrong statistics in a file leave the checksum alone, but make a filter skip rows.
            found[program]["agrees"] &= same_answer(answers[program], answers["duckdb"])
    return found


if __name__ == "__main__":
    print(json.dumps(examine(sys.argv[1], Path(sys.argv[2]), sys.argv[3:])))
