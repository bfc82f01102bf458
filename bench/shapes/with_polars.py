"""with_polars.py SHAPE SOURCE TARGET: writes the shape to TARGET, or for a proof compares the hash sums of both folders."""

from __future__ import annotations

import sys
from pathlib import Path

import polars as pl
from definitions import COPIES

PARTITIONS = {
    "by-day": pl.col("l_shipdate"),
    "skewed": pl.col("l_shipdate"),
    "by-month": pl.col("l_shipdate").dt.truncate("1mo"),
    "by-bucket": pl.col("l_partkey").hash() % 64,
}


def read(source: Path) -> pl.LazyFrame:
    file = next(source.iterdir())
    if file.suffix == ".parquet":
        return pl.scan_parquet(f"{source}/*.parquet")
    if file.suffix == ".orc":
        from pyarrow import dataset

        return pl.scan_pyarrow_dataset(dataset.dataset(source, format="orc"))
    if file.suffix == ".json":
        return pl.scan_ndjson(file)
    return pl.scan_csv(file, try_parse_dates=True)


def reshape(shape: str, rows: pl.LazyFrame) -> pl.LazyFrame:
    if shape in ("by-day", "skewed"):
        return rows.sort("l_shipdate")
    if shape == "sorted":
        return rows.sort("l_partkey")
    if shape == "newest":
        return rows.filter(pl.col("l_linenumber") == pl.col("l_linenumber").max().over("l_orderkey"))
    if shape == "zstd-changed":
        return rows.with_columns(l_shipmode=pl.lit("***"), origin=pl.lit("hive"))
    if shape == "distinct":
        return rows.unique()
    return rows


def copy(shape: str, source: Path, target: Path) -> None:
    rows = reshape(shape, read(source))
    sink: Path | pl.PartitionBy = target / "0.parquet"
    if shape in PARTITIONS:
        rows = rows.with_columns(p=PARTITIONS[shape])
        sink = pl.PartitionBy(target, key="p", include_key=False)
    rows.sink_parquet(sink, compression="zstd", compression_level=3, mkdir=True)


def hash_sum(folder: Path) -> object:
    rows = pl.scan_parquet(f"{folder}/**/*.parquet")
    return rows.select(pl.len(), pl.struct(pl.all()).hash().sum()).collect(engine="streaming").row(0)


def main(shape: str, source: Path, target: Path) -> None:
    if shape in COPIES:
        copy(shape, source, target)
    elif hash_sum(source) != hash_sum(target):
        sys.exit(f"{source} and {target} have different rows")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]))
