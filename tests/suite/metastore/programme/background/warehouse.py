"""The story's two warehouses, and a night of their jobs. The test runs this in the shared Spark."""

import hashlib
import shutil
from pathlib import Path

SHOPS = [f"shop_{number:02}" for number in range(1, 19)]
PARTITIONED = {"customers": "id INT, email STRING", "orders": "id INT, cents INT"}


def create(spark, warehouse):
    for database in ("mart", "mart_control", "mart_in", "mart_scratch"):
        spark.sql(f"CREATE DATABASE {database} LOCATION 'file:{warehouse}/{database}.db'")
    spark.sql("""CREATE TABLE mart_in.events STORED AS PARQUET AS
                 SELECT CAST(id AS INT) id, concat('user', id % 5, '@example.org') email, CAST(id * 7 AS INT) cents,
                        concat('d', id % 3) dt FROM range(1, 31, 1, 1)""")
    spark.sql("CREATE TABLE mart_in.shop STORED AS PARQUET AS SELECT id, cents FROM mart_in.events")
    events = spark.table("mart_in.events")
    for database in ("mart", "mart_control"):
        root = Path(warehouse) / f"{database}.db"
        for table, columns in PARTITIONED.items():
            spark.sql(f"""CREATE EXTERNAL TABLE {database}.{table} ({columns}) PARTITIONED BY (dt STRING)
                          STORED AS PARQUET LOCATION 'file:{root / table}'""")
            names = [column.split()[0] for column in columns.split(", ")]
            events.where("dt < 'd2' AND id < 20").select(*names, "dt").write.insertInto(f"{database}.{table}")
        # A copy of a folder is much faster than an insert.
        for table in SHOPS:
            shutil.copytree(f"{warehouse}/mart_in.db/shop", root / table)
            spark.sql(f"""CREATE EXTERNAL TABLE {database}.{table} (id INT, cents INT)
                          STORED AS PARQUET LOCATION 'file:{root / table}'""")


def masked(value):
    """The policy's rule, for the results of the control's reports."""
    return hashlib.sha256(value.encode()).hexdigest() if "@" in str(value) else value


def run(spark, code, rule=lambda value: value):
    """Runs a job, and returns the rows of its last statement."""
    for statement in filter(str.strip, code.split(";")):
        rows = spark.sql(statement).collect()
    return sorted(tuple(map(rule, row)) for row in rows)


def compare_night(spark, unchanged, merged):
    """Runs the jobs of both warehouses in the order of their names, and compares the reports and the tables."""
    assert sorted(unchanged) == sorted(merged), sorted(merged)
    spark.conf.set("spark.sql.catalog.lake", "org.apache.iceberg.spark.SparkCatalog")
    spark.conf.set("spark.sql.catalog.lake.type", "hive")
    for name in sorted(unchanged):
        expected = run(spark, unchanged[name].replace("mart.", "mart_control."), masked)
        found = run(spark, merged[name])
        assert found == expected, (name, found, expected)

    def all_rows(database, email):
        columns = {"customers": f"id, {email}, dt", "orders": "id, cents, dt"} | dict.fromkeys(SHOPS, "id, cents")
        queries = [f"SELECT '{table}', to_json(struct({names})) FROM {database}.{table}" for table, names in columns.items()]
        return run(spark, " UNION ALL ".join(queries))

    expected = all_rows("mart_control", "sha2(email, 256) AS email")
    found = all_rows("lake.mart_new", "email")
    assert found == expected, set(found) ^ set(expected)
    assert {table for table, row in found if '"d2"' in row} == set(PARTITIONED), "the night has added a partition to each"
