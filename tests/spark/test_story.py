"""Spark writes the tables that Skein's engine writes, and a table that only Spark can read goes from plan to cut-over."""

import json

import pyarrow.parquet as pq
from case import FOLLOW, ONE_RANGE, RANGE_PER_PARTITION, TEXT, SparkCase
from skein_node import policy
from spark_cluster import SERDE

ODD_VALUE = "a`b'; \"c\" ${env:HOME} é\\.%"
# Half of the rows are duplicates.
PLAYLISTS = r"""
SELECT n AS playlist_id, concat('title ', n * 37 % 100) AS `it's "a"; title`, n % 7 AS `back``tick`, n % 5 AS `${java.version}`,
       nullif(n % 11, 0) AS `a.b`, named_struct('first name', string(n), 'c.d', n) AS `the owner`,
       CASE n % 3 WHEN 0 THEN 'plain' WHEN 1 THEN 'a`b\'; "c" ${env:HOME} é\\.%' END AS `the day`
FROM (SELECT id % 600 AS n FROM range(0, 1200, 1, 2))
"""
README_RULES = {
    "schema": {"add": [{"name": "description", "type": "string", "default": ""}]},
    "clean": [{"dropDuplicates": "exact"}],
    "validate": {"checks": [{"sql": "count_if(playlist_id is null) = 0"}]},
}


class Story(SparkCase):
    def test_the_readmes_policy_and_a_sorted_repartitioning_give_the_checksums_of_skeins_engine(self) -> None:
        self.assertEqual(len(self.cluster.executors()), 2)
        self.create("playlists", TEXT, PLAYLISTS, "`the day`")
        cleaned = self.written_by_both("readme", "playlists", RANGE_PER_PARTITION, **README_RULES)
        self.assertEqual(cleaned.json("show")["row"]["batches"], 3)
        rows = self.rows(self.target(cleaned))
        self.assertEqual(sorted(row["playlist_id"] for row in rows), list(range(600)))
        self.assertEqual({row["the day"] for row in rows}, {"plain", ODD_VALUE, None})

        layout = {
            "partitioning": [{"column": "playlist_id", "transform": "bucket[3]"}],
            "sortBy": [{"column": "playlist_id", "direction": "desc"}],
        }
        repartitioned = self.written_by_both("sorted", "playlists", target=layout)
        repartitioned.run("verify")
        table = self.lake.load_table(self.target(repartitioned))
        self.assertEqual(table.scan("playlist_id = 77").to_arrow().num_rows, 2)
        for task in table.scan().plan_files():
            file = pq.ParquetFile(task.file.file_path)
            self.assertIn("parquet-mr", file.metadata.created_by)
            ids = file.read()["playlist_id"].to_pylist()
            self.assertEqual(ids, sorted(ids, reverse=True))

    def test_a_table_with_its_own_serde_goes_from_plan_to_cut_over(self) -> None:
        self.create("playlists", SERDE, PLAYLISTS, "`the day`")
        name = f"{self.database}.playlists"
        refusal = self.node.call("plan", "-", text=json.dumps(policy("alone", name))).stdout
        self.assertIn("Base64SerDe", refusal)
        self.assertIn("spark", refusal)

        cutover = {"rename": True, "quiet": "1s", "require": []}
        migration = self.apply("serde", "playlists", spark=ONE_RANGE, follow=FOLLOW, cutover=cutover, approval={"required": True})
        migration.wait(exit_code=3)
        self.assertIn("INSERT INTO", migration.run("show", "--script"))
        migration.run("approve", "--yes")
        migration.wait()
        self.assertIn("weaker", migration.run("report"))

        added = f"SELECT * FROM ({PLAYLISTS}) WHERE playlist_id = 1"
        self.sql(f"INSERT INTO playlists {added}")
        migration.run("sync", "--wait")
        self.assert_spark_worked(migration, "reads")

        # The cut-over begins with a full verification.
        migration.run("cutover", "--yes", exit_code=3)
        migration.run("cutover", "--approve")
        self.node.run("cutovers", "1", "--wait", exit_code=3)
        migration.run("cutover", "--confirm")
        self.assert_same_rows(self.rows(name), self.sql(f"{PLAYLISTS} UNION ALL {added}"))
        self.assert_spark_worked(migration, "reads")
