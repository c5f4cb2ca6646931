"""A script ends as it does under `bash -eo pipefail`, and a success means that all of it worked."""

from __future__ import annotations

import os
import subprocess

import pytest

from tests.integration.job_files.conftest import artifacts
from tests.integration.node.usual_scripts import FAILING, SERVER, WORKING
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.shares_node
SCRIPTS = WORKING | FAILING


def files_in(folder):
    def contents(path):
        return path.readlink() if path.is_symlink() else path.is_file() and path.read_bytes()

    found = folder.rglob("*")
    return {str(e.relative_to(folder)): (oct(e.lstat().st_mode), contents(e)) for e in found}


def log_of(node, job):
    return "".join(record["text"] for record in node.logs(job["id"])).splitlines()


@pytest.mark.sampled
@pytest.mark.parametrize(
    "name",
    [pytest.param(e, marks=[pytest.mark.quick] * (e == "database is down")) for e in SCRIPTS],
)
def test_a_script_ends_like_its_twin(node, tmp_path, name):
    twin, own = tmp_path / "twin", tmp_path / "own"
    twin.mkdir(), own.mkdir()
    job_id = node.submit(shell=SCRIPTS[name], cwd=str(own))
    ran = subprocess.run(
        ["bash", "-eo", "pipefail", "-c", SCRIPTS[name]],
        cwd=twin,
        env={"PATH": os.environ["PATH"]},
        umask=0o022,
        input=b"",
        capture_output=True,
        check=False,
    )
    job = node.ended(job_id)
    assert (ran.returncode == 0) == (name in WORKING)
    assert job["state"] == ("succeeded" if name in WORKING else "failed"), job["detail"]
    assert (job["exit_code"], job["notices"]) == (ran.returncode, [])
    assert files_in(own) == files_in(twin)
    assert sorted(log_of(node, job)) == sorted((ran.stdout + ran.stderr).decode().splitlines())


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("script", "detail"),
    [
        (FAILING["database is down"], "line 2 failed: dump down | gzip -n > shop.sql.gz"),
        (FAILING["failure in a function"], "line 3 failed: false"),
        (FAILING["failure in its own log"], "line 3 failed: false"),
        (FAILING["failure in a logged function"], "line 3 failed: false"),
        (FAILING["failure in a logged group"], "line 3 failed: false"),
        ("set -x\nfalse |\n  cat\necho no", "line 2 failed: false | cat"),
        ("printf '\\nfalse' >env\n. ./env", "line 2 of ./env failed"),
        ("set +e\nfalse\nexit 1", ""),
        ("trap 'exit 3' EXIT\nfalse", ""),
        ("false", ""),
    ],
)
def test_a_failure_names_its_line(node, script, detail):
    job = node.ended(node.submit(shell=script))
    assert (job["reason"], job["detail"]) == ("exit", detail)


def test_a_closed_pipe_is_named_with_remedies_that_work(node):
    job = node.ended(node.submit(shell="yes | head -1"))
    assert job["detail"].startswith("line 1 failed: yes | head -1; a program wrote to a closed")
    _, _, _, around, _, first, _ = job["detail"].split("`")
    for script in (around.replace("PROGRAM", "yes"), f"{first}\nyes | head -1"):
        assert node.ended(node.submit(shell=script))["state"] == "succeeded"


@pytest.mark.sampled
@pytest.mark.parametrize("flags", [(), ("--tasks", "2")])
@pytest.mark.parametrize(
    ("line", "cause"),
    [("seq 1000000 | head -1", "`set +o pipefail`"), ("echo 1; false", "line 1 failed: echo 1;")],
)
def test_a_pipe_gets_the_cause_on_stderr(node, tmp_path, flags, line, cause):
    ran = Laptop(node, tmp_path)("run", *flags, line)
    assert (cause in ran.err, set(ran.out.split()) <= {b"1", b"[0]", b"[1]"}) == (True, True), ran
    assert cause in Laptop(node, tmp_path)("get", ran.err.split("jobctl: job ")[1].split()[0]).text


@pytest.mark.parametrize("line", ["false", "sh -c 'true; false' 2>&1", 'sh -c "true\nfalse"'])
def test_a_single_program_fails_quietly(node, tmp_path, line):
    assert Laptop(node, tmp_path)("run", line, code=1).err == ""


@pytest.mark.parametrize("keys", [{"shell": "#!/bin/sh\nfalse; false | cat"}, {"cmd": "sh"}])
def test_a_chosen_shell_runs_as_typed(node, keys):
    arguments = {"args": ["-c", "false; false | cat"]} if "cmd" in keys else {}
    assert node.ended(node.submit(**keys, **arguments))["state"] == "succeeded"


@pytest.mark.parametrize("signal", ["INT", "QUIT"])
def test_a_stopped_script_does_not_go_on_after_its_program_has_saved(node, tmp_path, signal):
    program = f"sh -c 'trap \"exit 0\" {signal}; while :; do sleep 0.1; done'"
    keys = {"kill_signal": signal, "timeout": "500ms", "cwd": str(tmp_path)}
    assert (
        node.ended(node.submit(shell=f"{program}\ntouch published", **keys))["reason"] == "timeout"
    )
    assert not (tmp_path / "published").exists()


@pytest.mark.parametrize(
    "left",
    [
        pytest.param("sleep 600 > dump &", marks=pytest.mark.quick),
        "nohup sleep 600 >/dev/null 2>&1 &",
        "timeout 600 sleep 600 >/dev/null 2>&1 &",
        "setsid sleep 600 &",
    ],
)
def test_unfinished_work_fails_a_job_once_and_keeps_its_artifacts(node, left):
    spec = {"shell": f"echo 1 > part\n{left}", "artifacts": ["part"], "retry": {"max_attempts": 3}}
    spec["timeout"] = "2s"  # it shortens the wait for the work
    failed, ignored = node.submit(**spec), node.submit(**spec, ignore=["unfinished_work"])
    job = node.ended(failed)
    assert (job["state"], job["reason"], job["attempt"]) == ("failed", "unfinished_work", 1)
    assert all(word in job["detail"] for word in ("sleep", "`wait`", "`kill $!`"))
    assert artifacts(node, failed) == {"part": b"1\n"}
    assert (node.ended(ignored)["state"], node.job(ignored)["notices"]) == ("succeeded", [])


def python(code, **keys):
    return {"type": "python", "code": f"import subprocess, multiprocessing as mp\n{code}", **keys}


START = "subprocess.Popen(['sleep', '600'])"
POOL = "def run():\n  global kept; kept = mp.get_context('{}').Pool(1); return kept.map(abs, [1])"
FINISHED = {
    "a daemon": {"shell": "setsid sleep 600 >/dev/null 2>&1 &"},
    "short work": {"shell": "sleep 0.1 &"},
    "a stopped server": {"shell": f"{SERVER}kill $!"},
    "a server with children": {"shell": "(sleep 600; :) &\nsleep 0.1\ntrap '' TERM; kill 0"},
    "an open pool": python(POOL.format("forkserver"), function="run"),
    "an import's server": python(f"{START}\ndef run(): pass", function="run"),
    "a worker's server": python(
        f"{START}\ndef run(): subprocess.Popen(['sleep', '0.2'])", function="run", reuse=True
    ),
}


@pytest.mark.sampled
@pytest.mark.parametrize("name", FINISHED)
def test_a_correct_program_has_no_unfinished_work(node, name):
    job = node.ended(node.submit(**FINISHED[name]))
    assert job["state"] == "succeeded", job["detail"]


def test_the_helper_of_a_library_is_no_unfinished_work(node, tmp_path):
    (helper := tmp_path / "site-packages/helper").parent.mkdir()
    helper.write_text("sleep 600; :")
    assert node.ended(node.submit(shell=f"sh {helper} &"))["state"] == "succeeded"


@pytest.mark.parametrize("keys", [{}, {"reuse": True}])
def test_a_function_fails_with_its_unfinished_work(node, keys):
    job = node.ended(node.submit(**python(f"def run(): {START}", function="run", **keys)))
    assert (job["reason"], "`wait()`" in job["detail"]) == ("unfinished_work", True)
