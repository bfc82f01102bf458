#!/usr/bin/env python3
"""Writes Parquet and ORC files with pyarrow, whatever it is asked for, until its input ends.

In:    a line of JSON for each file: {"path", "format", "options", "columns": [{"name", "type", "values"}]}; a type is an expression of
       pyarrow's (`list_(int32())`); values are JSON as tests/differential/value.rs makes it.
Out:   a line for each: empty, or why the file cannot be written.
"""

import decimal
import json
import sys

import pyarrow as pa
import pyarrow.orc
import pyarrow.parquet

NAMES = {name: getattr(pa, name) for name in dir(pa) if not name.startswith("_")}


def plain(value, kind):
    """The Python value that pyarrow takes for `kind`."""
    if value is None:
        return None
    if pa.types.is_dictionary(kind):
        return plain(value, kind.value_type)
    if pa.types.is_floating(kind):
        return float(value)
    if pa.types.is_decimal(kind):
        return decimal.Decimal(value)
    if pa.types.is_binary(kind) or pa.types.is_large_binary(kind) or pa.types.is_fixed_size_binary(kind):
        return bytes.fromhex(value)
    if pa.types.is_timestamp(kind):
        return value // {"s": 1_000_000, "ms": 1_000, "us": 1}[kind.unit]
    if pa.types.is_map(kind):
        return [(plain(key, kind.key_type), plain(item, kind.item_type)) for key, item in value]
    if pa.types.is_list(kind) or pa.types.is_large_list(kind):
        return [plain(item, kind.value_type) for item in value]
    if pa.types.is_struct(kind):
        return {field.name: plain(item, field.type) for field, item in zip(kind, value)}
    return value


def write(order) -> None:
    columns, fields = [], []
    for column in order["columns"]:
        kind = eval(column["type"], {"__builtins__": {}}, NAMES)  # The tests' own expressions.
        columns.append(pa.array([plain(value, kind) for value in column["values"]], type=kind))
        fields.append(pa.field(column["name"], kind))
    table = pa.Table.from_arrays(columns, schema=pa.schema(fields))
    if order["format"] == "parquet":
        pa.parquet.write_table(table, order["path"], **order["options"])
    else:
        pa.orc.write_table(table, order["path"], **order["options"])


def main() -> None:
    for line in sys.stdin:
        try:
            write(json.loads(line))
            print(flush=True)
        except (pa.ArrowException, ValueError, OverflowError, TypeError) as error:
            print(str(error).replace("\n", " ") or "it cannot be written", flush=True)


if __name__ == "__main__":
    main()
