"""A table of many tiny files is copied, synced with a small change, verified and cut over."""

from __future__ import annotations

import os
import shutil
import time
import uuid
from functools import partial
from pathlib import Path

import duckdb
from measured_fleet import COST_HEAD, PATIENCE_SECONDS, TABLE, MeasuredFleet
from paced import Programs, until

FILES_PER_PARTITION = 100
ROWS_PER_FILE = 10
ROWS_PER_PARTITION = FILES_PER_PARTITION * ROWS_PER_FILE
# Partitions share their files by hard links, which saves a disk block for each file. ext4 allows 65,000 links to a file.
PARTITIONS_PER_ORIGINAL = 10_000
LONG_AGO = (1_700_000_000, 1_700_000_000)
ROUNDS = 3
POLL_SECONDS = 4


def file_path(table: Path, partition: int, number: int) -> str:
    """A path as Spark names it, with one job id for each partition."""
    job = uuid.uuid5(uuid.NAMESPACE_OID, str(partition))
    return f"{table}/hour={partition}/part-{number:05d}-{job}.c000.snappy.parquet"


def write_partition(table: Path, partition: int) -> None:
    (table / f"hour={partition}").mkdir(parents=True)
    for number in range(FILES_PER_PARTITION):
        path = file_path(table, partition, number)
        first = number * ROWS_PER_FILE
        duckdb.sql(f"SELECT range AS id, 'n' || range AS name FROM range({first}, {first + ROWS_PER_FILE})").write_parquet(path)
        os.utime(path, LONG_AGO)


def generate(table: Path, partitions: int) -> None:
    originals: list[str] = []
    for partition in range(partitions):
        if partition % PARTITIONS_PER_ORIGINAL == 0:
            write_partition(table, partition)
            originals = [file_path(table, partition, number) for number in range(FILES_PER_PARTITION)]
            continue
        (table / f"hour={partition}").mkdir()
        for number, original in enumerate(originals):
            os.link(original, file_path(table, partition, number))


def follow(fleet: MeasuredFleet, every: str) -> None:
    spec = {"source": {"connection": "legacy", "include": [TABLE]}, "target": {"connection": "lake"}, "approval": {"required": False},
            "follow": {"every": every, "settle": "1s"}, "cutover": {"quiet": "1s"}}
    fleet.post("/v1/policies", {"apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": {"name": "large", "owner": "bench"}, "spec": spec})


def polled_rounds(fleet: MeasuredFleet, file: Path) -> list[str]:
    """Rewrites one file, and lets the polls find it. Unlike `skein sync`, a poll does not list the files of old partitions."""

    def is_after(rounds: int) -> bool:
        status = fleet.migration()["follow"]
        return bool(status["rounds"] > rounds and not status.get("step"))

    def rewrite() -> None:
        rounds = fleet.migration()["follow"]["rounds"]
        draft = file.with_name(".draft")
        shutil.copy2(file, draft)
        draft.replace(file)
        time.sleep(3 * POLL_SECONDS)
        until("the round is published", partial(is_after, rounds), PATIENCE_SECONDS, 1)

    follow(fleet, f"{POLL_SECONDS}s")
    # The first round after a change of the policy reads the whole index.
    rewrite()
    lines = []
    for _ in range(ROUNDS):
        lines.append(fleet.cost("polled round", rewrite).line("three polls, and a round of one partition"))
        lines.append(fleet.cost("idle polls", partial(time.sleep, 3 * POLL_SECONDS)).line("three polls without a change"))
    follow(fleet, "24h")
    return lines


def cut_over(fleet: MeasuredFleet) -> None:
    fleet.post("/v1/cutovers", {"migrations": [fleet.migration()["id"]]})
    until("the cut-over has verified the table", lambda: fleet.get("/v1/cutovers/1")["step"] not in ("approval", "verify"), PATIENCE_SECONDS, 1)
    fleet.cli("cutover", TABLE, "--confirm")


def check_rows(files: list[str], partitions: int) -> None:
    rows = duckdb.read_parquet(files, hive_partitioning=False)
    by_partition = rows.aggregate("count(*) AS total, count(DISTINCT id) FILTER (name = 'n' || id) AS intact", "hour")
    found = by_partition.aggregate("total, intact, count(*)", "total, intact").fetchall()
    if found != [(ROWS_PER_PARTITION, ROWS_PER_PARTITION, partitions)]:
        raise RuntimeError(f"DuckDB finds other rows; (rows, intact rows, partitions): {found[:5]}")


def run(programs: Programs, scratch: Path, files: int) -> list[str]:
    table = scratch / "warehouse" / "bench.db" / "large"
    partitions = files // FILES_PER_PARTITION
    generate(table, partitions)
    lines = [f"### {files:,} files in {partitions:,} partitions", "", *COST_HEAD]
    with MeasuredFleet(scratch / "fleet", programs, scratch / "warehouse") as fleet:
        fleet.grow(3)

        def copy() -> None:
            follow(fleet, "24h")
            fleet.await_publication()

        lines.append(fleet.cost("copy", copy).line("copy"))
        sync = partial(fleet.cli, "sync", TABLE, "--wait")
        lines.append(fleet.cost("first sync", sync).line("first sync, without a change"))
        for _ in range(ROUNDS):
            write_partition(table, partitions)
            partitions += 1
            lines.append(fleet.cost("small sync", sync).line("sync of one new partition"))
            lines.append(fleet.cost("empty sync", sync).line("sync without a change"))
        lines += polled_rounds(fleet, Path(file_path(table, partitions - 1, 0)))
        lines.append(fleet.cost("verify", partial(fleet.cli, "verify", TABLE)).line("verification"))
        lines.append(fleet.cost("cut-over", partial(cut_over, fleet)).line("cut-over"))
    check_rows(fleet.data_files(), partitions)
    return [*lines, "", f"Phases of the copy: {fleet.time_by_phase()}. DuckDB found every row once.", ""]
