"""What is asked for within a job has that job for a cause, and goes on in its trace."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from actors import limits
from actors.core.job import job_span
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.job import Job
from actors.model.trace import SpanContext
from tests.unit.http.facade import Facade
from tests.unit.http.jobs import SPEC, submit

PIPELINE = b"name: p\njobs: {only: {type: command, cmd: a}}"
SCHEDULE = SPEC | {"name": "s", "trigger": {"every": "1h"}}
TRACE = "0af7651916cd43dd8448eb211c80319c"


def ended(served: Facade) -> str:
    job_id = submit(served)
    served.do(served.node.run, job_id)
    return job_id


def asked(served: Facade, what: str) -> tuple[str, Any, str]:
    """Return a request that starts something: its path, its body, and what its answer names."""
    match what:
        case "submit":
            return "/jobs", SPEC, "id"
        case "retry":
            return f"/jobs/{ended(served)}/retry", None, "id"
        case "trigger":
            served.api("PUT", "/pipelines/p", PIPELINE, headers={"Content-Type": "text/yaml"})
            return "/pipelines/p/trigger", {}, "run_id"
        case _:
            served.api("PUT", "/schedules/s", SCHEDULE)
            return "/schedules/s/fire", {}, "id"


@pytest.mark.parametrize("what", ["submit", "retry", "trigger", "fire"])
def test_whatever_a_job_starts_names_it_and_is_of_its_trace(served: Facade, what: str) -> None:
    first = submit(served)
    path, body, name = asked(served, what)
    second = served.api("POST", path, body, headers={"JobD-Job": first}).json[name]
    record = next(
        entry.record
        for key in (keys.job(second), keys.run(second))
        if (entry := served.node.state.get(key)) is not None
    )
    assert (record.cause.kind, record.cause.id, record.cause.depth) == ("job", first, 0)
    of_first = served.node.state.get(keys.job(first))
    assert of_first is not None
    trace_id = job_span(first, of_first.record.trace).trace_id
    assert SpanContext.parse(record.trace)[0] == trace_id  # type: ignore[index]


def test_a_batch_and_an_event_name_it_too(served: Facade) -> None:
    first = submit(served)
    within = {"JobD-Job": first, "traceparent": f"00-{TRACE}-b7ad6b7169203331-01"}
    made = served.api("POST", "/jobs/batch", {"jobs": [SPEC, SPEC]}, headers=within).json["items"]
    for item in made:
        entry = served.node.state.get(keys.job(item["id"]))
        assert entry is not None
        assert (entry.record.cause.id, entry.record.trace[3:35]) == (first, TRACE)
    assert served.api("POST", "/events", {"type": "x"}, headers=within).status == 201
    (event,) = served.api("GET", "/events?types=x").json["items"]
    assert event["cause"]["id"] == first


def test_a_job_may_submit_its_own_successor_for_ever(served: Facade) -> None:
    job_id = submit(served)
    for _ in range(limits.CAUSE_DEPTH + 3):
        job_id = served.api("POST", "/jobs", SPEC, headers={"JobD-Job": job_id}).json["id"]
    assert served.api("GET", f"/jobs/{job_id}").json["cause"]["depth"] == 0


def test_a_node_that_lags_catches_up_with_the_job_that_asks(served: Facade) -> None:
    """The job runs at another node; the one that it asks has not applied it yet."""
    node, job_id = served.node, submit(served)
    entry, spec = node.state.get(keys.job(job_id)), node.state.get(keys.spec(job_id))
    assert entry is not None and spec is not None
    ops = ((keys.job(job_id), encode(entry.record)), (keys.spec(job_id), encode(spec.record)))
    served.do(node.commit, Txn((), tuple((key, None) for key, _ in ops)))

    node.replica.lags = True
    node.order.add(Txn((), ops))
    made = served.api("POST", "/jobs", SPEC, headers={"JobD-Job": job_id}).json["id"]
    assert served.api("GET", f"/jobs/{made}").json["cause"]["id"] == job_id


def test_a_job_that_nobody_knows_is_no_cause(served: Facade) -> None:
    for name in ("no", served.do(served.node.new_id)):
        made = served.api("POST", "/jobs", SPEC, headers={"JobD-Job": name}).json["id"]
        assert served.api("GET", f"/jobs/{made}").json["cause"] is None


@pytest.mark.parametrize(
    ("more", "claim", "is_tied"),
    [
        ({}, "2", True),
        ({}, "", False),
        ({}, "-1", False),
        ({"idempotency": {"key": "a"}}, "2", False),
        ({"trigger": {"delay": "1h"}}, "2", False),
        ({"trigger": {"delay": "1h"}, "labels": {"jobd.owner": "a"}}, "2", True),
    ],
)
def test_a_call_records_the_attempt_that_claims_it(served, more, claim, is_tied):
    first = submit(served)
    headers = {"JobD-Job": first, "JobD-Task": "1", "JobD-Attempt": claim}
    made = served.api("POST", "/jobs", SPEC | more, headers=headers).json["id"]
    job = served.node.state.get(keys.job(made)).record
    assert job.submitter == (keys.attempt(first, 1, 2) if is_tied else "")


def test_a_child_that_an_older_release_has_stored_keeps_its_parent():
    fields = msgspec.structs.astuple(
        Job(state="pending", since_ms=1, name="f", type="python", submitted_ms=1, parent="p")
    )
    of_0_7_0 = fields[: Job.__struct_fields__.index("workspace")]
    assert decode("job", b"\6" + msgspec.msgpack.encode(of_0_7_0)).submitted_by == "p"
