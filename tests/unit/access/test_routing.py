"""What every route does around its handler: admission, the audit trail, conditions and catching up.

The routes are made for these tests, so that each has just one property.
"""

import asyncio
import hashlib
from collections.abc import AsyncIterator

import msgspec
import pytest

from actors.core.store.txn import Txn
from actors.errors import (
    Busy,
    Conflict,
    Forbidden,
    InvalidInput,
    JobdError,
    NotFound,
    PreconditionFailed,
    Unauthenticated,
    Unavailable,
)
from jobd.api.base.audit import Origin
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.routing.call import Call, File, Pieces, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.grants import named
from jobd.api.routing.principal import LOCAL, Principal, authenticate, authenticated
from jobd.api.routing.query import ChangeQuery, NoQuery, ReadQuery, SenderQuery
from jobd.api.routing.route import JSON, WEBSOCKET, Request, Route, encode_value, perform
from tests.unit.cluster.doors import run
from tests.unit.tables import Fails, cases


class Thing(msgspec.Struct):
    id: str = ""
    size: int = 0


class ShellQuery(NoQuery, frozen=True):
    arg: tuple[str, ...] = ()
    tty: bool = False


def route(method="POST", scope="write", query=None, body=None, does=None, **options):
    """Return a route whose handler passes its call to `does`."""

    async def handler(call):
        answer = does(call) if does else Reply()
        return await answer if asyncio.iscoroutine(answer) else answer

    query = query or (ReadQuery if method == "GET" else ChangeQuery)
    handler.__annotations__["call"] = Call[query, body]
    handler.__name__ = options.pop("name", "handler")
    return Route(handler, method, options.pop("path", "/things"), scope, "", **options)


async def ask(node, asked, *, principal=LOCAL, query=(), headers=None, body=b"", pieces=None):
    request = Request(
        principal, {"name": "a"}, query, headers or {}, body, Origin("test"), None, pieces
    )
    try:
        return await perform(asked, node.gateway, node.host.clock.now_ms, request)
    except JobdError as error:
        return error


def play(asked, **request):
    """Return the response of a node, and its audit trail."""
    seen = []

    async def scenario(node, _):
        seen.extend([await ask(node, asked, **request), node.audit.records])

    run(scenario)
    return seen


def principal_of(node, token):
    return authenticate(node.state, f"Bearer {token}", 0)


NARROW, ISOLATED = Principal("local", ()), Principal("local", (), attempt="attempt/j/00000/0001")


@cases(
    {
        "its scope": (route(), Principal("t", ("write",)), True),
        "another scope": (route(), Principal("t", ("read", "run")), False),
        "a narrow token where grants count": (route(subject=named("app")), NARROW, True),
        "a narrow token elsewhere": (route(), NARROW, False),
        "an isolated job on its own work": (route(name="get_job"), ISOLATED, True),
        "an isolated job has no grants": (route(subject=named("app")), ISOLATED, False),
    }
)
def test_whom_a_route_admits(asked, principal, expected):
    assert asked.admits(principal) is expected


@cases(
    {
        "a narrow token": (route(), NARROW, Fails(Forbidden, "local lacks the scope write")),
        "a narrow token without the grant": (
            route(subject=named("app")),
            NARROW,
            Fails(Forbidden, "grant app/a"),
        ),
        "an isolated job": (route(), ISOLATED, Fails(Forbidden, "an isolated job can only")),
    }
)
def test_a_request_without_scopes_is_denied_and_recorded(asked, principal, expected):
    answer, trail = play(asked, principal=principal)
    assert answer == expected
    assert "limited to" not in answer.remedy
    assert [(each.decision, each.outcome) for each in trail] == [("denied", "grant")]


def test_an_isolated_job_may_use_a_public_route():
    assert play(route("GET", "public"), principal=ISOLATED) == [Reply(), []]


@cases(
    {
        "a write": (route(), True, True),
        "a read": (route("GET"), False, False),
        "a read without parameters": (route("GET", query=NoQuery), False, False),
        "a POST that only reads": (route(query=ReadQuery), False, False),
        "a shell": (route("GET", command="arg"), False, True),
        "a client's tunnel": (route("GET", produces=WEBSOCKET), False, True),
        "a tunnel between nodes": (route("GET", "public", produces=WEBSOCKET), False, False),
    }
)
def test_which_routes_change_something_and_which_are_audited(asked, changes, is_audited):
    assert (asked.changes, asked.is_audited) == (changes, is_audited)
    assert asked.http_only == (asked.produces != JSON)


def test_a_declaration_adds_a_route_that_its_handler_describes():
    routes = Routes()

    @routes.add("GET", "/things", "read", "List things")
    async def list_things(call: Call[ReadQuery, None]) -> Reply:
        """List all things."""

    assert [(each.operation, each.about) for each in routes] == [
        ("list_things", "List all things.")
    ]
    assert route().about == ""


def digest(data):
    return hashlib.sha256(data).hexdigest()


def making(**reply):
    return lambda _: Reply(Thing("t1"), **reply)


SHELL = route("GET", query=ShellQuery, command="arg", path="/things/{name}")


@cases(
    {
        "a body": (route(body=Thing), {"body": b"{}"}, {"args": digest(b"{}"), "actor": "local"}),
        "a secret": (route(body=Thing, confidential=True), {"body": b"{}"}, {"args": ""}),
        "a frequent write": (
            route(body=Thing, counted=True, status=201, does=making()),
            {"body": b"{}"},
            {"args": "", "created": ""},
        ),
        "a command": (
            SHELL,
            {"query": [("tty", "1"), ("arg", "echo"), ("arg", "a b")]},
            {"subject": "/things/a echo 'a b'", "args": digest(b"echo 'a b'")},
        ),
        "a shell without a command": (SHELL, {}, {"subject": "/things/a"}),
        "a new object": (route(status=201, does=making()), {}, {"created": "/things/t1"}),
        "a changed object": (route(does=making()), {}, {"created": ""}),
        "a new object elsewhere": (
            route(status=201, does=making(headers={"Location": "/api/v1/runs/r"})),
            {},
            {"created": "/runs/r"},
        ),
        "a sign-in": (route(scope="public", does=making(actor="t9")), {}, {"actor": "t9"}),
        "a file": (route(does=lambda _: File("path", JSON)), {}, {"outcome": "ok"}),
        "a failed write": (
            route(),
            {"body": b"x"},
            {"decision": "allowed", "outcome": "invalid_input"},
        ),
        "a stranger's failed write": (
            route(scope="public"),
            {"body": b"x"},
            {"decision": "denied"},
        ),
    }
)
def test_what_the_audit_trail_says(asked, sent, expected):
    _, (record,) = play(asked, **sent)
    assert {name: getattr(record, name) for name in expected} == expected


def echo(call):
    return Reply(call.body)


async def joined(call):
    return Reply(b"".join([piece async for piece in call.body]))


async def in_pieces():
    yield b"a"
    yield b"b"


STREAMING = route(body=AsyncIterator[bytes], does=joined)


@cases(
    {
        "JSON": (route(body=Thing, does=echo), {"body": b'{"size": 7}'}, b'{"id":"","size":7}'),
        "7.0 is an integer": (
            route(body=Thing, does=echo),
            {"body": b'{"size": 7.0}'},
            b'{"id":"","size":7}',
        ),
        "7.5 is none": (
            route(body=Thing),
            {"body": b'{"size": 7.5}'},
            Fails(InvalidInput, "float"),
        ),
        "an empty object for no body": (route(does=echo), {"body": b"{ }"}, b""),
        "a body for no body": (route(), {"body": b"[]"}, Fails(InvalidInput, "takes no body")),
        "bytes": (route(body=bytes, does=echo), {"body": b"x"}, b"x"),
        "a large body stays undecoded": (route(large_body=Thing, does=echo), {"body": b"x"}, b"x"),
        "a stream": (STREAMING, {"pieces": in_pieces()}, b"ab"),
        "a stream that came whole": (STREAMING, {"body": b"ab"}, b"ab"),
    }
)
def test_what_a_handler_gets_as_the_body(asked, sent, expected):
    answer, _ = play(asked, **sent)
    assert (encode_value(answer) if isinstance(answer, Reply) else answer) == expected


def test_the_documented_type_of_a_body():
    bodies = [route().body, route(body=Thing).body, route(large_body=Thing).body, STREAMING.body]
    assert bodies == [None, Thing, Thing, bytes]


def at_revision_7(call):
    if call.if_match not in (None, 7):
        raise PreconditionFailed("it has changed", revision=7)
    return Reply(call.if_match, etag=7)


READ, WRITE = route("GET", does=at_revision_7), route(does=at_revision_7, conditional=True)
UNCHANGED = Reply(status=304, etag=7)


@cases(
    {
        "no condition": (WRITE, {}, Reply(etag=7)),
        "the first tag matches": (WRITE, {"If-Match": '"7", "8"'}, Reply(7, etag=7)),
        "the last tag matches": (WRITE, {"If-Match": '"6", "7"'}, Reply(7, etag=7)),
        "no tag matches": (WRITE, {"If-Match": '"6", "8"'}, Fails(PreconditionFailed)),
        "a route without conditions": (READ, {"If-Match": '"6"'}, Reply(etag=7)),
        "the caller has this revision": (READ, {"If-None-Match": '"6", W/"7"'}, UNCHANGED),
        "the caller has another": (READ, {"If-None-Match": '"6"'}, Reply(etag=7)),
        "a write is never 304": (WRITE, {"If-None-Match": '"7"'}, Reply(etag=7)),
        "a write returns its key": (
            route(),
            {"Idempotency-Key": "k"},
            Reply(headers={"Idempotency-Key": "k"}),
        ),
        "a webhook's sender has its own keys": (
            route(query=SenderQuery),
            {"Idempotency-Key": "a b"},
            Reply(),
        ),
    }
)
def test_conditions_and_keys(asked, headers, expected):
    assert play(asked, headers=headers)[0] == expected


def test_a_reply_can_wait_for_the_response_that_replaces_it():
    answer, trail = play(route(does=lambda _: Reply(then=lambda: asyncio.sleep(0, Reply("late")))))
    assert (answer, len(trail)) == (Reply("late"), 1)


def failing_once(error):
    errors = [error]

    def does(_):
        if errors:
            raise errors.pop()
        return Reply()

    return does


async def failing_after_a_barrier(call):
    await catch_up_of_request().by(call.gateway.barrier)
    raise Conflict("final")


@cases(
    {
        "a read finds nothing": ("GET", NotFound(""), {}, True, Reply(), 1),
        "a read finds nothing, and nothing is new": (
            "GET",
            NotFound(""),
            {},
            False,
            Fails(NotFound),
            1,
        ),
        "a write is rejected": ("POST", Conflict(""), {}, True, Reply(), 1),
        "a write is rejected, and nothing is new": (
            "POST",
            Conflict(""),
            {},
            False,
            Fails(Conflict),
            1,
        ),
        "the client repeats a temporary failure": ("POST", Busy(""), {}, True, Fails(Busy), 0),
        "a stream can't be read twice": (
            "POST",
            Conflict(""),
            {"body": AsyncIterator[bytes]},
            True,
            Fails(Conflict),
            0,
        ),
    }
)
def test_a_lagging_node_decides_again(method, error, options, lags, expected, barriers):
    async def scenario(node, other):
        node.replica.lags = lags
        other.commit(Txn((), ()))
        answer = await ask(node, route(method, does=failing_once(error), **options))
        assert (answer, node.replica.barriers) == (expected, barriers)

    run(scenario)


def test_a_handler_that_has_caught_up_runs_once():
    async def scenario(node, other):
        calls = []
        node.replica.lags = True
        other.commit(Txn((), ()))
        await ask(node, route(does=lambda call: calls.append(1) or failing_after_a_barrier(call)))
        assert calls == [1]

    run(scenario)


@cases(
    {
        "an applied revision": ({"min_revision": "1"}, Reply(1)),
        "a revision that doesn't arrive": ({"min_revision": "2"}, Fails(Unavailable, "revision 2")),
        "local": ({"consistency": "local"}, Reply(1)),
        "linearizable": ({"consistency": "linearizable"}, Reply(2)),
        "a session without a revision": (
            {"consistency": "session"},
            Fails(InvalidInput, "min_revision"),
        ),
    }
)
def test_how_fresh_a_read_is(query, expected, monkeypatch):
    monkeypatch.setattr("jobd.api.routing.route.CATCH_UP_S", 0)

    async def scenario(node, other):
        other.commit(Txn((), ()))
        node.replica.lags = True
        other.commit(Txn((), ()))
        revision = route("GET", does=lambda call: Reply(call.gateway.view.revision))
        assert await ask(node, revision, query=query.items()) == expected

    run(scenario)


@cases(
    {
        "a known token": (False, "{}", True, 0),
        "a token that another node has just made": (True, "{}", True, 1),
        "a wrong secret": (False, "{}0", False, 0),
    }
)
def test_a_node_catches_up_only_for_a_token_that_it_lacks(lags, text, is_admitted, barriers):
    async def scenario(node, other):
        node.replica.lags = lags
        header = f"Bearer {text.format(other.mint())}"
        principal = await authenticated(node.gateway, header, node.host.clock.now_ms)
        assert (principal is not None, node.replica.barriers) == (is_admitted, barriers)

    run(scenario)


def test_a_token_is_checked_before_a_write_after_a_read_and_between_pieces():
    async def scenario(node, _):
        token = node.mint()
        principal, writes = principal_of(node, token), []
        download = route("GET", does=lambda _: Pieces(in_pieces(), JSON, None))
        pieces = (await ask(node, download, principal=principal)).pieces
        assert await anext(pieces) == b"a"
        node.revoke(token)
        with pytest.raises(Unauthenticated):
            await anext(pieces)
        for asked in (route(does=writes.append), route("GET")):
            assert await ask(node, asked, principal=principal) == Fails(Unauthenticated)
        assert not writes
        assert await ask(node, route("GET", "public"), principal=principal) == Reply()

    run(scenario)


@cases({"an upload": ({"body": AsyncIterator[bytes]},), "a command": ({"command": "arg"},)})
def test_a_long_write_ends_with_its_token(options, monkeypatch):
    monkeypatch.setattr("jobd.api.routing.validity._LOOK_S", 0)

    async def scenario(node, _):
        token = node.mint()
        waiting = route(does=lambda _: node.revoke(token) or asyncio.sleep(5, Reply()), **options)
        assert await ask(node, waiting, principal=principal_of(node, token)) == Fails(
            Unauthenticated
        )

    run(scenario)
