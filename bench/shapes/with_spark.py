"""Spark's part in the shapes.

  with_spark.py SHAPE SOURCE TARGET     writes the shape, and prints the CPU seconds of that statement, without Spark's start
  with_spark.py rewrite LAKE SCRATCH    prints how many files `rewrite_data_files` rewrites in the only table of LAKE
"""

from __future__ import annotations

import os
import sys
from pathlib import Path

from definitions import COPIES
from pyspark.sql import SparkSession

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "peers"))
from spark_peer import session  # noqa: E402


def cpu_seconds(spark: SparkSession) -> float:
    status = Path(f"/proc/{spark.sparkContext._gateway.proc.pid}/stat").read_text()
    return sum(map(int, status.rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def main(shape: str, source: Path, target: Path) -> None:
    target.mkdir()
    spark = session(target, {"spark.driver.memory": "6g"})
    spark.sql("CREATE NAMESPACE lake.db")
    if shape == "rewrite":
        [metadata] = source.rglob("*.metadata.json")
        spark.sql(f"CALL lake.system.register_table('db.skein', '{metadata}')")
        print(spark.sql("CALL lake.system.rewrite_data_files('db.skein')").first().rewritten_data_files_count)
        return
    spark.read.parquet(str(source)).createOrReplaceTempView("t")
    before = cpu_seconds(spark)
    spark.sql(f"CREATE TABLE lake.db.t USING iceberg {COPIES[shape].spark_clause}")
    print(cpu_seconds(spark) - before)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]))
