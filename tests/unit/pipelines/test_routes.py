"""The routes of pipelines and runs, over the real decisions."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from xml.etree import ElementTree

import pytest

from actors import limits
from actors.core import dag
from actors.core.job import evict
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.pipeline import Pipeline
from tests.integration.node_process import until
from tests.unit.http.facade import Facade
from tests.unit.pipelines.over_http import DEMO, YAML, advance, end, evicted, put, trigger

BYTES = {"Content-Type": "application/octet-stream"}


def states(served: Facade, run_id: str) -> dict[str, str]:
    return {s["name"]: s["state"] for s in served.api("GET", f"/runs/{run_id}").json["graph"]}


def through_the_map(served: Facade, run_id: str) -> None:
    end(served, run_id, "list", output="[1, 2]")
    end(served, run_id, "each/0", output="10")
    end(served, run_id, "each/1", output="20")


def test_a_pipeline_is_put_shown_and_deleted(served: Facade) -> None:
    made = put(served)
    assert (made.status, made.json["steps"], made.json["warnings"]) == (200, 6, [])
    assert put(served).json["revision"] == made.json["revision"]  # nothing new
    shown = served.api("GET", "/pipelines/demo").json
    assert shown["spec"]["jobs"]["each"]["map"] == {"over": "${steps.list.output}"}
    assert [p["name"] for p in served.api("GET", "/pipelines").json["items"]] == ["demo"]
    read = served.api("POST", "/pipelines/validate", DEMO, headers=YAML).json
    assert (read["differs"], read["spec"]) == (False, shown["spec"])
    assert served.api("DELETE", "/pipelines/demo").status == 204
    assert served.api("GET", "/pipelines/demo").status == 404


def test_what_is_wrong_is_refused(served: Facade) -> None:
    assert put(served, name="other").status == 400
    wrong = put(served, DEMO.replace(b"needs: [sum]", b"needs: [sun]"))
    assert (wrong.status, wrong.json["errors"]) == (
        422,
        [
            {
                "path": "$.jobs.ok.needs[0]",
                "line": 8,
                "column": 26,
                "message": 'there is no step "sun"; did you mean sum?',
            }
        ],
    )
    put(served)
    unknown = served.api("POST", "/pipelines/demo/trigger", {"inputs": {"m": 1}})
    assert unknown.status == 400
    assert 'no input "m"' in unknown.json["detail"]
    assert served.api("POST", "/pipelines/none/trigger", {}).status == 404
    assert served.api("POST", "/pipelines/demo/trigger", {"input": {}}).status == 400


def test_a_run_goes_through_its_graph(served: Facade) -> None:
    put(served)
    run_id = trigger(served)
    assert states(served, run_id)["list"] == "running"
    through_the_map(served, run_id)
    detail = served.api("GET", f"/runs/{run_id}").json
    each = next(step for step in detail["graph"] if step["name"] == "each")
    assert (each["state"], each["items"]) == ("succeeded", {"total": 2, "succeeded": 2})
    job_id = next(step["job"] for step in detail["graph"] if step["name"] == "sum")
    job = served.api("GET", f"/jobs/{job_id}").json
    assert (job["spec"]["input"], job["run"], job["step"]) == ([10, 20], run_id, "sum")
    end(served, run_id, "sum", output="30")
    assert states(served, run_id)["ok"] == "waiting"
    slip = served.api("POST", f"/runs/{run_id}/gates/ko", {"approve": True})
    assert (slip.status, "no step" in slip.json["detail"]) == (404, True)
    answered = served.api("POST", f"/runs/{run_id}/gates/ok", {"approve": True, "comment": "fine"})
    assert answered.status == 200
    again = served.api("POST", f"/runs/{run_id}/gates/ok", {"approve": False})
    assert again.status == 409
    served.do(advance, served, run_id)
    end(served, run_id, "last")
    end(served, run_id, "clean")
    done = served.api("GET", f"/runs/{run_id}?wait=1s").json
    assert (done["state"], done["outputs"]) == ("succeeded", {"sum": 30})
    types = [e["type"] for e in served.api("GET", f"/runs/{run_id}/events").json["items"]]
    assert types[:2] == ["jobd:pipeline:triggered", "jobd:pipeline:started"]
    assert types[-1] == "jobd:pipeline:completed"
    assert types.count("jobd:step:completed") == 8 - 1  # the gate was `approved`


def test_a_failed_run_runs_again_from_where_it_failed(served: Facade) -> None:
    put(served)
    run_id = trigger(served, n=1)
    assert served.api("POST", f"/runs/{run_id}/rerun", {}).status == 409  # it goes on
    through_the_map(served, run_id)
    end(served, run_id, "sum", good=False)
    end(served, run_id, "clean")
    failed = served.api("GET", f"/runs/{run_id}").json
    assert (failed["state"], failed["detail"]) == ("failed", "sum failed (exit)")
    assert states(served, run_id)["ok"] == "omitted"
    made = served.api("POST", f"/runs/{run_id}/rerun", {"from": "failed"})
    new_id = made.json["run_id"]
    served.do(advance, served, new_id)
    new = served.api("GET", f"/runs/{new_id}").json
    assert (new["parent_run"], new["rerun_from"], new["inputs"]) == (run_id, "failed", {"n": 1})
    reused = {step["name"]: step["reused"] for step in new["graph"]}
    assert (reused["list"], reused["each"], reused["sum"]) == (run_id, run_id, None)
    end(served, new_id, "sum", output="30")
    assert states(served, new_id)["ok"] == "waiting"
    assert served.api("POST", f"/runs/{run_id}/rerun", {"from": "nope"}).status == 409


def test_from_a_step_what_was_passed_over_stays_so(served: Facade) -> None:
    text = b"""
name: demo
jobs:
  a: {type: command, cmd: a, continue_on_failure: true}
  b: {type: command, cmd: b, needs: [a]}
  c: {type: command, cmd: c, needs: [b]}
"""
    put(served, text)
    run_id = trigger(served)
    end(served, run_id, "a", good=False)
    end(served, run_id, "b")
    end(served, run_id, "c")
    assert served.api("GET", f"/runs/{run_id}").json["state"] == "succeeded_with_warnings"
    again = {"failed": None, "c": run_id}
    for since, reused in again.items():
        made = served.api("POST", f"/runs/{run_id}/rerun", {"from": since}).json["run_id"]
        served.do(advance, served, made)
        steps = {s["name"]: s for s in served.api("GET", f"/runs/{made}").json["graph"]}
        assert (steps["a"]["reused"], steps["b"]["reused"]) == (reused, reused)
        assert steps["c"]["state"] == ("running" if since == "c" else "pending")


def test_a_run_keeps_the_definition_that_it_began_with(served: Facade) -> None:
    put(served)
    run_id = trigger(served)
    put(served, b"name: demo\njobs: {only: {type: command, cmd: a}}")
    served.api("DELETE", "/pipelines/demo")
    through_the_map(served, run_id)
    assert states(served, run_id)["sum"] == "running"


def test_a_cancelled_run_cleans_up(served: Facade) -> None:
    put(served)
    run_id = trigger(served)
    asked = served.api("POST", f"/runs/{run_id}/cancel", {"reason": "no more"})
    assert asked.json["stop_requested"]
    served.do(advance, served, run_id)
    assert states(served, run_id)["clean"] == "running"
    job_id = served.api("GET", f"/runs/{run_id}").json["graph"][-1]["job"]
    assert served.api("GET", f"/jobs/{job_id}").json["spec"]["argv"] == ["rm", "cancelled"]
    end(served, run_id, "clean")
    done = served.api("GET", f"/runs/{run_id}").json
    assert (done["state"], done["detail"]) == ("cancelled", "no more")
    assert done["steps"] == {"cancelled": 5, "succeeded": 1}


def test_runs_are_listed_and_drawn(served: Facade) -> None:
    put(served)
    first, second = trigger(served), trigger(served)
    listed = served.api("GET", "/runs").json["items"]
    assert [run["id"] for run in listed] == [second, first]
    page = served.api("GET", "/pipelines/demo/runs?limit=1&state=running").json
    assert page["items"][0]["id"] == second
    rest = served.api(
        "GET", f"/pipelines/demo/runs?limit=1&state=running&cursor={page['next_cursor']}"
    )
    assert rest.json["items"][0]["id"] == first
    assert served.api("GET", "/runs?pipeline=other").json["items"] == []
    picture = served.api("GET", f"/runs/{first}/graph.svg")
    assert picture.headers["Content-Type"].startswith("image/svg+xml")
    assert picture.body.count(b"<rect") == 6
    assert served.api("GET", "/runs/none").status == 404


def test_a_picture_holds_any_comment(served: Facade) -> None:
    assert put(served, b"name: demo\njobs: {ok: {gate: {}}}\n").status == 200
    run_id = trigger(served)
    comment = {"approve": True, "comment": "fine\x1b[31m <b>\ufffe\U0001f600"}
    assert served.api("POST", f"/runs/{run_id}/gates/ok", comment).status == 200
    served.do(advance, served, run_id)
    picture = ElementTree.fromstring(served.api("GET", f"/runs/{run_id}/graph.svg").body)
    assert "fine\ufffd[31m <b>\ufffd\U0001f600" in "".join(picture.itertext())


def test_a_job_of_a_run_goes_with_it(served: Facade) -> None:
    put(served)
    run_id = trigger(served)
    end(served, run_id, "list", good=False)
    job_id = served.api("GET", f"/runs/{run_id}").json["graph"][0]["job"]
    entry = served.node.state.get(keys.job(job_id))
    assert entry is not None
    later = int(time.time() * 1000) + 10**9
    assert evict(served.node.state, [job_id], now_ms=later) is None


HOOKED = b"""
name: hooked
trigger: {webhook: {path: hooked, auth: {scheme: none}, wait: 10s}}
jobs: {one: {type: command, cmd: ls}}
outputs: {found: "${steps.one.output}"}
"""


def test_a_webhook_that_waits_is_answered_with_the_outputs_of_its_run(served: Facade) -> None:
    assert put(served, HOOKED, "hooked").status == 200
    with ThreadPoolExecutor(1) as sender:
        asked = sender.submit(served.api, "POST", "/webhooks/hooked", {"n": 1})
        runs = until(lambda: served.api("GET", "/pipelines/hooked/runs").json["items"])
        served.do(advance, served, runs[0]["id"])
        end(served, runs[0]["id"], "one", output="[1, 2]")
        answer = asked.result()
    assert (answer.status, answer.json) == (
        200,
        {
            "result": "started",
            "trigger": "hooked",
            "run_id": runs[0]["id"],
            "state": "succeeded",
            "reason": "",
            "output": {"found": [1, 2]},
        },
    )


def test_a_map_over_what_is_no_list_says_what_it_is(served: Facade) -> None:
    put(served)
    run_id = trigger(served)
    end(served, run_id, "list", output='{"n": 3}')
    run = served.api("GET", f"/runs/{run_id}").json
    (step,) = [each for each in run["graph"] if each["name"] == "each"]
    assert (step["state"], step["detail"]) == (
        "failed",
        "map.over must be a list, but its value is a mapping",
    )


def test_a_run_that_only_the_history_has_looks_as_it_did(served: Facade) -> None:
    put(served)
    runs = [trigger(served) for _ in range(3)]
    through_the_map(served, runs[0])
    end(served, runs[0], "sum", good=False)
    end(served, runs[0], "clean")
    looks = ["", "/graph.svg", "/events"]
    before = [served.api("GET", f"/runs/{runs[0]}{look}").body for look in looks]
    listed = served.api("GET", "/runs").json["items"]
    evicted(served, runs[0])
    listed[2]["archived"] = True
    before[0] = before[0].replace(b'"archived":false', b'"archived":true')
    before[0] = before[0].replace(b'"keeping_start":"sum"', b'"keeping_start":""')  # no rerun
    assert [served.api("GET", f"/runs/{runs[0]}{look}").body for look in looks] == before
    assert served.api("GET", "/runs").json["items"] == listed
    pages, cursor = [], ""
    while cursor is not None:
        page = served.api("GET", f"/runs?limit=2&pipeline=demo{cursor}").json
        pages.append([run["id"] for run in page["items"]])
        cursor = page["next_cursor"] and f"&cursor={page['next_cursor']}"
    assert pages == [runs[:0:-1], runs[:1]]
    assert served.api("GET", "/runs?state=running").json["items"] == listed[:2]
    assert served.api("POST", f"/runs/{runs[0]}/cancel", {}).json["state"] == "failed"
    for change in ("rerun", "gates/ok"):
        refused = served.api(
            "POST", f"/runs/{runs[0]}/{change}", {"approve": True} if "g" in change else {}
        )
        assert (refused.status, "has moved to the history" in refused.json["detail"]) == (409, True)
    served.node.past.is_down = True
    assert served.api("GET", f"/runs/{runs[0]}").status == 503


def test_the_jobs_of_a_run_are_a_list(served: Facade) -> None:
    put(served)
    run_id = trigger(served)
    trigger(served)
    through_the_map(served, run_id)
    steps = [job["step"] for job in served.api("GET", f"/jobs?run={run_id}").json["items"]]
    assert sorted(steps) == ["each/0", "each/1", "list", "sum"]
    (one,) = served.api("GET", f"/jobs?run={run_id}&step=each/1").json["items"]
    assert one["step"] == "each/1"


def test_a_pipeline_never_runs_within_itself(served: Facade) -> None:
    """Three steps that run it again are 43 million runs, sixteen deep."""

    def parent(name: str, child: str) -> Any:
        text = f"name: {name}\njobs:\n  again:\n    pipeline: {child}\n".encode()
        return put(served, text, name)

    itself = parent("a", "a")
    assert itself.status == 422
    (problem,) = itself.json["errors"]
    assert (problem["line"], problem["message"]) == (4, "the pipelines form a cycle: a → a")
    assert [parent("a", "b").status, parent("b", "c").status] == [200, 200]
    (problem,) = parent("c", "a").json["errors"]
    assert problem["message"] == "the pipelines form a cycle: c → a → b → c"


def test_a_run_is_refused_within_its_own_pipeline(served: Facade) -> None:
    """Definitions that lead back to one another may have been put at two nodes at once."""
    for name, child in (("a", "b"), ("b", "a")):
        spec = pipeline_from_mapping({"name": name, "jobs": {"x": {"pipeline": child}}}, now_ms=0)
        digest, ops = dag.define(spec.spec)
        record = Pipeline(definition=digest, steps=1, updated_ms=0)
        served.do(served.node.commit, Txn((), (*ops, (keys.pipeline(name), encode(record)))))
    first = served.api("POST", "/pipelines/a/trigger", {}).json["run_id"]
    served.do(advance, served, first)
    second = served.api("GET", f"/runs/{first}").json["graph"][0]["run"]
    served.do(advance, served, second)
    (step,) = served.api("GET", f"/runs/{second}").json["graph"]
    assert (step["state"], step["reason"]) == ("failed", "loop")
    assert step["detail"] == "the pipeline a can't be a step of its own run"


def test_an_input_that_there_is_not_is_told_with_what_may_be_meant(served: Facade) -> None:
    put(served)
    put(served, b"name: none\njobs: {a: {type: command, cmd: ls}}", "none")
    for name, given, told in (
        ("demo", {"m": 1, "n": 2}, 'there is no input "m"; it has n'),
        ("none", {"a": 1}, 'there is no input "a"'),
        ("demo", {"n": "x"}, "$.n: 'x' is not of type 'integer'"),
    ):
        answer = served.api("POST", f"/pipelines/{name}/trigger", {"inputs": given})
        assert (answer.status, answer.json["detail"]) == (400, told)


def test_only_administrators_are_told_which_secret_may_be_meant(served: Facade) -> None:
    served.api("PUT", "/secrets/db-password", b"v", headers=BYTES)
    step = {"type": "command", "cmd": "x", "environment": {"A": {"secret": "db-pasword"}}}
    pipeline = {"name": "x", "jobs": {"a": step}}
    user = served.do(served.node.mint, "read", "run", "write")
    unknown = "there is no secret db-pasword"
    for method, path in (("POST", "/pipelines/validate"), ("PUT", "/pipelines/x")):
        for token, told in ((user, unknown), ("", f"{unknown}; did you mean db-password?")):
            (problem,) = served.api(method, path, pipeline, token=token).json["errors"]
            assert problem["message"] == told


def test_a_secret_that_there_is_not_is_refused_as_in_a_job(served: Facade) -> None:
    text = b"name: x\njobs:\n  a: {type: command, cmd: x, environment: {A: {secret: k}}}\n"
    (problem,) = put(served, text, "x").json["errors"]
    assert (problem["line"], problem["message"]) == (3, "there is no secret k")
    assert served.api("PUT", "/secrets/k", b"v", headers=BYTES).status == 200
    assert put(served, text, "x").status == 200


def test_at_the_bound_of_runs_one_more_is_refused(
    served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "RUNS", 1)
    put(served)
    old = trigger(served)
    end(served, old, "list", good=False)
    end(served, old, "clean")
    for path in ("/pipelines/demo/trigger", f"/runs/{old}/rerun"):
        refused = served.api("POST", path, {})
        assert refused.status == 429, refused.json
        assert "(RUNS)" in refused.json["detail"]
