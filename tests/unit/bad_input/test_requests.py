"""Whatever a request holds, it is accepted or refused, and no actor or reader fails on it later.

Each case is a valid request with one difficult value in it. The suite runs a seeded sample of them.
"""

from __future__ import annotations

import logging
import random
import re

import msgspec
import pytest

from jobd.api.routing.route import JSON, SSE
from jobd.api.table import operations
from tests.unit.bad_input.deciding_node import deciding_node
from tests.unit.bad_input.specs import (
    COMMAND,
    CONTAINER,
    CRON,
    DATA,
    JOB,
    ON_EVENT,
    PIPELINE,
    RECORD,
    SCRIPT,
    SENDS,
    WEBHOOK,
)
from tests.unit.bad_input.variants import (
    TEXTS,
    VALUES,
    nested,
    places,
    sample_size,
    with_value,
)

pytestmark = [pytest.mark.slow, pytest.mark.sampled]

ROUTES = operations()
SAMPLE = 4  # cases of each request
NAMES = {"partition": "0", "step": "gate", "delivery": "1-0"}  # other parameters are "x"

# What exists before each test. The cases replace one of these, or make use of it.
DEFINED = [
    ("put_secret", b"a secret"),
    ("put_topic", {"partitions": 1}),
    ("put_pipeline", PIPELINE),
    ("put_schedule", JOB | {"trigger": CRON}),
    ("put_definition", JOB | {"trigger": CRON}),
    ("plan_definition", JOB | {"trigger": CRON}),
    ("put_hook", {"on": ON_EVENT["event"], "webhook": SENDS}),
    ("submit_job", COMMAND | {"name": "on-event", "trigger": ON_EVENT}),
    ("submit_job", COMMAND | {"name": "on-webhook", "trigger": {"webhook": WEBHOOK}}),
]
USES = [
    ("emit_event", {"type": "x", "subject": "a", "data": DATA}),
    ("receive_webhook", DATA),
    ("trigger_pipeline", {"inputs": DATA}),
    ("fire_schedule", {"input": DATA}),
]
REQUESTS = [
    *DEFINED[2:],
    *USES,
    *[("submit_job", spec) for spec in (JOB, CONTAINER, SCRIPT)],
    (
        "submit_job",
        COMMAND | {"trigger": {"delay": "1s"}, "resources": {"gpu": {"memory": "1GiB"}}},
    ),
    ("submit_job", COMMAND | {"name": "on-record", "trigger": {"stream": {"topic": "x"}}}),
    ("put_schedule", COMMAND | {"trigger": {"every": "1h", "anchor": "2020-01-01T00:00:00Z"}}),
    ("put_trigger", {"webhook": WEBHOOK | {"path": "y"}, "emit": "x${body.value}"}),
    ("put_hook", {"on": "x", "job": COMMAND | {"input": DATA}}),
    ("start_broadcast", COMMAND | {"input": DATA, "reduce": {"strategy": "sql", "query": "a"}}),
    ("produce_records", {"records": [RECORD]}),
    ("put_module", {"code": "1", "modules": {"a.js": "1"}}),
    ("cancel_job", {"reason": "a"}),
    *[(name, route.example or {}) for name, route in ROUTES.items() if route.body is not None],
]
READS = [name for name, route in ROUTES.items() if route.method == "GET" and route.produces == JSON]
HEADERS = ("If-Match", "If-None-Match", "Idempotency-Key", "JobD-Job", "traceparent")


@pytest.fixture
def node(tmp_path, caplog):
    with deciding_node(tmp_path) as served:
        client = Client(served, caplog)
        for operation, body in DEFINED + USES:
            reply = served.wait(client.ask(operation, body))
            assert reply.status < 300, reply.body
        yield client


class Client:
    """Asks a node, and fails when the node has logged an error."""

    def __init__(self, served, caplog):
        self.served = served
        self._caplog = caplog

    async def ask(self, operation, body=b"", params=None, **more):
        route = ROUTES[operation]
        names = {name: NAMES.get(name, "x") for name in route.parameters}
        if "id" in names:
            kind = route.path.split("/")[1].removesuffix("s")
            keys = [key for key, _ in self.served.node.state.scan(f"{kind}/")]
            names["id"] = keys[-1].split("/")[1] if keys else "x"
        if operation in ("start_broadcast", "get_broadcast"):
            more.setdefault("query", (("wait", "0"),))
        return await self.served.ask(operation, names | (params or {}), body, **more)

    async def use_everything(self, output=b"{}"):
        """Have the node act on what it has stored, and read all of it back."""
        for operation, body in USES:
            await self.ask(operation, body)
        await self.ask("receive_webhook", DATA, {"path": "y"})
        await self.served.run_jobs(output)
        for operation in READS:
            await self.ask(operation)

    def check(self, coroutine, case):
        self.served.wait(coroutine)
        errors = [record for record in self._caplog.records if record.levelno >= logging.ERROR]
        assert not errors, f"{str(case)[:300]}: {errors[0].getMessage()}"


def sample(cases, seed):
    return random.Random(seed).sample(cases, min(sample_size(SAMPLE), len(cases)))


def test_a_body_with_any_value_is_refused_or_does_no_harm(node):
    async def send(operation, body):
        if (await node.ask(operation, body)).status < 300:
            await node.use_everything()

    for number, (operation, valid) in enumerate(REQUESTS):
        for path, value in sample([(p, v) for p in places(valid) for v in VALUES], number):
            node.check(send(operation, with_value(valid, path, value)), (operation, path, value))


def test_any_text_in_a_path_a_query_or_a_header_does_no_harm(node):
    for operation, route in ROUTES.items():
        if route.produces == SSE:
            continue
        fields = [field.encode_name for field in msgspec.structs.fields(route.query)]
        cases = [{"params": {name: text}} for name in route.parameters for text in TEXTS]
        cases += [{"headers": {name: text}} for name in HEADERS for text in TEXTS]
        cases += [
            {"query": ((name, text),)}
            for name in fields
            for text in TEXTS
            if name != "min_revision" or not text.isdecimal()  # that request would wait
        ]
        for case in sample(cases, operation):
            node.check(node.ask(operation, route.example or b"", **case), (operation, case))


def test_a_path_with_a_huge_index_does_no_harm(node):
    path = f"list.{'1' * 5000}"
    step = {"type": "command", "cmd": f"${{inputs.{path}}}"}
    pipeline = {"name": "x", "inputs": PIPELINE["inputs"], "jobs": {"a": step}}
    assert node.served.wait(node.ask("put_pipeline", pipeline)).status < 300
    node.check(node.use_everything(), "a template")
    node.check(node.ask("list_events", query=(("filter", f"{path}=1"),)), "a filter")


@pytest.mark.parametrize("value", [nested(900), b"%d" % 2**64], ids=["deep", "large"])
def test_an_input_that_cannot_be_stored_is_refused_for_a_schedule(node, value):
    reply = node.served.wait(node.ask("fire_schedule", b'{"input": {"value": 1, "a": %s}}' % value))
    assert reply.status == 400


def test_a_deep_parameter_of_a_query_does_not_reach_the_history_process(node):
    body = b'{"sql": "select ?", "parameters": %s}' % nested(900)
    assert node.served.wait(node.ask("run_query", body)).status == 400


@pytest.mark.parametrize("levels", [40, 10_000, 100_000])  # the decoders stop at about 24,000
def test_a_deep_value_is_refused_for_its_depth(node, levels):
    function = {"name": "f", "type": "python", "code": "def f(value): pass", "function": "f"}
    app = {"bases": [function, DATA], "functions": {"f": {"defaults": DATA, "fixed": DATA}}}
    in_app = [("bases", 1), ("functions", "f", "defaults"), ("functions", "f", "fixed")]
    for operation, valid, path in [
        ("emit_event", {"type": "x", "data": DATA}, ("data",)),
        ("receive_webhook", DATA, ()),
        ("trigger_pipeline", {"inputs": DATA}, ("inputs",)),
        ("fire_schedule", {"input": DATA}, ("input",)),
        *[(operation, app, path) for operation in ("put_app", "deploy_app") for path in in_app],
    ]:
        body = with_value(valid, (*path, "value"), nested(levels))
        reply = node.served.wait(node.ask(operation, body))
        assert reply.status == 400, (operation, path)
        assert re.search(rb"nested (deeper than|too deeply)", reply.body), (operation, reply.body)


@pytest.mark.parametrize("strategy", ["collect", "merge", "sum", "sql"])
def test_any_output_of_a_job_does_no_harm(node, strategy):
    reduce = {"strategy": strategy} | ({"query": "a"} if strategy == "sql" else {})

    async def run(output):
        assert (await node.ask("start_broadcast", COMMAND | {"reduce": reduce})).status == 202
        await node.use_everything(output)

    for value in sample([value for value in VALUES if len(value) < 40_000], strategy):
        node.check(run(b'{"a": %s}' % value), value)
