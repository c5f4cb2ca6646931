"""A token that can't submit jobs sees the names of variables, but never their values."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator
from contextlib import aclosing, closing, suppress
from datetime import UTC, datetime, timedelta
from itertools import product
from typing import Any

import msgspec
import pytest

from actors.core.placement import PoolRoom
from actors.errors import JobdError
from jobd.api.base.audit import Origin
from jobd.api.routing.call import Reply, Stream
from jobd.api.routing.principal import Principal
from jobd.api.routing.route import WEBSOCKET, Request, Route, encode_value, perform
from jobd.api.table import ROUTES
from tests.unit.access.narrow import Shop
from tests.unit.memory.topics import topics_of

CANARY = "canary"
VARIABLES = {
    "PLAIN": CANARY,
    "DATABASE_URL": f"postgres://me:{CANARY}@localhost/shop",
    "WITH_DOLLAR": f"a:${CANARY}",
    "WITH_BRACES": "{{" + CANARY + "}}",
}
JOB = {"type": "command", "cmd": "true", "environment": VARIABLES}
IN_FOLDER = JOB | {"environment": {"PLAIN": f"/home/{CANARY}/data"}}
# A step may have the name of a key.
PIPELINE = {"name": "flow", "jobs": {"input": JOB, "environment": IN_FOLDER}}
TRIGGERS = {
    "nightly": {"cron": "0 3 * * *"},
    "saved": "manual",
    "on-event": {"event": "ping"},
    "on-request": {"webhook": {"path": "in", "auth": {"scheme": "none"}}},
    "served": {"serve": {"port": 8000}},
    "on-record": {"stream": {"topic": "orders"}},
}
AS_TEXT = f"""\
# The old password was {CANARY}.
name: %s
%s: {{PLAIN: {CANARY}}}
"""
# A tunnel carries only what the job itself sends.
READS = [
    route
    for route in ROUTES
    if route.method == "GET" and route.scope == "read" and route.produces != WEBSOCKET
]
# These routes return only files that a job has written or a person has pushed. The node has none.
WITHOUT_SUBJECT = {
    *("get_output", "get_artifact", "list_job_files", "get_job_file", "get_job_archive"),
    "get_dataset",
}
WORKSPACE, MAP = "01m00000000000000000000000", "01m00000000000000000000001"


class Coop(Shop):
    """A node with each kind of work. `names` are all values for a parameter of a path."""

    def fill(self) -> None:
        self.node.pools["ray"] = PoolRoom(kind="ray", slots=1, ahead=1)
        self.call("PUT", "/pipelines/flow", PIPELINE)
        steps = "jobs:\n  a:\n    type: command\n    cmd: 'true'\n    environment"
        self.put_text("/pipelines/text", AS_TEXT % ("text", steps))
        keys = "type: command\ncmd: 'true'\ntrigger: manual\nenvironment"
        self.put_text("/definitions/saved-text", AS_TEXT % ("saved-text", keys))
        self.call("PUT", "/streams/orders", {})
        for name, trigger in TRIGGERS.items():
            self.call("PUT", f"/definitions/{name}", JOB | {"name": name, "trigger": trigger})
        self.call("PUT", "/definitions/tied", IN_FOLDER | {"name": "tied", "trigger": "manual"})
        self.call("PUT", "/hooks/told", {"on": "ping", "job": JOB | {"name": "told"}})
        function = {"name": "f", "type": "python", "code": "1", "function": "f"}
        app = {"bases": [function | {"environment": VARIABLES}], "functions": {"site": {}}}
        self.call("PUT", "/apps/site", app)
        self.call_by_name(self.token)
        self.call("PUT", "/apps/shop/deploy", app)
        self.call("POST", "/jobs", app["bases"][0] | {"labels": {"map": MAP}})
        self.call("POST", "/streams/orders/records", {"records": [{"data": 1}]})
        self.call("PUT", "/kv/orders/0", b"1")
        self.call("PUT", "/modules/a.js", {"code": "1"})
        today = datetime.fromtimestamp(self.node.clock.now_ms() // 1000, UTC)
        days = {"from": (today - timedelta(7)).isoformat(), "to": today.isoformat()}
        backfill = self.call("POST", "/schedules/nightly/backfill", days)["id"]
        self.call("POST", "/triggers/saved/fire", {"environment": {"PLAIN": f"{CANARY}2"}})
        self.call("POST", "/triggers/tied/fire", {})
        self.call("POST", "/events", {"type": "ping"})
        broadcast = self.call("POST", "/broadcast?wait=0s", JOB | {"name": "all"})["group_id"]
        ids = [self.trigger(self.token, "flow"), broadcast]
        self.run_pending()
        self.call("POST", "/jobs", IN_FOLDER | {"name": "waiting"})
        self.call("PUT", f"/workspaces/{WORKSPACE}", {})
        self.call("POST", "/jobs", JOB | {"name": "kept", "workspace": {"id": WORKSPACE}})
        self.call("POST", "/jobs", JOB | {"name": "far", "placement": {"pool": "ray"}})
        self.jobs = [job["id"] for job in self.call("GET", "/jobs")["items"]]
        actors = [each["address"].lstrip("/") for each in self.call("GET", "/actors")["items"]]
        self.names = {
            "id": [*ids, *self.jobs, self.node.name, WORKSPACE, MAP, backfill],
            "name": [
                *TRIGGERS,
                "flow",
                "text",
                "saved-text",
                "tied",
                "told",
                "site",
                "shop",
                "ray",
            ],
            "topic": ["orders"],
            "group": [each["name"] for each in self.call("GET", "/streams/orders/groups")["items"]],
            "namespace": ["orders"],
            "module": ["a.js"],
            "address": [*actors, f"run/{ids[0]}"],
        }

    def put_text(self, path: str, text: str) -> None:
        operation = "put_pipeline" if path.startswith("/pipelines") else "put_definition"
        self.answer(operation, {"name": path.rpartition("/")[2]}, "admin", body=text.encode())

    def answer(
        self, operation: str, params: dict[str, str], scope: str, query: Any = (), body: bytes = b""
    ) -> str:
        """Return the body of a response, or the first items of a stream."""
        (route,) = (each for each in ROUTES if each.operation == operation)
        principal = Principal("local", (scope, "host") if scope == "run" else (scope,))
        request = Request(principal, params, query, {}, body, Origin("test"))

        async def read() -> bytes:
            answer = await perform(route, self.node.gateway, self.node.clock.now_ms, request)
            if isinstance(answer, Reply):
                return encode_value(answer)
            assert isinstance(answer, Stream)
            items = []
            with suppress(TimeoutError):
                async with asyncio.timeout(0.05), aclosing(answer.items) as batches:
                    async for batch in batches:
                        items += batch
            return msgspec.json.encode(items)

        return self.wait(read()).decode(errors="replace")

    def answers(self, route: Route, scope: str) -> Iterator[tuple[bool, str]]:
        """Yield whether each path of a route exists, and its response or its error."""
        queries = {
            "compare_jobs": [[("job", each) for each in self.jobs]],
            "get_job_source": [[], [("resume", "true")]],
            "get_trigger_source": [[], [("with_trigger", "true")]],
            "list_referrers": [[("to", "secret/db")]],
        }.get(route.operation, [[]])
        choices = [self.names.get(name, ["0"]) for name in route.parameters]
        for query, *values in product(queries, *choices):
            params = dict(zip(route.parameters, values, strict=True))
            try:
                yield True, self.answer(route.operation, params, scope, query)
            except JobdError as error:
                yield False, f"{error.message} {error.remedy}"


@pytest.fixture(scope="module")
def coop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Coop]:
    with closing(Coop()) as node, topics_of(node, tmp_path_factory.mktemp("topics")):
        node.fill()
        yield node


def test_no_route_shows_a_value_to_a_reader(coop):
    leaks, unanswered = {}, set()
    for route in READS:
        answers = list(coop.answers(route, "read"))
        if not any(exists for exists, _ in answers):
            unanswered.add(route.operation)
        for _, text in answers:
            if (at := text.find(CANARY)) >= 0:
                leaks[route.operation] = text[max(at - 80, 0) : at + 20]
    assert leaks == {}
    assert unanswered == WITHOUT_SUBJECT


@pytest.mark.parametrize(
    ("operation", "name"),
    [
        ("get_pipeline", "flow"),
        ("get_schedule", "nightly"),
        ("get_trigger", "on-event"),
        ("get_definition", "saved"),
        ("get_pipeline_source", "text"),
        ("get_schedule_source", "nightly"),
        ("get_trigger_source", "saved-text"),
    ],
)
def test_a_reader_sees_the_names_and_a_submitter_the_values(coop, operation, name):
    assert "PLAIN" in coop.answer(operation, {"name": name}, "read")
    assert CANARY in coop.answer(operation, {"name": name}, "run")


@pytest.mark.parametrize("trigger", ["", "trigger: manual\n"])
@pytest.mark.parametrize(("scope", "more"), [("read", ""), ("run", "environment: {A: b}\n")])
def test_a_spec_is_shown_as_written_unless_it_has_values_to_hide(coop, trigger, scope, more):
    text = f"# My comment\nname: noted\ntype: command\ncmd: 'true'\n{trigger}{more}"
    made = json.loads(coop.answer("submit_job", {}, "admin", body=text.encode()))
    operation = "get_trigger_source" if trigger else "get_job_source"
    params = {"name": "noted"} if trigger else {"id": made["id"]}
    query = [("with_trigger", "true")] if trigger else []
    assert json.loads(coop.answer(operation, params, scope, query))["source"] == text


def test_a_reader_gets_no_value_from_the_text_of_a_job(coop):
    text = AS_TEXT % ("once", "type: command\ncmd: 'true'\nenvironment")
    job_id = json.loads(coop.answer("submit_job", {}, "admin", body=text.encode()))["id"]
    shown = coop.answer("get_job_source", {"id": job_id}, "read")
    assert "PLAIN" in shown and CANARY not in shown


def test_a_reader_previews_a_new_definition_as_new(coop):
    body = json.dumps(JOB | {"name": "new", "trigger": "manual"}).encode()
    preview = coop.answer("plan_definition", {"name": "new"}, "read", body=body)
    assert json.loads(preview)["result"] == "created"


def test_no_preview_from_another_project_confirms_a_guess(coop):
    spec, path = JOB | {"name": "blog", "trigger": "manual"}, "/definitions/blog"
    coop.call("PUT", f"{path}?file=a", spec, headers={"JobD-Project": "folder=/blog"})
    shop, reader = {"JobD-Project": "folder=/shop"}, coop.do(coop.node.mint, "read")

    def preview(token: str, guess: str) -> str:
        guessed = spec | {"environment": VARIABLES | {"PLAIN": guess}}
        answer = coop.api("POST", f"{path}/plan?file=a", guessed, token=token, headers=shop)
        return answer.json["result" if answer.status == 200 else "detail"]

    assert preview(coop.token, CANARY) == "unchanged"
    assert "another project" in preview(coop.token, "parrot")
    assert preview(reader, CANARY) == preview(reader, "parrot")


def test_an_input_with_the_key_environment_is_no_variable(coop):
    data = {"environment": {"name": "staging"}}
    job_id = coop.call("POST", "/jobs", JOB | {"name": "deploy", "input": data})["id"]
    spec = json.loads(coop.answer("get_job", {"id": job_id}, "read"))["spec"]
    assert spec["input"] == data
    assert spec["environment"] == dict.fromkeys(VARIABLES, "***")


@pytest.mark.parametrize("operation", ["list_jobs", "list_runs", "list_events", "list_definitions"])
def test_no_filter_confirms_a_value(coop, operation):
    (route,) = (each for each in ROUTES if each.operation == operation)

    def found(parameter: str, text: str) -> Any:
        with suppress(JobdError):
            return len(json.loads(coop.answer(operation, {}, "read", [(parameter, text)]))["items"])

    for field in msgspec.structs.fields(route.query):
        for form in ("{}", "PLAIN={}"):
            right, wrong = (found(field.encode_name, form.format(w)) for w in (CANARY, "finch"))
            assert right == wrong, field.name


@pytest.mark.parametrize(
    ("operation", "spec"),
    [
        ("plan_definition", JOB | {"name": "saved", "trigger": "manual"}),
        ("plan_definition", PIPELINE),
        ("validate_pipeline", PIPELINE),
    ],
)
def test_no_preview_confirms_a_guess(coop, operation, spec):
    def preview(scope: str, guess: str) -> str:
        body = json.dumps(spec).replace(f'"{CANARY}"', f'"{guess}"').encode()
        return coop.answer(operation, {"name": spec["name"]}, scope, body=body)

    assert preview("read", CANARY) == preview("read", "parrot")
    assert preview("run", CANARY) != preview("run", "parrot").replace("parrot", CANARY)
