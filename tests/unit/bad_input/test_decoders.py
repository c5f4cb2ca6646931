"""Each decoder of users' bytes returns a value that can be stored, or refuses the input.

The inputs are valid ones with seeded damage. The wire's decoders have their own tests, in
`tests/unit/wire`.
"""

from __future__ import annotations

import gzip
import json
import random
from contextlib import suppress
from functools import partial

import msgspec
import pytest

from actors.core.dag.expression import ExpressionError, parse_expression
from actors.core.pipeline_spec import parse_pipeline
from actors.core.security.url_policy import parse_url
from actors.core.spec.broadcast import parse_broadcast
from actors.core.spec.hook import parse_hook
from actors.core.spec.job import parse_job
from actors.core.spec.output import read_output
from actors.core.spec.registration import parse_registration
from actors.core.spec.trigger_document import parse_trigger
from actors.core.spec.yaml_writer import as_yaml
from actors.core.supervisor.supervisor_protocol import (
    Call,
    FrameReader,
    SupervisorFrame,
    encode_frame,
)
from actors.core.topic import batch
from actors.core.topic.json_form import CAUSE_HEADER, cause_of, view_of
from actors.core.webhook.inbound import SCHEMES, prove
from actors.core.webhook.payload import payload_of
from actors.core.webhook.retry_after import asked_pause_ms
from actors.errors import InvalidInput
from actors.runners.javascript.messages import Ended, FromWorker
from jobd.api.routing.cursor import make_cursor, read_cursor
from jobd.api.routing.query import ListQuery
from jobd.api.table import operations
from tests.unit.bad_input.specs import (
    COMMAND,
    CRON,
    DATA,
    JOB,
    PIPELINE,
    SCHEMA,
    SENDS,
    WEBHOOK,
)
from tests.unit.bad_input.variants import VALUES, damaged, sample_size

pytestmark = pytest.mark.sampled

NOW_MS = 1_800_000_000_000
JSON = json.dumps(DATA | {"id": "a", "source": "b"}).encode()
PARTS = b'--b\r\nContent-Disposition: form-data; name="payload"\r\n\r\n%s\r\n--b--' % JSON
SIGNATURES = ("webhook-signature", "x-hub-signature-256", "stripe-signature", "x-slack-signature")
STAMPS = ("webhook-id", "webhook-timestamp", "x-slack-request-timestamp", "authorization")


def text(read):
    return lambda data: read(data.decode(errors="replace"))


def webhook(headers, body):
    return prove("none", (), headers, body, 0), payload_of(headers, body)


def signed(value):
    stamp, _, signature = value.partition("|")
    headers = dict.fromkeys(STAMPS, stamp) | dict.fromkeys(SIGNATURES, signature)
    return [prove(scheme, ["whsec_c2VjcmV0"], headers, JSON, 1) for scheme in SCHEMES]


def records(data):
    """Read a batch as its producer sends it, with a checksum that fits the damaged bytes."""
    whole = batch._framed(0, 0, b"", data)
    batch.check(whole)
    return [msgspec.json.encode(view_of(0, record)) for record in batch.decode(whole)]


def record(value):
    stored = batch.Record(0, 0, value, value, ((CAUSE_HEADER, value),))
    return msgspec.json.encode(view_of(0, stored)), cause_of(stored)


def frames(side, data):
    return FrameReader(side).feed(len(data).to_bytes(4) + data)


def batch_of(*, compressed):
    record = batch.Record(0, 1, b"key", JSON, (("header", b"value"),))
    return batch.encode([record, record._replace(offset=1)], gzip=compressed)[batch._FRAME.size :]


SPECS = {
    "job": (partial(parse_job, now_ms=NOW_MS), JOB | {"trigger": CRON}),
    "pipeline": (partial(parse_pipeline, now_ms=NOW_MS), PIPELINE),
    "broadcast": (partial(parse_broadcast, now_ms=NOW_MS), COMMAND | {"input": DATA}),
    "hook": (partial(parse_hook, now_ms=NOW_MS, name="x"), {"on": "x", "webhook": SENDS}),
    "trigger": (partial(parse_trigger, name="x"), {"webhook": WEBHOOK, "emit": "x"}),
}
BODIES = {
    "application/json": JSON,
    "application/cloudevents+json": JSON,
    "application/x-www-form-urlencoded": b"payload=%7B%22a%22%3A1%7D",
    "multipart/form-data; boundary=b": PARTS,
    "text/plain; charset=utf-16": "text".encode("utf-16"),
}
DECODERS = {
    **{
        f"{name} as JSON": (read, json.dumps(spec).encode()) for name, (read, spec) in SPECS.items()
    },
    **{f"{name} as YAML": (read, as_yaml([spec]).encode()) for name, (read, spec) in SPECS.items()},
    **{kind: (partial(webhook, {"content-type": kind}), body) for kind, body in BODIES.items()},
    "gzip": (partial(webhook, {"content-encoding": "gzip"}), gzip.compress(JSON, mtime=0)),
    "signatures": (text(signed), b"1|t=1,v1=5f5f v1,c2VjcmV0 sha256=5f5f"),
    "registration": (
        partial(parse_registration, name="x"),
        json.dumps(operations()["put_registration"].example | {"context": DATA}).encode(),
    ),
    "expression": (
        text(lambda source: repr(parse_expression(source))),
        b"!(inputs.list[0] >= 1.5) && inputs.value != 'a'",
    ),
    "URL": (text(parse_url), b"https://[::1]:8080/a%20b?c=d"),
    "Retry-After": (text(partial(asked_pause_ms, now_ms=0)), b"Fri, 31 Dec 1999 23:59:59 +0100"),
    "cursor": (
        text(lambda cursor: read_cursor(ListQuery(cursor=cursor))),
        make_cursor("a", ListQuery()).encode(),
    ),
    "output": (partial(read_output, schema=SCHEMA), b"a line of the log\n" + JSON),
    "batch": (records, batch_of(compressed=False)),
    "compressed batch": (records, batch_of(compressed=True)),
    "record": (record, b'{"kind": "job", "id": "a",\n"depth": 1, "via": ["a"]}'),
    "frame of a script": (partial(frames, FromWorker), encode_frame(Ended("failed", "text"))[4:]),
    "frame of a job supervisor": (
        partial(frames, SupervisorFrame),
        encode_frame(Call("attempt", 1, 1, "operation", b"[]"))[4:],
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", DECODERS)
def test_a_decoder_returns_a_value_that_can_be_stored_or_refuses(name):
    decode, valid = DECODERS[name]
    decode(valid)
    rng = random.Random(name)
    for data in (*VALUES, *(damaged(valid, rng) for _ in range(sample_size(80)))):
        with suppress(InvalidInput, ExpressionError):
            msgspec.msgpack.decode(msgspec.msgpack.encode(decode(data)), strict=False)
