#!/usr/bin/env python3
"""Spark with Iceberg's own implementation, for as long as standard input is open.

  iceberg_spark.py          (needs the packages of `requirements.txt`, the jars of `iceberg_jars.txt` and Java 17)

In:    lines of JSON on standard input: a text is a statement of SQL, an object has settings (`spark.sql.catalog.NAME.…`).
Out:   first the line `null`; then for each line one of JSON: the statement's rows, or the beginning of the error's text.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

from pyspark.sql import SparkSession

HERE = Path(__file__).resolve().parent
# What follows in an error's text is where in Spark's own code it happened.
MAX_ERROR = 2_000


def session(jars: str) -> SparkSession:
    options = {
        # Drivers are found on the class path that Java begins with, and nowhere else.
        "spark.driver.extraClassPath": jars, "spark.driver.extraJavaOptions": "-Duser.timezone=UTC -XX:TieredStopAtLevel=1",
        "spark.driver.memory": "1g", "spark.driver.host": "127.0.0.1", "spark.driver.bindAddress": "127.0.0.1",
        "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
        "spark.sql.session.timeZone": "UTC", "spark.sql.shuffle.partitions": "2", "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
    }
    builder = SparkSession.builder.master("local[2]")
    for name, value in options.items():
        builder = builder.config(name, value)
    spark = builder.getOrCreate()
    spark.sparkContext.setLogLevel("ERROR")
    return spark


def main() -> None:
    os.environ["LC_ALL"] = "C.UTF-8"
    jars = subprocess.run([HERE / "jars", HERE / "iceberg_jars.txt"], check=True, capture_output=True, text=True).stdout
    # Spark writes its own words to standard output as well.
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    spark = session(jars.strip())
    try:
        print("null", file=answers, flush=True)
        for line in sys.stdin:
            try:
                asked = json.loads(line)
                if isinstance(asked, dict):
                    for name, value in asked.items():
                        spark.conf.set(name, value)
                answer: object = [list(row) for row in spark.sql(asked).collect()] if isinstance(asked, str) else []
            except Exception as failed:  # Whatever it is, the test wants to see it.
                answer = str(failed)[:MAX_ERROR]
            print(json.dumps(answer, default=str), file=answers, flush=True)
    finally:
        spark.stop()


if __name__ == "__main__":
    main()
