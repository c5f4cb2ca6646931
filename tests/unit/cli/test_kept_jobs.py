"""Only a request that says so deletes a kept job, in every client and by every way."""

from __future__ import annotations

import pytest
from msgspec.structs import asdict

from actors.core.store.txn import Txn
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.keeping import FOREVER_MS, Keep
from actors.model.level import Level
from jobd.api.view_builders.kept import _terms
from jobd.api.views.job_views import KeptView
from jobd.cli.jobs.job_keep import kept_facts
from jobd.cli.jobs.list_screen import kept_mark
from jobd.client import Client
from tests.unit.http.facade import Facade
from tests.unit.http.jobs import forget, submit
from tests.unit.pipelines.over_http import YAML, advance


@pytest.fixture(autouse=True)
def newest_schema(served: Facade) -> None:
    served.do(served.node.commit, Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))


def finished(served: Facade, job_id: str = "", code: int = 0) -> str:
    job_id = job_id or submit(served)
    served.do(served.node.run, job_id, code=code)
    served.node.clock.time_ms += 60_000  # a deletion waits until the id can't be used again
    return job_id


def kept(served: Facade, job_id: str, duration: str | None = None) -> str:
    assert served.api("POST", f"/jobs/{job_id}/keep", {"duration": duration}).status == 204
    return job_id


def resume(served: Facade, job_id: str, code: int) -> str:
    return finished(
        served, served.api("POST", f"/jobs/{job_id}/retry?resume=true").json["id"], code
    )


def listed(served: Facade) -> dict[str, bool]:
    return {job["id"]: job["is_kept"] for job in served.api("GET", "/jobs").json["items"]}


def finished_run(served: Facade) -> tuple[str, str]:
    spec = b"{name: p, jobs: {a: {type: command, cmd: date}}}"
    served.api("PUT", "/pipelines/p", spec, headers=YAML)
    run = served.api("POST", "/pipelines/p/trigger", {}).json["run_id"]
    served.do(advance, served, run)
    step = finished(served, served.api("GET", f"/runs/{run}").json["graph"][0]["job"])
    served.do(advance, served, run)
    return run, step


def test_a_deletion_of_several_jobs_skips_the_kept_ones_and_names_them(served, jobctl):
    first, best, last = finished(served), kept(served, finished(served)), finished(served)
    assert listed(served) == {first: False, best: True, last: False}
    assert jobctl("ps").text.count("kept") == 1
    second_best = kept(served, finished(served))
    refused = jobctl("job", "delete", first, best, second_best, last)
    assert refused.err.count(f"job {second_best} is kept") == 1
    assert refused.code and f"job {best} is kept" in refused.err and "--even-if-kept" in refused.err
    assert listed(served) == {best: True, second_best: True}
    jobctl("job", "delete", best, second_best, "--even-if-kept", code=0)
    assert not listed(served)


def test_the_library_deletes_a_kept_job_or_its_run_only_if_you_say_so(served):
    job, (run, step) = kept(served, finished(served)), finished_run(served)
    kept(served, step)
    with Client(served.url, token=served.token) as client:
        for delete, target in ((client.delete, job), (client.runs.delete, run)):
            with pytest.raises(Conflict, match="is kept"):
                delete(target)
            delete(target, even_if_kept=True)
    assert not listed(served)


def test_a_promise_that_has_ended_protects_nothing(served):
    run, step = finished_run(served)
    job = finished(served)
    for job_id in (job, step):
        kept(served, job_id, "1h")
    served.node.clock.time_ms += 3_600_000
    assert listed(served) == {job: False, step: False}
    assert served.api("DELETE", f"/runs/{run}").status == 204
    assert served.api("DELETE", f"/jobs/{job}").status == 204


def test_a_run_with_a_kept_step_is_skipped_as_a_whole(served, jobctl):
    (run, step), (other_run, _) = finished_run(served), finished_run(served)
    kept(served, step)
    refused = jobctl("runs", "delete", run, other_run)
    assert refused.code and f"job {step} of run {run} is kept" in refused.err
    assert listed(served) == {step: True}
    assert served.api("GET", f"/runs/{run}").json["graph"][0]["job"] == step
    jobctl("runs", "delete", run, "--even-if-kept", code=0)
    assert not listed(served)


def test_a_step_that_was_kept_in_the_history_outlasts_the_deletion_of_its_run(served):
    run, step = finished_run(served)
    forget(served, step, kept=True)
    served.do(served.node.commit, Txn((), ((keys.keep(step), encode(Keep(FOREVER_MS, 1))),)))
    assert served.api("DELETE", f"/runs/{run}").status == 409
    assert step in served.node.past.jobs


def test_a_resumed_job_does_not_take_the_checkpoint_of_a_kept_job_with_it(served):
    original = kept(served, finished(served, submit(served, checkpoint={}), code=1))
    resumed = resume(served, original, code=1)
    refused = served.api("DELETE", f"/jobs/{resumed}")
    assert refused.status == 409 and f"job {original}" in refused.json["detail"]
    resume(served, resumed, code=0)  # it leaves no checkpoint
    assert served.api("DELETE", f"/jobs/{resumed}").status == 204


def test_a_promise_that_has_ended_does_not_protect_a_resumed_job(served):
    original = kept(served, finished(served, submit(served, checkpoint={}), code=1), "1h")
    resumed = resume(served, original, code=1)
    served.node.clock.time_ms += 3_600_000 - 60_000
    assert served.api("DELETE", f"/jobs/{resumed}").status == 204


def test_a_resumed_job_of_a_workspace_takes_no_files_with_it(served):
    workspace = {"id": served.node.new_id()}
    served.api("PUT", f"/workspaces/{workspace['id']}", {})
    original = kept(served, finished(served, submit(served, workspace=workspace), code=1))
    assert served.api("DELETE", f"/jobs/{resume(served, original, code=1)}").status == 204


def test_the_row_of_several_jobs_has_no_mark():
    assert not kept_mark({"is_kept": True, "definition": "schedule/etl", "jobs": 2})


def test_the_newest_artifacts_are_shown_without_a_date(served):
    newest = KeptView("artifacts", [], "2027-01-08T00:00:00Z", stays_longer=True, is_newest=True)
    part = asdict(newest) | {"terms": _terms(served.node.gateway.view, newest)}
    assert kept_facts({"kept": [part]})["Kept"] == (
        "artifacts until a later success has artifacts, and then while there is room"
    )


def test_a_run_ends_with_the_code_of_a_job_that_was_deleted_at_once(served, jobctl, monkeypatch):
    def fail(client, copy, **_):
        finished(served, copy.job_id, code=3)
        (ended,) = served.api("GET", "/jobs").json["items"]
        assert served.api("DELETE", f"/jobs/{copy.job_id}").status == 204
        return ended

    monkeypatch.setattr("jobd.cli.jobs.starting.follow_log", fail)
    assert not jobctl("run", "false", code=3).err
