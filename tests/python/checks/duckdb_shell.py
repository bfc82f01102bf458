#!/usr/bin/env python3
"""Runs the queries on standard input as `duckdb -csv -noheader` does, with the extensions that were installed as wheels."""

from __future__ import annotations

import sys
from pathlib import Path

import duckdb

sys.path.append(str(Path(__file__).resolve().parents[1]))
import iceberg_target  # noqa: E402


def main() -> None:
    connection = iceberg_target.connect()
    for statement in connection.extract_statements(sys.stdin.read()):
        # INSTALL and LOAD would need the internet.
        if statement.type != duckdb.StatementType.LOAD:
            for row in connection.execute(statement.query).fetchall():
                print(",".join(map(str, row)))


if __name__ == "__main__":
    main()
