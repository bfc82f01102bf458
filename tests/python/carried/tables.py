#!/usr/bin/env python3
"""The same rows from several Parquet writers, whose column chunks Skein carries over, and what readers must find in the copies.

  tables.py write FOLDER DAY        adds the partition 0 or 1 to the tables of pyarrow and DuckDB; prints the rules
  tables.py filters FOLDER READER   prints filters in the reader's dialect, with the totals of their rows
  tables.py check FOLDER CATALOG    prints each fault of the copies: in their bytes, or in the rows of DuckDB and pyiceberg

`by_spark.py` adds the tables of Hive and Spark. The table `snappy` is encoded again as a whole, and is the reference for the rows.
"""

from __future__ import annotations

import json
import os
import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from datetime import date, datetime
from pathlib import Path

import duckdb
import pyarrow.parquet as pq
from thrift.protocol.TCompactProtocol import TCompactProtocol
from thrift.Thrift import TType
from thrift.transport.TTransport import TMemoryBuffer

sys.path.append(str(Path(__file__).resolve().parents[1]))
import iceberg_target  # noqa: E402

# A row group of fewer than 50,000 rows is carried only if it is alone in its file. DuckDB makes multiples of 2,048.
IS_FULL = os.environ.get("SKEIN_TEST_SIZE") == "full"
GROUP_ROWS = 51_200 if IS_FULL else 4_096
DAY_ROWS = 2 * GROUP_ROWS if IS_FULL else GROUP_ROWS
# Most values ascend, so each row group has bounds of its own. Only the second row group has NaN, and only the first has old days.
COLUMNS = f"""
    i AS id,
    (i % 200 - 100)::TINYINT AS tiny,
    (4000000000 + i)::UINTEGER AS plays,
    i >= {GROUP_ROWS} AS liked,
    if(i % 11 = 5, NULL, printf('%06d', i) || ' is longer than a bound: ' || repeat('é', 30)) AS title,
    ['Blues', 'Jazz', 'Été', NULL][1 + i % 3 + i // {GROUP_ROWS} % 2] AS genre,
    if(i % {GROUP_ROWS} < 1500, 'none', left(md5(i::VARCHAR), 6)) AS note,
    if(i < {GROUP_ROWS}, NULL, i)::INT AS sparse,
    ((i - 3000) * 0.25)::DECIMAL(9, 2) AS price,
    ((i - 3000) * 1000000.0625)::DECIMAL(18, 4) AS fee,
    ((i - 3000)::HUGEINT * 100000000000000000)::DECIMAL(38, 4) AS wide,
    ((i - 3000) / 8)::FLOAT AS ratio,
    if(i = {GROUP_ROWS} + 7, 'NaN'::DOUBLE, (i - 3000) / 8) AS score,
    DATE '1969-12-01' + (i // 50)::INT AS released,
    if(i < 9, DATE '1000-01-01', DATE '1900-01-01') + i::INT AS founded,
    TIMESTAMP '1969-12-31 23:35:00' + to_microseconds(i * 1000001) AS played,
    to_timestamp(1700000000 + i) AS seen,
    unhex(left(md5(i::VARCHAR), 6)) AS raw,
    if(i % 7 = 3, NULL, [i, NULL, -i][:i % 4]) AS tags,
    if(i % 7 = 4, NULL, MAP {{'k': i, 'none': NULL}}) AS counts,
    if(i % 7 = 5, NULL, {{'n': i, 'phone': 'secret-' || hash(i, 1) % 100}}) AS artist,
    if(i % 7 = 6, NULL, {{'n': i, 'tracks': [{{'seconds': i % 500}}, NULL]}}) AS album,
    [i % 9, 1] AS steps,
    if(i % 5 = 0, NULL, 'secret-' || hash(i, 2) % 100) AS email,
    'secret-' || hash(i, 3) % 100 AS ssn
"""
RULES = {"schema": {
    "rename": [{"from": "title", "to": "name"}],
    "drop": ["ssn"],
    "mask": [{"column": "email", "with": "redact"}, {"column": "artist.phone", "with": "redact"}],
    "add": [{"name": "origin", "type": "string", "default": "hive"}],
}}
UNDER_RULES = """
    * EXCLUDE (ssn) REPLACE (
        if(email IS NULL, NULL, '***') AS email,
        if(artist IS NULL, NULL, {'n': artist.n, 'phone': '***'}) AS artist
    ) RENAME (title AS name),
    'hive' AS origin
"""
SECRET_COLUMNS = {"ssn", "email", "artist.phone"}

COMMON = {"id", "liked", "title", "genre", "note", "sparse", "wide", "ratio", "score", "released", "raw", "tags", "counts", "album.tracks"}
TIMES = {"founded", "played", "seen"}
# For each table, the source's columns of which every chunk must be carried, and those of which some chunk must be encoded again.
CARRIED = {
    "pyarrow": COMMON | TIMES,
    "duckdb": COMMON | TIMES | {"price", "fee"},
    "spark": COMMON | TIMES | {"price", "fee"},
    "hive": COMMON,
    "legacy": COMMON,
    "second_version": set(),
    "snappy": set(),
}
ENCODED = {
    "pyarrow": {"plays"},
    "duckdb": {"plays"},
    "spark": {"steps"},
    "hive": TIMES,
    "legacy": TIMES | {"steps"},
    "second_version": COMMON,
    "snappy": COMMON,
}
BOUNDED = ["id", "plays", "name", "sparse", "price", "fee", "wide", "ratio", "score", "released", "founded", "played"]
CONDITIONS = ["id >= 0", "dt = '1' AND liked = true", "genre = 'Été'", "genre IS NULL", "sparse IS NULL", "note = 'none'", "album.n = 4095"]
# In DuckDB and Spark, NaN is greater than every number, so bounds that leave it out would hide its row.
IS_NAN = {"duckdb": "score > 1e9", "spark": "score > 1e9", "trino": "is_nan(score)", "pyiceberg": "score IS NAN"}


def connect() -> duckdb.DuckDBPyConnection:
    database = iceberg_target.connect(threads=1)
    database.execute("SET TimeZone = 'UTC'")
    return database


def write(folder: Path, day: int) -> None:
    def file(table: str) -> str:
        partition = folder / table / f"dt={day}"
        partition.mkdir(parents=True)
        return str(partition / "0.parquet")

    database = connect()
    database.execute(f"CREATE TABLE source AS SELECT {COLUMNS} FROM range({day * DAY_ROWS}, {(day + 1) * DAY_ROWS}) t(i)")
    database.table("source").write_parquet(file("duckdb"), compression="zstd", row_group_size=GROUP_ROWS)
    rows = database.table("source").to_arrow_table()
    options = {"row_group_size": GROUP_ROWS, "dictionary_pagesize_limit": 4096, "store_schema": False}
    # Without a page index, pyarrow puts statistics into the page headers.
    pq.write_table(rows, file("pyarrow"), compression="zstd", write_page_index=day == 1, max_rows_per_page=1000, **options)
    pq.write_table(rows, file("second_version"), compression="zstd", data_page_version="2.0", **options)
    pq.write_table(rows, file("snappy"), compression="snappy", **options)


def with_expected_rows(folder: Path) -> duckdb.DuckDBPyConnection:
    """A database whose table `expected` has the source's rows under the rules."""
    database = connect()
    source = f"read_parquet('{folder}/snappy/*/*', hive_types = {{'dt': VARCHAR}})"
    database.execute(f"CREATE TABLE expected AS SELECT {UNDER_RULES} FROM {source}")
    return database


def literal(value: object, reader: str) -> str:
    match value, reader:
        case date(), "pyiceberg":
            return f"'{value.isoformat()}'"
        case datetime(), "spark":
            return f"TIMESTAMP_NTZ '{value}'"
        case datetime(), _:
            return f"TIMESTAMP '{value}'"
        case date(), _:
            return f"DATE '{value}'"
        case float(), "trino":
            # Trino rounds twice when it converts a decimal literal to `real`.
            return f"{value}e0"
        case str(), _:
            return f"'{value}'"
    return str(value)


def conditions(database: duckdb.DuckDBPyConnection, reader: str) -> list[str]:
    """Filters for the bounds of each row group, and one for all values beyond the table's bounds."""
    at_bounds = []
    beyond = []
    for column in BOUNDED:
        groups = f"SELECT min({column}), max({column}) FROM expected WHERE {column}::VARCHAR <> 'nan' GROUP BY id // {GROUP_ROWS}"
        bounds = [literal(value, reader) for value in sorted(value for group in database.sql(groups).fetchall() for value in group)]
        at_bounds.append(f"{column} IN ({', '.join(bounds)})")
        if column != "score":
            beyond.append(f"{column} < {bounds[0]} OR {column} > {bounds[-1]}")
    return [*CONDITIONS, IS_NAN[reader], *at_bounds, " OR ".join(beyond)]


def filters(database: duckdb.DuckDBPyConnection, reader: str) -> dict[str, list[int]]:
    """For each filter in the reader's dialect, the number of its rows and the sum of their ids."""
    totals = [database.sql(totals_query("expected", condition)).fetchone() for condition in conditions(database, "duckdb")]
    assert all(count for count, _ in totals[:-1]), totals
    return dict(zip(conditions(database, reader), map(list, totals), strict=True))


def totals_query(table: str, condition: str) -> str:
    return f"SELECT count(*), coalesce(sum(id), 0) FROM {table} WHERE {condition}"


def page_bodies(chunk: bytes) -> bytes:
    """A chunk without its page headers, from which Skein removes the statistics."""
    compressed_size_field = 3
    stream = TMemoryBuffer(chunk)
    header = TCompactProtocol(stream)
    # Otherwise `skip` would decode the bounds as UTF-8.
    header.readString = header.readBinary
    bodies = b""
    while stream.cstringio_buf.tell() < len(chunk):
        header.readStructBegin()
        while (field := header.readFieldBegin())[1] != TType.STOP:
            if field[2] == compressed_size_field:
                size = header.readI32()
            else:
                header.skip(field[1])
            header.readFieldEnd()
        header.readStructEnd()
        bodies += stream.read(size)
    return bodies


def chunks(file: Path) -> Iterator[tuple[str, bytes]]:
    """The compressed pages of each column chunk, with the path of its column up to the first list or map."""
    content = file.read_bytes()
    footer = pq.read_metadata(file)
    for group in range(footer.num_row_groups):
        for column in range(footer.num_columns):
            chunk = footer.row_group(group).column(column)
            start = chunk.dictionary_page_offset or chunk.data_page_offset
            path = re.split(r"\.(?:list|bag|array|key_value)\b", chunk.path_in_schema)[0]
            yield path, page_bodies(content[start : start + chunk.total_compressed_size])


def faults_of_bytes(source: Path, copies: list[Path]) -> Iterator[str]:
    new_chunks = {chunk for copy in copies for _, chunk in chunks(copy)}
    written = b"".join([*new_chunks, *(copy.read_bytes() for copy in copies)])
    is_carried = defaultdict(list)
    for file in source.glob("*/[!._]*"):
        for column, chunk in chunks(file):
            is_carried[column].append(chunk in new_chunks)
            middle = len(chunk) // 2
            if column in SECRET_COLUMNS and chunk[middle : middle + 64] in written:
                yield f"bytes of {column} are in the copy"
    if b"secret-" in written:
        yield "a clear value is in the copy"
    for column in sorted(CARRIED[source.name] | ENCODED[source.name]):
        assert is_carried[column], f"{source} has no chunk of {column}"
        if all(is_carried[column]) != (column in CARRIED[source.name]):
            yield f"{sum(is_carried[column])} of {len(is_carried[column])} chunks of {column} are carried"


def faults_of_rows(database: duckdb.DuckDBPyConnection, entry: iceberg_target.Entry, table, wanted: dict) -> Iterator[str]:
    by_duckdb = f"({iceberg_target.duckdb_target_sql(entry)})"
    database.register("by_pyiceberg", table.scan().to_arrow())
    # INT96 does not say whether it has a zone, and Iceberg has no narrow or unsigned integers.
    columns = ", ".join(f'"{name}"::{kind}' for name, kind, *_ in database.sql("DESCRIBE expected").fetchall())
    checksums = {rows: database.sql(f"SELECT sum(hash({columns})) FROM {rows}").fetchone() for rows in ("expected", by_duckdb, "by_pyiceberg")}
    if len(set(checksums.values())) > 1:
        yield f"the rows differ: {checksums}"
    for condition, totals in wanted["duckdb"].items():
        if list(database.sql(totals_query(by_duckdb, condition)).fetchone()) != totals:
            yield f"DuckDB finds other rows with {condition}"
    # pyiceberg wants a zone in a literal exactly if the column has one.
    zone = "+00:00" if str(table.schema().find_type("played")) == "timestamptz" else ""
    for condition, totals in wanted["pyiceberg"].items():
        ids = table.scan(re.sub(r"(T[\d:.]+)'", rf"\1{zone}'", condition), selected_fields=("id",)).to_arrow()["id"].to_pylist()
        if [len(ids), sum(ids)] != totals:
            yield f"pyiceberg finds other rows with {condition}"


def check(folder: Path, catalog: Path) -> list[str]:
    database = with_expected_rows(folder)
    wanted = {reader: filters(database, reader) for reader in ("duckdb", "pyiceberg")}
    tables = iceberg_target.PyIcebergTables(catalog)
    faults = []
    for source in sorted(folder.iterdir()):
        entry = iceberg_target.find(catalog, f"{folder.stem}.{source.name}")
        table = tables.load(entry)
        copies = [Path(iceberg_target.local_path(task.file.file_path)) for task in table.scan().plan_files()]
        for fault in [*faults_of_bytes(source, copies), *faults_of_rows(database, entry, table, wanted)]:
            faults.append(f"{source.name}: {fault}")
    return faults


if __name__ == "__main__":
    command, place, argument = sys.argv[1:]
    if command == "write":
        write(Path(place), int(argument))
        print(json.dumps({"rules": RULES}))
    elif command == "filters":
        print(json.dumps(filters(with_expected_rows(Path(place)), argument)))
    else:
        print(json.dumps(check(Path(place), Path(argument))))
