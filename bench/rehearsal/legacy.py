"""The old warehouse: files in a bucket, and their entries in the metastore. Every file also stays on the local disk, for the judge."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from hive_metastore import ThriftHiveMetastore, ttypes
from pyarrow.fs import FileSelector, FileType
from services import Services
from thrift.protocol.TBinaryProtocol import TBinaryProtocol
from thrift.transport.TSocket import TSocket
from thrift.transport.TTransport import TBufferedTransport

WAREHOUSE = "legacy/warehouse"
COLUMNS = {
    "playlists": {"playlist_id": "bigint", "owner_id": "bigint", "title": "string", "genre": "string", "track_count": "int",
                  "duration_seconds": "double", "created_at": "timestamp"},
    "events": {"event_id": "bigint", "user_id": "bigint", "email": "string", "country": "string", "happened_at": "timestamp",
               "price": "decimal(9,2)", "payload": "binary"},
}
PARQUET = "org.apache.hadoop.hive.ql.io.parquet"
TRANSFERS = 4
PIECE_BYTES = 8 << 20


def day_of(file: Path) -> str:
    return file.parent.name.removeprefix("dt=")


@dataclass
class Source:
    database: str
    table: str
    # Local files in folders `dt=DAY`, including Spark's markers and checksums.
    files: list[Path]
    # The rows that the table's job has written to the new table since the cut-over, before the policy's rules.
    moved_files: list[Path] = field(default_factory=list)

    @property
    def name(self) -> str:
        return f"{self.database}.{self.table}"

    @property
    def folder(self) -> str:
        return f"{WAREHOUSE}/{self.database}.db/{self.table}"

    def data_files(self) -> list[Path]:
        return [file for file in self.files if not file.name.startswith(("_", "."))]

    def days(self) -> list[str]:
        return sorted({day_of(file) for file in self.files})

    def key(self, file: Path) -> str:
        return f"{self.folder}/{file.parent.name}/{file.name}"

    def descriptor(self, subfolder: str = "") -> ttypes.StorageDescriptor:
        return ttypes.StorageDescriptor(
            cols=[ttypes.FieldSchema(name, kind) for name, kind in COLUMNS[self.database].items()],
            location=f"s3a://{self.folder}{subfolder}", inputFormat=f"{PARQUET}.MapredParquetInputFormat",
            outputFormat=f"{PARQUET}.MapredParquetOutputFormat", numBuckets=-1, parameters={},
            serdeInfo=ttypes.SerDeInfo(serializationLib=f"{PARQUET}.serde.ParquetHiveSerDe", parameters={}))

    def partition(self, day: str) -> ttypes.Partition:
        return ttypes.Partition(values=[day], dbName=self.database, tableName=self.table, sd=self.descriptor(f"/dt={day}"), parameters={})


class Legacy:
    def __init__(self, services: Services, databases: list[Path]) -> None:
        self.services = services
        self.sources = [Source(database.stem, table.name, sorted(table.glob("dt=*/*")))
                        for database in databases for table in sorted(database.iterdir())]

    def of(self, database: str) -> list[Source]:
        return [source for source in self.sources if source.database == database]

    def bytes(self) -> int:
        return sum(file.stat().st_size for source in self.sources for file in source.data_files())

    def objects(self) -> dict[str, Path]:
        return {source.key(file): file for source in self.sources for file in source.files}

    @contextmanager
    def metastore(self) -> Iterator[ThriftHiveMetastore.Client]:
        transport = TBufferedTransport(TSocket("127.0.0.1", self.services.metastore_port))
        transport.open()
        try:
            yield ThriftHiveMetastore.Client(TBinaryProtocol(transport))
        finally:
            transport.close()

    def upload(self, key: str, file: Path) -> None:
        with self.services.s3.open_output_stream(key, compression=None) as target, file.open("rb") as local:
            while piece := local.read(PIECE_BYTES):
                target.write(piece)

    def load(self) -> None:
        with ThreadPoolExecutor(TRANSFERS) as pool, self.metastore() as client:
            uploads = [pool.submit(self.upload, key, file) for key, file in self.objects().items()]
            for database in COLUMNS:
                client.create_database(ttypes.Database(name=database, locationUri=f"s3a://{WAREHOUSE}/{database}.db", parameters={}))
            for source in self.sources:
                client.create_table(ttypes.Table(
                    tableName=source.table, dbName=source.database, owner=f"team-{source.database}", sd=source.descriptor(),
                    partitionKeys=[ttypes.FieldSchema("dt", "string")], tableType="EXTERNAL_TABLE", parameters={"EXTERNAL": "TRUE"}))
                client.add_partitions([source.partition(day) for day in source.days()])
            for upload in uploads:
                upload.result()

    def add(self, source: Source, file: Path) -> None:
        """Writes a file, and then registers its partition if that is new."""
        self.upload(source.key(file), file)
        if day_of(file) not in source.days():
            with self.metastore() as client:
                client.add_partitions([source.partition(day_of(file))])
        source.files.append(file)

    def is_intact(self, key: str, file: Path) -> bool:
        with self.services.s3.open_input_stream(key, compression=None) as stored, file.open("rb") as local:
            while piece := local.read(PIECE_BYTES):
                if stored.read(len(piece)) != piece:
                    return False
            return not stored.read(1)

    def changes(self) -> list[str]:
        """How the bucket and the metastore differ from what the generators and the jobs wrote."""
        written = self.objects()
        listing = self.services.s3.get_file_info(FileSelector("legacy", recursive=True))
        listed = {info.path for info in listing if info.type == FileType.File}
        changes = [f"The source file {key} was added or removed." for key in sorted(listed ^ written.keys())]
        with ThreadPoolExecutor(TRANSFERS) as pool, self.metastore() as client:
            comparisons = {key: pool.submit(self.is_intact, key, written[key]) for key in sorted(listed & written.keys())}
            for database in COLUMNS:
                if sorted(client.get_all_tables(database)) != [source.table for source in self.of(database)]:
                    return [*changes, f"The metastore has other tables in {database} than before."]
            for source in self.sources:
                entry = client.get_table_req(ttypes.GetTableRequest(source.database, source.table)).table
                partitions = client.get_partition_names(source.database, source.table, -1)
                registered = source.descriptor()
                found = (entry.sd.location, entry.sd.cols, sorted(partitions))
                if found != (registered.location, registered.cols, [f"dt={day}" for day in source.days()]):
                    changes.append(f"The metastore's entry of {source.name} has changed.")
            return changes + [f"The source file {key} has changed." for key, is_intact in comparisons.items() if not is_intact.result()]
