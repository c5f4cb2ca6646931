"""Connect the tools to the official SDK, which implements the protocol."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import Any, Final

from mcp import types
from mcp.server.context import ServerRequestContext
from mcp.server.lowlevel import NotificationOptions, Server
from mcp.server.stdio import stdio_server
from mcp.server.subscriptions import InMemorySubscriptionBus, ListenHandler, ToolsListChanged

from actors.errors import JobdError
from jobd import __version__
from jobd.cli.base.output import note
from jobd.cli.mcp.call import Calls, ToolCall
from jobd.cli.mcp.offer import Definition, Offer, input_schema
from jobd.cli.mcp.responses import error_text
from jobd.discovery.choice import Given

_Context = ServerRequestContext[Any]
_LISTING_STEP_S: Final = 4  # some assistants give a server only 10 s to start and list its tools


def serve(given: Given, *, may_run: bool) -> None:
    """Serve one assistant until stdin ends."""

    async def run() -> None:
        server = Handlers(given, may_run=may_run).server
        options = server.create_initialization_options(NotificationOptions(tools_changed=True))
        async with stdio_server() as (reader, writer):
            await server.run(reader, writer, options)

    try:
        asyncio.run(run())
    except* BrokenPipeError:  # the assistant has exited
        pass


class Handlers:
    """Lists and calls tools. After a call, it tells the assistant if the list has changed."""

    def __init__(self, given: Given, *, may_run: bool) -> None:
        self._calls = Calls(given)
        self._may_run = may_run
        self._known = Offer.widest(may_run=may_run).definitions({})  # until a node responds
        self._changes = InMemorySubscriptionBus()
        self._check: asyncio.Task[None] | None = None
        self.server: Server[Any] = Server(
            "jobd",
            version=__version__,
            on_list_tools=self._list,
            on_call_tool=self._call,
            on_subscriptions_listen=ListenHandler(self._changes),
        )

    async def _list(self, context: _Context, params: object) -> types.ListToolsResult:
        await self._refresh()
        return types.ListToolsResult(tools=list(map(types.Tool.model_validate, self._known)))

    async def _call(
        self, context: _Context, params: types.CallToolRequestParams
    ) -> types.CallToolResult:
        def work(call: ToolCall) -> str:
            offer = Offer.of(call, may_run=self._may_run)
            tool = offer.tool(params.name, params.arguments or {}, partial(input_schema, call))
            return tool.respond(call)

        try:
            text, is_error = await self._calls.run(work), False
        except JobdError as failure:
            text, is_error = error_text(failure), True
        if self._check is None or self._check.done():
            self._check = asyncio.create_task(self._announce_change(context))
        return types.CallToolResult(content=[types.TextContent(text=text)], is_error=is_error)

    async def _announce_change(self, context: _Context) -> None:
        before = self._known
        await self._refresh()
        if self._known != before:
            await self._changes.publish(ToolsListChanged())
            await context.session.send_tool_list_changed()  # for protocols before 2026-07-28

    async def _refresh(self) -> None:
        def work(call: ToolCall) -> list[Definition]:
            offer = Offer.of(call, may_run=self._may_run)
            return offer.definitions(offer.schemas(call))

        try:
            self._known = await self._calls.run(work, _LISTING_STEP_S)
        except JobdError as failure:
            note(f"jobctl: the list of tools may be out of date: {failure.message}")
