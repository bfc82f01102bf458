"""Spark with Iceberg, on two local cores: CREATE TABLE … AS SELECT, or with --snapshot the procedure that copies nothing.

`snapshot` takes a table of the session's catalog. That is held in memory here, so no metastore is paid for.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from pyspark.sql import SparkSession
from work import ADDED_COLUMN, PARTITION_COLUMN, PROPERTIES, Work, Written, run

JARS = Path(__file__).resolve().parents[2] / "tests/python/spark"
COLUMNS = "playlist_id bigint, owner_id bigint, title string, genre string, track_count int, duration_seconds double, created_at timestamp_ntz, dt string"
SUMS = "SELECT count(*), sum(cast(xxhash64(*) AS decimal(38, 0))) FROM {}"


def session(out: Path, more: dict[str, str]) -> SparkSession:
    lake = {"": "org.apache.iceberg.spark.SparkCatalog", ".type": "jdbc", ".uri": f"jdbc:sqlite:{out}/catalog.sqlite",
            ".warehouse": f"file://{out}/warehouse", ".jdbc.schema-version": "V1"}
    options = {
        "spark.driver.extraClassPath": subprocess.check_output([JARS / "jars", JARS / "iceberg_jars.txt"], text=True).strip(),
        "spark.driver.host": "127.0.0.1", "spark.driver.bindAddress": "127.0.0.1", "spark.ui.enabled": "false", "spark.ui.showConsoleProgress": "false",
        "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions", "spark.sql.shuffle.partitions": "2",
        "spark.sql.warehouse.dir": str(out / "spark"), **{f"spark.sql.catalog.lake{key}": value for key, value in lake.items()},
    }
    spark = SparkSession.builder.master("local[2]").config(map=options | more).getOrCreate()
    spark.sparkContext.setLogLevel("ERROR")
    return spark


def write(work: Work, snapshot: bool) -> Written:
    work.catalog()
    spark, properties = session(work.out, {}), ", ".join(f"'{key}' = '{value}'" for key, value in PROPERTIES.items())
    rows = f"SELECT DISTINCT *, '' AS {ADDED_COLUMN[0]} FROM source" if work.clean else "SELECT * FROM source"
    expected = {}
    for name, folder in work.tables():
        if snapshot:
            spark.sql(f"CREATE TABLE source ({COLUMNS}) USING parquet PARTITIONED BY ({PARTITION_COLUMN}) LOCATION '{folder}'")
            spark.sql("MSCK REPAIR TABLE source")
            spark.sql(f"CALL lake.system.snapshot('spark_catalog.default.source', 'lake.{name}')")
            spark.sql("DROP TABLE source")
            continue
        spark.read.schema(COLUMNS).parquet(str(folder)).createOrReplaceTempView("source")
        spark.sql(f"CREATE TABLE lake.{name} USING iceberg PARTITIONED BY ({PARTITION_COLUMN}) TBLPROPERTIES ({properties}) AS {rows}")
        if work.clean:
            expected[name] = spark.sql(SUMS.format(f"({rows})")).collect()
    return {"spark": spark, "expected": expected}


def validate(_work: Work, written: Written) -> None:
    for name, expected in written["expected"].items():
        if (found := written["spark"].sql(SUMS.format(f"lake.{name}")).collect()) != expected:
            raise SystemExit(f"{name}: {found} is not {expected}")


if __name__ == "__main__":
    is_snapshot = "--snapshot" in sys.argv
    sys.argv = [word for word in sys.argv if word != "--snapshot"]
    run(lambda work: write(work, is_snapshot), validate)
    # Java's time counts only for a child that was waited for.
    gateway = SparkSession.active().sparkContext._gateway
    SparkSession.active().stop()
    gateway.proc.stdin.close()
    gateway.proc.wait()
