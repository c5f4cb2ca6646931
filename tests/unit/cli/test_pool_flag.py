"""Saved work moves to a pool with `--pool` alone, and an `image` makes a container."""

import json
from pathlib import Path

import pytest
from msgspec.structs import replace

from actors.core.deploy.contents import contents_of
from actors.model.app import AppCode, Function
from jobd.files.spec_values import read_spec_values
from tests.unit.cli.pools import BIG, lease

STEPS = "name: p\njobs: {a: {shell: date}, b: {shell: date, placement: {node: pc}}}\n"


@pytest.fixture
def pool(served, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    lease(served, served.node.name)
    served.node.pools["big"] = replace(BIG, kind="kubernetes")


def job_of(jobctl, made):
    return json.loads(jobctl("job", "get", made.text.strip(), "-o", "json").out)


def test_apply_gives_the_pool_to_the_steps_that_have_no_place(served, jobctl, pool):
    Path("p.yaml").write_text(STEPS)
    jobctl("apply", "--pool", "big", "-f", "p.yaml", code=0)
    steps = read_spec_values(jobctl("get", "p", "--spec", code=0).out)["jobs"]
    assert [step["placement"] for step in steps.values()] == [{"pool": "big"}, {"node": "pc"}]
    jobctl("diff", "--pool", "big", "-f", "p.yaml", code=0)
    jobctl("diff", "-f", "p.yaml", code=1)
    assert "jobctl apply --pool big -f" in jobctl("start", "p", "--pool", "big", code=64).err


def test_a_saved_job_gets_its_pool_for_good_or_for_one_run(jobctl, pool):
    Path("j.yaml").write_text("{name: j, shell: date, trigger: manual}")
    jobctl("apply", "-f", "j.yaml", code=0)
    assert job_of(jobctl, jobctl("start", "j", "--pool", "big", code=0))["pool"] == "big"
    assert job_of(jobctl, jobctl("start", "j", code=0))["pool"] is None
    jobctl("apply", "--pool", "big", "-f", "j.yaml", code=0)
    assert job_of(jobctl, jobctl("start", "j", code=0))["pool"] == "big"


def test_a_start_that_its_pool_cannot_run_is_refused(jobctl, pool):
    Path("j.yaml").write_text("{name: j, shell: date, limits: {nofile: 99}, trigger: manual}")
    jobctl("apply", "-f", "j.yaml", code=0)
    assert "a Pod can't set `limits`" in jobctl("start", "j", "--pool", "big", code=78).err


@pytest.mark.parametrize(
    ("text", "types"),
    [
        ("defaults: {image: x}\njobs: {a: {shell: date}, b: {command: [date]}}", "container " * 2),
        ("defaults: {image: x, type: container}\njobs: {a: {shell: date}}", "container"),
        ("jobs: {a: {image: x, shell: date}, b: {shell: date}}", "container command"),
        ("jobs: {a: {type: container, image: x, shell: date}}", "container"),
        (
            "defaults: {image: x}\njobs: {a: {shell: date}, b: {shell: date, image: null}}",
            "container command",
        ),
        # These two had a meaning in 0.9.0.
        (
            "defaults: {image: x}\njobs: {a: {type: container}, b: {shell: date}}",
            "container command",
        ),
        (
            "defaults: {image: x, type: container}\njobs: {a: {command: date}, b: {shell: date}}",
            "container command",
        ),
    ],
)
def test_an_image_makes_a_step_a_container(jobctl, pool, text, types):
    Path("p.yaml").write_text(f"name: p\n{text}")
    jobctl("apply", "-f", "p.yaml", code=0)
    steps = read_spec_values(jobctl("get", "p", "--spec", code=0).out)["jobs"]
    assert [step["type"] for step in steps.values()] == types.split()


def test_a_containers_shell_is_its_command(jobctl, pool):
    def stored(key):
        Path("j.yaml").write_text(f"{{name: j, image: x, {key}: 'date | cat'}}")
        return job_of(jobctl, jobctl("run", "-d", "-f", "j.yaml", code=0))["spec"]

    assert stored("shell") == stored("command")


def test_a_deploy_names_every_function_that_a_warning_concerns():
    base = {"type": "python", "module": "m.py", "code": "1", "placement": {"pool": "big"}}
    functions = {
        name: Function(0, {"name": name, "function": name, "reuse": True}) for name in "fg"
    }
    (warning,) = contents_of(AppCode([base], functions)).warnings
    assert warning.first.text.startswith("f, g: ")
