"""A table of many terabytes is planned, as a plain copy and as a sorted repartitioning. No row is copied."""

from __future__ import annotations

import os
from pathlib import Path

import duckdb
from documents import Json
from lineitem import TARGET
from many_files import FILES_PER_PARTITION, LONG_AGO, file_path
from measured_fleet import COST_HEAD, TABLE, MeasuredFleet
from paced import Programs

FILE_BYTES = 250_000_000
LINKS_PER_ORIGINAL = 50_000


def write_hollow_file(path: str) -> None:
    """A hole before the footer gives the file its size, and takes no disk space."""
    duckdb.sql("SELECT range AS l_partkey, DATE '1992-01-01' + 30 * range::int AS l_shipdate FROM range(84)").write_parquet(path)
    content = Path(path).read_bytes()
    footer = len(content) - 8 - int.from_bytes(content[-8:-4], "little")
    with Path(path).open("wb") as file:
        file.write(content[:footer])
        file.seek(FILE_BYTES - len(content), os.SEEK_CUR)
        file.write(content[footer:])
    os.utime(path, LONG_AGO)


def generate(table: Path, files: int) -> None:
    original = ""
    for position in range(files):
        path = file_path(table, *divmod(position, FILES_PER_PARTITION))
        Path(path).parent.mkdir(parents=True, exist_ok=True)
        if position % LINKS_PER_ORIGINAL == 0:
            write_hollow_file(path)
            original = path
        else:
            os.link(original, path)


def plan(programs: Programs, scratch: Path, name: str, target: Json) -> str:
    with MeasuredFleet(scratch / name, programs, scratch / "warehouse") as fleet:
        fleet.grow(3)

        def await_plan() -> None:
            fleet.apply("large", TABLE, more={"target": target, "approval": {"required": True}})
            fleet.await_migration("the table is planned", lambda row: bool(row["phase"] == "approval"))

        cost = fleet.cost(name, await_plan)
        return cost.line(f"{name}: {fleet.migration()['batches']:,} batches")


def run(programs: Programs, scratch: Path, terabytes: int) -> list[str]:
    files = terabytes * 10**12 // FILE_BYTES
    generate(scratch / "warehouse" / "bench.db" / "large", files)
    lines = [plan(programs, scratch, "plain", {"connection": "lake"}), plan(programs, scratch, "sorted", TARGET)]
    return [f"### Plans for {terabytes} TB in {files:,} files", "", *COST_HEAD, *lines, ""]
