"""Writes Delta tables by the protocol: commits, data files and deletion vectors."""

import json
import struct
import zlib
from pathlib import Path
from uuid import uuid4

import pyarrow.parquet as pq
from names import Names
from policy import Json, Rows

TYPES = {"int32": "integer", "int64": "long", "string": "string"}
VECTOR_MAGIC = 1681511377
ROARING_COOKIE = 12346


class DeltaLog:
    def __init__(self, folder: Path, columns: list[str], is_partitioned: bool, names: Names) -> None:
        self.names = names
        self.folder = folder
        self.keys = [names.dt] if is_partitioned else []
        self.id = str(uuid4())
        self.version = 0
        (folder / "_delta_log").mkdir(parents=True)
        self.define(columns)

    def commit(self, *actions: Json) -> None:
        hidden = self.folder / "_delta_log/.commit"
        hidden.write_text("".join(json.dumps(action) + "\n" for action in actions))
        hidden.rename(hidden.with_name(f"{self.version:020}.json"))
        self.version += 1

    def define(self, columns: list[str]) -> None:
        self.columns = columns
        stored = self.names.schema(columns)
        fields = [{"name": field.name, "type": TYPES[str(field.type)], "nullable": True, "metadata": {}} for field in stored]
        schema = json.dumps({"type": "struct", "fields": fields})
        features = ["deletionVectors"]
        self.commit(
            {"protocol": {"minReaderVersion": 3, "minWriterVersion": 7, "readerFeatures": features, "writerFeatures": features}},
            {"metaData": {"id": self.id, "format": {"provider": "parquet"}, "schemaString": schema, "partitionColumns": self.keys}},
        )

    def write(self, dt: str, rows: Rows, replaced: Json | None = None) -> Json:
        """Commits a new file, and returns its entry."""
        path = self.folder / f"{uuid4()}.parquet"
        pq.write_table(self.names.arrow(rows, self.names.schema(self.columns)).drop_columns(self.keys), path)
        entry = {"path": path.name, "size": path.stat().st_size, "partitionValues": dict.fromkeys(self.keys, dt), "dataChange": True}
        self.commit({"add": entry}, *([{"remove": replaced}] if replaced else []))
        return entry

    def keep_only(self, entry: Json, rows: Rows) -> Json:
        """Deletes a file's other rows by a vector, and returns its new entry."""
        kept = {row["seq"] for row in rows}
        stored = pq.ParquetFile(self.folder / entry["path"]).read()["seq"].to_pylist()
        gone = [position for position, seq in enumerate(stored) if seq not in kept]
        container = struct.pack(f"<IIHHI{len(gone)}H", ROARING_COOKIE, 1, 0, len(gone) - 1, 16, *gone)
        bitmap = struct.pack("<IQI", VECTOR_MAGIC, 1, 0) + container
        path = self.folder / f"deletion_vector_{uuid4()}.bin"
        path.write_bytes(struct.pack(">BI", 1, len(bitmap)) + bitmap + struct.pack(">I", zlib.crc32(bitmap)))
        vector = {"storageType": "p", "pathOrInlineDv": path.as_uri(), "offset": 1, "sizeInBytes": len(bitmap), "cardinality": len(gone)}
        changed = entry | {"deletionVector": vector}
        self.commit({"add": changed}, {"remove": entry})
        return changed
