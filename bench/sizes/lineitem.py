"""TPC-H's `lineitem` is repartitioned by month and sorted, and the node that owns the table is killed on the way."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import duckdb
from measured_fleet import COST_HEAD, TABLE, MeasuredFleet
from paced import Programs

TARGET = {"connection": "lake", "partitioning": [{"column": "l_shipdate", "transform": "month"}], "sortBy": [{"column": "l_partkey"}]}


def generate(table: Path, scale: int) -> list[str]:
    table.parent.mkdir(parents=True)
    generator = Path(sys.executable).with_name("tpchgen-cli")
    parts = max(16, scale)
    subprocess.run([generator, "parquet", "-s", str(scale), "-T", "lineitem", "--parts", str(parts), "-o", table.parent], check=True, stdout=sys.stderr)
    (table.parent / "lineitem").rename(table)
    return [str(file) for file in table.iterdir()]


def count_and_hash(files: list[str]) -> tuple[int, int]:
    [(rows, hashes)] = duckdb.execute("SELECT count(*), sum(hash(t)) FROM read_parquet(?, hive_partitioning = false) t", [files]).fetchall()
    return rows, hashes


def check_order(files: list[str]) -> None:
    """Each file has one month and is sorted, and the files of a month do not overlap."""
    query = """SELECT min(month), max(month), min(l_partkey), max(l_partkey), count(*) FILTER (l_partkey < before)
               FROM (SELECT date_trunc('month', l_shipdate) AS month, l_partkey, lag(l_partkey) OVER () AS before FROM read_parquet(?))"""
    reached: dict[object, int] = {}
    for month, last_month, least, greatest, steps_down in sorted(duckdb.execute(query, [file]).fetchall()[0] for file in files):
        if month != last_month or steps_down or least < reached.get(month, least):
            raise RuntimeError(f"the partition of {month} is not in one order")
        reached[month] = greatest


def gigabytes(files: list[str]) -> float:
    return sum(Path(file).stat().st_size for file in files) / 1e9


def run(programs: Programs, scratch: Path, scale: int) -> list[str]:
    source = generate(scratch / "warehouse" / "bench.db" / "large", scale)
    with MeasuredFleet(scratch / "fleet", programs, scratch / "warehouse") as fleet:
        fleet.grow(3)

        def copy() -> None:
            fleet.apply("large", TABLE, more={"target": TARGET})
            row = fleet.await_migration("some batches are done", lambda row: bool(row["batchesDone"] > row["batches"] // 5))
            if row["phase"] != "execution":
                raise RuntimeError("the batches ended before a node could be killed")
            fleet.sample()
            next(node for node in fleet.nodes if node.id == row["owner"]).kill()
            fleet.await_publication()

        cost = fleet.cost("copy", copy)
        batches = fleet.migration()["batches"]
    target = fleet.data_files()
    rows, hashes = count_and_hash(source)
    if count_and_hash(target) != (rows, hashes):
        raise RuntimeError("DuckDB finds other rows in the target than in the source")
    check_order(target)
    return [
        f"### `lineitem` at scale {scale}", "", *COST_HEAD, cost.line("copy"), "",
        f"{rows:,} rows and {gigabytes(source):.2f} GB became {len(target):,} files and {gigabytes(target):.2f} GB in {batches:,} batches, "
        f"at {1e6 * cost.cpu_seconds / rows:.2f} µs of CPU a row.",
        f"Phases: {fleet.time_by_phase()}. DuckDB found the same rows, in one order for each month.", "",
    ]
