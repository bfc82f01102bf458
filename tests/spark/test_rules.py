"""Types and rules give the same tables with Spark as with Skein's engine."""

import gzip
import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from case import FOLLOW, ONE_RANGE, PARQUET, RANGE_PER_PARTITION, TEXT, SparkCase
from skein_node import MASKING_KEY, Migration, policy
from spark_cluster import SERDE

EVERY_TYPE = """
    id INT, tiny TINYINT, small SMALLINT, big BIGINT, single FLOAT, ratio DOUBLE, fee DECIMAL(7,2), wide DECIMAL(38,10), live BOOLEAN,
    word STRING, short VARCHAR(9), flag CHAR(5), raw BINARY, day DATE, at TIMESTAMP, tags ARRAY<STRING>, votes MAP<STRING,TINYINT>,
    crew STRUCT<code:CHAR(4),since:TIMESTAMP,parts:ARRAY<STRUCT<n:SMALLINT>>>
"""
EVERY_VALUE = f"""
SELECT id, id - 30, id * 500 - 9000, id * 7919 - 4000000000, id / 7,
       CASE id % 9 WHEN 0 THEN double('NaN') WHEN 1 THEN double('-0.0') WHEN 2 THEN double('Infinity') ELSE id / 3 END,
       (id - 30) * 1.25, (id - 30) * 12345678901234567890.0123456789, id % 2 = 0, if(id % 4 = 0, '', concat('größe 🧶 ', id)),
       concat('v ', id), concat('f', id % 9), unhex(concat('00ff', hex(id + 16))), date_add(DATE '1967-06-01', int(id * 41)),
       timestamp_micros(id * 987654321012 - 9000000000000), if(id % 4 = 0, array(), array(string(id), NULL)), map('fr', id, 'de', NULL),
       named_struct('code', 'c', 'since', timestamp_micros(id), 'parts', array(named_struct('n', id))),
       date_add(DATE '2024-01-01', int(id % 2)), id % 2 - 1, id % 2 * 1.5, id % 2 = 0
FROM range(0, 60, 1, 1) UNION ALL SELECT {', '.join(['NULL'] * 22)}
"""
ODD_FIELDS = """
SELECT id, named_struct('a`b', id, 'it\\'s; ${x}', array(named_struct('c.d', id))) AS `odd, one`,
       CASE id % 3 WHEN 0 THEN '01' WHEN 1 THEN 'a, {b} [c]*\\'`' END AS dt
FROM range(0, 600, 1, 1)
"""
AGED_ROW = """
SELECT DATE '1000-01-01' AS day, TIMESTAMP '1000-01-01 01:02:03' AS first, TIMESTAMP '9999-12-31 23:59:59' AS last,
       string(unhex('61ff62')) AS word, array(string(unhex('e9'))) AS words
"""
CAST_WITH_REJECTS: dict[str, Any] = {"schema": {"cast": [{"column": "amount", "type": "int"}]}, "rejects": {"maxPercent": 20}}


def orders(first: int = 0, end: int = 600) -> str:
    """Every tenth amount is not a number. A customer has rows in both partitions."""
    return f"""
    SELECT id, id % 101 AS customer, concat('user', id, '@example.com') AS email,
           if(id % 10 = 0, 'none', string(id)) AS amount, string(id % 2) AS dt
    FROM range({first}, {end}, 1, 2)
    """


class RulesCase(SparkCase):
    def create_every_type(self, table: str, storage: str) -> None:
        self.sql(f"CREATE TABLE {table} ({EVERY_TYPE}) PARTITIONED BY (dt DATE, floor INT, rate DECIMAL(3,1), even BOOLEAN) {storage}")
        self.sql(f"INSERT INTO {table} {EVERY_VALUE}")

    def create_odd_partitions(self, table: str, storage: str) -> None:
        """Spark and Skein must agree on values that have several spellings."""
        keys = "hour INT, code CHAR(4), short VARCHAR(9), at TIMESTAMP, ratio DOUBLE, name STRING"
        self.sql(f"CREATE TABLE {table} (id INT) PARTITIONED BY ({keys}) {storage}")
        self.sql(f"""
        INSERT INTO {table} VALUES (1, 1, 'a', 'b ', TIMESTAMP '2024-03-31 02:30:00.5', 1e10, ' 01'),
          (2, 2, 'abcd', 'B', TIMESTAMP '1969-12-31 00:00:00', 0.1, 'null'), (3, NULL, NULL, NULL, NULL, NULL, NULL)
        """)
        elsewhere = self.folder / f"{table} elsewhere"
        shutil.copytree(next(self.folder.glob(f"{table}/hour=1/**/part-*")).parent, elsewhere)
        with self.sql_setting("legacy.skipTypeValidationOnAlterPartition"), self.sql_setting("legacy.charVarcharAsString"):
            values = "hour = '07', code = 'x', short = 'y', at = '2024-01-01 00:00:00.0', ratio = '2', name = 'a/b=c'"
            self.sql(f"ALTER TABLE {table} ADD PARTITION ({values}) LOCATION '{elsewhere}'")

    @contextmanager
    def sql_setting(self, flag: str) -> Iterator[None]:
        self.sql(f"SET spark.sql.{flag}=true")
        try:
            yield
        finally:
            self.sql(f"RESET spark.sql.{flag}")

    def assert_rejects(self, migration: Migration, ids: range) -> None:
        self.assertEqual(len(self.rows(f"{self.target(migration)}_rejects")), len(ids))
        self.assertFalse({row["id"] for row in self.rows(self.target(migration))} & set(ids))

    def assert_merges(self, storage: str, role: str) -> None:
        self.create("orders_a", storage, orders())
        self.create("orders_b", storage, f"SELECT id * 2 AS added, * FROM ({orders(600, 900)})")
        target = {"name": f"{self.database}_merged.orders", "originColumn": "origin"}
        migration = self.apply("merged", "orders_*", spark=ONE_RANGE, strategy="merge", target=target).wait()
        self.assert_spark_worked(migration, role)
        found = sorted((row["id"], row["added"], row["origin"][-1]) for row in self.rows(target["name"]))
        self.assertEqual(found, [(n, None, "a") if n < 600 else (n, n * 2, "b") for n in range(900)])
        migration.run("verify")

    def assert_is_repaired_and_takes_new_rules(self, storage: str, role: str) -> None:
        self.create("orders", storage, orders())
        migration = self.apply("life", "orders", spark=ONE_RANGE).wait()
        self.assert_spark_worked(migration, role)
        name = self.target(migration)

        def assert_is_found_and_repaired() -> None:
            migration.run("verify", exit_code=3)
            migration.run("verify", "--repair")
            self.assert_equals_source(migration, "orders")

        task = next(iter(self.lake.load_table(name).scan().plan_files()))
        with open(task.file.file_path.removeprefix("file://"), "r+b") as file:
            file.seek(40)
            file.write(b"damage")
        assert_is_found_and_repaired()

        self.lake.load_table(name).delete("id = 7")
        assert_is_found_and_repaired()

        changed = policy(f"{self.database}_life", f"{self.database}.orders", spark=ONE_RANGE, filter="id < 100")
        self.node.run("apply", "-", text=json.dumps(changed))
        migration.run("verify", exit_code=3)
        migration.run("sync", "--wait")
        self.assert_same_rows(self.rows(name), self.sql(orders(0, 100)))
        migration.run("verify")

    def assert_follows_and_rolls_back(self, storage: str, role: str) -> None:
        self.create("orders", storage, orders())
        before = self.sql("SELECT * FROM orders")
        migration = self.apply("followed", "orders", spark=RANGE_PER_PARTITION, follow=FOLLOW).wait()
        self.assert_spark_worked(migration, role)
        self.sql("INSERT OVERWRITE orders PARTITION (dt = '1') VALUES (1000, 1, 'a', '1')")
        self.sql("INSERT INTO orders VALUES (1001, 1, 'b', '2', '0'), (1002, 1, 'c', '3', 'new')")
        migration.run("sync", "--wait")
        self.assert_equals_source(migration, "orders")
        migration.run("verify")
        migration.run("rollback", "--round", "1", "--yes")
        self.assert_same_rows(self.rows(self.target(migration)), before)
        migration.run("rollback", "--yes")
        migration.wait(exit_code=3)
        self.assertEqual(self.rows(self.target(migration)), [])


class Writing(RulesCase):
    def test_every_type_is_written(self) -> None:
        for name, storage in {"parquet": PARQUET, "orc": "STORED AS ORC", "text": TEXT}.items():
            with self.subTest(name):
                self.create_every_type(name, storage)
                self.written_by_both(name, name).run("verify")

    def test_partition_values_with_several_spellings_are_written(self) -> None:
        self.create_odd_partitions("odd", TEXT)
        self.written_by_both("odd", "odd")

    def test_a_string_that_is_not_utf8_stops_the_table_and_is_named(self) -> None:
        self.create("aged", TEXT, AGED_ROW, partitions="")
        problem = self.apply("aged", "aged", spark=ONE_RANGE).wait(exit_code=3).json("show")["problem"]
        self.assertEqual(problem["code"], "DIFFERENCE")
        self.assertIn("not UTF-8", problem["why"])

    def test_zoned_timestamps_and_hidden_partitions_are_written_in_format_3(self) -> None:
        self.create_every_type("types", PARQUET)
        target = {
            "formatVersion": 3,
            "distinctCounts": True,
            "partitioning": [{"column": "at", "transform": "year"}, {"column": "word", "transform": "truncate[3]"}],
            "sortBy": [{"column": "ratio", "nulls": "first"}, {"column": "id"}],
        }
        schema = {"types": {"timestamp": "timestamptz", "char": "trim"}}
        self.written_by_both("zoned", "types", RANGE_PER_PARTITION, target=target, schema=schema).run("verify")

    def test_a_filter_and_rules_about_columns_are_applied(self) -> None:
        self.create("orders", PARQUET, orders())
        schema = {
            "cast": [{"column": "amount", "type": "decimal(9,2)"}],
            "rename": [{"from": "customer", "to": "buyer"}],
            "compute": [{"name": "label", "sql": "concat('${env:HOME};', cast(id as string))"}],
            "mask": [{"column": "email", "with": "hash"}],
        }
        # No row of the first range is kept.
        self.written_by_both("rules", "orders", RANGE_PER_PARTITION, filter="id % 2 = 1 and id > 50", schema=schema, accept=["unkeyedHashes"])

    def test_rows_that_break_a_rule_are_rejected(self) -> None:
        self.create("orders", PARQUET, orders())
        self.assert_rejects(self.written_by_both("rejects", "orders", **CAST_WITH_REJECTS), range(0, 600, 10))

    def test_a_folder_of_parquet_files_with_odd_names_is_written(self) -> None:
        self.create("odd", "USING parquet", ODD_FIELDS)
        self.written_by_both("folder", "odd", RANGE_PER_PARTITION, source={"connection": "folders"}).run("verify")

    def test_rows_are_appended_to_a_table_with_other_field_ids(self) -> None:
        self.create("earlier", PARQUET, f"SELECT amount, email, customer, id, dt FROM ({orders()})")
        self.create("later", PARQUET, orders(600, 900))
        name = self.target(self.apply("first", "earlier").wait())
        migration = self.apply("second", "later", spark=ONE_RANGE, target={"name": name, "ifExists": "append"}).wait()
        self.assert_spark_worked(migration, "writes")
        self.assert_same_rows(self.rows(name), self.sql(f"SELECT amount, email, customer, id, dt FROM ({orders(0, 900)})"))

    def test_tables_are_merged(self) -> None:
        self.assert_merges(PARQUET, "writes")

    def test_a_table_is_followed_and_rolled_back(self) -> None:
        self.assert_follows_and_rolls_back(PARQUET, "writes")

    def test_damage_another_writer_and_new_rules_are_found_and_mended(self) -> None:
        self.assert_is_repaired_and_takes_new_rules(PARQUET, "writes")


class Exporting(RulesCase):
    def create_twins(self, partitions: str = "dt") -> None:
        self.create("opaque", SERDE, orders(), partitions)
        self.create("readable", TEXT, orders(), partitions)

    def exported_like_its_twin(self, **spec: Any) -> Migration:
        own = self.apply("own", "readable", **spec).wait()
        migration = self.apply("exported", "opaque", spark=RANGE_PER_PARTITION, **spec).wait()
        self.assert_same_tables(migration, own)
        migration.run("verify")
        self.assert_spark_worked(migration, "reads")
        return migration

    def test_every_type_is_exported(self) -> None:
        self.create_every_type("opaque", SERDE)
        self.create_every_type("readable", TEXT)
        self.exported_like_its_twin()

    def test_partition_values_with_several_spellings_are_exported(self) -> None:
        self.create_odd_partitions("opaque", SERDE)
        self.create_odd_partitions("readable", TEXT)
        self.exported_like_its_twin()

    def test_more_partitions_than_one_statement_names_are_exported(self) -> None:
        self.create("many", SERDE, "SELECT id, string(id) AS dt FROM range(0, 210, 1, 1)")
        rows = self.rows(self.target(self.apply("many", "many", spark=ONE_RANGE).wait()))
        self.assert_same_rows(rows, [{"id": n, "dt": str(n)} for n in range(210)])

    def test_a_late_write_is_exported_after_the_swap_of_names(self) -> None:
        self.create("orders", SERDE, orders())
        migration = self.apply("late", "orders", spark=ONE_RANGE, follow=FOLLOW, cutover={"rename": True, "quiet": "1s", "require": []}).wait()
        migration.run("cutover", "--yes", exit_code=3)
        migration.run("cutover", "--confirm")
        self.sql("INSERT INTO orders_skein_backup VALUES (1000, 1, 'a', '1', 'late')")
        migration.run("sync", "--late")
        self.assert_same_rows(self.rows(f"{self.database}.orders"), self.sql("SELECT * FROM orders_skein_backup"))

    def test_a_table_whose_columns_only_spark_knows_is_exported(self) -> None:
        self.create("odd", "USING parquet", ODD_FIELDS)
        self.assert_equals_source(self.apply("odd", "odd", spark=ONE_RANGE).wait(), "odd")

    def test_spark_does_not_replace_a_serde_by_its_own_reader(self) -> None:
        self.create_twins(partitions="")
        self.sql("ALTER TABLE opaque SET SERDE 'com.example.Base64SerDe$Workforce'")
        self.exported_like_its_twin()

    def test_old_dates_are_kept_and_bytes_that_are_not_utf8_are_replaced_and_counted(self) -> None:
        self.create("opaque", SERDE, AGED_ROW, partitions="")
        self.create("readable", TEXT, AGED_ROW, partitions="")
        columns = self.exported_like_its_twin().json("report")["table"]["columns"]
        self.assertEqual([column["column"] for column in columns if column["reading"].get("replaced")], ["word", "words"])

    def test_one_row_of_each_key_is_kept_across_ranges(self) -> None:
        self.create_twins()
        migration = self.exported_like_its_twin(clean=[{"keepOne": {"key": ["customer"], "orderBy": [{"column": "id"}]}}])
        self.assertEqual(sorted(row["id"] for row in self.rows(self.target(migration))), list(range(101)))

    def test_duplicates_are_dropped_in_a_sorted_repartitioning(self) -> None:
        self.create_twins()
        self.sql(f"INSERT INTO opaque {orders(0, 50)}")
        target = {"partitioning": [{"column": "customer", "transform": "bucket[2]"}], "sortBy": [{"column": "email"}]}
        self.exported_like_its_twin(clean=[{"dropDuplicates": "exact"}], target=target)

    def test_the_key_of_a_mask_never_reaches_spark(self) -> None:
        self.create_twins(partitions="")
        schema = {"mask": [{"column": "email", "with": "keyedHash", "key": "people"}]}
        exported = self.exported_like_its_twin(schema=schema)
        readable = self.apply("readable", "readable", spark=ONE_RANGE, schema=schema).approve().wait()
        self.assertNotIn("spark", readable.json("show", "--plan")["planned"]["ready"]["strategy"])
        seen = (self.cluster.logs() + exported.run("show", "--script")).lower()
        self.assertFalse(MASKING_KEY in seen or MASKING_KEY.encode().hex() in seen)

    def test_rows_that_break_a_rule_are_rejected(self) -> None:
        self.create_twins()
        self.assert_rejects(self.exported_like_its_twin(**CAST_WITH_REJECTS), range(0, 600, 10))

    def test_the_zone_of_the_session_shifts_no_timestamp(self) -> None:
        self.create("times", SERDE, "SELECT TIMESTAMP '2024-03-10 02:30:00' AS at, 'a' AS dt")
        [row] = self.rows(self.target(self.apply("zoned", "times", spark={"connection": "abroad"}).wait()))
        self.assertEqual(str(row["at"]), "2024-03-10 02:30:00")

    def test_a_partition_with_files_and_without_rows_is_an_omission(self) -> None:
        self.create("sparse", SERDE, "SELECT 1 AS id, 'a' AS dt")
        self.sql("ALTER TABLE sparse ADD PARTITION (dt='b')")
        (self.folder / "sparse/dt=b/part-0.gz").write_bytes(gzip.compress(b""))
        report = " ".join(self.apply("sparse", "sparse", spark=ONE_RANGE).wait().run("report").split())
        self.assertIn('in which Spark shows no rows: 1, the first in "dt=b"', report)

    def test_an_existing_table_is_compared_with_an_export(self) -> None:
        self.create("plain", PARQUET, orders())
        self.create("same", SERDE, orders())
        self.create("longer", SERDE, orders(0, 601))
        name = self.target(self.apply("first", "plain").wait())
        spec = {"strategy": "compare", "spark": ONE_RANGE, "target": {"name": name}}
        equal = self.apply("same", "same", **spec).wait()
        self.assert_spark_worked(equal, "reads")
        self.assertIn("weaker proof", equal.json("report")["comparison"]["summary"])
        different = self.apply("longer", "longer", **spec).wait(3)
        [finding] = different.json("report")["comparison"]["findings"]
        self.assertEqual([row["values"][0] for row in finding["samples"]], ["600"])

    def test_an_upsert_replaces_rows_of_an_existing_table(self) -> None:
        self.create("earlier", PARQUET, orders(0, 101))
        self.create("later", SERDE, orders(101, 151))
        name = self.target(self.apply("first", "earlier").wait())
        upsert = {"key": ["customer"], "orderBy": [{"column": "id", "direction": "desc"}]}
        target = {"name": name, "ifExists": "upsert", "upsert": upsert}
        migration = self.apply("second", "later", spark=RANGE_PER_PARTITION, target=target).wait()
        self.assert_spark_worked(migration, "reads")
        self.assert_same_rows(self.rows(name), self.sql(orders(50, 151)))

    def test_tables_are_merged(self) -> None:
        self.assert_merges(SERDE, "reads")

    def test_a_table_is_followed_and_rolled_back(self) -> None:
        self.assert_follows_and_rolls_back(SERDE, "reads")

    def test_damage_another_writer_and_new_rules_are_found_and_mended(self) -> None:
        self.assert_is_repaired_and_takes_new_rules(SERDE, "reads")
