"""Source files that move to an archive storage class keep their length, time and entity tag, and cannot be read."""

from typing import Any

from faults import overwrite, with_one_wrong_bit
from rig import require, wait_until
from scene import SOURCES, Scene
from store import refusal

NEEDS_ATTENTION = 3


def archive(scene: Scene, *prefixes: str) -> None:
    scene.store.fault = lambda request: refusal(403, "InvalidObjectState") if request.kind == "GET" and request.key.startswith(prefixes) else None


def archived_after_the_copy(scene: Scene) -> None:
    """The first table is verified without its footers. The rule of the second needs them, so its inspection meets the file."""
    tables = ["plain", "ranked"]
    keep_one = [{"keepOne": {"key": ["dt"], "orderBy": [{"column": "id"}]}}]
    for table in tables:
        scene.add_days(table, range(2))
        rules: dict[str, Any] = {"clean": keep_one} if table == "ranked" else {}
        scene.copy(table, cutover={"quiet": "1s", "probation": "1s"}, **rules)
        # These get a group of their own, which the archived file does not concern.
        scene.add_days(table, range(2, 4))
        scene.run("sync", f"db.{table}", "--wait").expect(0)
    archive(scene, *(f"{SOURCES}/{table}/dt=2020-01-01/" for table in tables))
    for table in tables:
        scene.store.take_log()
        answer = scene.run("verify", f"db.{table}").expect(0)
        require("2 source files were not read again, because 1 is archived" in " ".join(answer.stdout.split()), str(answer))
        read = {entry.key for entry in scene.store.take_log().of("GET") if entry.status < 300 and entry.read > 1}
        expected = scene.published_files(table) + scene.store.keys(f"{SOURCES}/{table}/")[2:]
        require(read.issuperset(expected), f"the verification of db.{table} has not read {set(expected) - read}")

    both = scene.run("verify", "db.plain", "db.ranked").expect(0)
    require("Archived source files of db." in " ".join(both.stdout.split()), str(both))

    scene.run("cutover", "--policy", "plain", "--yes").expect(0, NEEDS_ATTENTION)
    scene.run("cutovers", "1", "--wait").expect(0, NEEDS_ATTENTION)
    scene.run("cutover", "--policy", "plain", "--confirm").expect(0)
    evidence = scene.run("verify", "db.plain", "--last", "-o", "json").stdout
    require('"unreadFiles": 2' in evidence, f"the final proof does not count the archived file: {evidence}")
    wait_until(lambda: scene.run("show", "db.plain", "-o", "json").json()["next"]["kind"] == "retire", "the end of the probation")
    advice = scene.run("retire", "db.plain", "--yes", "-o", "json").expect(0).json()["tables"][0]
    require(advice["commands"], f"no removal is advised: {advice}")


def archived_without_proof(scene: Scene) -> None:
    """An archived file hides neither its own change nor damage to its copy, and a repair does not drop its rows."""
    tables = ["rewritten", "damaged"]
    for table in tables:
        scene.add_days(table, range(2))
        scene.copy(table)
    store = scene.store
    oldest = [store.keys(f"{SOURCES}/{table}/")[0] for table in tables]
    overwrite(store, oldest[0], with_one_wrong_bit(store.objects[oldest[0]].content))
    archive(scene, *oldest)
    answer = scene.run("verify", "db.rewritten")
    require("its source files have changed" in " ".join(answer.stdout.split()), str(answer))

    tasks = scene.catalog().load_table("db.damaged").scan(row_filter="id = 0").plan_files()
    [copy] = [task.file.file_path.removeprefix("s3://") for task in tasks]
    content = store.objects[copy].content
    overwrite(store, copy, with_one_wrong_bit(content))
    published = scene.published_files("damaged")
    answer = scene.run("verify", "db.damaged").expect(NEEDS_ATTENTION)
    require("its bytes are not those that were written" in " ".join(answer.stdout.split()), str(answer))
    scene.run("verify", "db.damaged", "--repair").expect(1)
    shown = scene.run("show", "db.damaged", "-o", "json").stdout
    require("restore-object" in shown, f"the repair has stopped for another reason: {shown}")
    require(scene.published_files("damaged") == published, "the repair has changed the table without the archived file")


def archived_before_the_copy(scene: Scene) -> None:
    scene.add_days("cold", range(2))
    archive(scene, f"{SOURCES}/cold/dt=2020-01-01/")
    scene.apply("cold", ["cold"])
    scene.run("wait", "cold").expect(NEEDS_ATTENTION)
    shown = scene.run("show", "db.cold", "-o", "json").stdout
    require("restore-object" in shown, f"no restore is advised: {shown}")
    require("--partitions" in shown, f"no window is advised: {shown}")
