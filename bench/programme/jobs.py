"""A warehouse of small tables, and the jobs that write it. They remember every row, so the new tables can be judged."""

from __future__ import annotations

import itertools
import random
import shutil
import threading
import time
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog.sql import SqlCatalog

ROWS = 200
PARTITIONS_A_SECOND = 2
DATABASES = ("ads", "billing", "music")


class Jobs:
    def __init__(self, warehouse: Path, tables: int) -> None:
        self.warehouse = warehouse
        self.partitions: dict[str, list[int]] = {f"{DATABASES[n * 3 // tables]}.t{n:04}": [] for n in range(tables)}
        self.running = set(self.partitions)
        self.with_note: set[str] = set()
        self.numbers = itertools.count()
        self.lock = threading.RLock()
        for table in self.partitions:
            for _ in range(3):
                self.write(table)

    def folder(self, table: str) -> Path:
        return self.warehouse / table.replace(".", ".db/")

    def write(self, table: str) -> Path:
        """Adds a partition, as Hive does: by a rename. Returns its file."""
        with self.lock:
            number = next(self.numbers)
            ids = range(number * ROWS, (number + 1) * ROWS)
            notes = {"note": ["new"] * ROWS} if table in self.with_note else {}
            staged = self.warehouse.parent / "staged"
            staged.mkdir()
            pq.write_table(pa.table({"id": ids, "name": [f"n{one}" for one in ids], **notes}), staged / "000000_0")
            self.folder(table).mkdir(parents=True, exist_ok=True)
            self.partitions[table].append(number)
            return staged.rename(self.folder(table) / f"load=p{number:06}") / "000000_0"

    def run(self) -> None:
        """Writes tables at random until all jobs are stopped."""
        chance = random.Random(1)
        while True:
            with self.lock:
                if not self.running:
                    return
                self.write(chance.choice(sorted(self.running)))
            time.sleep(1 / PARTITIONS_A_SECOND)

    def stop(self, tables: list[str]) -> None:
        with self.lock:
            self.running -= set(tables)

    def rebuild(self, table: str) -> None:
        """Drops the table and writes the same partitions again, with one more."""
        with self.lock:
            aside = self.folder(table).rename(self.warehouse.parent / "rebuilt")
            shutil.copytree(aside, self.folder(table), copy_function=shutil.copyfile)
            shutil.rmtree(aside)
            self.write(table)

    def hide(self, table: str) -> None:
        self.stop([table])
        self.folder(table).rename(self.warehouse.parent / table)

    def show(self, table: str) -> None:
        with self.lock:
            (self.warehouse.parent / table).rename(self.folder(table))
            self.running.add(table)

    def rows(self) -> int:
        return ROWS * sum(map(len, self.partitions.values()))

    def differing(self, catalog_file: Path) -> list[str]:
        """The new tables in which pyiceberg finds other rows than were written."""
        catalog = SqlCatalog("skein", uri=f"sqlite:///{catalog_file}")

        def is_equal(table: str) -> bool:
            found = catalog.load_table(table).scan().to_arrow().to_pydict()
            written = [(one, f"n{one}", f"p{number:06}") for number in self.partitions[table]
                       for one in range(number * ROWS, (number + 1) * ROWS)]
            return sorted(zip(found["id"], found["name"], found["load"], strict=True)) == written

        return [table for table in self.partitions if not is_equal(table)]
