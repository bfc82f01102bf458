"""generate.py DATA SCALE TABLE...: writes each source table to the folder of its name below DATA, unless it is there."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import duckdb

WIDE = ["(hash(i, {0}) % 1000)::int", "'v' || hash(i, {0}) % 50", "if(hash(i, {0}) % 10 = 0, i / 7, NULL)"]
GENERATED = {
    "wide": (", ".join(f"{WIDE[number % 3].format(number)} c{number}" for number in range(2000)), 40_000),
    "nested": ("""i id, {os: 'os' || hash(i) % 9, place: {city: 'c' || hash(i, 1) % 900, lat: hash(i, 2) % 9000 / 100}} device,
        [{sku: 's' || hash(i, n) % 9000, amount: (hash(n, i) % 9)::int} for n in range(i % 6)] items,
        map {'page': '/p/' || hash(i, 3) % 5000, 'test': 't' || hash(i, 4) % 4} tags""", 2_000_000),
    "documents": ("i id, repeat(md5(i::text), 4000) body", 20_000),
    "logs": ("""i id, timestamp '2024-01-01' + to_seconds(i) AS "at", 'user' || hash(i) % 90000 AS "user", hash(i, 1) % 100000 / 100 amount,
        hash(i, 2) % 9 = 0 failed, if(hash(i, 3) % 4 = 0, NULL, hash(i, 4) % 600) status, '/p/' || hash(i, 5) % 5000 || '?s=' || md5((i // 8)::text) url,
        ['ok', 'said "no"', 'Zürich', 'line' || chr(10) || 'break'][1 + (hash(i, 6) % 4)::int] remark""", 2_000_000),
}
JSON_SOURCES = {"json": "nested", "json_flat": "logs"}


def hits_query(rows: int) -> str:
    """105 columns like ClickBench's: visits of eight rows share most values, popular pages repeat, and titles are Cyrillic."""

    def skewed(seed: int, count: int, of: str = "i") -> str:
        return f"floor(pow({count}, (hash({of}, {seed}) % 1000000) / 1e6))::bigint"

    def url(page: str) -> str:
        return f"""'https://' || ['www', 'm', 'shop', 'news'][1 + (hash({page}, 1) % 4)::int] || '.site' || hash({page}, 2) % 300 || '.example/catalog/'
            || hash({page}, 3) % 90 || '/item-' || {page} || '.html?utm_source=s' || hash({page}, 4) % 12 || '&session=' || md5({page}::text)
            || repeat('&filter%5B%5D=' || hash({page}, 5) % 1000, (hash({page}, 6) % 7)::int)"""

    visit = "i // 8"
    columns = [
        "(hash(i) >> 1)::bigint watch_id",
        f"(hash({visit}) >> 1)::bigint user_id",
        "timestamp '2013-07-01' + to_seconds(i // 3 + hash(i) % 600) event_time",
        f"{url('page')} url",
        f"if(hash(i, 9) % 5 = 0, '', {url('before')}) referer",
        f"if(hash(i, 10) % 4 = 0, {url('page')} || '#' || md5(i::text), '') original_url",
        "'Купить недорого товар ' || page || repeat(' — объявления и цены ' || hash(page) % 40, 1 + (hash(page, 7) % 3)::int) title",
        f"if(hash(i, 11) % 8 = 0, 'смотреть онлайн ' || {skewed(12, 200_000)}, '') search_phrase",
        "(hash(page) >> 1)::bigint url_hash",
        "(hash(before) >> 1)::bigint referer_hash",
    ]
    columns += [f"if(hash({visit}, {n}) % 10 = 0, 'value' || {skewed(n + 500, 300, visit)}, '') s{n}" for n in range(23)]
    columns += [f"{skewed(n + 100, 10 ** (1 + n % 6), visit)}::int i{n}" for n in range(22)]
    columns += [f"(hash({visit}, {n + 200}) % {2 + n} = 0)::smallint * {1 + n % 5}::smallint f{n}" for n in range(50)]
    pages = f'SELECT i, {skewed(20, 3_000_000)} page, {skewed(21, 3_000_000)} "before" FROM range({rows}) r(i)'
    return f"SELECT {', '.join(columns)} FROM ({pages})"


def write(table: str, folder: Path, data: Path, scale: float) -> None:
    if table == "lineitem":
        generator = Path(sys.executable).with_name("tpchgen-cli")
        subprocess.run([generator, "parquet", "-s", str(scale), "-T", table, "--parts", "16", "-o", folder.parent], check=True)
    elif table == "zstd":
        for file in generate("lineitem", data, scale).iterdir():
            duckdb.read_parquet(str(file)).write_parquet(str(folder / file.name), compression="zstd", row_group_size=1_000_000)
    elif table == "skewed":
        day = "if(hash(l_orderkey, l_linenumber) % 10 = 0, l_shipdate, DATE '1995-06-17')"
        for file in generate("lineitem", data, scale).iterdir():
            duckdb.read_parquet(str(file)).select(f"* REPLACE ({day} AS l_shipdate)").write_parquet(str(folder / file.name))
    elif table == "orc":
        from pyarrow import orc

        for file in generate("lineitem", data, scale).iterdir():
            content = duckdb.read_parquet(str(file)).to_arrow_table()
            orc.write_table(content, folder / f"{file.stem}.orc", compression="zlib", dictionary_key_size_threshold=0.8)
    elif table == "csv":
        duckdb.read_parquet(f"{generate('lineitem', data, scale)}/*.parquet").write_csv(str(folder / "all.csv"))
    elif table == "csv_gz":
        with open(folder / "all.csv.gz", "wb") as compressed:
            subprocess.run(["gzip", "-3", "-c", generate("csv", data, scale) / "all.csv"], stdout=compressed, check=True)
    elif table in JSON_SOURCES:
        duckdb.sql(f"COPY (FROM '{generate(JSON_SOURCES[table], data, scale)}/*.parquet') TO '{folder}/all.json'")
    elif table == "hits":
        duckdb.sql(hits_query(int(1_000_000 * scale))).write_parquet(str(folder / "0.parquet"))
    else:
        columns, rows = GENERATED[table]
        query = duckdb.sql(f"SELECT {columns} FROM range({int(rows * scale)}) r(i)")
        query.write_parquet(str(folder / "0.parquet"), row_group_size=2048 if table == "documents" else 122_880)


def generate(table: str, data: Path, scale: float) -> Path:
    if (data / table).exists():
        return data / table
    folder = data / "unfinished" / table
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    write(table, folder, data, scale)
    return folder.rename(data / table)


if __name__ == "__main__":
    for name in sys.argv[3:]:
        generate(name, Path(sys.argv[1]), float(sys.argv[2]))
