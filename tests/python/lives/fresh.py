"""Checks that a random series of syncs gives the rows of a fresh copy, or the same refusal.

Each step changes the files of all tables, and some steps change how they are read. Two policies then sync the tables, one with
`follow` and one without, and a third copies them afresh. The files keep their columns, because a published column never narrows.
"""

import argparse
import json
import shutil
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from random import Random
from typing import Any

import pyarrow as pa
from pyarrow import orc, parquet
from pyiceberg.catalog.sql import SqlCatalog
from rig import Node, require, wait_until

# Writes a file with a version number. Its second argument asks for the unusual variant, which may not fit the other files.
Writer = Callable[[Path, bool, int], None]


def instants(path: Path, _: bool, version: int) -> None:
    parquet.write_table(
        pa.table({"id": [1], "version": [version], "at": pa.array([datetime(2024, 1, 1, 12)], pa.timestamp("us", "UTC"))}), path
    )


def durations(path: Path, is_unusual: bool, version: int) -> None:
    parquet.write_table(pa.table({"id": [1], "version": [version], "wait": pa.array([5], pa.duration("us" if is_unusual else "ns"))}), path)


def times(path: Path, is_unusual: bool, version: int) -> None:
    parquet.write_table(pa.table({"id": [1], "version": [version], "at": pa.array([5], pa.time64("us" if is_unusual else "ns"))}), path)


def parquet_or_orc(path: Path, is_unusual: bool, version: int) -> None:
    (orc if is_unusual else parquet).write_table(pa.table({"id": [1], "version": [version]}), path)


def csv_or_json(path: Path, is_unusual: bool, version: int) -> None:
    path.write_text(json.dumps({"id": 1, "version": version}) if is_unusual else f"id,version\n1,{version}\n")


def prices(path: Path, is_unusual: bool, version: int) -> None:
    """Each file has a decimal mark of its own, and 1.234 alone may mean 1234."""
    price = ("12,5", "1.234")[version % 2] if is_unusual else "12.5"
    path.write_text(f"id;version;price\n1;{version};{price}\n")


def names(path: Path, is_unusual: bool, version: int) -> None:
    path.write_text(f"id,version,name\n1,{version},NA\n".replace(",", ";" if is_unusual else ","))


def keys(path: Path, is_unusual: bool, version: int) -> None:
    parquet.write_table(pa.table({"id": [1, 2], "version": [version, int(is_unusual)]}), path)


def described(partition: str = "string", **more: str) -> dict[str, Any]:
    columns = [{"name": name, "type": kind} for name, kind in {"id": "bigint", "version": "bigint", **more}.items()]
    return {"columns": columns, "partition_columns": [{"name": "p", "type": partition}]}


@dataclass
class Table:
    write: Writer
    description: dict[str, Any] = field(default_factory=dict)
    partitions: tuple[str, ...] = ("a", "b", "c", "d", "e")
    loses_files: bool = True


def all_tables() -> dict[str, Table]:
    return {
        "instants": Table(instants, described(at="timestamp")),
        "durations": Table(durations),
        "times": Table(times, described(at="bigint")),
        "binary": Table(parquet_or_orc),
        "text": Table(csv_or_json),
        "prices": Table(prices, loses_files=False),
        "names": Table(names, described(name="string") | {"csv": {}}),
        "months": Table(keys, described("int"), ("1", "01", "+1", "02", "2", "03")),
        "days": Table(keys, described("date"), ("2024-01-05", "2024-1-5", "2024-01-06", "2024-01-05T00%3A00")),
    }


class Series:
    def __init__(self, seed: int, programs: Path, folder: Path) -> None:
        self.seed = seed
        self.random = Random(seed)
        self.node = Node(programs, folder, "tiny" if seed % 2 else "normal")
        self.node.source_settings["description"] = str(folder / "description.json")
        self.tables = all_tables()
        newest = {"keepOne": {"key": ["id", "p"], "orderBy": [{"column": "version", "direction": "desc"}]}}
        self.rules = [[], [newest], [{"dropDuplicates": "exact"}]][seed % 3]

    def change_files(self, version: int, may_be_unusual: bool) -> None:
        for name, table in self.tables.items():
            root = self.node.warehouse / "db.db" / name
            present = sorted(root.glob("p=*"))
            if table.loses_files and len(present) > 2 and self.random.random() < 0.5:
                shutil.rmtree(self.random.choice(present))
                continue
            folder = root / f"p={self.random.choice(table.partitions)}"
            folder.mkdir(parents=True, exist_ok=True)
            table.write(folder / f"part-{version}", may_be_unusual and self.random.random() < 0.5, version)

    def restart_with_other_settings(self) -> None:
        self.node.kill()
        settings = self.node.source_settings
        zones = [zone for zone in ("UTC", "America/New_York", "Asia/Tokyo") if zone != settings.get("writerTimeZone")]
        settings["writerTimeZone"] = self.random.choice(zones)
        self.tables["names"].description["csv"] = self.random.choice([{}, {"null_text": "NA"}])
        tables = {f"db.{name}": table.description for name, table in self.tables.items() if table.description}
        Path(settings["description"]).write_text(json.dumps({"tables": tables}))
        self.node.start()

    def migrations(self, policy: str) -> Any:
        return self.node.run("list", "--policy", policy, "-o", "json").expect(0).json()["items"]

    def phases(self, policy: str) -> set[str]:
        return {row["phase"] for row in self.migrations(policy)}

    def wait(self, policy: str) -> None:
        wait_until(lambda: self.phases(policy) <= {"committed", "approval", "paused", "quarantined"}, f"the tables of {policy}")

    def copy(self, policy: str, **more: Any) -> None:
        spec = {
            "source": {"connection": "legacy", "include": ["db.*"]},
            "target": {"connection": "lake", "name": policy + ".{table}"},
            "approval": {"required": False, "maxRemovedPercent": 100},
            "clean": self.rules,
        }
        document = {"apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": {"name": policy, "owner": "team"}, "spec": spec | more}
        path = self.node.folder / "policy.json"
        path.write_text(json.dumps(document))
        self.node.run("apply", str(path)).expect(0, 3)
        self.wait(policy)

    def sync(self, policy: str) -> None:
        """Does what a person would do to get every table in sync."""
        if self.phases(policy) & {"paused", "quarantined"}:
            self.node.run("retry", "--policy", policy, "--yes").expect(0, 3)
            self.wait(policy)
        for _ in range(2):
            # A stopped table refuses the request. The comparison shows whether it was right to stop.
            self.node.run("sync", "--policy", policy, "--wait").expect(0, 1, 3)
            self.wait(policy)
            if "approval" not in self.phases(policy):
                return
            self.node.run("approve", "--policy", policy, "--yes").expect(0)

    def outcomes(self, policy: str) -> dict[str, Any]:
        """The rows of each table, or the code of its refusal."""
        catalog = SqlCatalog("skein", uri=f"sqlite:///{self.node.lake}/catalog.db?timeout=60")
        outcomes = {}
        for row in self.migrations(policy):
            if row["phase"] == "committed":
                outcomes[row["dataset"]] = sorted(map(str, catalog.load_table(row["target"]).scan().to_arrow().to_pylist()))
            else:
                outcomes[row["dataset"]] = row.get("problem") or row["phase"]
        require(len(outcomes) == len(self.tables), f"{policy} has only {list(outcomes)}")
        return outcomes

    def run(self, steps: int) -> list[str]:
        """Returns the differences."""
        for version in range(2):
            self.change_files(version, may_be_unusual=False)
        self.restart_with_other_settings()
        self.copy("once")
        self.copy("followed", follow={"every": "24h", "settle": "1s"})
        differences = []
        for step in range(1, steps + 1):
            self.change_files(step + 1, may_be_unusual=True)
            if step % 3 == self.seed % 3:
                self.restart_with_other_settings()
            self.copy(f"fresh{step}")
            fresh = self.outcomes(f"fresh{step}")
            for policy in ("once", "followed"):
                self.sync(policy)
                for table, synced in self.outcomes(policy).items():
                    if synced != fresh[table]:
                        differences.append(
                            f"seed {self.seed}, step {step}: {table} of {policy} has {synced}, and a fresh copy {fresh[table]}"
                        )
        return differences


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, required=True, help="the folder of skein and skein-node")
    parser.add_argument("--from", dest="first", type=int, default=1, help="the first seed")
    parser.add_argument("--series", type=int, default=1)
    parser.add_argument("--steps", type=int, default=3)
    arguments = parser.parse_args()
    differences = []
    for seed in range(arguments.first, arguments.first + arguments.series):
        with tempfile.TemporaryDirectory() as folder:
            series = Series(seed, arguments.programs, Path(folder))
            try:
                differences += series.run(arguments.steps)
            finally:
                series.node.kill()
    print("\n".join(differences) or "every sync equals a fresh copy")
    raise SystemExit(bool(differences))


if __name__ == "__main__":
    main()
