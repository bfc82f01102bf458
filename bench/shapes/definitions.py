"""The shapes: a source table, the layout to give it, and how each program is asked for that layout."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Shape:
    description: str
    table: str
    # The most elapsed time that Skein should take, as a share of DuckDB's.
    goal: float = 1.0
    rules: dict[str, Any] = field(default_factory=dict)
    # A column `p` is DuckDB's partition.
    duckdb_query: str = "FROM t"
    # None where Spark does not take part.
    spark_clause: str | None = "AS SELECT * FROM t"


def partitioned(column: str, transform: str) -> dict[str, Any]:
    return {"target": {"partitioning": [{"column": column, "transform": transform}]}}


def by_day(description: str, table: str) -> Shape:
    return Shape(description, table, rules=partitioned("l_shipdate", "day"), duckdb_query="SELECT *, l_shipdate p FROM t ORDER BY p",
                 spark_clause="PARTITIONED BY (days(l_shipdate)) AS SELECT * FROM t")


RANK = "row_number() OVER (PARTITION BY l_orderkey ORDER BY l_linenumber DESC)"
COPIES = {
    "plain": Shape("TPC-H's `lineitem` in 16 Parquet files, copied unchanged", "lineitem", goal=0.85),
    "zstd": Shape("`lineitem` in 16 Parquet files that DuckDB compressed with zstd, copied unchanged", "zstd", goal=0.5),
    "zstd-changed": Shape(
        "the files in zstd, with an added and a masked column", "zstd", goal=0.5,
        rules={"schema": {
            "add": [{"name": "origin", "type": "string", "default": "hive"}],
            "mask": [{"column": "l_shipmode", "with": "redact"}],
        }},
        duckdb_query="SELECT * REPLACE ('***' AS l_shipmode), 'hive' origin FROM t",
        spark_clause="AS SELECT * EXCEPT (l_shipmode), '***' l_shipmode, 'hive' origin FROM t",
    ),
    "by-day": by_day("`lineitem`, partitioned by day", "lineitem"),
    "by-month": Shape(
        "`lineitem`, partitioned by month", "lineitem",
        rules=partitioned("l_shipdate", "month"),
        duckdb_query="SELECT *, strftime(l_shipdate, '%Y-%m') p FROM t",
        spark_clause="PARTITIONED BY (months(l_shipdate)) AS SELECT * FROM t",
    ),
    "by-bucket": Shape(
        "`lineitem`, partitioned into 64 hash buckets", "lineitem",
        rules=partitioned("l_partkey", "bucket[64]"),
        duckdb_query="SELECT *, hash(l_partkey) % 64 p FROM t",
        spark_clause="PARTITIONED BY (bucket(64, l_partkey)) AS SELECT * FROM t",
    ),
    "skewed": by_day("`lineitem`, partitioned by day, with 90 % of the rows on one day", "skewed"),
    "sorted": Shape(
        "`lineitem`, sorted by `l_partkey`", "lineitem", goal=0.85,
        rules={"target": {"sortBy": [{"column": "l_partkey"}]}},
        duckdb_query="FROM t ORDER BY l_partkey",
        spark_clause="AS SELECT * FROM t ORDER BY l_partkey",
    ),
    "newest": Shape(
        "`lineitem`, keeping only the last row of each order", "lineitem", goal=1.2,
        rules={"clean": [{"keepOne": {"key": ["l_orderkey"], "orderBy": [{"column": "l_linenumber", "direction": "desc"}]}}]},
        duckdb_query=f"FROM t QUALIFY {RANK} = 1",
        spark_clause=f"AS SELECT r.* FROM (SELECT struct(*) r, {RANK} n FROM t) WHERE n = 1",
    ),
    "distinct": Shape(
        "`lineitem`, searched for exact duplicates", "lineitem", goal=0.8,
        rules={"clean": [{"dropDuplicates": "exact"}]},
        duckdb_query="SELECT DISTINCT * FROM t",
        spark_clause="AS SELECT DISTINCT * FROM t",
    ),
    "orc": Shape("`lineitem` in 16 ORC files, which pyarrow reads for DuckDB and polars", "orc", spark_clause=None),
    "csv": Shape("`lineitem` in one CSV file, with inferred types", "csv", goal=0.95, spark_clause=None),
    "csv-gz": Shape("`lineitem` in one CSV file compressed with gzip", "csv_gz", spark_clause=None),
    "nested": Shape("generated events with structs, a list and a map", "nested", goal=0.85),
    "json": Shape("the nested events in one file of JSON lines", "json", goal=1.2, spark_clause=None),
    "json-flat": Shape("a generated log of eight columns in one file of JSON lines, some with escapes", "json_flat", goal=1.2, spark_clause=None),
    "hits": Shape("a generated web log like ClickBench's, with 105 columns and long URLs", "hits"),
    "wide": Shape("a generated table of 2,000 columns", "wide"),
    "documents": Shape("generated, highly repetitive strings of 128 kB each", "documents"),
}
# These write no table: they check a copy of `plain` against its source.
PROOFS = {
    "compare": Shape("`skein compare` of `lineitem` and its copy", "lineitem", goal=0.9, spark_clause=None),
    "verify": Shape("`skein copy --verify` of a copy of `lineitem`", "lineitem", goal=0.9, spark_clause=None),
}
SHAPES = COPIES | PROOFS
