"""jobctl gpu: who holds which card, and whether a job would find room."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path

import pytest

from actors.core.cluster.node_state import describe
from actors.core.gpu.measurement import Process, Reading
from actors.core.gpu.owner import Running
from actors.core.spec.job_types import JOB_TYPES
from actors.core.supervisor.attempt_mark import mark_of
from actors.core.supervisor.container_rules import IMAGE_BUILDS
from actors.model import keys
from actors.model.gpu import GpuGrant, GpuProcess
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from jobd.cli.base.session import Session
from jobd.cli.jobs.narrator import Narrator
from jobd.discovery.choice import Given
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade
from tests.unit.jobs.gpu_node import GIB, card

GAME = GpuProcess(4711, "game.exe", 3 * GIB)


@pytest.fixture
def job(served: Facade, jobctl: InProcess) -> str:
    """One that holds 16 of 24 GiB, beside a game."""
    served.node.cards = (card(0, 24, foreign_bytes=3 * GIB, foreign=(GAME,), driver="570.1"),)
    options = ("--gpu-memory", "16GiB", "--timeout", "1h")
    made = jobctl("job", "create", "ollama", *options, "--", "serve").text.strip()
    served.do(served.node.start, made)
    return made


def test_the_list_says_who_has_what(served: Facade, jobctl: InProcess, job: str) -> None:
    head, row = jobctl("gpu", "list").text.splitlines()
    assert " ".join(head.split()) == "NODE GPU NAME LOAD TEMP USED FREE STATE JOBS OTHERS"
    assert re.split("  +", row)[-2:] == ["ollama 16 GiB", "game.exe 3 GiB"]
    assert "5/24 GiB" in row
    (shown,) = json.loads(jobctl("gpu", "list", "-o", "json").out)["items"]
    assert (shown["free_bytes"], shown["reserved_bytes"]) == (5 * GIB, 16 * GIB)
    assert [holder["job"] for holder in shown["jobs"]] == [job]
    assert shown["foreign"] == [{"pid": 4711, "name": "game.exe", "memory_bytes": 3 * GIB}]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("is_visible", "text"),
    [
        (True, "3% load, 6 GiB used, peak 14 GiB"),
        (False, "whole card: 40% load, 9 GiB used, peak 17 GiB"),
    ],
)
def test_real_use_stands_beside_the_reservation(served, jobctl, job, is_visible, text) -> None:
    mark = mark_of(keys.attempt(job, 0, 1))
    for size in (14 * GIB, 6 * GIB):
        own = (Process(1, "ollama", size, mark, 3),) if is_visible else None
        whole = {"used_bytes": size + 3 * GIB, "busy_percent": 40, "temperature_c": 71}
        read = Reading(uuid="GPU-0", index=0, name="", memory_bytes=0, processes=own, **whole)
        served.node.gpu_meter.read((read,), {mark: Running(job, (GpuGrant("GPU-0", GIB),))})
    for ran in (jobctl("gpu", "list"), jobctl("top")):
        assert re.search("40% +71C +9 GiB +5/24 GiB", ran.text)
        assert f"ollama reserves 16 GiB; {text}" in ran.both
    assert text in jobctl("get", job).text


def test_top_shows_a_pause(served: Facade, jobctl: InProcess, job: str) -> None:
    served.node.cards = (card(0, 24, state="yielding", reason="paused"),)
    assert b"yielding: paused" in jobctl("top").out


def test_the_list_says_how_much_is_used_by_programs_that_no_node_sees(
    served: Facade, jobctl: InProcess
) -> None:
    sizeless = GpuProcess(4711, "game.exe", 0)
    served.node.cards = (
        card(0, 24, foreign_bytes=9 * GIB, foreign=(GAME,)),
        card(1, 24, foreign_bytes=GIB),
        card(2, 24, foreign_bytes=GIB, foreign=(sizeless,)),
    )
    _, *rows = jobctl("gpu", "list").text.splitlines()
    told = [re.split("  +", row)[-1] for row in rows]
    assert told == [
        "game.exe 3 GiB, unknown programs 6 GiB",
        "unknown programs 1 GiB",
        "game.exe",
    ]


def test_simulate_says_what_a_job_would_wait_for(
    served: Facade, jobctl: InProcess, job: str, tmp_path: Path
) -> None:
    assert jobctl("gpu", "simulate", "--gpu-memory", "5GiB").text == (
        "it fits now\n  node n1: has room\n"
    )
    later = jobctl("gpu", "simulate", "--gpu-memory", "6GiB").text
    wanted = (
        "needs a GPU with 6 GiB: GPU 0 has 5 GiB free; enough is freed when job ollama finishes ("
    )
    assert later.startswith(f"it doesn't fit now\n  node n1: {wanted}20")
    never = jobctl("gpu", "simulate", "--model", "A100").text
    assert "needs a whole A100: GPU 0 is a NVIDIA GeForce RTX 4000" in never
    spec = tmp_path / "job.yaml"
    spec.write_text("{name: x, type: command, cmd: x, resources: {gpu: 2}}")
    assert "needs 2 GPUs" in jobctl("gpu", "simulate", "-f", str(spec)).text
    jobctl("gpu", "simulate", "-f", str(spec), "--gpu", "1", code=64)


@pytest.mark.parametrize(
    ("cards", "cause"),
    [
        ([{"state": "yielding", "reason": "paused"}], "GPU 0 of n1 is yielding: paused"),
        ([{"foreign_bytes": 20 * GIB}], "GPU 0 of n1 has 20 GiB in use by other programs"),
        ([{"state": "yielding"}, {}], ""),
    ],
)
def test_a_job_names_the_cause_if_no_job_has_its_gpus(served, jobctl, cards, cause):
    served.node.cards = tuple(card(index, 24, **each) for index, each in enumerate(cards))
    job = jobctl("job", "create", "waits", "--gpu", "1", "--", "train").text.strip()
    (listed,) = served.api("GET", "/jobs").json["items"]
    sentence = f"queued while {cause}" if cause else "queued (needs a GPU)"
    assert listed["sentence"] == served.api("GET", f"/jobs/{job}").json["sentence"] == sentence
    assert listed["gpu_wait"] == (cause or None)
    told = jobctl("job", "why", "waits").text
    assert (f"no GPU is available right now: {cause}" in told) == bool(cause)


def test_why_names_the_holder_and_the_end_of_its_time(
    served: Facade, jobctl: InProcess, job: str
) -> None:
    jobctl("job", "create", "waits", "--gpu-memory", "8GiB", "--", "train")
    told = jobctl("job", "why", "waits").text
    assert "no node has enough free capacity right now" in told
    assert "GPU 0 has 5 GiB free; enough is freed when job ollama finishes (20" in told
    jobctl("job", "create", "never", "--gpu-memory", "80GiB", "--", "train")
    told = jobctl("job", "why", "never").text
    assert "no node meets the job's requirements" in told
    assert "needs a GPU with 80 GiB: GPU 0 has only 24 GiB in total" in told


def test_why_promises_no_time_for_a_holder_whose_timeout_begins_after_its_build(
    served: Facade, jobctl: InProcess, tmp_path: Path
) -> None:
    served.node.cards = (card(0, 24),)
    served.node.executors = (*JOB_TYPES, IMAGE_BUILDS)
    (folder := tmp_path / "app").mkdir()
    (folder / "Dockerfile").write_text("FROM scratch\n")
    options = ("--build", folder, "--gpu", "1", "--timeout", "1m")
    served.do(served.node.start, jobctl("job", "create", "built", *options, code=0).text.strip())
    jobctl("job", "create", "waits", "--gpu", "1", "--", "train")
    told = jobctl("job", "why", "waits").text
    assert re.search(r"enough is freed when job built finishes$", told, re.MULTILINE), told


def test_the_list_explains_the_decision_below_the_table(served: Facade, jobctl: InProcess) -> None:
    served.node.cards = (card(0, 24, verdict="other programs use 1.9 GiB"), card(1, 24))
    assert jobctl("gpu", "list").err == "n1, GPU 0: other programs use 1.9 GiB\n"
    assert not jobctl("gpu", "list", "-o", "json").err


def test_pause_and_resume_find_the_only_node_with_gpus(jobctl: InProcess, job: str) -> None:
    def listed() -> tuple[str, bool, bool]:
        (shown,) = json.loads(jobctl("gpu", "list", "-o", "json").out)["items"]
        return shown["state"], shown["paused"], shown["paused_until"] is not None

    told = jobctl("gpu", "pause", "--for", "3h").err
    assert re.fullmatch("the GPUs of node/n1 are paused until 20.*; jobs still stopping: 1\n", told)
    assert listed() == ("yielding", True, True)
    assert "until you run `jobctl gpu resume`" in jobctl("gpu", "pause", "n1").err
    assert listed() == ("yielding", True, False)
    assert jobctl("gpu", "resume").err == "the GPUs of node/n1 are no longer paused\n"
    assert listed() == ("ok", False, False)


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ((), "no node that is up has a GPU"),
        (("pc",), "no node 'pc'"),
        (("n1", "--for", "soon"), "a pause can't last 'soon'"),
        (("n1", "--for", "0s"), "a pause can't last '0s'"),
        (("n1", "--for", "999999d"), "a pause can't last '999999d'"),
    ],
)
def test_a_pause_is_refused(jobctl: InProcess, arguments: tuple[str, ...], error: str) -> None:
    ran = jobctl("gpu", "pause", *arguments)
    assert ran.code != 0
    assert error in ran.err


def test_a_job_that_no_gpu_can_ever_run_gets_a_warning(served: Facade, jobctl: InProcess) -> None:
    def warned(size: str) -> str:
        ran = jobctl("job", "create", "train", "--gpu-memory", size, "--", "train", code=0)
        return "".join(line for line in ran.err.splitlines() if "warning" in line)

    assert "no node has a GPU" in warned("1GiB")
    served.node.cards = (card(0, 23, foreign_bytes=20 * GIB),)
    assert "needs a GPU with 24 GiB: GPU 0 has only 23 GiB in total" in warned("24GiB")
    assert not warned("23GiB")
    asleep = NodeRecord("pc", profile=NodeProfile(1, Resources(), (), cards=(card(1, 32),)))
    served.do(lambda: served.node.state.apply(describe(served.node.state, "pc", asleep, now_ms=0)))
    assert not warned("24GiB")


def test_schedules_and_batches_get_that_warning_too(jobctl: InProcess, tmp_path: Path) -> None:
    spec = {"name": "nightly", "type": "command", "cmd": "x", "resources": {"gpu": 1}}
    file = tmp_path / "body.json"
    for method, path, body in (
        ("PUT", "/schedules/nightly", spec | {"trigger": {"cron": "0 3 * * *"}}),
        ("POST", "/jobs/batch", {"jobs": [spec]}),
    ):
        file.write_text(json.dumps(body))
        ran = jobctl("api", method, path, "-d", f"@{file}")
        assert b"no node has a GPU" in ran.out, ran.err


def test_the_start_of_a_run_names_its_gpu(served, job, monkeypatch, capfdbinary) -> None:
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setenv("NO_COLOR", "1")
    Narrator(Session(Given()).client, job).started()
    (gpu,) = served.api("GET", "/gpus").json["items"]
    start = f"Running ollama ({job[-6:]}) on {gpu['node_name']}, {gpu['name']}\n"
    assert capfdbinary.readouterr().err.decode() == start
