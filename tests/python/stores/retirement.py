"""The requests of a retirement, and the advice that is asked for after it."""

from typing import Any

from costs import require_between
from rig import require, wait_until
from scene import SOURCES, Scene

TABLES = ["first", "second", "third"]


def retirement(scene: Scene) -> None:
    """One reading of each table serves its retirement and the printed advice. The next run reads it again."""
    for table in TABLES:
        scene.add_days(table, range(3))
    scene.apply("wave", TABLES, cutover={"quiet": "5s", "probation": "1s"})
    scene.run("wait", "wave").expect(0)
    scene.run("cutover", "--policy", "wave", "--yes").expect(0, 3)
    scene.run("cutovers", "1", "--wait").expect(0, 3)
    scene.run("cutover", "--policy", "wave", "--confirm").expect(0)
    for table in TABLES:
        wait_until(lambda: scene.run("show", f"db.{table}", "-o", "json").json()["next"]["kind"] == "retire", "the end of the probation")

    def retire() -> dict[str, Any]:
        answer = scene.run("retire", "--policy", "wave", "--yes", "-o", "json").expect(0).json()
        return {advice["dataset"]: advice for advice in answer["tables"]}

    scene.store.take_log()
    advice = retire()
    traffic = scene.store.take_log()
    for table in TABLES:
        require(advice[f"db.{table}"]["commands"], f"no removal is advised: {advice}")
        require(advice[f"db.{table}"]["retiredAt"], f"the table is not retired: {advice}")
        require_between("reads of data files", len(traffic.of("GET", "HEAD", below=f"new/w/db/{table}/data/")), 3, 3, traffic)
        # Up to two checks of the probation may fall into this time, and read the same three files.
        require_between("reads of metadata files", len(traffic.of("GET", below=f"new/w/db/{table}/metadata/")), 3, 9, traffic)

    source = scene.store.keys(f"{SOURCES}/second/")[0]
    scene.store.put(source.replace("0.parquet", "late.parquet"), scene.store.objects[source].content)
    advice = retire()
    require("late.parquet" in str(advice["db.second"]["withheld"]), f"a file that arrived after the retirement is missed: {advice}")
    require(not advice["db.second"]["commands"], f"its removal is still advised: {advice}")
    require(advice["db.first"]["commands"], f"the removal of another table is withheld: {advice}")
