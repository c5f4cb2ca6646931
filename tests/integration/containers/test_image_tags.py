"""You can see which image a job ran, and get a warning if it isn't the image that you expect."""

from __future__ import annotations

import os
import signal
import time
from datetime import datetime

import pytest

from tests.integration.containers.jobs import IMAGE, ended, lines, submit
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

APP = "127.0.0.1:5000/tags"
PULLED = {"image": APP, "registry_auth": "secret/tags"}


@pytest.fixture
def build(engine, tmp_path):
    def build(name, version):
        recipe = f'FROM {IMAGE}\nLABEL test={tmp_path.name}\nENTRYPOINT ["echo", "{version}"]\n'
        (tmp_path / "Dockerfile").write_text(recipe)
        engine.build(name, tmp_path)

    return build


@pytest.fixture
def jobctl(node):
    return Jobctl(os.environ | {"JOBD_URL": node.url, "JOBD_TOKEN": node.token})


@pytest.fixture
def outdated(engine, node, build):
    """JobD has pulled version 1, and the registry has version 2."""
    node.call("PUT", "/secrets/tags", b"jobd:secret", {"Content-Type": "application/octet-stream"})
    build(APP, 1)
    engine.move_to_registry(APP)
    ended(node, **PULLED)  # this may replace the image of an earlier test's definition
    assert ended(node, **PULLED)["warning"] is None
    old = engine.digest(APP)
    build(APP, 2)
    engine.docker("push", APP)
    engine.tag(old, APP)


def queued_during(node, change, **spec):
    """Return a finished job that was waiting while something changed."""
    turn = [{"key": "tags", "max": 1}]
    first = node.submit(shell="sleep 600", concurrency=turn)
    until(lambda: node.call("GET", f"/jobs/{first}")["state"] == "running")
    job_id = submit(node, concurrency=turn, **spec)
    time.sleep(1)  # the supervisor knows the time of the submission only roughly
    change()
    node.call("POST", f"/jobs/{first}/cancel")
    return node.ended(job_id)


def test_get_shows_the_image_of_a_running_and_of_a_finished_job(node, build, jobctl):
    began = time.time()
    build("tags:shown", 1)
    job_id = submit(node, image="tags:shown", entrypoint=["sleep", "600"])
    image = until(lambda: node.call("GET", f"/jobs/{job_id}/usage").get("image"))
    assert began - 1 <= datetime.fromisoformat(image["created_at"]).timestamp() <= time.time()
    assert f"{image['digest']}, built " in jobctl("get", job_id).text
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert node.ended(job_id)["image"] == image
    assert f"{image['digest']}, built " in jobctl("get", job_id).text


@pytest.mark.thorough
def test_a_queued_job_is_told_that_its_image_was_rebuilt(engine, node, build):
    build("tags:mine", "A")
    job = queued_during(node, lambda: build("tags:mine", "B"), image="tags:mine")
    assert lines(node, job) == ["B"]
    assert "after the job was submitted" in job["warning"]
    assert job["warning"] in "".join(lines(node, job, "jobd"))
    same = queued_during(node, lambda: engine.tag("tags:mine", "tags:copy"), image="tags:mine")
    assert same["warning"] is None


@pytest.mark.thorough
def test_a_tag_that_moves_to_an_older_image_is_noticed(engine, node, outdated):
    job = queued_during(node, lambda: engine.docker("pull", APP), **PULLED)
    assert lines(node, job) == ["2"]
    assert "after the job was submitted" in job["warning"]
    job = queued_during(node, lambda: engine.tag(IMAGE, APP), **PULLED)
    assert "after the job was submitted" in job["warning"]


def test_a_digest_keeps_the_code_of_a_queued_job(engine, node, outdated):
    pinned = PULLED | {"image": engine.digest(APP)}
    job = queued_during(node, lambda: engine.docker("pull", APP), **pinned)
    assert (lines(node, job), job["warning"]) == (["1"], None)


@pytest.mark.parametrize("image", [APP, f"{APP}:latest"])
def test_a_job_that_you_start_by_hand_pulls_a_newer_latest(node, outdated, image):
    for _ in range(2):
        job = ended(node, **PULLED | {"image": image})
        assert (lines(node, job), job["warning"]) == (["2"], None)


@pytest.mark.thorough
def test_the_image_of_saved_work_is_pulled_for_no_job(node, outdated, jobctl):
    node.call("POST", "/jobs", {"name": "db", "type": "container", "trigger": "manual", **PULLED})
    try:
        job = ended(node, **PULLED | {"image": f"{APP}:latest"})
        assert lines(node, job) == ["1"]
        assert "`pull: always`" in job["warning"]
        assert jobctl("start", "db", "--follow", code=0).text == "1\n"
    finally:
        jobctl("delete", "db", code=0)


@pytest.mark.thorough
def test_with_pull_missing_a_newer_latest_only_gets_a_warning(node, outdated):
    for image in (APP, f"{APP}:latest"):
        job = ended(node, **PULLED | {"image": image}, pull="missing")
        assert lines(node, job) == ["1"]
        assert "`pull: always`" in job["warning"]
    assert ended(node, **PULLED, pull="never")["warning"] is None
    for pull in ("always", "missing"):
        job = ended(node, **PULLED, pull=pull)
        assert (lines(node, job), job["warning"]) == (["2"], None)


@pytest.mark.thorough
@pytest.mark.limits("TAG_CHECK_S")
def test_a_silent_registry_fails_no_job_and_a_schedule_asks_only_once(engine, node, outdated):
    def has_asked(job):
        assert (job["state"], lines(node, job)) == ("succeeded", ["1"])
        return "can't tell whether the registry" in "".join(lines(node, job, "jobd"))

    def two_runs(version):
        spec = {"name": "often", "type": "container", "labels": {"v": version}, **PULLED}
        node.call("POST", "/jobs", spec | {"trigger": {"every": "1s"}})
        query = f"/jobs?state=succeeded&label=v={version}"
        until(lambda: len(node.call("GET", query)["items"]) >= 2)
        return node.call("GET", query)["items"]

    registry = int((engine.directory / "registry.pid").read_text())
    os.kill(registry, signal.SIGSTOP)
    try:
        assert has_asked(ended(node, **PULLED))
        assert sum(map(has_asked, two_runs("a"))) == 1
        assert sum(map(has_asked, two_runs("changed"))) == 1
        node.call("DELETE", "/schedules/often")
    finally:
        os.kill(registry, signal.SIGCONT)
