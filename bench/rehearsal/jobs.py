"""The jobs that write some of the tables: the old ones until their cut-over, and the new ones afterwards."""

from __future__ import annotations

import threading
from collections import Counter
from concurrent.futures import Future, ThreadPoolExecutor
from datetime import date, timedelta
from pathlib import Path

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
from legacy import Legacy, Source
from teams import TEAMS, Team

# Each job runs this often.
PERIOD_SECONDS = 20
ONE_WRITTEN_PLAYLIST_IN = 50
FIRST_DAY = date(2024, 2, 1)
FILES_A_DAY = 3
ROWS = 200


class Jobs:
    """The jobs of one team."""

    def __init__(self, legacy: Legacy, team: Team, folder: Path) -> None:
        self.legacy = legacy
        self.folder = folder
        sources = legacy.of(team.database)
        self.sources = sources if team is TEAMS["events"] else sources[::ONE_WRITTEN_PLAYLIST_IN]
        self.samples = {source.name: self.sample(source) for source in self.sources}
        self.runs: Counter[str] = Counter()
        self.is_stopped = threading.Event()
        self.running: Future[None] = ThreadPoolExecutor(1).submit(self.run)

    @staticmethod
    def sample(source: Source) -> pa.Table:
        file = pq.ParquetFile(source.data_files()[0], coerce_int96_timestamp_unit="us")
        return pa.Table.from_batches([next(file.iter_batches(ROWS * FILES_A_DAY))]).replace_schema_metadata()

    def next_file(self, source: Source, day: str | None = None) -> Path:
        """Half of a file's rows are also in the file before it, so duplicates arrive in different rounds."""
        days, number = divmod(self.runs[source.name], FILES_A_DAY)
        file = self.folder / source.name / f"dt={day or FIRST_DAY + timedelta(days)}" / f"job-{self.runs[source.name]:05}.parquet"
        file.parent.mkdir(parents=True, exist_ok=True)
        pq.write_table(self.samples[source.name].slice(number * ROWS // 2, ROWS), file)
        self.runs[source.name] += 1
        return file

    def run(self) -> None:
        while True:
            for source in self.sources:
                if self.is_stopped.wait(PERIOD_SECONDS / len(self.sources)):
                    return
                self.legacy.add(source, self.next_file(source))

    def stop(self) -> None:
        """Returns when no job runs, and raises the error of one that has failed."""
        self.is_stopped.set()
        self.running.result()

    def write_new_tables(self) -> None:
        """Runs each job once on its new table. It applies the policy's rules itself, as the manual demands."""
        catalog = self.legacy.services.catalog()
        for source in self.sources:
            file = self.next_file(source, "2025-01-01")
            table = catalog.load_table(source.name)
            rows = duckdb.sql(TEAMS[source.database].expected_rows([file])).to_arrow_table()
            table.append(rows.select(table.schema().column_names))
            source.moved_files.append(file)

    def write_late(self) -> Source:
        source = self.sources[0]
        self.legacy.add(source, self.next_file(source, "2024-12-31"))
        return source
