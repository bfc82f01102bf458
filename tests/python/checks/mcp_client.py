"""Speaks to `skein mcp` with the official client, from an assessment to a linted policy and its preview."""

import asyncio
import json
import os

from mcp import ClientSession, MCPError, StdioServerParameters
from mcp.client.stdio import stdio_client


async def talk(arguments, conversation):
    server = StdioServerParameters(command="skein", args=["mcp", *arguments], env=dict(os.environ))
    async with stdio_client(server) as (reader, writer), ClientSession(reader, writer) as session:
        await session.initialize()

        async def call(tool, fails=False, **given):
            result = await session.call_tool(tool, given)
            assert result.is_error == fails, result
            text = result.content[0].text
            return json.loads(text) if text[0] in "[{" else text

        return await conversation(call, [tool.name for tool in (await session.list_tools()).tools])


async def prepare(call, tools):
    assert tools == ["connections", "assess", "lint", "plan", "preview", "follow", "show", "explain", "manual"]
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


async def main():
    policy = await talk([], prepare)

    async def apply(call, tools):
        assert tools[-1] == "apply"
        name = (await call("apply", policy=policy, reason="a test"))["policy"]
        assert (await call("follow", policy=name))["migrations"]["total"] == 1
        assert (await call("show", migration="crm.people"))["row"]["policy"] == name

    await talk(["--allow-apply"], apply)


asyncio.run(main())
