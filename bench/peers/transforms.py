"""The peers of `bench/transform`: five computed columns over A, and an upsert into it. Each validates as in `work.py`.

  transforms.py polars|duckdb compute|upsert SOURCE OUT

An upsert finds its table in OUT's catalog. Both peers go partition by partition and rewrite only those with a match. They assume what
Skein does not: that a key never moves to another partition.
"""

from __future__ import annotations

import sys
from pathlib import Path

from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.table import Table
from pyiceberg.types import DateType, DoubleType, StringType
from work import PARTITION_COLUMN, ZSTD_LEVEL, Work

NEW_COLUMNS = [("title_key", StringType()), ("created_on", DateType()), ("minutes", DoubleType()), ("mood", StringType())]
KEY = "playlist_id"


def partitions_of(table: Table) -> dict[str, list[str]]:
    """The data files of each partition."""
    found: dict[str, list[str]] = {}
    for task in table.scan().plan_files():
        found.setdefault(str(task.file.partition[0]), []).append(task.file.file_path.removeprefix("file://"))
    return found


def commit(table: Table, folder: Path, replaced: list[str]) -> None:
    """One commit that replaces some partitions by the files of a folder."""
    from pyiceberg.expressions import In

    with table.transaction() as transaction:
        if replaced:
            transaction.delete(In(PARTITION_COLUMN, replaced))  # type: ignore[call-arg, arg-type]
        transaction.add_files(sorted(f"file://{path}" for path in folder.iterdir()), check_duplicate_files=False)


def with_polars(partitions: list[tuple[str, list[str]]], old: dict[str, list[str]], folder: Path) -> bool:
    """Writes a file for each partition, and returns whether the files read back with the same hashes."""
    import polars as pl
    from polars_peer import scan, sums

    count = total = 0
    for value, files in partitions:
        rows = scan(files)
        if old:
            kept = pl.scan_parquet(old[value], hive_partitioning=False).join(rows.select(KEY), on=KEY, how="anti")
            rows = pl.concat([kept, rows])
        else:
            rows = rows.with_columns(
                genre=pl.col("genre").fill_null("none").str.to_uppercase(), title_key=pl.col("title").str.strip_chars(" ").str.to_lowercase(),
                created_on=pl.col("created_at").dt.date(), minutes=pl.col("duration_seconds") / 60,
                mood=pl.col("title").str.extract("^([A-Za-z]+)", 1).fill_null(""))
        frame = rows.collect(engine="streaming")
        one = sums(frame.lazy(), frame.columns)
        count, total = count + one[0], (total + one[1]) % 2**64
        frame.write_parquet(folder / f"{value}.parquet", compression_level=ZSTD_LEVEL)
    written = pl.scan_parquet(folder, hive_partitioning=False)
    return sums(written, written.collect_schema().names()) == (count, total)


def with_duckdb(partitions: list[tuple[str, list[str]]], old: dict[str, list[str]], folder: Path) -> bool:
    """The same with DuckDB."""
    import duckdb
    from duckdb_peer import WRITE, source

    connection, count, total = duckdb.connect(config={"preserve_insertion_order": False}), 0, 0
    for value, files in partitions:
        if old:
            query = (f"SELECT * FROM read_parquet({old[value]}, hive_partitioning = false) ANTI JOIN ({source(files)}) USING ({KEY}) "
                     f"UNION ALL {source(files)}")
        else:
            query = ("SELECT * REPLACE (upper(coalesce(genre, 'none')) AS genre), lower(trim(title)) AS title_key, created_at::date AS created_on, "
                     f"duration_seconds / 60 AS minutes, regexp_extract(title, '^([A-Za-z]+)', 1) AS mood FROM ({source(files)})")
        connection.execute(f"CREATE OR REPLACE TEMP TABLE kept AS {query}")
        one = connection.execute("SELECT count(*), sum(hash(*COLUMNS(*))) FROM kept").fetchall()[0]
        count, total = count + one[0], total + one[1]
        connection.execute(f"COPY kept TO '{folder}/{value}.parquet' ({WRITE})")
    found = connection.execute(f"SELECT count(*), sum(hash(*COLUMNS(*))) FROM read_parquet('{folder}/*', hive_partitioning = false)")
    return found.fetchall() == [(count, total)]


def main(peer: str, kind: str, source: str, out: str) -> None:
    work = Work(False, Path(source), Path(out))
    ((name, source_folder),) = work.tables()
    if kind == "upsert":
        table = SqlCatalog("skein", uri=f"sqlite:///{out}/catalog.sqlite").load_table(name)
    else:
        table = work.create(work.catalog(), name)
        with table.update_schema() as update:
            for column, data_type in NEW_COLUMNS:
                update.add_column(column, data_type)
    folder, old = Path(table.location().removeprefix("file://")) / "data" / peer, partitions_of(table)
    folder.mkdir(parents=True)
    partitions = work.partitions(source_folder)
    if not {"polars": with_polars, "duckdb": with_duckdb}[peer](partitions, old, folder):
        raise SystemExit("the files read back differently")
    commit(table, folder, [value for value, _ in partitions if value in old])


if __name__ == "__main__":
    main(*sys.argv[1:])
