#!/usr/bin/env python3
"""by_spark.py FOLDER: writes the rows of the table `snappy` again in zstd, with the Parquet writers of Hive and Spark.

A test that has a Spark already calls `write`.
"""

import sys
from pathlib import Path

from pyspark.sql import SparkSession
from pyspark.sql.functions import expr

HIVE = {"spark.sql.hive.convertMetastoreInsertDir": "false"}
SPARK = {"spark.sql.parquet.outputTimestampType": "TIMESTAMP_MICROS"}
# As Spark 2 wrote for Hive: INT96, the Julian calendar, old forms of lists, and all decimals as bytes.
LEGACY = {
    "spark.sql.parquet.outputTimestampType": "INT96",
    "spark.sql.parquet.datetimeRebaseModeInWrite": "LEGACY",
    "spark.sql.parquet.writeLegacyFormat": "true",
}


def write(spark: SparkSession, folder: str) -> None:
    def insert(table: str, form: str, settings: dict[str, str], timestamp: str) -> None:
        for name, value in settings.items():
            spark.conf.set(name, value)
        for partition in Path(folder, "snappy").iterdir():
            rows = spark.read.parquet(str(partition)).coalesce(1)
            # A list without nulls has required elements, and only two levels in the legacy format.
            changed = {"played": rows.played.cast(timestamp), "steps": expr("transform(steps, step -> coalesce(step, 0))")}
            rows.withColumns(changed).createOrReplaceTempView("source")
            spark.sql(f"INSERT OVERWRITE DIRECTORY 'file:{folder}/{table}/{partition.name}' {form} SELECT * FROM source")

    spark.conf.set("spark.sql.parquet.compression.codec", "zstd")
    insert("hive", "STORED AS PARQUET", HIVE, "timestamp")
    insert("spark", "USING parquet", SPARK, "timestamp_ntz")
    insert("legacy", "USING parquet", LEGACY, "timestamp")


if __name__ == "__main__":
    options = {
        "spark.driver.extraJavaOptions": "-Duser.timezone=UTC -XX:TieredStopAtLevel=1",
        "spark.driver.host": "127.0.0.1",
        "spark.driver.bindAddress": "127.0.0.1",
        "spark.ui.enabled": "false",
    }
    with SparkSession.builder.master("local[1]").config(map=options).enableHiveSupport().getOrCreate() as session:
        write(session, sys.argv[1])
