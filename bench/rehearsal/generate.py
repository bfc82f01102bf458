"""Generates the source tables on the local disk, or finds those of an earlier run."""

from __future__ import annotations

import math
import os
import shutil
import subprocess
import sys
from pathlib import Path

from waiting import say

PLAYLIST_TABLES = 1_500
EVENT_TABLES = ("clicks", "plays", "searches")
DAYS = 4
FILES_A_DAY = 2
PAYLOAD_BYTES = 768
# Encrypted bytes do not compress, so a row takes at least this much of a file.
ROW_BYTES = PAYLOAD_BYTES + 16
EVENT_COLUMNS = [
    "id AS event_id",
    "pmod(xxhash64(id), 2000000) AS user_id",
    "IF(id % 41 = 0, NULL, concat('user', pmod(xxhash64(id), 2000000), '@example.com')) AS email",
    "element_at(array('se', 'de', 'br', 'jp', 'us', ''), CAST(pmod(hash(id), 6) + 1 AS INT)) AS country",
    "timestamp_micros(1704067200000000 + id * 1009) AS happened_at",
    "CAST(pmod(hash(id, 1), 100000) / 100 AS DECIMAL(9, 2)) AS price",
    f"aes_encrypt(rpad(CAST(id AS STRING), {PAYLOAD_BYTES - 1}, '.'), '0123456789abcdef', 'CBC', 'PKCS', unhex(md5(CAST(id AS STRING))))"
    " AS payload",
]


def playlists(data: Path, generator: Path, tables: int) -> Path:
    folder = data / f"playlists-{tables}"
    if not folder.exists():
        say(f"generating {tables:,} playlist tables")
        data.mkdir(parents=True, exist_ok=True)
        scale = str(tables / PLAYLIST_TABLES)
        subprocess.run([generator, "generate", "b", "--out", folder, "--scale", scale], check=True, stdout=sys.stderr)
    return folder / "warehouse/playlists.db"


def events(data: Path, gigabytes: float) -> Path:
    folder = data / f"events-{gigabytes:g}"
    if not folder.exists():
        say(f"Spark writes {gigabytes:g} GB of events")
        partial = folder.with_name(f"{folder.name}.partial")
        shutil.rmtree(partial, ignore_errors=True)
        partial.mkdir(parents=True)
        # In a process of its own, whose end also ends Spark's JVM.
        environment = os.environ | {"SPARK_LOCAL_IP": "127.0.0.1"}
        subprocess.run([sys.executable, __file__, str(gigabytes)], cwd=partial, check=True, env=environment)
        partial.rename(folder)
    return folder / "events.db"


def write_events(gigabytes: float) -> None:
    """Writes each day as a job would, with none of Spark's settings for files changed."""
    from pyspark.sql import SparkSession

    builder = SparkSession.builder.master(f"local[{FILES_A_DAY}]").config("spark.driver.memory", "2g").config("spark.log.level", "ERROR")
    spark = builder.config("spark.ui.enabled", "false").config("spark.ui.showConsoleProgress", "false").getOrCreate()
    rows = math.ceil(gigabytes * 1e9 / ROW_BYTES / len(EVENT_TABLES) / DAYS)
    first = 0
    for table in EVENT_TABLES:
        for day in range(1, DAYS + 1):
            spark.range(first, first + rows).selectExpr(*EVENT_COLUMNS).write.parquet(f"events.db/{table}/dt=2024-01-{day:02}")
            first += rows
    spark.stop()


if __name__ == "__main__":
    write_events(float(sys.argv[1]))
