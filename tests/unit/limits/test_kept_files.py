"""The files and artifacts of kept jobs and runs, and the settings for their retention."""

from __future__ import annotations

import os

import pytest

from actors.core.disk.usage import DiskUsage
from tests.integration.node_process import Refused
from tests.unit.limits.kept import DAY_S, HOUR_S, half_failed, ran, rerun
from tests.unit.limits.kept_files import leave, send, send_file
from tests.unit.limits.node import STEP
from tests.unit.limits.reaching import refused
from tests.unit.limits.runs import finish, put, trigger


def settings(node, **changes: str) -> dict:
    node.call("POST", "/cluster/retention", changes)
    node.pass_time(0)
    return node.call("GET", "/cluster/retention")


@pytest.mark.slow
def test_the_files_of_a_success_make_room_after_an_hour(small) -> None:
    large, tiny = (ran(small, files=[{"set": send(small, size)}]) for size in (600_000, 10))
    small.pass_time(HOUR_S / 2)
    with pytest.raises(Refused, match="room"):
        send(small)
    small.pass_time(DAY_S)
    send(small)
    assert small.stored("job") == [large, tiny]
    small.call("POST", f"/jobs/{tiny}/retry")
    with pytest.raises(Refused, match=r"deleted to make room.*--send PATH"):
        small.call("POST", f"/jobs/{large}/retry")
    small.call("DELETE", f"/jobs/{large}")


@pytest.mark.slow
def test_old_files_stay_if_a_waiting_job_has_the_same_chunks(small) -> None:
    shared = os.urandom(400_000)
    old = ran(small, files=[{"set": send_file(small, "a", shared)}])
    small.pass_time(DAY_S)
    small.submit(files=[{"set": send_file(small, "b", shared)}])
    with pytest.raises(Refused, match="room"):
        send(small, 700_000)
    small.call("POST", f"/jobs/{old}/retry")


@pytest.mark.slow
def test_old_files_stay_if_even_deleting_all_files_would_not_make_room(node) -> None:
    shared = os.urandom(200_000)
    jobs = [ran(node, files=[{"set": send_file(node, name, shared)}]) for name in "abcde"]
    node.pass_time(DAY_S)
    node.node.files.holdings._store._disk = lambda _: DiskUsage(2_000_000, 2_000_000)
    with pytest.raises(Refused, match="room"):
        send(node)
    node.call("POST", f"/jobs/{jobs[0]}/retry")


@pytest.mark.slow
def test_a_kept_run_makes_room_once_its_pipeline_has_other_files(small) -> None:
    put(small, "p", a=STEP | {"files": [{"set": send(small)}]})
    run_id = finish(small, trigger(small, "p"))["id"]
    small.pass_time(DAY_S)
    with pytest.raises(Refused, match="room"):
        send(small)
    assert small.stored("run") == [run_id]
    put(small, "p", a=STEP)
    send(small)
    with pytest.raises(Refused, match="add --latest"):
        small.call("POST", f"/runs/{run_id}/rerun", {"from": "start"})
    small.call("POST", f"/runs/{run_id}/rerun", {"from": "start", "latest": True})


@pytest.mark.slow
def test_a_failed_run_holds_old_artifacts_until_the_room_is_needed(small) -> None:
    steps = {"a": STEP | {"artifacts": ["out"]}, "b": STEP | {"needs": ["a"]}}
    put(small, "p", **steps, c=STEP | {"needs": ["b"], "files": [{"step": "a"}]})
    run_id = trigger(small, "p")
    small.pass_time(0)
    leave(small, *small.stored("job"))
    finish(small, run_id, code=1)
    small.pass_time(DAY_S)
    with pytest.raises(Refused, match="room"):
        send(small)
    small.pass_time(8 * DAY_S)
    assert small.stored("result")
    send(small)
    assert small.call("POST", f"/runs/{run_id}/rerun", {})["lost_artifacts"] == ["a"]


@pytest.mark.slow
def test_a_new_age_applies_to_existing_artifacts_without_their_own(node) -> None:
    plain = leave(node, node.submit(artifacts=["out"]))
    week = leave(node, node.submit(artifacts={"paths": ["out"], "keep": "7d"}))
    assert node.call("GET", f"/jobs/{week}")["spec"]["artifacts"]["keep_ms"] == 7 * DAY_S * 1000
    settings(node, artifacts="30d")
    node.pass_time(8 * DAY_S)
    (result,) = node.call("GET", f"/jobs/{plain}/results")["items"]
    assert (result["created_at"][:10], result["expires_at"][:10]) == ("2027-01-15", "2027-02-14")
    assert len(node.stored("result")) == 1
    settings(node, artifacts="1d")
    assert node.stored("result") == []


def test_a_new_age_applies_to_kept_jobs(node) -> None:
    job_id = ran(node)
    settings(node, finished="90d")
    node.pass_time(60 * DAY_S)
    assert node.stored("job") == [job_id]
    assert settings(node)["used_bytes"] > 0
    assert settings(node, finished="1h")["used_bytes"] == 0
    node.pass_time(1)
    assert node.stored("job") == []


@pytest.mark.limits("KEPT_MOST_BYTES")
def test_bad_settings_change_nothing(node) -> None:
    before = settings(node, budget="256MiB")
    refused("KEPT_MOST_BYTES", lambda: settings(node, logs="1d", budget="257MiB")).advises("size")
    for age in ("", "59m", "soon", "99999d"):
        with pytest.raises(Refused, match="`logs` can"):
            settings(node, logs=age)
    assert settings(node) == before


@pytest.mark.slow
def test_a_run_cannot_be_deleted_while_it_is_needed(node) -> None:
    first = half_failed(node)
    second = rerun(node, first)
    for run_id, why in ((first, "is reusing"), (second, "has not finished")):
        with pytest.raises(Refused, match=why):
            node.call("DELETE", f"/runs/{run_id}")
    finish(node, second, code=1)
    node.pass_time(DAY_S)
    node.call("DELETE", f"/runs/{first}")
    assert (node.stored("run"), len(node.stored("job"))) == ([second], 1)
    assert finish(node, rerun(node, second))["state"] == "succeeded"


def test_deleting_a_run_deletes_only_the_cached_results_that_it_produced(node) -> None:
    put(node, "p", a=STEP | {"cache": "7d"})
    origin, hit = (finish(node, trigger(node, "p"))["id"] for _ in range(2))
    node.pass_time(60)
    node.call("DELETE", f"/runs/{hit}")
    assert len(node.stored("cache")) == 1
    node.call("DELETE", f"/runs/{origin}")
    assert node.stored("cache") == []


def test_the_jobs_of_a_deleted_run_leave_each_history_together(node) -> None:
    put(node, "p", a=STEP, b=STEP, c=STEP)
    run = finish(node, trigger(node, "p"))["id"]
    node.pass_time(60)
    node.call("DELETE", f"/runs/{run}")
    for deleted_elsewhere in ("wxyz", "uv"):
        node.do(list, map(node.node.gateway.past.forget, deleted_elsewhere))
        node.pass_time(0)
    assert list(map(len, node.node.past.deletions)) == [3, 1, 4, 2]


def test_old_files_stay_if_the_windows_drive_lacks_the_room(node) -> None:
    job = ran(node, files=[{"set": send(node, 600_000)}])
    node.pass_time(DAY_S)
    drive = DiskUsage(9_900_000, 10_000_000, 0, is_windows_drive=True)
    node.node.files.holdings._store._disk = lambda _: drive
    with pytest.raises(Refused) as refusal:
        send(node, 200_000)
    node.call("POST", f"/jobs/{job}/retry")
    assert "Windows" in str(refusal.value.body)
