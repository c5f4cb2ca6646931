"""`jobctl run` and `jobctl job create` describe a job with the same flags."""

from __future__ import annotations

import pytest

from tests.unit.cli.test_job import spec_of


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.js").write_text("export const run = () => 1")
    (tmp_path / "job.yaml").write_text("{name: j, type: command, cmd: ls}")
    (tmp_path / "often.yaml").write_text("{name: j, type: command, cmd: ls, trigger: {every: 1h}}")


@pytest.mark.parametrize(
    ("flags", "type_"),
    [
        ("-e A=b -- ls -e", "command"),
        ("--image alpine -v cache:/cache -p 80 -- ls -l", "container"),
        ("--image alpine", "container"),
        ("-t container alpine -- ls -l", "container"),
        ("-t js --module a.js", "js"),
    ],
)
def test_both_commands_build_the_same_spec(served, jobctl, flags, type_):
    ran, created = (
        spec_of(served, jobctl(*f"{command} j {flags}".split()).out.decode().strip())
        for command in ("run -d --name", "job create")
    )
    assert (ran, ran["type"]) == (created, type_)


def test_run_reads_a_file(served, jobctl):
    ran = jobctl("run", "-d", "-f", "job.yaml")
    assert spec_of(served, ran.out.decode().strip())["argv"] == ["ls"]


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("run -f job.yaml ls", "the whole spec"),
        ("run -f job.yaml --interactive", "the whole spec"),
        ("run -f often.yaml", "can't create a schedule"),
        ("run --every 1h ls", "can't create a schedule"),
        ("run -d --forward 80 ls", "--detach can't be combined"),
        ("job create -f job.yaml --image alpine", "the whole spec"),
        ("job create j --image alpine -t python a.py", "--image can't be combined"),
    ],
)
def test_conflicting_flags_create_nothing(served, jobctl, line, cause):
    ran = jobctl(*line.split())
    assert (ran.code, cause in ran.err) == (64, True), ran.err
    assert served.api("GET", "/jobs").json["items"] == []
