"""Compares each new table, as pyiceberg reads it, with the rows that DuckDB computes from the local copies of the source's files."""

from __future__ import annotations

from dataclasses import dataclass, field

import duckdb
from legacy import Legacy
from teams import TEAMS


@dataclass(frozen=True)
class Summary:
    types: dict[str, str]
    rows: int
    hash_sum: int


@dataclass
class Verdict:
    rows: int = 0
    failures: list[str] = field(default_factory=list)


def summarise(rows: duckdb.DuckDBPyRelation) -> Summary:
    types = dict(sorted(zip(rows.columns, map(str, rows.types), strict=True)))
    ((count, hash_sum),) = rows.aggregate(f"count(*), sum(hash({', '.join(types)}))").fetchall()
    return Summary(types, count, hash_sum)


def check_tables(legacy: Legacy) -> Verdict:
    catalog = legacy.services.catalog()
    database = duckdb.connect()
    published = {".".join(name) for namespace in catalog.list_namespaces() for name in catalog.list_tables(namespace)}
    verdict = Verdict()
    verdict.failures += [f"{name} has no source." for name in sorted(published - {source.name for source in legacy.sources})]
    for source in legacy.sources:
        if source.name not in published:
            verdict.failures.append(f"{source.name} is not in the catalog.")
            continue
        expected = summarise(database.sql(TEAMS[source.database].expected_rows(source.data_files() + source.moved_files)))
        found = summarise(database.from_arrow(catalog.load_table(source.name).scan().to_arrow()))
        verdict.rows += found.rows
        if found != expected:
            verdict.failures.append(f"{source.name} has {found}, but should have {expected}.")
    return verdict
