"""A relative `cwd` is one of the caller's machine: the job gets it whole, and goes there."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.jobctl import InProcess
from tests.unit.cli.jobs import newest, spec_of
from tests.unit.http.facade import Facade


@pytest.fixture
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the caller's directory."""
    (tmp_path / "place").mkdir()
    monkeypatch.chdir(tmp_path / "place")
    for name in ("JOBD_DATA", "XDG_RUNTIME_DIR"):
        monkeypatch.delenv(name, raising=False)
    return tmp_path / "place"


@pytest.fixture
def node(served: Facade, here: Path) -> str:
    """Have the facade's node run on this machine; return its name."""
    (shown,) = served.api("GET", "/nodes").json["items"]
    run = here / "jobd-data" / "run"
    run.mkdir(parents=True)
    (run / "node.json").write_text(json.dumps({"url": served.url, "node": shown["id"]}))
    return str(shown["name"])


def _is_placed(spec: dict[str, Any], cwd: Path, node: str) -> bool:
    return (spec["cwd"], spec["placement"]["node"]) == (str(cwd), node)


@pytest.mark.parametrize(("given", "below"), [(".", ""), ("sub", "sub"), ("../x", "../x")])
def test_the_flag_starts_in_the_callers_directory(
    served: Facade, jobctl: InProcess, here: Path, node: str, given: str, below: str
) -> None:
    jobctl("job", "create", "j", "--cwd", given, "--", "true", code=0)
    assert _is_placed(spec_of(served, newest(served)), here / below, node)


@pytest.mark.slow
def test_a_file_starts_in_its_own_directory(
    served: Facade, jobctl: InProcess, here: Path, node: str
) -> None:
    (here / "jobs").mkdir()
    file = here / "jobs" / "job.yaml"
    file.write_text("name: j\ntype: command\ncmd: 'true'\ncwd: sub\nplacement: {spread: true}\n")
    for command in (["job", "create"], ["job", "batch"], ["apply"]):
        jobctl(*command, "-f", "jobs/job.yaml", code=0)
        spec = spec_of(served, newest(served))
        assert _is_placed(spec, here / "jobs" / "sub", node)
        assert spec["placement"]["spread"]
    jobctl("validate", "-f", "jobs", code=0)
    assert f"cwd: {here}/jobs/sub" in jobctl("plan", "-f", "jobs").text
    jobctl("diff", "-f", "jobs", code=0)
    file.write_text("name: j\ntype: command\ncmd: 'true'\ncwd: sub\ntrigger: {every: 1h}\n")
    jobctl("apply", "-f", "jobs/job.yaml", code=0)
    assert _is_placed(served.api("GET", "/schedules/j").json["spec"], here / "jobs" / "sub", node)


def test_a_containers_volumes_start_in_the_callers_directory(
    served: Facade, jobctl: InProcess, here: Path, node: str
) -> None:
    (here / "models").mkdir()
    words = ["-v", "./src:/app:ro", "-v", "models:/models", "-p", "80:80", "alpine"]
    ran = jobctl("job", "create", "j", "-t", "container", *words, code=0)
    spec = spec_of(served, newest(served))
    assert spec["backend"]["volumes"] == [
        {"source": str(here / "src"), "target": "/app", "read_only": True},
        {"source": "models", "target": "/models"},
    ]
    assert (spec["backend"]["ports"], spec["placement"]["node"]) == (["80:80"], node)
    assert "to mount the local directory, use ./models" in ran.err


def test_other_problems_of_such_a_file_keep_their_places(
    jobctl: InProcess, here: Path, node: str
) -> None:
    (here / "job.yaml").write_text("name: j\ntype: command\ncwd: sub\ncmd: 'true'\nvolums: []\n")
    for command in (["job", "create"], ["apply"], ["validate"]):
        ran = jobctl(*command, "-f", "job.yaml")
        assert (ran.code, "job.yaml:5:1: $.volums" in ran.err) == (78, True)
        assert "$.cwd" not in ran.err


def test_without_a_node_here_it_is_refused(served: Facade, jobctl: InProcess, here: Path) -> None:
    for command in (["run"], ["job", "create", "j"]):
        ran = jobctl(*command, "--cwd", ".", "--", "true")
        assert (ran.code, "no node of the cluster was found here" in ran.err) == (78, True)
        assert "Send the directory with --send" in ran.err
    assert served.api("GET", "/jobs").json["items"] == []


def test_another_node_has_no_such_directory(jobctl: InProcess, node: str) -> None:
    ran = jobctl("job", "create", "j", "--cwd", ".", "--node", "far", "--", "true")
    assert (ran.code, "the job is pinned to node far" in ran.err) == (78, True)
    jobctl("job", "create", "j", "--cwd", ".", "--node", node, "--", "true", code=0)


@pytest.mark.parametrize("path", ["/jobs", "/jobs/plan"])
def test_a_node_refuses_what_is_not_absolute(served: Facade, path: str) -> None:
    spec = {"name": "j", "type": "command", "cmd": "true", "cwd": "sub"}
    answer = served.api("POST", path, spec)
    assert answer.status == 422
    assert answer.json["errors"][0]["path"] == "$.cwd"
    assert "expected an absolute path" in answer.json["errors"][0]["message"]


@pytest.mark.slow
@pytest.mark.parametrize("cwd", ["~/app", "home/app"])
@pytest.mark.parametrize(
    ("noun", "form", "path"),
    [
        ("schedule", "{name: j, trigger: {every: 1h}, %s}", ()),
        ("pipeline", "{name: j, jobs: {1st: {%s}}}", ("jobs", "1st")),
        ("hook", "{name: j, on: a, job: {name: j, %s}}", ("job",)),
    ],
)
def test_jobs_steps_and_hooks_take_the_same_directories(
    served, jobctl, here, node, monkeypatch, cwd, noun, form, path
):
    monkeypatch.setenv("HOME", str(here / "home"))
    keys = f"type: command, cmd: x, cwd: {cwd}, environment: {{A: 3.10, B: $HOME}}"
    (here / "f.yaml").write_text(form % keys)
    for command in ("validate", "apply"):
        ran = jobctl(command, "-f", "f.yaml")
        assert (ran.code, ran.err.count("in the value is not expanded")) == (0, 1), ran.err
    spec = served.api("GET", f"/{noun}s/j").json["spec"]
    for key in path:
        spec = spec[key]
    assert _is_placed(spec, here / "home" / "app", node)
    assert spec["environment"]["A"] == "3.10"


SCRIPT = "type: command, cmd: ./bin/check.sh"


def _apply_with_script(jobctl, here, text):
    (here / "bin").mkdir(exist_ok=True)
    (here / "bin" / "check.sh").touch(0o755)
    (here / "notes").touch()
    (here / "f.yaml").write_text(text)
    return jobctl("apply", "-f", "f.yaml", code=0).err


def _sources(spec):
    return [each.get("source") for each in spec.get("files", ())]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("noun", "form", "path"),
    [
        ("schedule", "{name: j, trigger: {every: 1h}, %s}", ()),
        ("hook", "{name: j, on: a, job: {name: j, %s}}", ("job",)),
        ("pipeline", "{name: j, files: [notes], jobs: {a: {%s}}}", ("jobs", "a")),
        ("pipeline", "{name: j, jobs: {a: {files: [bin/check.sh], %s}}}", ("jobs", "a")),
    ],
)
def test_a_script_beside_the_spec_is_sent(served, jobctl, here, node, noun, form, path):
    err = _apply_with_script(jobctl, here, form % SCRIPT)
    spec = served.api("GET", f"/{noun}s/j").json["spec"]
    for key in path:
        spec = spec[key]
    assert ("./bin/check.sh" in _sources(spec), "placement" in spec) == (True, False)
    assert ("without the files beside it" in err) == (noun != "pipeline")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("entry", "is_sent"),
    [
        (".", False),
        ("bin", False),
        ("{source: notes, target: bin/check.sh}", False),
        ("{source: bin/check.sh, target: bin/}", False),
        ("{git: 'https://git.invalid/a', ref: main}", False),
        ("{git: 'https://git.invalid/a', ref: main, target: lib}", True),
        ("{source: bin, target: other}", True),
        ("notes", True),
    ],
)
def test_a_job_whose_files_have_its_script_stays_as_it_is(served, jobctl, here, entry, is_sent):
    text = f"{{name: j, trigger: {{every: 1h}}, files: [{entry}], {SCRIPT}}}"
    _apply_with_script(jobctl, here, text)
    assert len(served.api("GET", "/schedules/j").json["spec"]["files"]) == 1 + is_sent


@pytest.mark.parametrize("keys", [SCRIPT, "type: command, cmd: x, cwd: ."])
def test_apply_says_when_it_pins_a_step(served, jobctl, here, node, keys):
    err = _apply_with_script(jobctl, here, f"{{name: p, jobs: {{a: {{{keys}}}}}}}")
    assert _is_placed(served.api("GET", "/pipelines/p").json["spec"]["jobs"]["a"], here, node)
    assert f"step a is pinned to node {node}" in err
    assert "`files: [.]`" in err


@pytest.mark.parametrize(
    ("line", "explains"),
    [("run -d", False), ("run -d --name j --every 1h", True), ("job create j", True)],
)
def test_only_a_definition_explains_that_its_program_travels_alone(jobctl, here, line, explains):
    (here / "check.sh").touch(0o755)
    err = jobctl(*line.split(), "--", "./check.sh", code=0).err
    assert ("without the files beside it" in err) == explains


def test_a_missing_path_in_a_flag_gets_no_advice_on_spec_files(jobctl, here):
    err = jobctl("run", "--send", "data", "--", "true", code=78).err
    assert err == f"jobctl: data can't be sent, because {here}/data doesn't exist\n"
