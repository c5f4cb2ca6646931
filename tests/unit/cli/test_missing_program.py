"""`jobctl run` explains a first word that isn't a program."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from actors.runners.job_supervisor.commands.spawn import SpawnError, find_program
from jobd.client.endpoints import Ops
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade
from tests.unit.pipelines.over_http import DEMO, YAML

pytestmark = pytest.mark.sampled


@pytest.fixture(autouse=True)
def no_programs(monkeypatch: pytest.MonkeyPatch) -> None:
    """End each job as a node without any programs would."""

    def see_end(client: Any, copy: Any, **_: Any) -> Any:
        job = client.call(Ops.get_job(copy.job_id))
        try:
            program = find_program(job["spec"]["argv"][0], "/nowhere")
            detail = f"{program!r} can't be executed (No such file or directory)"
        except SpawnError as error:
            detail = str(error)
        return job | {"state": "failed", "reason": "spawn", "detail": detail}

    monkeypatch.setattr("jobd.cli.jobs.starting.follow_log", see_end)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "meant"),
    [
        ("ubuntu echo never-printed", "run --image ubuntu -- echo never-printed"),
        ("-- python:3.12 python -V", "run --image python:3.12 -- python -V"),
        ("ghcr.io/a/b:1", "run --image ghcr.io/a/b:1"),
        ("nginx --image=nginx -- ls", "run --image=nginx -- ls"),
        ("-- ffmpeg -i a.mp4", ""),
        ("-- postgres:16 -c a", "run --image postgres:16 -- -c a"),
        ("bin/train", ""),
        ("j.yaml", "run -f j.yaml"),
        ("./j.json", "run -f ./j.json"),
        ("nightly", "start nightly"),
        ("schedule/nightly", "start schedule/nightly"),
        ("demo", "start demo"),
        ("list", "runs list"),
        ("./build", ""),
        ("train.py", ""),
    ],
)
def test_a_missing_program_gets_a_hint(
    served: Facade,
    jobctl: InProcess,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    line: str,
    meant: str,
) -> None:
    (tmp_path / "bin/train").mkdir(parents=True)
    monkeypatch.chdir(tmp_path)
    jobctl("job", "create", "nightly", "--every", "1h", "--", "true")
    served.api("PUT", "/pipelines/demo", DEMO, headers=YAML)
    code, _, err = jobctl("run", *line.split())
    assert (code, err.splitlines()[2:]) == (1, [f"  jobctl {meant}"] if meant else [])


def test_docker_is_not_taken_for_an_image(jobctl: InProcess) -> None:
    assert "with --node" in jobctl("run", "docker", "build", ".", code=1).err


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "meant"),
    [
        ("view {}", "get {}"),
        ("view {} --log", "logs {}"),
        ("view job/{}", "get job/{}"),
        ("watch {}", "get --watch {}"),
        ("rerun {}", "retry {}"),
        ("cancel {}", "cancel {}"),
        ("download {}", "job download {}"),
    ],
)
def test_a_verb_before_an_id_gets_one_hint(jobctl: InProcess, line: str, meant: str) -> None:
    short = jobctl("run", "-d", "true", code=0).text.strip()[-6:]
    err = jobctl("run", *line.format(short).split()).err
    assert re.findall(r"(?m)(?:^  |`)jobctl ([^`\n]*)", err) == [meant.format(short)]


def test_view_and_watch_get_a_warning_before_they_run(jobctl: InProcess) -> None:
    jobctl("run", "-d", "--name", "my-job", "true", code=0)
    for line, meant in {
        "view my-job --log-failed": "logs my-job",
        "watch my-job": "get --watch my-job",
        "watch my-job --exit-status": "wait my-job",
    }.items():
        err = jobctl("run", *line.split()).err
        assert err.startswith("jobctl: warning: ")
        assert f"jobctl {meant}" in err


def test_a_detached_image_gets_a_warning(jobctl: InProcess) -> None:
    assert "jobctl run --image redis:7 -d" in jobctl("run", "-d", "redis:7", code=0).err


def test_a_word_that_only_looks_like_an_id_gets_no_warning(jobctl: InProcess) -> None:
    assert "warning" not in jobctl("run", "watch", "sensor").err
