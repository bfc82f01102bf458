"""Trino finds the same rows in Skein's tables as DuckDB finds in their sources, also where it skips files by their statistics."""

import base64
import json
import os
import shutil
import subprocess
import tempfile
import unittest
from contextlib import ExitStack
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path

import duckdb
import pyarrow.parquet as pq
from carried import tables
from servers import Skein, Trino

FILE_ROWS = 1000
COLUMNS = """
    i AS id,
    CASE WHEN i % 11 > 0 THEN 'longer than a truncated bound: é' || (i * 37 % 1000) END AS title,
    ((i - 1500) * 0.25)::DECIMAL(9, 2) AS price,
    ((i - 1500)::HUGEINT * 100000000000000000)::DECIMAL(38, 4) AS wide,
    (i - 1500) / 8 AS score,
    i < 1000 AS liked,
    DATE '1969-12-01' + (i // 50)::INT AS released,
    TIMESTAMP '1969-12-31 23:35:00' + to_microseconds(i * 1000001) AS played,
    encode('b' || i) AS raw,
    [i, NULL] AS tags,
    MAP {'k': i} AS counts,
    {'n': i, 'name': 'a' || i % 5} AS artist
"""
FILTERS = [
    "dt = '2'", "dt IS NULL", "dt <> '1' AND id < 2500", "id IN (0, 999, 1000, 3999)", "id >= 3999",
    "title = 'longer than a truncated bound: é999'", "title IS NULL", "price <= -125.25", "wide < 0", "score > 62.25", "liked",
    "released = DATE '1969-12-31'", "played <= TIMESTAMP '1969-12-31 23:51:40.001000'", "artist.n = 2000",
]


def as_trino_sends(value):
    match value:
        case datetime():
            return value.isoformat(" ", "microseconds")
        case date() | Decimal():
            return str(value)
        case bytes():
            return base64.b64encode(value).decode()
        case {"n": number, "name": name}:
            return [number, name]
    return value


class Reading(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = cls.enterClassContext(ExitStack())
        cls.root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="skein-trino-")))
        cls.skein = Skein(stack, cls.root)
        cls.trino = Trino(stack, cls.root)

    def write(self, partition: str, first: int, more: str = ""):
        path = self.source / f"dt={partition}/{first}.parquet"
        path.parent.mkdir(parents=True, exist_ok=True)
        rows = duckdb.sql(f"SELECT {COLUMNS}{more} FROM range({first}, {first + FILE_ROWS}) t(i)").to_arrow_table()
        pq.write_table(rows, path, row_group_size=FILE_ROWS // 4, store_schema=False)

    def migrate(self, name: str, target: dict | None = None, **rules):
        self.table = f"music.{name}"
        self.source = self.root / "legacy/music.db" / name
        for number, partition in enumerate(["1", "1", "2", "__HIVE_DEFAULT_PARTITION__"]):
            self.write(partition, number * FILE_ROWS)
        self.apply(name, self.table, target, **rules)

    def apply(self, name: str, include: str, target: dict | None = None, **rules):
        spec = {
            "source": {"connection": "legacy", "include": [include]},
            "target": {"connection": "lake", **(target or {})},
            "approval": {"required": False, "maxRemovedPercent": 100},
            **rules,
        }
        policy = {"apiVersion": "skein/v1", "kind": "MigrationPolicy", "metadata": {"name": name, "owner": "team"}, "spec": spec}
        self.skein.run("apply", "-", text=json.dumps(policy))
        self.skein.run("wait", "--policy", name)

    def sync(self):
        self.skein.run("sync", self.table, "--wait")

    def files(self) -> set[str]:
        return {path for (path,) in self.trino.rows(f'SELECT DISTINCT "$path" FROM {self.table}')}

    def assert_equals_source(self, filters=()):
        files = f"read_parquet('{self.source}/*/*', union_by_name = true, hive_types = {{'dt': VARCHAR}})"
        source = duckdb.sql(f"SELECT * REPLACE (nullif(dt, '__HIVE_DEFAULT_PARTITION__') AS dt) FROM {files}")
        for condition in ["true", *filters]:
            expected = source.filter(condition).order("id").fetchall()
            found = self.trino.rows(f"SELECT {', '.join(source.columns)} FROM {self.table} WHERE {condition} ORDER BY id")
            self.assertTrue(expected, f"no row of the source has {condition}")
            self.assertEqual(len(found), len(expected), condition)
            for row, wanted in zip(found, expected, strict=True):
                self.assertEqual(row, [as_trino_sends(value) for value in wanted], condition)

    def assert_optimize_is_accepted(self):
        before = self.files()
        self.trino.rows(f"ALTER TABLE {self.table} EXECUTE optimize")
        self.assertTrue(before - self.files(), "Trino has rewritten no file")
        self.trino.rows(f"ANALYZE {self.table}")
        self.skein.run("verify", self.table)
        self.assert_equals_source()
        # This round must replace a file that Trino wrote.
        (self.source / "dt=1/0.parquet").unlink()
        self.write("9", 9000)
        self.sync()
        self.skein.run("verify", self.table)
        self.assert_equals_source()

    def test_a_copied_table_is_read_with_its_distinct_counts(self):
        self.migrate("copied", {"distinctCounts": True})
        self.assert_equals_source(FILTERS)
        distinct = {row[0]: row[2] for row in self.trino.rows(f"SHOW STATS FOR {self.table}")}
        self.assertAlmostEqual(distinct["id"], 4 * FILE_ROWS, delta=200)

    def test_a_followed_table_is_read_after_rounds_and_optimized(self):
        self.migrate("followed", follow={"every": "7d", "settle": "1s"})
        self.write("1", 4000)
        self.write("3", 5000)
        self.sync()
        self.assert_equals_source()
        shutil.rmtree(self.source / "dt=3")
        self.write("4", 6000, ", i * 2 AS added")
        self.assertIn("new columns", self.skein.run("sync", self.table, "--wait", exit_code=3))
        self.skein.run("approve", self.table, "--yes")
        self.sync()
        self.assert_equals_source([*FILTERS, "added IS NULL", "added = 12000"])
        self.assert_optimize_is_accepted()

    def test_a_sorted_table_with_bloom_filters_and_hidden_partitions_is_read_and_optimized(self):
        self.migrate("sorted", {
            "sortBy": [{"column": "title", "direction": "desc"}, {"column": "id"}],
            "partitioning": [{"column": "dt"}, {"column": "id", "transform": "bucket[2]"}, {"column": "played", "transform": "day"}],
            "tableProperties": {f"write.parquet.bloom-filter-enabled.column.{name}": "true" for name in ("id", "title")},
        })
        self.assertIn("title DESC", self.trino.rows(f"SHOW CREATE TABLE {self.table}")[0][0])
        self.assert_equals_source(FILTERS)
        self.write("1", 4000)
        self.sync()
        self.assert_optimize_is_accepted()

    def test_an_adopted_table_is_read_and_optimized_and_its_source_stays(self):
        self.migrate("adopted", strategy="adopt")
        self.assertEqual(self.files(), {f"file://{path}" for path in self.source.glob("*/*")})
        self.assert_equals_source(FILTERS)
        self.assert_optimize_is_accepted()

    def test_chunks_that_were_carried_over_from_hive_spark_pyarrow_and_duckdb_are_read(self):
        source = self.root / "legacy/carried.db"
        for day in (0, 1):
            tables.write(source, day)
        subprocess.run([os.environ["SPARK_PYTHON"], Path(tables.__file__).with_name("by_spark.py"), source], cwd=self.root, check=True)
        self.apply("carried", "carried.*", **tables.RULES)
        self.assertEqual(tables.check(source, self.root / "catalog.db"), [])

        # Tables from INT96 can have other types of timestamp than the reference.
        names = [name for name, *_ in self.trino.rows("DESCRIBE carried.snappy")]
        row = ", ".join(f"CAST({name} AS timestamp(6))" if name in ("played", "seen") else name for name in names)
        reference = self.trino.rows(f"SELECT checksum(ROW({row})) FROM carried.snappy")
        filters = tables.filters(tables.with_expected_rows(source), "trino")
        for table in ("hive", "spark", "legacy", "pyarrow", "duckdb"):
            self.assertEqual(self.trino.rows(f"SELECT checksum(ROW({row})) FROM carried.{table}"), reference, table)
            for condition, totals in filters.items():
                query = tables.totals_query(f"carried.{table}", condition)
                self.assertEqual(self.trino.rows(query), [totals], query)


if __name__ == "__main__":
    unittest.main()
