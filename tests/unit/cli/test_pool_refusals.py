"""A pool refuses a line once, by its real kind, and the line that it prints is accepted."""

from __future__ import annotations

import json
import re
import shlex
from pathlib import Path

import pytest
from msgspec.structs import replace

from jobd.cli.jobs.job_ending import _log_line
from tests.unit.cli.pools import BIG, lease
from tests.unit.cli.refused_lines import KUBERNETES, RAY, TRAIN, printed_line

CASES = {
    f"{kind}: {name}": (kind, *lines)
    for kind, table in (("kubernetes", KUBERNETES), ("ray", RAY))
    for name, lines in table.items()
}


@pytest.fixture(autouse=True)
def project(served, tmp_path, monkeypatch):
    (folder := tmp_path / "speech" / "sub").mkdir(parents=True)
    for each in (folder, folder.parent):
        (each / "train.py").write_text("print(1)")
        (each / "Dockerfile").write_text("FROM busybox")
    (folder.parent / "requirements.txt").write_text("")
    monkeypatch.chdir(folder.parent)
    lease(served, served.node.name)


@pytest.mark.parametrize(("kind", "typed", "better"), CASES.values(), ids=CASES)
def test_the_printed_line_is_accepted(served, jobctl, kind, typed, better):
    served.node.pools["big"] = replace(BIG, kind=kind)
    refused = jobctl("run", "--pool", "big", "-d", *shlex.split(typed))
    assert re.findall("Ray|Kubernetes", refused.err) == [kind.title()]
    line = printed_line(refused)
    assert line.replace(" --pool big -d", "") == f"run {better}"
    made = jobctl(*shlex.split(line), code=0)
    assert "warning" not in made.err
    assert json.loads(jobctl("job", "get", made.text.strip(), "-o", "json").out)["pool"] == "big"


@pytest.mark.parametrize(
    ("kind", "flags"),
    [
        ("kubernetes", "--build . -v cache:/cache"),
        ("kubernetes", "--build . -p 80"),
        ("ray", "--build . -p 80"),
    ],
)
def test_the_line_leaves_out_and_names_the_flags_that_a_pool_refuses(served, jobctl, kind, flags):
    served.node.pools["big"] = replace(BIG, kind=kind)
    refused = jobctl("run", "--pool", "big", "-d", *flags.split(), *TRAIN.split())
    jobctl(*shlex.split(printed_line(refused)), code=0)
    assert f"leaves out {flags.split()[2]}," in " ".join(refused.err.split())


def test_no_image_is_recommended_in_a_pool_without_containers(served, jobctl):
    served.node.pools["big"] = BIG
    assert "--image" in jobctl("run", "-d", "redis:7", code=0).err
    assert "--image" not in jobctl("run", "--pool", "big", "-d", "redis:7", code=0).err


def test_a_build_is_refused_with_the_line_that_pushes_its_image(served, jobctl):
    served.node.pools["big"] = replace(BIG, kind="kubernetes")
    flags = ("--build", "sub", "--build-arg", "V=1", "--target", "gpu", "--dockerfile", "Other")
    said = " ".join(jobctl("run", "--pool", "big", *flags).err.split())
    assert "`docker build --push -t IMAGE -f sub/Other --target gpu --build-arg V=1 sub && " in said


def test_a_command_that_names_this_folder_is_refused_for_a_pod(served, jobctl):
    served.node.pools["big"] = replace(BIG, kind="kubernetes")
    backup = ("backup", "--cron", "0 3 * * *", "--", "tar", "-czf", "b", "-C", Path.cwd(), "sub")
    said = " ".join(jobctl("job", "create", "--pool", "big", *backup).err.split())
    assert "but in no Pod" in said and "path_not_in_pod" in said
    jobctl("get", "backup", code=66)
    (line,) = re.findall(r"`jobctl (job create [^`]*)`", said)
    assert "--pool" not in line
    jobctl(*shlex.split(line), code=0)
    jobctl("delete", "backup", code=0)
    jobctl("job", "create", "--pool", "big", "--set=ignore=[path_not_in_pod]", *backup, code=0)


def test_a_refusal_names_the_flag_that_you_typed(served, jobctl):
    served.node.pools["big"] = replace(BIG, kind="")
    said = jobctl("run", "--pool", "big", "-v", "cache:cache", "--", "true").err
    assert "-v: " in said and "$." not in said


@pytest.mark.parametrize(
    ("kind", "keys", "advice"),
    [
        ("kubernetes", {"shell": "date", "limits": {"nofile": 99}}, "leave them out"),
        (
            "kubernetes",
            {"type": "container", "image": "x", "project": "."},
            "or in `files` (--send) instead",
        ),
        (
            "ray",
            {"type": "container", "image": "x"},
            "leave out `image`, and get its packages from a `project`",
        ),
    ],
)
def test_a_spec_gets_advice_in_its_own_words(served, jobctl, tmp_path, kind, keys, advice):
    served.node.pools["big"] = replace(BIG, kind=kind)
    spec = {"name": "j", "placement": {"pool": "big"}, "trigger": {"every": "1h"}} | keys
    (file := tmp_path / "job.json").write_text(json.dumps(spec))
    for verb in (("apply",), ("run", "-d")):
        assert advice in " ".join(jobctl(*verb, "-f", str(file)).err.split())


@pytest.mark.parametrize(("image", "more"), [("--image=x", " --send ."), ("--build=.", "")])
def test_a_sweep_of_containers_in_a_workspace_is_given_fresh_folders(jobctl, image, more):
    ran = jobctl("run", "-d", "--sweep", "n=1,2", "--workspace", ".", image, "--", "true")
    assert f"run{more} -d --sweep n=1,2 {image} -- true`" in " ".join(ran.err.split())
    assert not Path(".jobd-workspace").exists()


def test_a_program_that_a_pod_lacks_is_named_without_a_terminal():
    job = {"id": "j", "state": "failed", "reason": "exit", "pool": "big", "detail": "no /x"}
    job |= {"sentence": "failed: no /x"}
    assert _log_line(job | {"exit_code": 127}, is_evident=True) == "job j failed: no /x"
    assert _log_line(job | {"exit_code": 1}, is_evident=True) == ""
