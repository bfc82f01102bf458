"""Moves a small repository through `skein mcp` as a coding agent would: `move` without an engine, and `verify` on Spark."""

import asyncio
import json
import os
import subprocess
import sys
from pathlib import Path

from mcp_session import Skein, connected

DYNAMIC = "SET spark.sql.sources.partitionOverwriteMode=dynamic;\n"


async def move() -> None:
    """The policy `music` masks `song` in music.plays, which is partitioned by `dt`."""
    folder = Path("repository").resolve()
    folder.mkdir()
    load = folder / "load.sql"
    load.write_text("FROM raw.plays INSERT OVERWRITE TABLE music.plays PARTITION (dt) SELECT id, song, dt;\n")
    (folder / "count.sql").write_text("SELECT count(*) AS n FROM music.plays;\n")
    place = {"repository": str(folder), "policy": "music"}
    async with connected() as skein:
        assert "Never write `skein:checked`" in skein.instructions
        scan = await skein.call("scan", **place)
        assert [(use["file"], use["state"]) for use in scan["open"]] == [("load.sql", "needsPerson"), ("count.sql", "needsEdit")], scan

        diff = (await skein.call("edits", file="count.sql", **place))["diff"]
        subprocess.run(["git", "apply"], input=diff, text=True, cwd=folder, check=True)
        needed = await skein.call("edits", file="load.sql", line=scan["open"][0]["line"], **place)
        mask = next(column["sql"] for column in needed["tables"][0]["newColumns"] if column["name"] == "song")
        assert f"write song as {mask}" in needed["uses"][0]["edits"], needed
        assert "the table is lake.music.plays" in needed["uses"][0]["edits"], needed

        insert = "INSERT OVERWRITE TABLE lake.music.plays PARTITION (dt) SELECT id, {}, dt FROM raw.plays;\n"
        load.write_text(insert.format("song"))
        scan = await skein.call("scan", **place)
        [rejected] = scan["open"]
        assert not scan["clean"]
        assert "erase all other partitions: set spark.sql.sources.partitionOverwriteMode=dynamic" in rejected["note"], rejected
        assert f"write song as {mask}" in rejected["note"], rejected
        assert "skein:checked" not in json.dumps(scan)

        load.write_text(DYNAMIC + insert.format(mask))
        scan = await skein.call("scan", **place)
        assert (scan["clean"], scan["moved"]) == (True, 2), scan
        assert "--hiveserver2" in await skein.call("verify", fails=True, since="HEAD", **place)
        assert "no use" in await skein.call("edits", fails=True, file="none.sql", **place)

        sides = {"source": os.environ["SOURCE"], "target": os.environ["TARGET"]}
        different = await skein.call("compare", **sides)
        assert not different["equal"]
        assert [finding["columns"] for finding in different["tables"][0]["findings"]] == [["song"]], different
        assert "secret" not in json.dumps(different)
        Path("rules.yaml").write_text("schema: { mask: [{ column: song, with: redact }] }\n")
        assert (await skein.call("compare", policy="rules.yaml", **sides))["equal"]
        day = await skein.call("compare", partitions="dt = 'a'", policy="rules.yaml", **sides)
        assert day["equal"], day
        assert "'a'" in day["window"], day
        assert "nowhere" in await skein.call("compare", fails=True, source="/nowhere", target=sides["target"])
        assert "expression" in await skein.call("compare", fails=True, partitions="dt =", **sides)
        assert "NOTHING_SELECTED" in await skein.call("compare", fails=True, include="none.*", **sides)
        await compare_hides_contents(skein)


async def compare_hides_contents(skein: Skein) -> None:
    """Errors quote the files that they are about, and text files give names and types to their columns."""
    files = {
        "keys/0.json": ('{"id": 1, "by": {"a": 1}}', '{"id": 1, "by": {"secret1": 1}, "secret2": 2}'),
        "headless/0.csv": ("id,name\n1,a\n", "id,secret3\n1,a\n"),
        "damaged/0.csv": ("id,name\n1,a\n", 'id,name\n1,a,secret4\n2,"secret5\n'),
    }
    for name, (copied, _) in files.items():
        Path("text/a.db", name).parent.mkdir(parents=True)
        Path("text/a.db", name).write_text(copied)
    subprocess.run(["skein", "copy", "text", "copied"], check=True, capture_output=True)
    for name, (_, changed) in files.items():
        Path("text/a.db", name).write_text(changed)
    answer = await skein.call("compare", source="text", target="copied")
    assert not answer["equal"]
    assert len(answer["tables"]) == len(files), answer
    assert "secret" not in json.dumps(answer), answer
    for name in files:
        error = await skein.call("compare", fails=True, source="text", target="copied", policy=f"text/a.db/{name}")
        assert "secret" not in error, error


async def verify() -> None:
    """The working folder is a repository whose a.sql reads shop.wide, where the policy `shop` renames `song` to `title`."""
    place = {"repository": str(Path.cwd()), "policy": "shop", "catalog": "skein", "since": "HEAD"}
    query = Path("a.sql")
    async with connected("--hiveserver2", "../spark.yaml", "--scratch", "scratch") as skein:
        for wrong, reason in [
            ("SELECT title FROM skein.shop_v2.wide", "the column song string is now title"),
            ("SELECT CAST(raise_error(concat('value ', title)) AS string) AS song FROM skein.shop_v2.wide", "withheld"),
        ]:
            query.write_text(wrong)
            answer = await skein.call("verify", **place)
            assert not answer["proved"]
            assert reason in answer["results"][0]["evidence"], answer
            assert "value x" not in json.dumps(answer), answer
        query.write_text("-- skein: a model wrote this statement\nSELECT title AS song FROM skein.shop_v2.wide")
        answer = await skein.call("verify", **place)
        assert answer["proved"], answer
        del place["since"]
        assert not (await skein.call("scan", **place))["clean"]
        query.write_text(f"-- {answer['newCode'][0]['mark']}\n{query.read_text()}")
        assert (await skein.call("scan", **place))["clean"]


asyncio.run({"move": move, "verify": verify}[sys.argv[1]]())
