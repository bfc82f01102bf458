"""Skein and its peers copy one table from the bucket `old` to the bucket `new`, in turn."""

from __future__ import annotations

import argparse
import datetime
import math
import os
import sys
import time
from dataclasses import dataclass
from importlib.metadata import version
from pathlib import Path

import duckdb
import measure
import pyarrow as pa
import pyarrow.parquet as pq
from peer import connect_duckdb
from pyiceberg.catalog.sql import SqlCatalog
from store import Store, Traffic

MB = 1e6
LATENCY_SECONDS = 0.03
BYTES_PER_SECOND = 80 * MB
SOURCE = "old/db.db/t"
TARGET = "new/lake"
PEERS = {"large": ["duckdb"], "zstd": ["duckdb"], "small": ["polars", "duckdb"]}
# With 20 columns, these make a file of 128 MB.
LARGE_FILE_ROWS = 1_095_000
SMALL_FILE_ROWS = 500


@dataclass(frozen=True)
class Try:
    cost: measure.FamilyCost
    store_cpu_seconds: float
    traffic: Traffic


def numbers(first: int, rows: int, columns: int) -> pa.Table:
    """An id, and then in turn random doubles and integers of two to eight digits."""
    values = ["id"]
    for column in range(1, columns):
        drawn = f"hash(id * {columns} + {column})"
        values.append(f"{drawn} / 2 ** 64 AS c{column}" if column % 2 else f"({drawn} % {10 ** (2 + column % 7)})::bigint AS c{column}")
    return duckdb.sql(f"SELECT {', '.join(values)} FROM range({first}, {first + rows}) r(id)").to_arrow_table()


def put_file(store: Store, path: str, rows: pa.Table, compression: str = "snappy") -> None:
    sink = pa.BufferOutputStream()
    pq.write_table(rows, sink, row_group_size=len(rows), compression=compression)
    store.put(f"{SOURCE}/{path}", bytes(sink.getvalue()), age_seconds=86400)


def generate(store: Store, shape: str, scale: float) -> None:
    if shape in ("large", "zstd"):
        rows = math.ceil(LARGE_FILE_ROWS * scale)
        compression = "zstd" if shape == "zstd" else "snappy"
        for file in range(4):
            put_file(store, f"part-{file}.parquet", numbers(file * rows, rows, columns=20), compression)
        return
    files = 10 * math.ceil(200 * scale)
    table = numbers(0, files * SMALL_FILE_ROWS, columns=4)
    for file in range(files):
        day = datetime.date(2020, 1, 1) + datetime.timedelta(file // 10)
        put_file(store, f"dt={day}/part-{file % 10}.parquet", table.slice(file * SMALL_FILE_ROWS, SMALL_FILE_ROWS))


def checksum(shape: str, files: list[str], *, hive_partitioning: bool) -> object:
    """The number of rows and the sum of their hashes."""
    columns = "id, c1, c2, c3, dt::text" if shape == "small" else "*COLUMNS(*)"
    with connect_duckdb() as database:
        # Unlike DuckDB's relational API, `execute` releases the GIL, which the store needs to answer.
        query = f"SELECT count(*), sum(hash({columns})) FROM read_parquet({files}, hive_partitioning = {hive_partitioning})"
        return database.execute(query).fetchall()


def checksum_of_result(store: Store, shape: str, program: str, folder: Path) -> object:
    if program != "skein":
        return checksum(shape, [f"s3://{TARGET}/**/*.parquet"], hive_partitioning=shape == "small")
    table = SqlCatalog("skein", uri=f"sqlite:///{folder}/state/catalog.db", **store.pyiceberg_properties()).load_table("db.t")
    return checksum(shape, [task.file.file_path for task in table.scan().plan_files()], hive_partitioning=False)


def timed(store: Store, command: list[str], folder: Path) -> Try:
    """The store is slow only while the command runs."""
    for key in store.keys(TARGET):
        store.remove(key)
    store.take_log()
    store.latency_seconds = LATENCY_SECONDS
    store.bytes_per_second = BYTES_PER_SECOND
    cpu_before = time.process_time()
    _, cost = measure.run_family(command, folder / "log", cwd=folder)
    store.latency_seconds = 0
    store.bytes_per_second = math.inf
    return Try(cost, time.process_time() - cpu_before, store.take_log())


def table_row(program: str, tries: list[Try]) -> str:
    """All figures are those of the try with the median elapsed time."""
    tries = sorted(tries, key=lambda one: one.cost.wall_seconds)
    median = tries[len(tries) // 2]
    cells = [
        "Skein" if program == "skein" else f"{program} {version(program)}",
        f"{median.cost.wall_seconds:.1f} ({tries[0].cost.wall_seconds:.1f} to {tries[-1].cost.wall_seconds:.1f})",
        f"{median.cost.cpu_seconds:.1f}",
        f"{median.store_cpu_seconds:.1f}",
        f"{len(median.traffic):,}",
        f"{median.traffic.of(below='old').read() / MB:.1f}",
        f"{median.traffic.written() / MB:.1f}",
        f"{median.traffic.of(below='new').read() / MB:.1f}",
    ]
    return f"| {' | '.join(cells)} |"


def run(shape: str, args: argparse.Namespace, scratch: Path) -> list[str]:
    places = [f"s3://{SOURCE}", f"s3://{TARGET}"]
    commands = {"skein": [str(args.bin / "skein"), "copy", *places, "--state", "state"]}
    for peer in PEERS[shape] if args.peers is None else args.peers:
        commands[peer] = [sys.executable, "-B", str(Path(__file__).with_name("peer.py")), peer, shape, *places]
    tries: dict[str, list[Try]] = {program: [] for program in commands}
    with Store() as store:
        os.environ.update({name.upper(): value for name, value in store.storage_options().items()})
        generate(store, shape, args.scale)
        expected = checksum(shape, [f"s3://{SOURCE}/**/*.parquet"], hive_partitioning=shape == "small")
        # The order alternates, so that a slow spell of the machine affects all programs.
        for number in range(args.repeat):
            for program in reversed(commands) if number % 2 else commands:
                folder = scratch / f"{program}-{number}"
                folder.mkdir()
                result = timed(store, commands[program], folder)
                print(f"{shape}, {program}: {result.cost.wall_seconds:.1f} s; {result.traffic}", file=sys.stderr, flush=True)
                if checksum_of_result(store, shape, program, folder) != expected:
                    sys.exit(f"bench/s3/run: {program} wrote other rows than the source of `{shape}` has")
                tries[program].append(result)
        return [
            f"### {shape}: {len(store.keys(SOURCE)):,} files, {store.size(SOURCE) / MB:.1f} MB",
            "",
            "| program | elapsed s | CPU s | store's CPU s | requests | MB read | MB written | MB read back |",
            "|---|--:|--:|--:|--:|--:|--:|--:|",
            *(table_row(program, results) for program, results in tries.items()),
        ]
