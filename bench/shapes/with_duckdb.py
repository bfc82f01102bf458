"""with_duckdb.py SHAPE SOURCE TARGET: writes the shape to TARGET, or for a proof compares the hash sums of both folders."""

from __future__ import annotations

import sys
from pathlib import Path

import duckdb
from definitions import COPIES


def read(source: Path) -> duckdb.DuckDBPyRelation:
    file = next(source.iterdir())
    if file.suffix == ".parquet":
        return duckdb.read_parquet(f"{source}/*.parquet")
    if file.suffix == ".orc":
        from pyarrow import dataset

        return duckdb.from_arrow(dataset.dataset(source, format="orc"))
    if file.suffix == ".json":
        return duckdb.read_json(str(file))
    return duckdb.read_csv(str(file))


def copy(query: str, source: Path, target: Path) -> None:
    read(source).create_view("t")
    split = "PARTITION_BY p" if " p FROM" in query else "FILE_SIZE_BYTES '512MB'"
    duckdb.execute(f"COPY ({query}) TO '{target}' (FORMAT parquet, COMPRESSION zstd, COMPRESSION_LEVEL 3, {split})")


def hash_sum(folder: Path) -> object:
    return duckdb.sql(f"SELECT count(*), sum(hash(*COLUMNS(*))) FROM '{folder}/**/*.parquet'").fetchall()


def main(shape: str, source: Path, target: Path) -> None:
    if shape in COPIES:
        copy(COPIES[shape].duckdb_query, source, target)
    elif hash_sum(source) != hash_sum(target):
        sys.exit(f"{source} and {target} have different rows")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]))
