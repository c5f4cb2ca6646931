"""An interrupted job ends like a command in a shell, unless it has allowed a second start."""

from __future__ import annotations

import json
import re
import shlex
import signal
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest

import jobd
from tests.integration.node_process import running, until
from tests.integration.python.deploying import as_default
from tests.integration.python.functions import note_start
from tests.integration.python.jobs import submit_code
from tests.support.jobctl import InProcess, answering
from tests.support.nvml.machine import RTX_4090

# It notes each start in its folder, and then works until the file $GO exists.
ASK = 'echo start >>answers.txt; echo up; until test -e "$GO"; do sleep 0.05; done'


class Pc:
    def __init__(self, node, jobctl, go):
        self.node, self.jobctl, self.go = node, jobctl, go

    def submit(self, script, *flags):
        line = ("run", "-d", "-e", f"GO={self.go}", *flags, "--", "sh", "-c", script)
        return self.jobctl(*line, code=0).text.strip()

    def start(self, *flags):
        job_id = self.submit(ASK, "--gpu", "1", *flags)
        self.await_start(job_id)
        return job_id

    def await_start(self, job_id, attempt=1):
        until(lambda: self.node.job(job_id)["attempt"] == attempt)
        until(
            lambda: any(line["text"] == "up\n" for line in self.node.logs(job_id, attempt=attempt))
        )

    def pause_for_a_moment(self, job_id):
        self.jobctl("gpu", "pause", code=0)
        until(lambda: self.node.job(job_id)["state"] != "running")
        self.go.touch()
        self.jobctl("gpu", "resume", code=0)

    def follow(self, text):
        """Run the line that a text advises."""
        return self.jobctl(*shlex.split(re.findall("`jobctl (.*?)`", text)[-1]), code=0)


@pytest.fixture
def pc(machine, tmp_path, monkeypatch, capfdbinary):
    machine.set(RTX_4090)
    (folder := tmp_path / "birds").mkdir()
    (folder / "prompts.txt").touch()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    with running(tmp_path / "node", environment=machine.environment) as node:
        monkeypatch.setenv("JOBD_DATA", str(node.data))
        until(lambda: node.call("GET", "/gpus")["items"])
        yield Pc(node, InProcess(capfdbinary), tmp_path / "go")


@pytest.mark.quick
def test_a_paused_run_ends_and_the_runs_behind_it_wait_for_you(pc):
    asking = pc.start("--workspace", ".", "--get", "answers.txt")
    judging = pc.submit("cat answers.txt", "--workspace", ".")
    pc.pause_for_a_moment(asking)
    ended = pc.node.ended(asking)
    assert (ended["state"], ended["reason"], ended["attempt"]) == ("failed", "interrupted", 1)
    assert "interrupted by a GPU pause" in pc.jobctl("wait", asking, code=70).err
    pc.jobctl("job", "download", asking, code=0)
    assert Path("answers.txt").read_text() == "start\n"

    assert pc.node.job(judging)["held"]
    (item,) = (e for e in pc.node.call("GET", "/attention")["items"] if e["problem"] == "is held")
    again = pc.follow(ended["detail"]).text.split()[-1]
    assert pc.node.ended(again)["state"] == "succeeded"
    assert pc.node.job(judging)["attempt"] == 0
    pc.follow(item["detail"])
    assert pc.node.ended(judging)["notices"] == []
    assert pc.jobctl("logs", judging).text == "start\nstart\n"


@pytest.mark.sampled
@pytest.mark.parametrize("flags", [["--resumable"], ["--checkpoint"], ["--retry", "1"]])
def test_a_run_that_allows_it_starts_again_among_its_files(pc, flags):
    asking = pc.start("--workspace", ".", *flags)
    judging = pc.submit("cat answers.txt", "--workspace", ".")
    pc.pause_for_a_moment(asking)
    assert pc.node.ended(judging)["state"] == "succeeded"
    assert pc.jobctl("logs", judging).text == "start\nstart\n"


def test_a_run_has_a_minute_to_save_in_its_checkpoint_and_a_repeat_allows_no_more(pc):
    saving = f"trap 'touch $JOBD_CHECKPOINT/saved; exit' TERM; {ASK}"
    first = pc.submit(saving, "--gpu", "1", "--workspace", ".")
    pc.await_start(first)
    assert "no checkpoint" in pc.jobctl("job", "hold", first, code=76).err
    pc.pause_for_a_moment(first)
    spec = pc.node.ended(first)["spec"]
    assert spec["kill_grace_ms"] == 60_000 and "checkpoint" not in spec
    assert "checkpoint" not in pc.jobctl("get", first, "--spec").text
    resume = ("run", "--resume", first, "--", "sh", "-c", "ls $JOBD_CHECKPOINT")
    assert pc.jobctl(*resume, code=0).text == "saved\n"
    assert "checkpoint" not in pc.node.job(pc.node.job(first)["resumed_by"])["spec"]


@pytest.mark.thorough
def test_a_job_that_is_still_installing_its_packages_returns_to_the_queue(pc):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        Path("requirements.txt").write_text("birds")
        index = f"UV_DEFAULT_INDEX=http://127.0.0.1:{silent.getsockname()[1]}"
        job_id = pc.submit("true", "--gpu", "1", "--workspace", ".", "-e", index)
        silent.settimeout(60)
        with silent.accept()[0]:
            pc.jobctl("gpu", "pause", code=0)
            until(lambda: pc.node.job(job_id)["state"] != "running")
    assert pc.node.job(job_id)["state"] == "pending"


def test_a_drain_repeats_a_job_only_if_you_ask_and_keeps_the_files_of_a_quick_job(pc):
    name = pc.node.call("GET", "/nodes")["items"][0]["name"]
    job_id = pc.submit(ASK)
    pc.await_start(job_id)
    pc.jobctl("drain", name, "--mode", "requeue", "--wait", code=0)
    assert pc.node.job(job_id)["state"] == "pending"
    pc.jobctl("uncordon", name, code=0)
    pc.await_start(job_id, 2)
    pc.jobctl("drain", name, "--deadline", "1s", "--wait", code=0)
    assert pc.node.ended(job_id)["reason"] == "interrupted"
    pc.jobctl("job", "download", job_id, "--folder", code=0)
    assert Path("answers.txt").read_text() == "start\n"


def test_a_terminal_names_the_jobs_that_a_pause_would_end_and_waits_for_them(pc):
    asking = pc.start("--name", "ask")
    queued = pc.submit("true", "--gpu", "1")

    def finish_during_the_wait():
        until(lambda: pc.node.call("GET", "/gpus")["items"][0]["paused"])
        until(lambda: pc.node.call("GET", "/gpus")["items"][0]["state"] == "yielding")
        pc.go.touch()

    with ThreadPoolExecutor() as pool, answering("wait"):
        pool.submit(finish_during_the_wait)
        assert "ask" in pc.jobctl("gpu", "pause", "--for", "1h", code=0).err
    assert pc.node.job(asking)["state"] == "succeeded"
    assert pc.node.job(queued)["attempt"] == 0
    assert pc.node.call("GET", "/gpus")["items"][0]["paused_until"]


@pytest.mark.thorough
def test_the_node_itself_stops_the_jobs_that_come_back_once_the_wait_is_over(pc):
    training = pc.submit("echo up; sleep 300", "--gpu-memory", "2GiB", "--resumable")
    pc.await_start(training)
    asking = pc.start("--gpu-memory", "2GiB")
    node = pc.node.job(asking)["node"]
    pc.node.call("POST", f"/nodes/{node}/gpus/pause", {"let_finish": True})
    pc.go.touch()
    assert pc.node.ended(asking)["state"] == "succeeded"
    until(lambda: pc.node.job(training)["state"] == "pending")


_AWAITING = """
import os, time, jobd
SHARE = {"gpu": {"memory": "2GiB"}}

@jobd.job(resources=SHARE)
def part(): return 1

def run(go):
    while not os.path.exists(go): time.sleep(0.05)
    return part.submit().result()
"""


@pytest.mark.thorough
def test_the_wait_lets_a_job_make_its_calls_and_ends_by_itself_without_its_terminal(pc):
    Path("top.py").write_text(_AWAITING)
    spec = {"name": "top", "type": "python", "module": "top.py", "function": "run"}
    spec |= {"input": {"go": str(pc.go)}, "resources": {"gpu": {"memory": "2GiB"}}}
    Path("top.json").write_text(json.dumps(spec | {"files": ["top.py"]}))
    top = pc.jobctl("run", "-d", "-f", "top.json", code=0).text.strip()
    until(lambda: pc.node.job(top)["state"] == "running")

    def call_during_the_wait():
        until(lambda: pc.node.call("GET", "/gpus")["items"][0]["state"] == "yielding")
        end = pc.node.call("GET", "/gpus")["items"][0]["paused_until"]
        pc.go.touch()
        return end

    with ThreadPoolExecutor() as pool, answering("wait"):
        end_during_the_wait = pool.submit(call_during_the_wait)
        pc.jobctl("gpu", "pause", code=0)
    assert end_during_the_wait.result()
    assert pc.node.job(top)["state"] == "succeeded"


@pytest.mark.thorough
def test_ctrl_c_during_the_wait_calls_the_pause_off(pc, monkeypatch):
    asking = pc.start()
    pressing = SimpleNamespace(sleep=lambda _: signal.default_int_handler(signal.SIGINT, None))
    monkeypatch.setattr("jobd.cli.cluster.gpu_pause.time", pressing)
    with answering("wait"):
        pc.jobctl("gpu", "pause", code=130)
    assert not pc.node.call("GET", "/gpus")["items"][0]["paused"]
    assert pc.node.job(asking)["state"] == "running"


@pytest.mark.thorough
def test_a_terminal_can_stop_them_at_once_and_asks_nothing_about_jobs_that_come_back(pc):
    asking = pc.start()
    with answering("stop"):
        pc.jobctl("gpu", "pause", code=0)
    assert pc.node.ended(asking)["reason"] == "interrupted"
    pc.jobctl("gpu", "resume", code=0)
    training = pc.start("--resumable")
    with answering():
        pc.jobctl("gpu", "pause", code=0)
    until(lambda: pc.node.job(training)["state"] == "pending")


_NOTING = """
import os, time
def run(path, go):
    with open(path, "a") as file: file.write("start\\n")
    while not os.path.exists(go): time.sleep(0.05)
"""


@pytest.mark.parametrize("idempotent", [False, True])
def test_a_call_in_a_reused_worker_runs_again_only_if_it_is_idempotent(pc, tmp_path, idempotent):
    lines = tmp_path / "lines"
    keys = {"resources": {"gpu": 1}, "reuse": True, "idempotent": idempotent}
    job_id = submit_code(pc.node, _NOTING, input={"path": str(lines), "go": str(pc.go)}, **keys)
    until(lines.exists)
    pc.pause_for_a_moment(job_id)
    assert pc.node.ended(job_id)["reason"] == ("exit" if idempotent else "interrupted")
    assert lines.read_text() == "start\n" * (1 + idempotent)


@pytest.mark.thorough
def test_the_caller_of_a_function_and_of_a_map_hears_of_the_interruption(pc, tmp_path):
    lines = tmp_path / "lines"
    function = note_start.options(resources={"gpu": 1})
    with as_default(pc.node), ThreadPoolExecutor() as pool:
        for ask in (
            lambda: function.submit(str(lines)).result(),
            lambda: [*function.map([str(lines)])],
        ):
            result = pool.submit(ask)
            until(lines.exists)
            pc.jobctl("gpu", "pause", code=0)
            with pytest.raises(jobd.JobFailed, match=r"by a GPU pause.*`jobctl retry ") as failed:
                result.result()
            assert failed.value.reason == "interrupted" and lines.read_text() == "start\n"
            lines.unlink()
            pc.jobctl("gpu", "resume", code=0)
