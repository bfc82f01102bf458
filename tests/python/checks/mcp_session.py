"""A session of the official MCP client with `skein mcp`."""

import json
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

from mcp import ClientSession, StdioServerParameters
from mcp.client.stdio import stdio_client


@dataclass
class Skein:
    session: ClientSession
    instructions: str
    tools: list[str]

    async def call(self, tool: str, fails: bool = False, **given: str | int) -> Any:
        result = await self.session.call_tool(tool, given)
        assert result.is_error == fails, result
        text = result.content[0].text
        return json.loads(text) if text[0] in "[{" else text


@asynccontextmanager
async def connected(*arguments: str) -> AsyncIterator[Skein]:
    server = StdioServerParameters(command="skein", args=["mcp", *arguments], env=dict(os.environ))
    async with stdio_client(server) as (reader, writer), ClientSession(reader, writer) as session:
        about = await session.initialize()
        yield Skein(session, about.instructions or "", [tool.name for tool in (await session.list_tools()).tools])
