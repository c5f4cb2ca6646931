"""Jobs over HTTP: submit, look, list, wait, cancel, retry, delete, results."""

from __future__ import annotations

import threading
import time
from pathlib import Path

import pytest

from actors import limits
from actors.core.job import Ending
from actors.core.records.buckets import buckets_of
from actors.core.store.txn import Txn
from actors.errors import Busy, OutcomeUnknown, ReadOnly
from actors.model import keys
from actors.model.codec import encode
from actors.model.ids import make_id
from actors.model.job import Output
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from tests.unit.http.facade import Facade
from tests.unit.http.jobs import SPEC, submit


def test_submitted_job_is_there_and_its_answer_says_where(served: Facade) -> None:
    answer = served.api("POST", "/jobs", SPEC)
    job_id = answer.json["id"]
    assert answer.status == 202
    assert answer.json == {"id": job_id, "idempotency_key": job_id}
    assert answer.headers["Location"] == f"/api/v1/jobs/{job_id}"
    got = served.ask("GET", answer.headers["Location"])
    assert got.json["name"] == "hello"
    assert got.json["state"] == "pending"
    assert got.json["spec"]["argv"] == ["true"]
    assert got.headers["ETag"] == f'"{got.json["revision"]}"'
    assert got.headers["X-JobD-Revision"] == answer.headers["X-JobD-Revision"]


def test_yaml_body_is_a_spec_too(served: Facade) -> None:
    body = b"name: y\ntype: command\nshell: 'echo a | cat'\n"
    answer = served.api("POST", "/jobs", body, headers={"Content-Type": "application/yaml"})
    got = served.api("GET", f"/jobs/{answer.json['id']}")
    assert got.json["spec"]["argv"] == ["/bin/sh", "-ec", "echo a | cat", "jobd-script"]


def test_all_problems_of_a_spec_come_with_their_places(served: Facade) -> None:
    body = b"name: y\ntype: command\ncmd: 'true'\nvolums: []\npriority: 900\n"
    answer = served.api("POST", "/jobs", body, headers={"Content-Type": "application/yaml"})
    assert answer.status == 422
    assert answer.headers["Content-Type"] == "application/problem+json"
    assert answer.json["type"] == "urn:jobd:problem:invalid_spec"
    assert {(e["path"], e["line"]) for e in answer.json["errors"]} == {
        ("$.volums", 4),
        ("$.priority", 5),
    }


def test_idempotency_key_makes_one_job(served: Facade) -> None:
    first = served.api("POST", "/jobs", SPEC, headers={"Idempotency-Key": "k-1"})
    again = served.api("POST", "/jobs", SPEC, headers={"Idempotency-Key": "k-1"})
    assert (first.status, again.status) == (202, 200)
    assert again.headers["Idempotent-Replayed"] == "true"
    assert again.body == first.body
    other = served.api("POST", "/jobs", SPEC | {"name": "b"}, headers={"Idempotency-Key": "k-1"})
    assert other.status == 422
    assert other.json["type"] == "urn:jobd:problem:idempotency_mismatch"


def test_a_clients_key_works_in_an_hour_that_a_wrong_clock_has_closed(served: Facade) -> None:
    key = make_id(served.node.clock.now_ms(), 1)
    _, hour = buckets_of(key)
    served.do(served.node.commit, Txn((), ((hour, encode(True)),)))
    first, again = (
        served.api("POST", "/jobs", SPEC, headers={"Idempotency-Key": key}) for _ in "12"
    )
    assert (first.status, again.status, again.body) == (202, 200, first.body)


def test_minted_key_repeats_safely(served: Facade) -> None:
    first = served.api("POST", "/jobs", SPEC)
    key = first.json["idempotency_key"]
    again = served.api("POST", "/jobs", SPEC, headers={"Idempotency-Key": key})
    assert (again.status, again.json["id"]) == (200, first.json["id"])


def test_bad_idempotency_key_is_refused(served: Facade) -> None:
    answer = served.api("POST", "/jobs", SPEC, headers={"Idempotency-Key": "a b"})
    assert answer.status == 400


def test_unknown_outcome_names_the_key(served: Facade) -> None:
    served.node.replica.broken = OutcomeUnknown("no answer", idempotency_key="k", job_id="j")
    answer = served.api("POST", "/jobs", SPEC)
    assert answer.status == 503
    assert answer.headers["Retry-After"]
    assert answer.json["accepted"] == "unknown"
    assert (answer.json["idempotency_key"], answer.json["job_id"]) == ("k", "j")


@pytest.mark.parametrize(("error", "status"), [(Busy("full"), 429), (ReadOnly("disk full"), 503)])
def test_refusals_have_their_status(served: Facade, error: Exception, status: int) -> None:
    served.node.replica.broken = error
    answer = served.api("POST", "/jobs", SPEC)
    assert answer.status == status
    assert "accepted" not in answer.json


def test_internal_error_is_a_problem_without_a_traceback(served: Facade) -> None:
    served.node.replica.broken = ZeroDivisionError("secret detail")
    answer = served.api("POST", "/jobs", SPEC, headers={"X-Request-ID": "r-1"})
    assert answer.status == 500
    assert b"secret detail" not in answer.body
    assert answer.json["instance"] == "r-1" == answer.headers["X-Request-ID"]


def test_body_over_the_limit_is_413(served: Facade) -> None:
    answer = served.api(
        "POST",
        "/jobs",
        b"name: " + b"x" * limits.BODY_BYTES,
        headers={"Content-Type": "application/yaml"},
    )
    assert answer.status == 413
    assert answer.json["type"] == "urn:jobd:problem:too_large"


def test_list_is_newest_first_and_pages(served: Facade) -> None:
    made = [submit(served, name=f"j{i}") for i in range(5)]
    first = served.api("GET", "/jobs?limit=3").json
    assert [job["id"] for job in first["items"]] == made[:1:-1]
    second = served.api("GET", f"/jobs?limit=3&cursor={first['next_cursor']}").json
    assert [job["id"] for job in second["items"]] == made[1::-1]
    assert second["next_cursor"] is None


def test_cursor_of_another_list_is_refused(served: Facade) -> None:
    submit(served), submit(served)
    cursor = served.api("GET", "/jobs?limit=1").json["next_cursor"]
    assert served.api("GET", f"/jobs?limit=1&state=failed&cursor={cursor}").status == 400
    assert served.api("GET", "/jobs?cursor=nonsense").status == 400


def test_list_filters(served: Facade) -> None:
    plain = submit(served, name="plain")
    labelled = submit(served, name="labelled", labels={"team": "data"})
    done = submit(served, name="done")
    served.do(served.node.run, done)

    def ids(query: str) -> set[str]:
        return {job["id"] for job in served.api("GET", f"/jobs?{query}").json["items"]}

    assert ids("state=pending") == {plain, labelled}
    assert ids("state=pending&state=succeeded") == {plain, labelled, done}
    assert ids("label=team=data") == ids("label=team:data") == ids("label=team") == {labelled}
    assert ids("name=plain") == {plain}
    assert ids("q=lab") == {labelled}
    assert ids(f"id_prefix={done}") == {done}
    assert ids("type=js") == set()


@pytest.mark.parametrize(
    "query",
    ["limit=0", "limit=501", "limit=x", "state=null", "stat=failed", "limit=1&limit=2"],
)
def test_bad_query_is_400(served: Facade, query: str) -> None:
    assert served.api("GET", f"/jobs?{query}").status == 400


def test_wait_returns_when_the_job_ends(served: Facade) -> None:
    job_id = submit(served)
    timer = threading.Timer(0.2, lambda: served.do(served.node.run, job_id, code=3))
    timer.start()
    deadline = time.monotonic() + 20
    got = served.api("GET", f"/jobs/{job_id}?wait=25s").json
    assert time.monotonic() < deadline, "the wait lasted until its timeout"
    timer.join()
    assert (got["state"], got["exit_code"], got["reason"]) == ("failed", 3, "exit")


def test_wait_returns_the_present_state_at_its_timeout(served: Facade) -> None:
    job_id = submit(served)
    assert served.api("GET", f"/jobs/{job_id}?wait=50ms").json["state"] == "pending"
    assert served.api("GET", f"/jobs/{job_id}?wait=2h").status == 400


def test_read_waits_for_its_revision_or_says_that_it_is_not_there(served: Facade) -> None:
    job_id = submit(served)
    now = served.node.state.revision
    assert served.api("GET", f"/jobs/{job_id}?min_revision={now}").status == 200


def test_cancel(served: Facade) -> None:
    job_id = submit(served)
    answer = served.api("POST", f"/jobs/{job_id}/cancel", {"reason": "no need"})
    assert answer.status == 200
    assert answer.json["state"] == "cancelled"
    assert served.api("POST", f"/jobs/{job_id}/cancel").json["state"] == "cancelled"


def test_conditional_cancel_of_another_revision_is_412(served: Facade) -> None:
    job_id = submit(served)
    answer = served.api("POST", f"/jobs/{job_id}/cancel", headers={"If-Match": '"1"'})
    assert answer.status == 412
    etag = served.api("GET", f"/jobs/{job_id}").headers["ETag"]
    answer = served.api("POST", f"/jobs/{job_id}/cancel", headers={"If-Match": etag})
    assert answer.status == 200


def test_retry_makes_a_new_job_of_an_ended_one(served: Facade) -> None:
    job_id = submit(served)
    assert served.api("POST", f"/jobs/{job_id}/retry").status == 409
    served.do(served.node.run, job_id, code=1)
    answer = served.api("POST", f"/jobs/{job_id}/retry")
    assert answer.status == 202
    assert served.api("GET", f"/jobs/{answer.json['id']}").json["retry_of"] == job_id


def test_delete_takes_only_ended_jobs(served: Facade) -> None:
    job_id = submit(served)
    assert served.api("DELETE", f"/jobs/{job_id}").status == 409
    served.do(served.node.run, job_id)
    served.node.clock.time_ms += 60_000
    assert served.api("DELETE", f"/jobs/{job_id}").status == 204
    assert served.api("GET", f"/jobs/{job_id}").status == 404
    assert served.api("GET", "/jobs/no-id-at-all").status == 404


def test_attempts_show_what_ended_and_what_runs(served: Facade) -> None:
    job_id = submit(served, retry={"max_attempts": 2, "delay": "0s"})
    served.do(served.node.run, job_id, code=1)
    items = served.api("GET", f"/jobs/{job_id}/attempts").json["items"]
    assert [(a["attempt"], a["outcome"], a["exit_code"]) for a in items] == [(1, "failed", 1)]
    other = submit(served)
    served.do(served.node.start, other)
    (running,) = served.api("GET", f"/jobs/{other}/attempts").json["items"]
    assert (running["outcome"], running["node"]) == ("running", "n1")
    assert running["fence"] == served.node.state.revision


def test_output_inline_and_as_an_artifact(served: Facade, tmp_path: Path) -> None:
    job_id = submit(served)
    assert served.api("GET", f"/jobs/{job_id}/output").status == 404
    put = Txn((), ((keys.output(job_id, 0), encode(Output(b'{"rows":7}', 10))),))
    served.do(served.node.commit, put)
    assert served.api("GET", f"/jobs/{job_id}/output").json == {"rows": 7}
    big = tmp_path / "big"
    big.write_bytes(b"[1]")
    served.node.outputs[job_id, 0] = big
    put = Txn((), ((keys.output(job_id, 0), encode(Output(None, 3, "ab" * 32))),))
    served.do(served.node.commit, put)
    (item,) = served.api("GET", f"/jobs/{job_id}/artifacts").json["items"]
    assert item == {"name": "output", "task": 0, "size_bytes": 3, "digest": "ab" * 32}
    assert served.api("GET", f"/jobs/{job_id}/output").json == [1]
    raw = served.api("GET", f"/jobs/{job_id}/artifacts/output")
    assert (raw.body, raw.headers["Content-Type"]) == (b"[1]", "application/octet-stream")
    assert served.api("GET", f"/jobs/{job_id}/artifacts/..%2f..%2fetc").status == 404


def test_explain_is_data(served: Facade) -> None:
    job_id = submit(served)
    assert served.api("GET", f"/jobs/{job_id}/explain").json["state"] == "pending"


def test_explain_names_a_node_that_starts_nothing(served: Facade) -> None:
    job_id, later = submit(served), submit(served, trigger={"delay": "1h"})
    served.node.replica.broken = ReadOnly("the disk is full")
    (reason,) = served.api("GET", f"/jobs/{job_id}/explain").json["reasons"]
    assert reason == {"code": "read_only", "message": "the disk is full"}
    (reason,) = served.api("GET", f"/jobs/{later}/explain").json["reasons"]
    assert reason["code"] == "trigger"
    served.node.replica.broken = None
    served.node.ready = (False, "the job supervisor")
    (reason,) = served.api("GET", f"/jobs/{job_id}/explain").json["reasons"]
    assert reason["code"] == "not_ready"


@pytest.mark.slow
def test_a_batch_is_queued_in_its_order(served: Facade, monkeypatch) -> None:
    monkeypatch.setattr(served.node.order, "numbers", iter(range(10**9, 0, -1)))  # not ascending
    items = served.api("POST", "/jobs/batch", {"jobs": [SPEC] * 50}).json["items"]
    ids = [item["id"] for item in items]
    assert ids == sorted(ids), "the id decides between jobs of the same millisecond"


def test_batch_is_valid_as_a_whole_or_refused(served: Facade) -> None:
    good = {"jobs": [SPEC, SPEC | {"name": "b"}]}
    answer = served.api("POST", "/jobs/batch", good, headers={"Idempotency-Key": "b"})
    assert answer.status == 202
    ids = [item["id"] for item in answer.json["items"]]
    assert len(set(ids)) == 2
    again = served.api("POST", "/jobs/batch", good, headers={"Idempotency-Key": "b"})
    assert [item["id"] for item in again.json["items"]] == ids
    bad = served.api("POST", "/jobs/batch", {"jobs": [SPEC, {"name": "c"}]})
    assert bad.status == 422
    assert all(e["path"].startswith("$.jobs[1]") for e in bad.json["errors"])
    assert len(served.api("GET", "/jobs").json["items"]) == 2
    assert served.api("POST", "/jobs/batch", {"jobs": []}).status == 400


def test_what_is_hardly_meant_is_said_wherever_a_spec_is_taken(served: Facade) -> None:
    spec = {"name": "a", "type": "command", "cmd": "true", "environment": {"A": "$B"}}
    recurring = spec | {"trigger": {"every": "1h"}}
    single = served.api("POST", "/jobs", spec).json["warnings"]
    (item,) = served.api("POST", "/jobs/batch", {"jobs": [spec]}).json["items"]
    put = served.api("PUT", "/schedules/a", recurring).json["warnings"]
    for (warning,) in (single, item["warnings"], put):
        assert (warning["path"], warning["code"]) == ("$.environment.A", "unexpanded_variable")
    assert served.api("GET", "/schedules/a").json["warnings"] == []


def test_a_small_output_can_come_in_place_of_the_spec(served: Facade) -> None:
    job_id = submit(served)
    assert served.api("GET", f"/jobs/{job_id}?output=true").json["output_json"] is None
    ending = Ending("succeeded", "exit", exit_code=0, output=Output(json=b"[1]", size_bytes=3))
    served.do(served.node.end, served.do(served.node.start, job_id), ending)
    job = served.api("GET", f"/jobs/{job_id}?output=true").json
    assert (job["output_json"], job["spec"]) == ("[1]", {})
    assert served.api("GET", f"/jobs/{job_id}").json["output_json"] is None


def test_a_job_with_copies_is_told_that_its_result_needs_artifacts(served: Facade) -> None:
    job = SPEC | {"checkpoint": {"folder": True, "copy_every": "1m"}}
    (warning,) = served.api("POST", "/jobs", job).json["warnings"]
    assert "name its results with --get" in warning["message"]
    assert not served.api("POST", "/jobs", job | {"artifacts": ["model"]}).json.get("warnings")


def test_a_job_that_fits_no_node_is_compared_with_the_largest(served: Facade) -> None:
    away = NodeRecord("big", profile=NodeProfile(1, Resources(8000, 2**30), ("command",)))
    served.do(served.node.commit, Txn((), ((keys.node("n7"), encode(away)),)))
    assert not served.api("POST", "/jobs", SPEC | {"resources": {"cpu": 8}}).json.get("warnings")
    (warning,) = served.api("POST", "/jobs", SPEC | {"resources": {"cpu": 9}}).json["warnings"]
    assert "but node big has 8" in warning["message"]


@pytest.mark.parametrize("more", [{}, {"checkpoint": {}}])
def test_a_job_is_told_if_its_node_is_unknown(served: Facade, more) -> None:
    job = SPEC | more | {"placement": {"node": "spot"}}
    (warning,) = served.api("POST", "/jobs", job).json["warnings"]
    assert "there is no node spot" in warning["message"]
    served.do(served.node.commit, Txn((), ((keys.node("n7"), encode(NodeRecord("spot"))),)))
    assert not served.api("POST", "/jobs", job).json.get("warnings")
