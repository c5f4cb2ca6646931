"""A narrow token reaches exactly the listed routes of the route table, on both transports."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import closing
from urllib.parse import urlencode

import pytest

from actors import addresses
from actors.errors import Forbidden, JobdError
from actors.runtime import LoopHost
from jobd.api.base.audit import Origin
from jobd.api.base.problem import problem_of
from jobd.api.routing.principal import Principal
from jobd.api.routing.route import SSE, WEBSOCKET, Request, Route, perform
from jobd.api.table import ROUTES
from jobd.client import Client
from jobd.node.http.app import route_table
from jobd.node.serving.cluster_port import open_cluster_port
from tests.unit.access.narrow import HIDDEN, UPGRADE, Shop

# Every route that is open to narrow tokens, with the kind of its subject.
OPEN = {
    "get_session": "token",
    "list_nodes": "token",
    "put_file_set": "upload",
    "send_file_set": "upload",
    "add_chunks": "upload",
    "get_pipeline": "pipeline",
    "trigger_pipeline": "pipeline",
    "fire_trigger": "saved",
    "get_run": "run",
    "draw_run": "run",
    "cancel_run": "run",
    "list_jobs": "steps",
    "get_job_overview": "steps",
    "get_job": "job",
    "cancel_job": "call",
    "call_function": "app",
    "call_and_wait": "app",
    "call_with_file": "app",
    "get_outcome": "job",
    "list_attempts": "job",
    "get_job_metrics": "job",
    "read_logs": "job",
    "stream_logs": "job",
    "stream_log_pages": "job",
    "get_output": "job",
    "list_artifacts": "job",
    "get_artifact": "job",
    "list_results": "job",
    "list_job_files": "job",
    "get_job_file": "job",
    "get_job_archive": "job",
    "read_job_chunks": "job",
    "read_result_chunks": "job",
    "get_server": "trigger",
    "forward_server": "trigger",
    "get_at_server": "trigger",
    "post_at_server": "trigger",
    "put_at_server": "trigger",
    "patch_at_server": "trigger",
    "delete_at_server": "trigger",
}
BODIES = {
    "read_job_chunks": b'{"digests": ["%s"]}' % (b"0" * 64),
    "read_result_chunks": b'{"tasks": [{"task": 0}]}',
}
PATHS = {route.operation: path for path, route in route_table()}
GUARDED = [route for _, route in route_table() if route.scope != "public"]

Ask = Callable[[Route, str], tuple[int, str]]


@pytest.fixture(scope="module")
def shop() -> Iterator[Shop]:
    with closing(Shop()) as node:
        node.narrow = node.mint("app/site", "job/ship", "pipeline/embed", "trigger/ollama")
        yield node


@pytest.fixture(scope="module")
def client(shop: Shop) -> Iterator[Client]:
    async def listen():
        host, options = LoopHost(), {"node": "n1", "incarnation": 1, "auth_enabled": True}
        return host, *open_cluster_port(host, shop.node.gateway, ("127.0.0.1", 0), **options)

    host, link, address = shop.wait(listen())
    with Client(address, token=shop.narrow, timeout_s=20) as connected:
        yield connected
    shop.do(link.close)
    shop.wait(host.shutdown())


@pytest.fixture(scope="module")
def subjects(shop: Shop) -> dict[str, tuple[str, ...]]:
    """For each kind: the token's own subject, and then subjects of others."""
    tokens = (shop.narrow, shop.mint("pipeline/embed"), shop.token)
    runs = [shop.finished_run(token) for token in tokens]
    run_ids = (*(run["id"] for run in runs), shop.node.new_id())
    return {
        "token": ("",),
        "upload": ("0" * 64,),
        "pipeline": ("embed", "payroll", "ollama"),
        "trigger": ("ollama", "whisper", "embed"),
        "saved": ("ship", "embed", "ollama"),
        "app": ("site", "embed"),
        "call": (*map(shop.call_by_name, (shop.narrow, shop.token)), shop.submit()),
        "run": run_ids,
        "steps": run_ids,
        "job": (*(run["graph"][0]["job"] for run in runs), shop.submit(), shop.node.new_id()),
    }


@pytest.fixture(params=["http", "wire"])
def ask(request: pytest.FixtureRequest, shop: Shop, client: Client) -> Ask:
    """Send a route's request about a subject, and return the status and the body."""

    def parts(route: Route, subject: str) -> tuple[dict[str, str], dict[str, str], bytes]:
        query = {"run": subject} if OPEN.get(route.operation) == "steps" else {}
        query |= {"wait": "0"} if route.path.startswith("/apps/{name}/call/") else {}
        return dict.fromkeys(route.parameters, subject), query, BODIES.get(route.operation, b"")

    def over_http(route: Route, subject: str) -> tuple[int, str]:
        params, query, body = parts(route, subject)
        path = PATHS[route.operation].removesuffix(route.path) + route.path_with(params)
        headers = UPGRADE if route.produces == WEBSOCKET else {"Content-Type": "application/json"}
        target = f"{path}?{urlencode(query)}"
        answer = shop.ask(route.method, target, body or None, headers=headers, token=shop.narrow)
        return answer.status, answer.body.decode()

    def over_the_wire(route: Route, subject: str) -> tuple[int, str]:
        if route not in ROUTES or route.http_only:
            return over_http(route, subject)
        params, query, body = parts(route, subject)
        try:
            if route.produces == SSE and route.operation in OPEN:
                return 200, repr(list(client.logs(subject, follow=True)))
            reply = client.api(route.operation, params, query=query, body=body)
        except JobdError as error:
            return problem_of(error).status, error.message
        return reply.status, reply.body.decode()

    return over_http if request.param == "http" else over_the_wire


def test_only_the_listed_routes_have_a_subject():
    assert {route.operation for _, route in route_table() if route.subject} == OPEN.keys()


@pytest.mark.slow
def test_all_other_routes_are_forbidden_even_for_its_own_objects(ask, subjects):
    own = {"/pipelines": "embed", "/runs": subjects["run"][0], "/jobs": subjects["job"][0]}
    for route in GUARDED:
        if route.operation not in OPEN:
            status, text = ask(route, own.get(route.path.partition("/{")[0], "ollama"))
            assert (status, "lacks the scope" in text) == (403, True), (route.operation, text)


@pytest.mark.slow
def test_a_listed_route_serves_only_its_own_subject_and_shows_no_spec(ask, subjects):
    for route in GUARDED:
        if kind := OPEN.get(route.operation):
            own, *others = subjects[kind]
            status, text = ask(route, own)
            is_denied = status in (401, 403) or f"there is no {kind} {own!r}" in text
            assert status < 500 and not is_denied, (route.operation, text)
            assert HIDDEN not in text, route.operation
            for other in others:
                status, text = ask(route, other)
                if kind == "saved":
                    assert (status, f"grant job/{other}" in text) == (403, True)
                elif kind in ("app", "pipeline", "trigger"):
                    assert (status, f"grant {kind}/{other}" in text) == (403, True), route.operation
                else:
                    assert (status, "there is no" in text) == (404, True), (route.operation, text)


@pytest.mark.slow
def test_a_saved_job_is_closed_except_for_the_tokens_own_executions(ask, shop):
    own, *others = map(shop.start, (shop.narrow, shop.mint("job/ship"), shop.token))
    shop.run_pending()
    for route in GUARDED:
        if OPEN.get(route.operation) in ("job", "call"):
            status, text = ask(route, own)
            assert status < 500 and status != 403 and "there is no job" not in text, text
            assert HIDDEN not in text, route.operation
            for other in others:
                status, text = ask(route, other)
                assert (status, "there is no job" in text) == (404, True), route.operation
        elif route.path.startswith("/jobs/{id}"):
            assert ask(route, own)[0] == 403, route.operation
        elif "name" in route.parameters and route.operation != "fire_trigger":
            assert ask(route, "ship")[0] == 403, route.operation


def test_the_greeting_of_a_client_is_not_rejected_and_shows_no_node(ask):
    status, text = ask(next(route for route in ROUTES if route.operation == "list_nodes"), "")
    assert (status, json.loads(text)["items"]) == (200, [])


def test_a_step_cannot_be_cancelled_alone(ask, subjects):
    route = next(route for route in ROUTES if route.operation == "cancel_job")
    assert ask(route, subjects["job"][0])[0] == 403


def test_perform_rejects_a_closed_route_without_the_help_of_a_transport(shop):
    route = next(route for route in ROUTES if route.operation == "list_runs")
    request = Request(Principal(shop.narrow.split("_")[1], ()), {}, (), {}, b"", Origin("test"))
    with pytest.raises(Forbidden):
        shop.wait(perform(route, shop.node.gateway, shop.node.clock.now_ms, request))


def test_actors_are_forbidden(client):
    with pytest.raises(Forbidden):
        client.inspect(addresses.API)
