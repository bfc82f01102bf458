#!/usr/bin/env python3
"""Writes an ORC file of a transactional table (id int, v string) with events that Hive's statements do not make.

In:    the file's path as the argument; on standard input, JSON: [[operation, bucket, write id], …].
"""

from __future__ import annotations

import json
import sys

import pyarrow as pa
from pyarrow import orc


def main() -> None:
    operations, buckets, writes = zip(*json.load(sys.stdin), strict=True)
    rows = [{"id": number, "v": f"write {write}"} for number, write in enumerate(writes)]
    events = {
        "operation": pa.array(operations, pa.int32()),
        "originalTransaction": pa.array(writes, pa.int64()),
        "bucket": pa.array(buckets, pa.int32()),
        "rowId": pa.array(range(len(rows)), pa.int64()),
        "currentTransaction": pa.array(writes, pa.int64()),
        "row": pa.array(rows, pa.struct([("id", pa.int32()), ("v", pa.string())])),
    }
    orc.write_table(pa.table(events), sys.argv[1])


if __name__ == "__main__":
    main()
