"""shapes.py ACTION SHAPE DATA OUT SCALE: one step of the comparison of table shapes. It prints its result as JSON.

The results of Skein, DuckDB and Spark are in the folders of their names below OUT.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import duckdb

Json = dict[str, Any]


@dataclass(frozen=True)
class Shape:
    table: str
    rules: Json = field(default_factory=dict)
    duckdb_query: str = "FROM t"  # A column `p` is its partition.
    spark_clause: str = "AS SELECT * FROM t"


def partitioned(table: str, column: str, transform: str, for_duckdb: str, for_spark: str) -> Shape:
    rules = {"target": {"partitioning": [{"column": column, "transform": transform}]}}
    return Shape(table, rules, f"SELECT *, {for_duckdb}", f"PARTITIONED BY ({for_spark}) AS SELECT * FROM t")


RANK = "row_number() OVER (PARTITION BY l_orderkey ORDER BY l_linenumber DESC)"
SHAPES = {
    "plain": Shape("lineitem"),
    "by-month": partitioned("lineitem", "l_shipdate", "month", "strftime(l_shipdate, '%Y-%m') p FROM t", "months(l_shipdate)"),
    "by-day": partitioned("lineitem", "l_shipdate", "day", "l_shipdate p FROM t ORDER BY p", "days(l_shipdate)"),
    "by-bucket": partitioned("lineitem", "l_partkey", "bucket[64]", "hash(l_partkey) % 64 p FROM t", "bucket(64, l_partkey)"),
    "skewed": partitioned("skewed", "l_shipdate", "day", "l_shipdate p FROM t ORDER BY p", "days(l_shipdate)"),
    "sorted": Shape("lineitem", {"target": {"sortBy": [{"column": "l_partkey"}]}}, "FROM t ORDER BY l_partkey",
                    "AS SELECT * FROM t ORDER BY l_partkey"),
    "newest": Shape("lineitem", {"clean": [{"keepOne": {"key": ["l_orderkey"], "orderBy": [{"column": "l_linenumber", "direction": "desc"}]}}]},
                    f"FROM t QUALIFY {RANK} = 1", f"AS SELECT r.* FROM (SELECT struct(*) r, {RANK} n FROM t) WHERE n = 1"),
    "distinct": Shape("lineitem", {"clean": [{"dropDuplicates": "exact"}]}, "SELECT DISTINCT * FROM t", "AS SELECT DISTINCT * FROM t"),
    "wide": Shape("wide"),
    "nested": Shape("nested"),
    "documents": Shape("documents"),
}
# A look-up, a range and an aggregate over all rows.
OF_LINEITEM = [
    "SELECT count(*), max(l_comment) FROM t WHERE l_partkey = 4711",
    "SELECT sum(l_extendedprice * l_discount) FROM t WHERE l_shipdate BETWEEN '1994-03-01' AND '1994-03-31'",
    "SELECT l_returnflag, l_shipmode, sum(l_quantity), sum(l_tax), count(*) FROM t GROUP BY ALL ORDER BY ALL",
]
QUERIES = {
    "lineitem": OF_LINEITEM,
    "skewed": OF_LINEITEM,
    "wide": ["SELECT max(c1999) FROM t WHERE c0 = 47", "SELECT count(c5) FROM t WHERE c3 < 100", "SELECT c1, sum(c6) FROM t GROUP BY 1 ORDER BY 1"],
    "nested": ["FROM t WHERE id = 4711", "SELECT sum(len(items)) FROM t WHERE device.place.lat < 9",
               "SELECT device.os, max(tags['page']) FROM t GROUP BY 1 ORDER BY 1"],
    "documents": ["SELECT md5(body) FROM t WHERE id = 47", "SELECT sum(strlen(body)) FROM t WHERE id < 500", "SELECT max(left(body, 9)) FROM t"],
}
WIDE = ["(hash(i, {0}) % 1000)::int", "'v' || hash(i, {0}) % 50", "if(hash(i, {0}) % 10 = 0, i / 7, NULL)"]
GENERATED = {
    "wide": (", ".join(f"{WIDE[number % 3].format(number)} c{number}" for number in range(2000)), 40_000),
    "nested": ("""i id, {os: 'os' || hash(i) % 9, place: {city: 'c' || hash(i, 1) % 900, lat: hash(i, 2) % 9000 / 100}} device,
        [{sku: 's' || hash(i, n) % 9000, amount: (hash(n, i) % 9)::int} for n in range(i % 6)] items,
        map {'page': '/p/' || hash(i, 3) % 5000, 'test': 't' || hash(i, 4) % 4} tags""", 2_000_000),
    "documents": ("i id, repeat(md5(i::text), 4000) body", 20_000),
}


def generate(table: str, data: Path, scale: float) -> Path:
    """Makes a table's folder, unless it is there."""
    if (data / table).exists():
        return data / table
    folder = data / "unfinished" / table
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    if table == "lineitem":
        generator = Path(sys.executable).with_name("tpchgen-cli")
        subprocess.run([generator, "parquet", "-s", str(scale), "-T", table, "--parts", "16", "-o", folder.parent], check=True, stdout=sys.stderr)
    elif table == "skewed":
        day = "if(hash(l_orderkey, l_linenumber) % 10 = 0, l_shipdate, DATE '1995-06-17')"
        for file in generate("lineitem", data, scale).iterdir():
            duckdb.read_parquet(str(file)).select(f"* REPLACE ({day} AS l_shipdate)").write_parquet(str(folder / file.name))
    else:
        columns, rows = GENERATED[table]
        query = duckdb.sql(f"SELECT {columns} FROM range({int(rows * scale)}) r(i)")
        query.write_parquet(str(folder / "0.parquet"), row_group_size=2048 if table == "documents" else 122_880)
    return folder.rename(data / table)


def with_duckdb(shape: Shape, source: Path, out: Path) -> Json:
    duckdb.read_parquet(f"{source}/*.parquet").create_view("t")
    split = "PARTITION_BY p" if " p FROM" in shape.duckdb_query else "FILE_SIZE_BYTES '512MB'"
    duckdb.execute(f"COPY ({shape.duckdb_query}) TO ? (FORMAT parquet, COMPRESSION zstd, {split})", [str(out / "duckdb")])
    return {}


def with_spark(shape: Shape, source: Path, out: Path, copies: bool) -> Json:
    """The CPU time of its CTAS, without Spark's start, and how many of Skein's files `rewrite_data_files` takes."""
    from spark_peer import session

    (out / "spark").mkdir()
    spark = session(out / "spark", {"spark.driver.memory": "6g"})
    status = Path(f"/proc/{spark.sparkContext._gateway.proc.pid}/stat")

    def cpu_seconds() -> float:
        return sum(map(int, status.read_text().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")

    found: Json = {}
    spark.sql("CREATE NAMESPACE lake.db")
    if copies:
        spark.read.parquet(str(source)).createOrReplaceTempView("t")
        before = cpu_seconds()
        spark.sql(f"CREATE TABLE lake.db.t USING iceberg {shape.spark_clause}")
        found["cpu_seconds"] = cpu_seconds() - before
    [metadata] = (out / "skein").rglob("*.metadata.json")
    spark.sql(f"CALL lake.system.register_table('db.skein', '{metadata}')")
    found["rewritten"] = spark.sql("CALL lake.system.rewrite_data_files('db.skein')").first().rewritten_data_files_count
    return found


def examine(shape: Shape, folder: Path) -> Json:
    """The files of a result, its checksum, and the least CPU time of three runs of each query."""
    files = [str(file) for file in folder.rglob("*.parquet")]
    duckdb.execute("SET enable_external_file_cache = false")
    duckdb.read_parquet(files, hive_partitioning=False).create_view("t")

    def timed(query: str) -> float:
        before = time.process_time()
        duckdb.sql(query).fetchall()
        return time.process_time() - before

    queries = QUERIES[shape.table]
    return {
        "files": len(files),
        "bytes": sum(map(os.path.getsize, files)),
        "answers": repr([duckdb.sql(query).fetchall() for query in ["SELECT count(*), sum(hash(*COLUMNS(*))) FROM t", *queries]]),
        "query_seconds": [min(timed(query) for _ in range(3)) for query in queries],
    }


def step(action: str, name: str, data: Path, out: Path, scale: float) -> Json:
    shape = SHAPES[name]
    source = generate(shape.table, data, scale)
    if action == "generate":
        return {"source": str(source), "rules": shape.rules}
    if action == "duckdb":
        return with_duckdb(shape, source, out)
    if action == "examine":
        return examine(shape, out)
    return with_spark(shape, source, out, action == "spark")


if __name__ == "__main__":
    duckdb.execute("SET enable_progress_bar = false")
    print(json.dumps(step(sys.argv[1], sys.argv[2], Path(sys.argv[3]), Path(sys.argv[4]), float(sys.argv[5]))))
