"""The base of all tests: one cluster for the run, and a node and a database for each test."""

import atexit
import os
import unittest
import uuid
from collections import Counter
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import Any

from pyiceberg.catalog.hive import HiveCatalog
from skein_node import Migration, Node, policy
from spark_cluster import Cluster, wait_until

PARQUET = "STORED AS PARQUET"
TEXT = "STORED AS TEXTFILE"
ONE_RANGE = {"connection": "spark"}
RANGE_PER_PARTITION = {"connection": "spark", "rangeSize": "1KiB"}
FOLLOW = {"every": "7d", "settle": "1s", "maxDropPercent": 100}


@cache
def shared_cluster() -> Cluster:
    cluster = Cluster()
    atexit.register(cluster.close)
    return cluster


class SparkCase(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = shared_cluster()
        self.sql = self.cluster.sql
        self.node = self.enterContext(closing(Node(Path(os.environ["SKEIN_TEST_PROGRAMS"]), self.cluster)))
        self.lake = HiveCatalog("lake", uri=self.cluster.uri)
        self.database = f"d{uuid.uuid4().hex[:8]}"
        self.folder = self.cluster.warehouse / f"{self.database}.db"
        self.sql(f"CREATE DATABASE {self.database}")
        self.sql(f"USE {self.database}")

    def create(self, table: str, storage: str, query: str, partitions: str = "dt") -> None:
        partitioning = f"PARTITIONED BY ({partitions})" if partitions else ""
        self.sql(f"CREATE EXTERNAL TABLE {table} {storage} {partitioning} LOCATION '{self.folder / table}' AS {query}")

    def apply(self, name: str, tables: str, **spec: Any) -> Migration:
        return self.node.apply(policy(f"{self.database}_{name}", f"{self.database}.{tables}", **spec))

    def target(self, migration: Migration) -> str:
        return str(migration.json("show")["row"]["target"])

    def rows(self, table: str) -> list[dict[str, Any]]:
        """The rows that pyiceberg reads."""
        return list(self.lake.load_table(table).scan().to_arrow().to_pylist())

    def assert_same_rows(self, found: list[dict[str, Any]], expected: list[dict[str, Any]]) -> None:
        self.assertTrue(expected)
        # As strings, NaN equals itself and the two zeros differ.
        found_counts = Counter(map(repr, found))
        expected_counts = Counter(map(repr, expected))
        extra = list(found_counts - expected_counts)
        missing = list(expected_counts - found_counts)
        self.assertFalse(extra or missing, f"{len(extra)} extra rows: {extra[:2]}; {len(missing)} missing: {missing[:2]}")

    def assert_equals_source(self, migration: Migration, table: str) -> None:
        self.assert_same_rows(self.rows(self.target(migration)), self.sql(f"SELECT * FROM {table}"))

    def assert_spark_worked(self, migration: Migration, role: str) -> None:
        """Also waits until the migration has no staging table."""
        plan = migration.json("show", "--plan")["planned"]["ready"]
        self.assertEqual(plan["strategy"].get("spark", {}).get("role"), role, plan["notes"])
        namespace = f"skein_{uuid.UUID(migration.identifier).hex}"
        self.assertTrue(namespace in self.cluster.logs(), "Spark got no statement")
        wait_until(lambda: not any(self.cluster.staging.glob(f"{namespace}/*")), "the removal of the staging tables")

    def assert_same_tables(self, found: Migration, expected: Migration) -> None:
        self.assert_same_rows(self.rows(self.target(found)), self.rows(self.target(expected)))
        self.assertEqual(found.json("report")["table"]["found"], expected.json("report")["table"]["found"])

    def written_by_both(self, name: str, tables: str, spark: dict[str, str] = ONE_RANGE, **spec: Any) -> Migration:
        """Asserts that Spark writes the table that Skein's engine writes, and returns Spark's migration."""
        own = self.apply(f"{name}_own", tables, **spec).wait()
        migration = self.apply(name, tables, spark=spark, **spec)
        if "mask" in spec.get("schema", {}):
            migration.approve()
        migration.wait()
        self.assert_spark_worked(migration, "writes")
        self.assert_same_tables(migration, own)
        return migration
