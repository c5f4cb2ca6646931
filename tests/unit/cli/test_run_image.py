"""`jobctl run --image` runs its command in a container."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from actors.core.job import Ending
from actors.core.supervisor.volume import is_name
from jobd.client.endpoints import Ops
from tests.docs.pages import ROOT
from tests.unit.cli.jobs import newest, spec_of, succeed


@pytest.mark.parametrize(
    ("words", "name", "command"),
    [
        (["--", "python", "-c", "print(1)"], "python", ["python", "-c", "print(1)"]),
        (["python", "train.py"], "train.py", ["python", "train.py"]),
        ([], "pytorch", []),
    ],
)
def test_the_job_is_a_container_named_after_its_program_or_image(
    served, jobctl, words, name, command
):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("jobd.cli.jobs.starting.follow_log", succeed)
        ran = jobctl("run", "--image", "pytorch/pytorch:2", *words)
    assert ran.code == 0, ran.err
    spec = spec_of(served, newest(served))
    assert (spec["name"], spec["type"]) == (name, "container")
    assert spec["backend"]["image"] == "pytorch/pytorch:2"
    assert spec["backend"].get("command", []) == command


@pytest.mark.parametrize(
    ("forwards", "ports"),
    [([], ["8080:80"]), (["0:80", "0:6006"], ["8080:80", "6006"])],
)
def test_a_container_gets_volumes_and_ports(served, jobctl, monkeypatch, forwards, ports):
    monkeypatch.setattr("jobd.cli.jobs.starting.follow_log", succeed)
    options = ["-v", "models:/models:ro", "-p", "8080:80", *(f"--forward={f}" for f in forwards)]
    jobctl("run", "--image", "alpine", *options, "ls", "-v", code=0)
    keys = spec_of(served, newest(served))["backend"]
    assert keys["volumes"] == [{"source": "models", "target": "/models", "read_only": True}]
    assert (keys["ports"], keys["command"]) == (ports, ["ls", "-v"])


@pytest.mark.parametrize(
    "words",
    [
        ["run", "-v", "a:/a", "ls"],
        ["run", "-p", "80", "ls"],
        ["job", "create", "a", "-v", "a:/a", "ls"],
    ],
)
def test_only_a_container_has_mounts_and_ports(jobctl, words):
    ran = jobctl(*words)
    assert ran.code != 0
    assert "is only for containers" in ran.err


def test_a_port_that_makes_no_sense_is_explained_beside_a_forward(jobctl):
    ran = jobctl("run", "--image", "alpine", "-p", ":::/", "--forward", "0:80")
    assert "a container port such as 8888" in ran.err


def test_the_fine_tuning_recipe_keeps_its_downloads_in_a_named_volume():
    spec = (ROOT / "docs/examples/fine-tune/train.yaml").read_text()
    ((name, target),) = (each.split(":") for each in yaml.safe_load(spec)["volumes"])
    assert is_name(name)
    assert Path("/root/.cache/huggingface").is_relative_to(target)


def test_a_cache_version_needs_a_cache(jobctl):
    ran = jobctl("run", "--image", "alpine", "--cache-version", "2")
    assert "--cache-version needs --cache" in ran.err


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "is_told"), [("--get out", True), ("--get out --cwd /app", False), ("", False)]
)
def test_a_failure_in_an_empty_working_directory_says_why_the_job_started_there(
    served, jobctl, monkeypatch, flags, is_told
):
    def fail(client, copy, **_):
        attempt = served.do(served.node.start, copy.job_id)
        served.do(served.node.end, attempt, Ending("failed", "exit", exit_code=2))
        return client.call(Ops.get_job(copy.job_id))

    monkeypatch.setattr("jobd.cli.jobs.starting.follow_log", fail)
    ran = jobctl("run", "--image", "app", *flags.split(), "--", "make", code=2)
    assert ("started in an empty working directory" in ran.err) == is_told
