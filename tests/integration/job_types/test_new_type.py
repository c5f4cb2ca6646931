"""A new job type needs its record, one registration and its runner, and no other change."""

from __future__ import annotations

import json
import os
import shutil
import signal
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

import actors
from jobd.client import Client
from tests.integration.node_process import NodeProcess, Refused, until


def _install_echo(place):
    """Return a Python whose package `actors` has the type `echo`, in child processes too."""
    package = Path(shutil.copytree(Path(actors.__file__).parent, place / "actors"))
    here = Path(__file__).parent
    shutil.copy(here / "echo_type.py", package / "core/spec/job_types/echo.py")
    shutil.copy(here / "echo_runner.py", package / "runners/job_supervisor")
    table = package / "core/spec/job_types/__init__.py"
    registered = table.read_text().replace(" in (COMMAND, ", " in (ECHO, COMMAND, ")
    table.write_text(registered.replace("\n__all__", "from .echo import ECHO\n\n__all__"))

    venv.create(place / "venv", symlinks=True)
    (packages,) = place.glob("venv/lib/*/site-packages")
    installed = sysconfig.get_path("purelib")
    (packages / "echo.pth").write_text(f"{place}\nimport site; site.addsitedir({installed!r})\n")
    return str(place / "venv/bin/python")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    place = tmp_path_factory.mktemp("echo")
    made = NodeProcess(place / "data")
    made.program = ("-P", "-m", "jobd")  # without the checkout on its path
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(sys, "executable", _install_echo(place))
            made.start()
        made.ended(made.submit(type="echo", text="ready"))
        yield made
    finally:
        made.end()
        if supervisor := made.supervisor_pid(made.data / "echoes"):
            os.kill(supervisor, signal.SIGKILL)


def _revisions(node, job_id):
    """Return the commits in which a job was accepted and started."""
    events = node.call("GET", f"/jobs/{job_id}/events")["items"]
    revisions = {event["type"]: event["id"].partition("-")[0] for event in events}
    return revisions["jobd:job:submitted"], revisions["jobd:job:started"]


def test_its_jobs_run_with_its_default_limits_and_are_listed(node):
    job_id = node.submit(type="echo", text="hello")
    assert node.ended(job_id)["state"] == "succeeded"
    assert [record["text"] for record in node.logs(job_id)] == ["hello within 123000 ms\n"]
    listed = {job["id"]: job for job in node.call("GET", "/jobs?type=echo")["items"]}
    assert listed[job_id]["command"] == "says hello"


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        ({"type": "echo"}, "text is missing"),
        ({"type": "echo", "text": "a", "cmd": "true"}, "cmd belongs to type command, not echo"),
        ({"cmd": "true", "text": "a"}, "text belongs to type echo, not command"),
    ],
)
def test_its_keys_are_validated(node, spec, message):
    with pytest.raises(Refused, match=message):
        node.submit(**spec)


def test_it_has_slots_of_its_own_and_is_claimed_as_it_is_accepted(node):
    first, second = (node.submit(type="echo", text="a", stays=True) for _ in range(2))
    assert [node.job(job_id)["state"] for job_id in (first, second)] == ["running", "pending"]
    assert node.ended(node.submit(cmd="true"))["state"] == "succeeded"
    for job_id in (first, second):
        until(lambda job_id=job_id: node.job(job_id)["state"] == "running")
        node.call("POST", f"/jobs/{job_id}/cancel")
        assert node.ended(job_id)["state"] == "cancelled"
    assert [len(set(_revisions(node, job_id))) for job_id in (first, second)] == [1, 2]


def _client(node):
    address = json.loads((node.data / "run" / "node.json").read_text())["cluster"]
    return Client(address, token=node.token)


def test_a_client_that_does_not_know_the_type_can_read_its_jobs(node):
    job_id = node.submit(type="echo", text="hello")
    with _client(node) as client:
        assert client.get_job(job_id).type == "echo"
