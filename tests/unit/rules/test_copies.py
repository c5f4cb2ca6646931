"""A changed copy of a job is one operation, whichever way makes it.

Each case sends a sweep from the folder `vision`, and the same files from `speech`. In `speech`, it
then copies a job of the sweep with one other value, and looks at the copy as a user would.
"""

from __future__ import annotations

import json
import subprocess
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest
import yaml

from actors.core.job import Ending
from actors.core.spec.job_types import JOB_TYPES
from actors.core.supervisor.isolation import IMAGE_BUILDS
from actors.model.codec import SCHEMA
from actors.model.job import Output
from actors.model.leftovers import Leftovers
from jobd.client import Client
from tests.unit.http.jobs import forget
from tests.unit.rules.starts import PROJECT
from tests.unit.rules.work import set_level

pytestmark = [pytest.mark.slow, pytest.mark.sampled]

SWEPT = "--lr {lr} --seed {seed}"


class Type(NamedTuple):
    """The flags of a sweep, the key that has its values, and the column of the changed value."""

    flags: str
    key: str
    column: str = "lr"
    program: str = ""  # for a command after `--resume`


TYPES = {
    "command": Type(f"--resumable --send main.py -- train {SWEPT}", "args", program="-- train"),
    "container": Type(f"--resumable --image alpine --send . -- train {SWEPT}", "command"),
    "built container": Type(f"--resumable --build . -- train {SWEPT}", "command"),
    "python": Type(f"--resumable -t python main.py -- {SWEPT}", "args", program="main.py --"),
    "wasm": Type(f"-t wasm main.wasm -- {SWEPT}", "args"),
    "js": Type("-t js --module main.js --input lr={lr} --input seed={seed}", "input", "input.lr"),
}


class Desk:
    """Two projects with the same files, of which `vision` has run a sweep called `fit`."""

    def __init__(self, served, jobctl, monkeypatch, kind):
        self.served, self.jobctl, self.type = served, jobctl, TYPES[kind]
        set_level(served, SCHEMA)
        served.node.executors = (*JOB_TYPES, IMAGE_BUILDS)
        self.vision, self.speech = _project("vision"), _project("speech")
        monkeypatch.chdir(self.vision)
        sweep = ["--sweep=lr=0.3,0.2", "--sweep=seed=7"]
        jobctl("run", "--name=fit", *sweep, *self.type.flags.split(), code=0)
        self.old, first = (job["id"] for job in self.get("/jobs")["items"])
        self.finish(first, 0.3)
        self.finish(self.old, 0.2)
        monkeypatch.chdir(self.speech)
        jobctl("run", "--name=fit", *sweep, *self.type.flags.split(), code=0)

    def get(self, path):
        return self.served.api("GET", path).json

    def finish(self, job_id, loss):
        text = json.dumps({"val_loss": loss}).encode()
        saved = {"has_saved": True, "left": Leftovers(has_state=True)}
        ending = Ending("succeeded", "exit", 0, output=Output(text, len(text)), **saved)
        self.served.do(self.served.node.end, self.served.do(self.served.node.start, job_id), ending)

    def newest(self):
        return self.get("/jobs")["items"][0]

    def edited(self, text):
        """Replace the learning rate in a printed spec, and leave its labels as they are."""
        lines = text.splitlines()
        return "\n".join(e if "sweep" in e else e.replace("0.2", "0.1") for e in lines)

    def source(self, query=""):
        return self.get(f"/jobs/{self.old}/source{query}")["source"]

    def post(self, path, text):
        answer = self.served.api("POST", path, text.encode(), headers=_YAML)
        assert answer.status == 202, answer.body
        assert not answer.json.get("warnings")

    @property
    def value(self):
        """The new value of the type's key."""
        words = ["--lr", "0.1", "--seed", "7"]
        values = {"args": words, "command": ["train", *words], "input": {"lr": 0.1, "seed": 7}}
        return values[self.type.key]

    @property
    def retry_flags(self):
        return ["--input", "lr=0.1"] if self.type.key == "input" else ["--", *self.value]

    def printed(self):
        return self.jobctl("get", self.old, "--spec", code=0).text


_YAML = {"Content-Type": "application/yaml"}


def _project(name):
    (folder := Path(name).resolve()).mkdir()
    for file, text in PROJECT.items():
        (folder / file).write_text(text)
    git = f"git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm {name}"
    subprocess.run(["/bin/sh", "-ec", git], cwd=folder, check=True)
    return folder


def run_with_changes(desk):
    desk.post("/jobs", desk.edited(desk.source()))


def resume_with_changes(desk):
    desk.post(f"/jobs?resume={desk.old}", desk.edited(desk.source("?resume=true")))


def resume_with_a_flag(desk):
    setting = f"--set={desk.type.key}={json.dumps(desk.value)}"
    desk.jobctl("run", "-d", "--resume", desk.old, setting, code=0)


def resume_with_a_command(desk):
    program = desk.type.program.split() or ["--"]
    desk.jobctl("run", "-d", "--resume", desk.old, *program, *desk.value, code=0)


def resume_with_a_file(desk):
    Path("copy.yaml").write_text(desk.edited(desk.printed()))
    desk.jobctl("retry", desk.old, "--resume", "-f", "copy.yaml", code=0)


def resume_in_python(desk):
    with Client(desk.served.url, token=desk.served.token) as client:
        client.retry(desk.old, resume=True, changes={desk.type.key: desk.value})


def retry(desk):
    desk.jobctl("retry", desk.old, *desk.retry_flags, code=0)


def retry_and_resume(desk):
    desk.jobctl("job", "retry", desk.old, "--resume", *desk.retry_flags, code=0)


def edit_the_printed_spec(desk):
    Path("copy.yaml").write_text(desk.edited(desk.printed()))
    desk.jobctl("job", "create", "-f", "copy.yaml", code=0)


def apply_the_printed_spec(desk):
    Path("copy.yaml").write_text(desk.edited(desk.printed()))
    desk.jobctl("apply", "-f", "copy.yaml", code=0)


def override_the_printed_spec(desk):
    Path("copy.yaml").write_text(desk.printed())
    setting = f"--set={desk.type.key}={json.dumps(desk.value)}"
    desk.jobctl("run", "-d", "-f", "copy.yaml", setting, code=0)


def submit_it_in_a_batch(desk):
    with Client(desk.served.url, token=desk.served.token) as client:
        client.submit_many([yaml.safe_load(desk.edited(client.job_source(desk.old).source))])


WAYS = (
    *(run_with_changes, resume_with_changes, resume_with_a_flag, resume_with_a_command),
    *(resume_with_a_file, resume_in_python, retry, retry_and_resume, edit_the_printed_spec),
    *(apply_the_printed_spec, override_the_printed_spec, submit_it_in_a_batch),
)


def is_possible(kind, way):
    if (kind, way) == ("python", resume_with_a_command):
        return False  # the command names the script, and so sends it anew
    return "--resumable" in TYPES[kind].flags or "resume" not in way.__name__


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_the_table_has_every_job_type():
    assert JOB_TYPES.keys() <= TYPES.keys()


@pytest.mark.parametrize(
    ("kind", "way"), [case for case in product(TYPES, WAYS) if is_possible(*case)]
)
def test_a_copy_has_its_own_values_and_the_origin_of_its_files(
    served, jobctl, monkeypatch, kind, way
):
    desk = Desk(served, jobctl, monkeypatch, kind)
    way(desk)
    copy, old = desk.newest(), desk.get(f"/jobs/{desk.old}")
    assert copy["display_name"] == "fit seed=7"
    assert copy["labels"] == {"sweep": old["labels"]["sweep"], "sweep.seed": "7"}
    assert copy["origin"] == old["origin"]
    assert copy["origin"]["folder"] == str(desk.vision)
    assert copy["origin"]["commit"]
    assert json.loads(jobctl("get", "fit", "-o", "json").out)["id"] != copy["id"]

    desk.finish(copy["id"], 0.1)
    monkeypatch.chdir(desk.vision)
    compared = json.loads(jobctl("job", "compare", "fit", "-o", "json", code=0).out)
    assert compared["best"] == copy["id"]
    assert compared["items"][0]["parameters"] == {desk.type.column: "0.1"}
    rates = [row["parameters"][desk.type.column] for row in compared["items"]]
    assert rates == ["0.1", "0.2", "0.3"]


@pytest.fixture
def desk(served, jobctl, monkeypatch):
    return Desk(served, jobctl, monkeypatch, "command")


def test_copies_without_any_swept_value_stay_in_their_sweep(desk, jobctl, monkeypatch):
    monkeypatch.chdir(desk.vision)
    for rate in ("0.1", "0.05"):
        jobctl("retry", desk.old, "--", "--lr", rate, code=0)
        desk.old = desk.newest()["id"]
        assert desk.newest()["display_name"] == "fit"
        desk.finish(desk.old, float(rate))
    rows = json.loads(jobctl("job", "compare", "fit", "-o", "json").out)["items"]
    assert [row["parameters"]["lr"] for row in rows] == ["0.05", "0.1", "0.2", "0.3"]


def test_a_printed_spec_has_no_swept_value_and_outlasts_its_job(served, jobctl, monkeypatch):
    desk = Desk(served, jobctl, monkeypatch, "js")
    spec = yaml.safe_load(desk.printed())
    assert spec["labels"].keys() == {"sweep", "jobd.copy_of"}
    forget(desk.served, desk.old, kept=True)
    served.node.clock.time_ms += 60_000
    assert desk.served.api("POST", "/jobs", spec).status == 202
    assert desk.newest()["display_name"] == "fit lr=0.2 seed=7"
    assert desk.newest()["origin"]["folder"] == str(desk.vision)

    spec["labels"]["jobd.copy_of"] = "0" * len(desk.old)
    assert desk.served.api("POST", "/jobs", spec).status == 202
    assert desk.newest()["labels"].keys() == {"sweep"}


def test_a_copy_that_sends_other_files_has_their_origin(desk, jobctl):
    Path("copy.yaml").write_text(desk.printed())
    Path("main.py").write_text("print('edited')\n")
    jobctl("run", "-d", "-f", "copy.yaml", "--send", "main.py", code=0)
    assert desk.newest()["origin"]["folder"] == str(desk.speech)


def test_a_definition_made_of_a_printed_spec_is_no_copy(desk, jobctl):
    Path("saved.yaml").write_text(desk.printed() + "trigger: manual\n")
    for command in ("apply", "job create"):
        jobctl(*command.split(), "-f", "saved.yaml", code=0)
        jobctl("start", "trigger/fit", code=0)
        assert desk.newest()["labels"].keys() == {"sweep"}


def test_a_copy_of_a_copy_keeps_your_comments(desk):
    desk.post("/jobs", f"# my idea\n{desk.source()}")
    desk.old = desk.newest()["id"]
    assert "# my idea" in desk.source()
    assert yaml.safe_load(desk.source())["labels"]["jobd.copy_of"] == desk.old


def test_a_stored_jobs_flag_wins_over_its_label(served, jobctl):
    """Earlier releases gave a changed copy all labels of its original."""
    for rate in ("0.2", "0.1"):
        labels = {"sweep": "a", "sweep.lr": "0.2"}
        spec = {"name": "fit", "type": "command", "shell": f"train --lr {rate}", "labels": labels}
        served.api("POST", "/jobs", spec)
    names = [job["display_name"] for job in served.api("GET", "/jobs").json["items"]]
    assert names == ["fit lr=0.1", "fit lr=0.2"]
    rows = served.api("GET", "/jobs/compare?label=sweep").json["items"]
    assert [row["parameters"] for row in rows] == [{"lr": "0.2"}, {"lr": "0.1"}]


def finished_start(served, jobctl, *words):
    set_level(served, SCHEMA)
    jobctl("job", "create", "saved", "--set=trigger=manual", *words, code=0)
    served.do(served.node.run, job_id := jobctl("start", "saved", code=0).text.strip())
    return job_id


def spec_of(served, ran):
    return served.api("GET", f"/jobs/{ran.text.strip()}").json["spec"]


@pytest.mark.parametrize("flags", [[], ["--input", "n=2"]])
@pytest.mark.parametrize("program", ["-- echo a", "--image alpine -- echo a", "-t python main.py"])
def test_retry_takes_arguments_as_start_does(served, jobctl, program, flags):
    Path("main.py").write_text(PROJECT["main.py"])
    old = finished_start(served, jobctl, "--input", "n=1", *program.split())
    started = spec_of(served, jobctl("start", "saved", *flags, "--", "b", "-c", code=0))
    for latest in ([], ["--latest"]):
        ran = jobctl("retry", old, *latest, *flags, "--", "b", "-c", code=0)
        assert spec_of(served, ran) == started
        served.do(served.node.run, ran.text.strip())
        again = jobctl("retry", ran.text.strip(), "--latest", code=0)
        assert spec_of(served, again) == started


def test_retry_refuses_the_arguments_that_start_refuses(served, jobctl):
    old = finished_start(served, jobctl, "--set=shell=echo a", "--", "true")
    for words in (["--", "b"], ["b"]):
        started, retried = jobctl("start", "saved", *words), jobctl("retry", old, *words)
        assert retried.code == started.code != 0
        assert retried.err.splitlines()[0] == started.err.splitlines()[0]
    assert len(served.api("GET", "/jobs").json["items"]) == 1


def test_a_workspace_repeats_a_run_with_other_arguments(served, jobctl):
    set_level(served, SCHEMA)
    Path("main.py").write_text(PROJECT["main.py"])
    old = jobctl("run", "-d", "--workspace", ".", "--", "echo", "a", code=0).text.strip()
    served.do(served.node.run, old)
    spec = spec_of(served, jobctl("retry", old, "--", "b", code=0))
    assert spec == served.api("GET", f"/jobs/{old}").json["spec"] | {"argv": ["echo", "b"]}


def test_a_run_takes_no_arguments(served, jobctl):
    served.api("PUT", "/pipelines/etl", {"name": "etl", "jobs": {"ok": {"gate": {}}}})
    run = jobctl("start", "etl", code=0).text.strip()
    assert "`-- ARGS` doesn't apply to runs" in jobctl("retry", run, "--", "b", code=64).err


def test_a_key_of_a_retry_belongs_to_its_arguments(served, jobctl):
    path = f"/jobs/{finished_start(served, jobctl, '--', 'echo', 'a')}/retry"
    key = {"Idempotency-Key": "again"}
    first, same, other = (served.api("POST", path, {"args": [a]}, headers=key) for a in "bbc")
    assert same.json["id"] == first.json["id"]
    assert other.json["type"] == "urn:jobd:problem:idempotency_mismatch"
