"""Which of Trino's views become stale when an Iceberg table takes a Hive table's name, and that Skein's statement prevents it.

The tests of `protocol/api/src/readiness/trino/` hold Skein to the same files in `views/`.
"""

import base64
import json
import tempfile
import unittest
from contextlib import ExitStack
from pathlib import Path

from servers import Trino, TrinoError

FILES = Path(__file__).parent / "views"


class Views(unittest.TestCase):
    metastore: Path
    trino: Trino

    @classmethod
    def setUpClass(cls) -> None:
        stack = cls.enterClassContext(ExitStack())
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="skein-trino-")))
        cls.metastore = root / "metastore"
        folder = f"hive.metastore.catalog.dir=file://{cls.metastore}"
        cls.trino = Trino(stack, root, {
            "hive": f"connector.name=hive\nhive.metastore=file\nhive.security=allow-all\nhive.iceberg-catalog-name=iceberg\n{folder}",
            "iceberg": f"connector.name=iceberg\niceberg.catalog.type=TESTING_FILE_METASTORE\n{folder}",
        })
        cls.trino.rows("CREATE SCHEMA hive.music")
        cls.trino.rows("USE hive.music")

    def cut_over(self, table: str, columns: str) -> None:
        self.trino.rows(f"DROP TABLE {table}")
        self.trino.rows(f"CREATE TABLE iceberg.music.{table} AS SELECT {columns}")

    def stored(self, view: str) -> dict:
        text = json.loads((self.metastore / "music" / view / ".trinoSchema").read_text())["viewOriginalText"]
        return json.loads(base64.b64decode(text.removeprefix("/* Presto View: ").removesuffix(" */")))

    def is_stale(self, view: str) -> bool:
        try:
            self.trino.rows(f"SELECT * FROM {view}")
        except TrinoError as error:
            if error.name != "VIEW_IS_STALE":
                raise
            return True
        return False

    def test_these_types_make_a_view_stale_unless_it_casts_them(self) -> None:
        cases = {f"c{number}": case for number, case in enumerate(json.loads((FILES / "types.json").read_text()))}

        def values(catalog: str) -> str:
            return ", ".join(f"CAST({case['value']} AS {case[catalog]}) AS {name}" for name, case in cases.items())

        self.trino.rows(f"CREATE TABLE types AS SELECT {values('hive')}")
        for name in cases:
            self.trino.rows(f"CREATE VIEW {name} AS SELECT {name} FROM types")
        casts = ", ".join(f"CAST({name} AS {case['hive']}) AS {name}" for name, case in cases.items())
        self.trino.rows(f"CREATE VIEW with_casts AS SELECT {casts} FROM (SELECT * FROM types)")
        before = self.trino.rows("SELECT * FROM types")

        self.cut_over("types", values("iceberg"))
        for name, case in cases.items():
            with self.subTest(hive=case["hive"], iceberg=case["iceberg"]):
                self.assertEqual(self.is_stale(name), case["isStale"])
                self.assertEqual(self.stored(name)["columns"][0]["type"], case["hive"])
        self.assertEqual(self.trino.rows("SELECT * FROM with_casts"), before)

    def test_a_recreated_view_and_a_view_of_it_work_before_and_after_the_cut_over(self) -> None:
        played = "TIMESTAMP '2024-01-02 03:04:05.678'"
        self.trino.rows(f"CREATE TABLE plays AS SELECT {played} AS played, SMALLINT '3' AS stars")
        query = 'SELECT played, stars * 1.5 AS "the ""score""" FROM plays'
        self.trino.rows(f"CREATE VIEW recent COMMENT 'Ann''s' SECURITY INVOKER AS {query}")
        self.trino.rows("COMMENT ON COLUMN recent.played IS 'local time'")
        self.trino.rows("CREATE VIEW above AS SELECT * FROM recent")
        self.trino.rows("CREATE VIEW computed AS SELECT stars * 1.5 AS score FROM plays")
        original = self.stored("recent")
        before = self.trino.rows("SELECT * FROM above")

        for statement in (FILES / "recreate.sql").read_text().split(";\n")[:-1]:
            self.trino.rows(statement)
        self.assertEqual(self.trino.rows("SELECT * FROM above"), before)
        self.cut_over("plays", f"CAST({played} AS timestamp(6)) AS played, 3 AS stars")
        self.assertEqual(self.trino.rows("SELECT * FROM above"), before)
        self.assertTrue(self.is_stale("computed"))
        self.assertEqual(self.stored("recent"), {**original, "originalSql": (FILES / "recreated.sql").read_text()})
