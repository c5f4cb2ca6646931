"""Every way of sending brings times and an origin, which decide nothing else."""

from __future__ import annotations

import json
import os
import shutil

import pytest

from jobd.client import Client
from tests.integration.job_files.conftest import artifacts, output, succeeded
from tests.integration.node_process import until
from tests.support.jobctl import MODULE, Jobctl
from tests.unit.files.local_files import write

pytestmark = pytest.mark.shares_node
STAT = {"type": "command", "shell": "stat -c %Y a > $JOBD_OUTPUT", "files": ["."]}
MAKEFILE = """\
train: tokens
\tmkdir -p model; cp tokens model/w
tokens: corpus
\tcp corpus $@
"""


@pytest.fixture
def client(node):
    with Client(node.url, token=node.token) as client:
        yield client


@pytest.fixture
def top(tmp_path, monkeypatch):
    """A folder whose contents no other test has."""
    write(top := tmp_path / "top", {"a": str(tmp_path)})
    os.utime(top / "a", (10**9, 10**9))
    monkeypatch.chdir(top)
    return top


def copy_of(top):
    """Enter a folder with the same contents, but another path and other times."""
    os.chdir(copy := shutil.copytree(top, top.with_name("copy"), copy_function=shutil.copyfile))
    return copy


def jobctl_in(node, folder):
    return Jobctl(os.environ | {"JOBD_DATA": str(node.data)}, folder, MODULE)


@pytest.mark.skipif(not shutil.which("make"), reason="make isn't installed")
def test_make_decides_as_in_a_shell_and_sees_the_changes_of_a_resume(node, top):
    write(top, {"Makefile": MAKEFILE, "tokens": "old", "corpus": "new", ".jobdignore": "model"})
    os.utime(top / "tokens", (10**9, 10**9))
    jobctl, wait = jobctl_in(node, top), ("run", "--wait", "-o", "json", "--send", ".")
    first = json.loads(jobctl(*wait, "--resumable", "--get", "model", "make", code=0).text)["id"]
    assert artifacts(node, first) == {"model/w": b"new"}
    write(top, {"corpus": "from a backup"})
    os.utime(top / "corpus", (10**9 - 1, 10**9 - 1))
    second = json.loads(jobctl(*wait, "--resume", first, code=0).text)["id"]
    assert artifacts(node, second) == {"model/w": b"from a backup"}


@pytest.mark.thorough
def test_jobs_schedules_and_steps_of_the_library_get_times_and_an_origin(node, client, top):
    jobs = [client.submit(STAT | {"name": "one"}).id]
    jobs += [each.id for each in client.submit_many([STAT | {"name": "batch"}])]
    client.schedules.put(STAT | {"name": "stat", "trigger": {"cron": "0 3 1 1 *"}})
    jobs.append(client.schedules.fire("stat").id)
    node.call("DELETE", "/schedules/stat")
    client.pipelines.put("stat", {"name": "stat", "jobs": {"a": STAT}})
    run_id = node.call("POST", "/pipelines/stat/trigger", {})["run_id"]
    jobs.append(until(lambda: node.call("GET", f"/runs/{run_id}")["graph"][0]["job"]))
    for job_id in jobs:
        assert (output(node, job_id), node.job(job_id)["origin"]["folder"]) == (10**9, str(top))


def test_origins_and_times_count_for_no_cache_key(node, client, top):
    spec = STAT | {"name": "cached", "cache": "1h"}
    assert output(node, client.submit(spec).id) == 10**9
    copy_of(top)
    assert output(node, client.submit(spec).id) == 10**9
    assert output(node, client.submit(STAT | {"name": "uncached"}).id) > 10**9


@pytest.mark.thorough
def test_origins_and_times_count_for_no_reuse_of_a_worker(node, client, top):
    spec = {"name": "pid", "type": "python", "function": "getpid", "reuse": True, "files": ["."]}
    spec["code"] = "from os import getpid"
    pid = output(node, client.submit(spec).id)
    copy_of(top)
    assert output(node, client.submit(spec).id) == pid


@pytest.mark.thorough
def test_origins_and_times_count_for_no_version_of_an_app(node, client, top):
    code = "import jobd\napp = jobd.App('timed', project=True)\n@app.job\ndef f(): ..."
    write(top, {"timed.py": code, "requirements.txt": ""})
    for time_s in (10**9, 10**9 + 1):
        os.utime(top / "a", (time_s, time_s))
        jobctl_in(node, top)("app", "deploy", "timed:app", code=0)
    assert client.apps.get("timed").version == 1
    node.call("DELETE", "/apps/timed")


@pytest.mark.thorough
def test_a_virtual_environment_is_not_among_the_files_that_a_job_left(node):
    shell = "mkdir .venv; echo large > .venv/torch; touch model"
    job_id = succeeded(node, node.submit(type="command", shell=shell, checkpoint={"folder": True}))
    assert [each["paths"] for each in node.job(job_id)["left_files"]] == [["model"]]
