"""Speaks to `skein mcp` with the official client, from an assessment to a linted policy and its preview."""

import asyncio
import json

from mcp import MCPError
from mcp_session import Skein, connected


async def prepare(skein: Skein) -> str:
    call = skein.call
    assert skein.tools[:4] == ["scan", "edits", "verify", "compare"]
    assert skein.tools[4:] == ["connections", "assess", "lint", "plan", "preview", "follow", "show", "policy", "explain", "manual"]
    source = next(row["name"] for row in await call("connections") if not row["target"])
    assessment = await call("assess", connection=source, team="team-music")
    policy = assessment["waves"][0]["policies"][0]["document"]
    assert "compute" in await call("manual") and "schema.compute" in await call("manual", topic="compute")
    wrong = await call("lint", policy=policy + "  schema: { compute: [{ name: email, sql: lowr(email) }] }\n")
    assert "lower" in json.dumps(wrong["errors"]), wrong
    policy += "  schema: { compute: [{ name: email, sql: lower(email) }] }\n"
    assert (await call("lint", policy=policy))["errors"] == []
    assert "lower" in (await call("plan", policy=policy, dataset="crm.people"))["plans"][0]["script"]
    row = (await call("preview", policy=policy))["rows"][0]
    assert row["after"][1] == {"value": row["before"][1].lower(), "changed": True}, row
    assert "CAST_FAILED" in await call("explain", code="cast_failed")
    assert "missing" in await call("lint", fails=True)
    for tool in ("apply", "approve"):
        try:
            await call(tool, policy=policy, reason="a test")
        except MCPError as error:
            assert "no tool" in str(error)
        else:
            raise AssertionError(f"{tool} was called")
    return policy


async def main() -> None:
    async with connected() as skein:
        policy = await prepare(skein)
    async with connected("--allow-apply") as skein:
        assert skein.tools[-1] == "apply"
        name = (await skein.call("apply", policy=policy, reason="a test"))["policy"]
        assert (await skein.call("follow", policy=name))["migrations"]["total"] == 1
        assert (await skein.call("show", migration="crm.people"))["row"]["policy"] == name
        fetched = await skein.call("policy", name=name)
        first = {**fetched, "metadata": {**fetched["metadata"], "description": "the first edit"}}
        second = {**fetched, "metadata": {**fetched["metadata"], "labels": {"wave": "9"}}}
        await skein.call("apply", policy=json.dumps(first), reason="a test")
        assert "the first edit" in await skein.call("apply", policy=json.dumps(second), reason="a test", fails=True)


asyncio.run(main())
