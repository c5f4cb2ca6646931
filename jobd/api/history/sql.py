"""The handler for /query: run SQL over the history."""

from __future__ import annotations

from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.dag.carried import not_carried
from actors.core.history.history_port import RunQuery
from actors.core.history.query_result import QueryResult
from actors.errors import InvalidInput, MailboxFull
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery

MIN_QUERY_S: Final = 1.0  # a query that has less is over before it is planned

ROUTES: Final = Routes()


class QueryBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A single SELECT statement. `parameters` is a list for `$1` or an object for `$name`."""

    sql: Annotated[str, Meta(min_length=1)]
    parameters: list[Any] | dict[str, Any] = []
    timeout_s: Annotated[float, Meta(ge=MIN_QUERY_S, le=limits.QUERY_S)] = 10.0
    max_rows: Annotated[int, Meta(ge=1, le=limits.QUERY_ROWS)] = 1000


@ROUTES.add(
    "POST",
    "/query",
    "admin",
    "Query the history with SQL",
    example={"sql": "select state, count(*) from jobs group by state"},
    returns=QueryResult,
    confidential=True,
)
async def run_query(call: Call[ReadQuery, QueryBody]) -> Reply:
    """Run a single SELECT statement on the history."""
    body = call.body
    if wrong := not_carried(body.parameters):  # a deep value would end the history process
        raise InvalidInput(f"a parameter can't be used: {wrong}")
    query = RunQuery(body.sql, body.parameters, body.timeout_s, body.max_rows)
    try:
        return Reply(await call.gateway.past.run(query))
    except MailboxFull:
        raise MailboxFull(
            f"{limits.QUERIES_WAITING} queries are already waiting to run (QUERIES_WAITING)",
            remedy="try again in a moment, or send the query to another node",
        ) from None
