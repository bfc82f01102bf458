"""The source tables, as folders of Parquet or text files, in Iceberg or in Delta Lake, and the record of what was written to them."""

import itertools
import os
import shutil
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random
from typing import Any

import pyarrow.parquet as pq
from deletes import delete_by_equality, delete_by_position
from delta_log import DeltaLog
from lake import Lake
from policy import SOURCE_COLUMNS, Json, Policy, Row, Rows, Window
from pyiceberg.table.update import SetCurrentSchemaUpdate
from pyiceberg.types import StringType
from text_files import text_of

SHARED_KEYS = range(1, 7)

# The columns of a partition spec, each with its value.
Partition = tuple[tuple[str, str], ...]


def can_share_rows(one: Partition, other: Partition) -> bool:
    return all(dict(other).get(column, value) == value for column, value in one)


@dataclass(frozen=True, eq=False)
class SourceFile:
    table: str
    dt: str
    name: str  # shared by the files of one write, if the spec splits it
    rows: Rows
    partition: Partition  # under the spec that the table had when the file was written


def pad(path: Path) -> None:
    """Puts a hole before the footer. Plans go by a file's size, so each such file gets a batch, and their rows are packed."""
    data = path.read_bytes()
    footer_start = len(data) - 8 - int.from_bytes(data[-8:-4], "little")
    with path.open("wb") as file:
        file.write(data[:footer_start])
        file.seek(40 << 20)
        file.write(data[footer_start:])


class Source:
    def __init__(self, warehouse: Path, lake: Lake, policy: Policy) -> None:
        self.warehouse = warehouse
        self.lake = lake
        self.policy = policy
        self.tables: list[str] = []
        self.window = policy.window
        self.files: list[SourceFile] = []  # those inside the window, which are all that moves and the model see
        self.outside: list[SourceFile] = []
        self.names = policy.names
        self.new_columns: list[str] = []
        self.dropped_columns: set[tuple[str, str]] = set()  # a table, and one of `new_columns` that only this table has dropped
        self.column_numbers = itertools.count()
        self.first_spec: tuple[str, ...] = ("dt",) if policy.is_source_partitioned else ()
        self.spec: tuple[str, ...] = self.first_spec
        self.has_had_other_specs = False
        self.iceberg_entries: dict[SourceFile, Any] = {}
        self.delta_logs: dict[str, DeltaLog] = {}
        self.delta_entries: dict[SourceFile, Json] = {}
        self.sequence = itertools.count(100)
        self.partition_numbers = itertools.count()

    def partitions(self) -> list[str]:
        return sorted({file.dt for file in self.files})

    def new_partition(self) -> str:
        return f"p{next(self.partition_numbers)}{self.names.suffix}"

    def set_window(self, window: Window) -> None:
        files = self.files + self.outside
        self.window = window
        self.files = [file for file in files if window.contains(file.dt)]
        self.outside = [file for file in files if not window.contains(file.dt)]

    @contextmanager
    def whole(self) -> Iterator[None]:
        """Lets a change reach the files outside the window too."""
        window = self.window
        self.set_window(Window())
        yield
        self.set_window(window)

    def partition_options(self, partitions: Iterable[Partition]) -> list[str]:
        """Names these partitions on the command line."""
        names = {"/".join(f"{self.names.stored(column)}={value}" for column, value in partition) for partition in partitions}
        return [word for name in sorted(names) for word in ("--partition", name)]

    def written_with(self, file: SourceFile) -> list[SourceFile]:
        return [other for other in self.files if (other.table, other.dt, other.name) == (file.table, file.dt, file.name)]

    def columns(self, table: str) -> list[str]:
        return [*SOURCE_COLUMNS, *(column for column in self.new_columns if (table, column) not in self.dropped_columns)]

    def declared_columns(self) -> frozenset[str]:
        """Those of the schemas of Iceberg and Delta tables. Folders declare none."""
        return frozenset(column for table in self.tables if self.policy.has_commits for column in self.columns(table))

    def folder(self, table: str) -> Path:
        if self.policy.is_from_iceberg:
            return Path(self.lake.load(table).location().removeprefix("file://"))
        return self.warehouse / table.replace(".", ".db/")

    def plain_row(self) -> Row:
        """Has a key of its own, and passes every rule."""
        seq = next(self.sequence)
        row = {"id": seq, "seq": seq, "plays": 50, "email": f" User{seq}@Example.org", "country": "de", "amount": str(seq % 50)}
        return row | {column: f"{column} {seq}" for column in self.new_columns}

    def draw_rows(self, random: Random) -> Rows:
        """Gives every rule something to do, within the tolerances."""
        rows = [self.plain_row() for _ in range(9)]
        rows[1] |= {"country": "se", "email": None}
        rows[2]["country"] = "us"
        rows[3]["plays"] = random.randrange(20)
        rows[4]["id"] = random.choice(SHARED_KEYS) if random.random() < 0.6 else rows[5]["id"]
        if "rejects" in self.policy.rules and random.random() < 0.7:
            rows[random.choice([4, 6])]["amount"] = "many"
            rows[7]["country"] = "zz"
        return [*rows, rows[8]]

    def add_table(self, random: Random) -> None:
        table = f"old.t{len(self.tables)}"
        self.create_table(table)
        self.write(table, self.files[0].dt if self.files else self.new_partition(), self.draw_rows(random))

    def create_table(self, table: str) -> None:
        self.tables.append(table)
        if self.policy.is_from_iceberg:
            self.lake.create(table, self.names.schema(self.columns(table)), None)
            self.lake.set_spec(table, self.spec)
        if self.policy.is_from_delta:
            self.delta_logs[table] = DeltaLog(self.folder(table), self.columns(table), self.policy.is_source_partitioned, self.names)

    def remove_table(self, table: str) -> None:
        shutil.rmtree(self.folder(table))
        if self.policy.is_from_iceberg:
            self.lake.catalog.drop_table(table)
        self.delta_logs.pop(table, None)
        self.tables.remove(table)
        with self.whole():
            self.files = [file for file in self.files if file.table != table]

    def change_spec(self, spec: tuple[str, ...]) -> None:
        """Partitions the later files of Iceberg tables in another way."""
        self.spec = spec
        self.has_had_other_specs = True
        for table in self.tables:
            self.lake.set_spec(table, spec)

    def other_specs(self) -> list[tuple[str, ...]]:
        """A window needs `dt` in the partition of every file."""
        specs: list[tuple[str, ...]] = [(), ("dt",), ("dt", "country")]
        return [spec for spec in specs if spec != self.spec and (spec or self.window == Window())]

    def add_column(self) -> None:
        """Files have it from now on."""
        self.new_columns.append(f"extra{next(self.column_numbers)}{self.names.suffix}")
        for table, log in self.delta_logs.items():
            log.define(self.columns(table))
        if self.policy.is_from_iceberg:
            for table in self.tables:
                self.lake.load(table).update_schema().add_column(self.new_columns[-1], StringType()).commit()

    def drop_column(self, table: str, column: str) -> Callable[[], None]:
        """Drops a column of an Iceberg or Delta table. Returns the function that undoes this."""
        earlier = list(self.files)
        earlier_outside = list(self.outside)
        self.dropped_columns.add((table, column))
        self.change_rows(table, lambda row: {name: value for name, value in row.items() if name != column})
        if self.policy.is_from_iceberg:
            schema_id = self.lake.load(table).schema().schema_id
            self.lake.load(table).update_schema().delete_column(column).commit()
        else:
            self.delta_logs[table].define(self.columns(table))

        def undo() -> None:
            self.dropped_columns.remove((table, column))
            self.files = earlier
            self.outside = earlier_outside
            if self.policy.is_from_iceberg:
                update = SetCurrentSchemaUpdate.model_validate({"schema-id": schema_id})
                self.lake.catalog.commit_table(self.lake.load(table), (), (update,))
            else:
                self.delta_logs[table].define(self.columns(table))

        return undo

    def swap_columns(self, table: str, left: str, right: str) -> None:
        """In Iceberg the two swap their names, and so their values. Other tables go by name, and the two only swap their places."""
        if self.policy.is_from_iceberg:
            with self.lake.load(table).transaction() as transaction:
                for old, new in [(left, "swapping"), (right, left), ("swapping", right)]:
                    transaction.update_schema().rename_column(old, new).commit()
            self.change_rows(table, lambda row: row | {left: row.get(right), right: row.get(left)})
            return
        self.new_columns = [{left: right, right: left}.get(column, column) for column in self.new_columns]
        if self.policy.is_from_delta:
            self.delta_logs[table].define(self.columns(table))

    def change_rows(self, table: str, change: Callable[[Row], Row]) -> None:
        """Records that the table's files show other values now."""
        with self.whole():
            for number, old in enumerate(self.files):
                if old.table == table:
                    new = self.files[number] = replace(old, rows=[change(row) for row in old.rows])
                    if self.policy.is_from_iceberg:
                        self.iceberg_entries[new] = self.iceberg_entries[old]
                    else:
                        self.delta_entries[new] = self.delta_entries[old]

    def path(self, file: SourceFile) -> Path:
        folder = self.folder(file.table)
        return folder / f"{self.names.dt}={file.dt}" / file.name if self.policy.is_source_partitioned else folder / f"{file.dt}-{file.name}"

    def write(self, table: str, dt: str, rows: Rows) -> None:
        """Adds a file under the first free name, so that an overwrite uses a name again."""
        columns = self.columns(table)
        number = sum(file.table == table and file.dt == dt for file in self.files)
        rows = [{name: row.get(name) for name in columns} | {"dt": dt} for row in rows]
        files = self.split(SourceFile(table, dt, f"part-{number}", rows, ()))
        self.files += files
        if self.policy.is_from_iceberg:
            self.commit_to_iceberg(table, [], files)
            return
        [file] = files
        if self.policy.is_from_delta:
            self.delta_entries[file] = self.delta_logs[table].write(dt, file.rows)
            return
        path = self.path(file)
        path.parent.mkdir(parents=True, exist_ok=True)
        hidden = path.with_name(f".{path.name}")
        stored = self.names.arrow(file.rows, self.names.schema(name for name in columns if name not in self.spec))
        if self.policy.text_format:
            text = text_of(self.policy.text_format, stored.column_names, stored.to_pylist(), Random(f"{dt} {number} {len(rows)}"))
            hidden.write_bytes(text.encode())
        else:
            pq.write_table(stored, hidden)
        if self.policy.has_large_files:
            pad(hidden)
        hidden.rename(path)

    def split(self, file: SourceFile) -> list[SourceFile]:
        """One file for each partition that the rows have under the present spec."""
        parts: dict[Partition, Rows] = {}
        for row in file.rows:
            parts.setdefault(tuple((column, row[column]) for column in self.spec), []).append(row)
        return [replace(file, rows=rows, partition=partition) for partition, rows in parts.items()]

    def commit_to_iceberg(self, table: str, removed: list[SourceFile], added: list[SourceFile]) -> None:
        for file in added:
            [self.iceberg_entries[file]] = self.lake.write(file.rows, table)
        self.lake.commit([self.iceberg_entries.pop(file) for file in removed], [self.iceberg_entries[file] for file in added], table)

    def drop(self, dt: str) -> list[str]:
        """Returns the tables that had the partition."""
        dropped = [file for file in self.files if file.dt == dt]
        tables = sorted({file.table for file in dropped})
        self.files = [file for file in self.files if file.dt != dt]
        if self.policy.is_from_iceberg:
            for table in tables:
                self.commit_to_iceberg(table, [file for file in dropped if file.table == table], [])
            return tables
        for file in dropped:
            if self.policy.is_from_delta:
                self.delta_logs[file.table].commit({"remove": self.delta_entries.pop(file)})
                continue
            self.path(file).unlink()
            if not any(self.path(file).parent.iterdir()) and self.policy.is_source_partitioned:
                self.path(file).parent.rmdir()
        return tables

    def back_up(self, dt: str) -> Callable[[], None]:
        """Keeps the files that folders have of a partition. Returns the function that puts them back, where they count as new files."""
        files = [file for file in self.files if file.dt == dt]
        copies = {self.path(file): self.warehouse.with_name(f"backup-{number}") for number, file in enumerate(files)}
        for path, copy in copies.items():
            copy.hardlink_to(path)

        def restore() -> None:
            for path, copy in copies.items():
                path.parent.mkdir(exist_ok=True)
                copy.rename(path)
            self.files += map(replace, files)

        return restore

    def delete(self, file: SourceFile, seq: int, by_equality: bool) -> None:
        """Deletes rows by a vector or a delete file. An equality delete also hits their copies in other files."""
        if self.policy.is_from_delta:
            rest = replace(file, rows=[row for row in file.rows if row["seq"] != seq])
            self.files[self.files.index(file)] = rest
            self.delta_entries[rest] = self.delta_logs[file.table].keep_only(self.delta_entries.pop(file), rest.rows)
            return
        delete = delete_by_equality if by_equality else delete_by_position
        delete(self.lake.load(file.table), self.iceberg_entries[file], seq)
        for number, old in enumerate(self.files):
            # An equality delete without a partition holds under every spec.
            is_in_reach = old.table == file.table and file.partition in (old.partition, ())
            if old is file or (by_equality and is_in_reach):
                self.files[number] = replace(old, rows=[row for row in old.rows if row["seq"] != seq])
                self.iceberg_entries[self.files[number]] = self.iceberg_entries.pop(old)

    def rewrite(self, files: list[SourceFile]) -> None:
        """Writes files of one Iceberg table again in one commit, under its present spec."""
        added = [part for file in files for part in self.split(file)]
        self.files = [file for file in self.files if file not in files] + added
        self.commit_to_iceberg(files[0].table, files, added)

    def touch(self, file: SourceFile) -> None:
        """Makes the file look new without changing a row."""
        if self.policy.is_from_iceberg:
            self.rewrite([file])
        elif self.policy.is_from_delta:
            self.delta_entries[file] = self.delta_logs[file.table].write(file.dt, file.rows, self.delta_entries[file])
        else:
            os.utime(self.path(file))
