"""peer.py duckdb|polars large|zstd|small SOURCE TARGET: copies a table to plain Parquet. The `AWS_` variables name the store."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Any


def connect_duckdb() -> Any:
    import duckdb
    import duckdb_extension_httpfs

    database = duckdb.connect(config={"allow_unsigned_extensions": True, "autoinstall_known_extensions": False})
    database.sql(f"LOAD '{next(Path(duckdb_extension_httpfs.__path__[0]).rglob('*.duckdb_extension'))}'")
    database.sql("SET enable_progress_bar = false")
    database.sql(f"""CREATE SECRET (TYPE s3, KEY_ID '{os.environ["AWS_ACCESS_KEY_ID"]}', SECRET '{os.environ["AWS_SECRET_ACCESS_KEY"]}',
                     ENDPOINT '{os.environ["AWS_ENDPOINT"].removeprefix("http://")}', URL_STYLE 'path', USE_SSL false)""")
    return database


def with_duckdb(shape: str, source: str, target: str) -> None:
    database = connect_duckdb()
    layout = "FILE_SIZE_BYTES '512MB'"
    if shape == "small":
        layout = "PARTITION_BY dt"
        # Each thread waits for one request at a time, so the default of one thread for each core would leave the cores idle.
        database.sql(f"SET threads = {8 * len(os.sched_getaffinity(0))}")
    database.sql(f"COPY (FROM '{source}/**/*.parquet') TO '{target}' (FORMAT parquet, COMPRESSION zstd, COMPRESSION_LEVEL 3, {layout})")


def with_polars(shape: str, source: str, target: str) -> None:
    import polars as pl

    names = ("aws_endpoint", "aws_access_key_id", "aws_secret_access_key", "aws_region", "aws_allow_http")
    storage = {name: os.environ[name.upper()] for name in names}
    rows = pl.scan_parquet(f"{source}/**/*.parquet", hive_partitioning=shape == "small", storage_options=storage, credential_provider=None)
    sink = pl.PartitionBy(target, key="dt", include_key=False) if shape == "small" else f"{target}/0.parquet"
    rows.sink_parquet(sink, compression="zstd", compression_level=3, storage_options=storage, credential_provider=None)


if __name__ == "__main__":
    {"duckdb": with_duckdb, "polars": with_polars}[sys.argv[1]](*sys.argv[2:])
