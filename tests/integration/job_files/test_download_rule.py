"""Rule 5: a download never destroys your files, and takes the place of the run that it replaces.

Two jobs write to `out/`, and both are downloaded. The oracle knows only the page of rules, the
files on the laptop and in the job, and what the client has said. A job's type and place don't
affect a download, so every job is a command on the only node.
"""

from __future__ import annotations

import shutil
from contextlib import suppress
from itertools import product
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import pytest

from actors.errors import Conflict
from jobd.client import Client
from tests.integration.client.conftest import cluster_of
from tests.support.crossing import covering
from tests.support.jobctl import InProcess
from tests.unit.files.local_files import write

pytestmark = pytest.mark.shares_node

SAVE = 'save() { for f; do mkdir -p "$(dirname out/$f)"; echo "$JOBD_JOB_ID $f" >out/$f; done; }'
FIRST = "save args model w/best epoch-1 epoch-2; echo same >out/config"
SENDING = {"nothing": [], "--send": ["--send", "."], "--workspace": ["--workspace", "."]}
WRITES = {
    "the same files": "save args model w/best epoch-1 epoch-2",
    "fewer epochs": "save args model w/best epoch-1",
    "further epochs": "save model epoch-3",
    "shards": "rm -rf out; save args shard w/best",
    "shards, and the same config": "rm -rf out; save shard; echo same >out/config",
    "no subfolder": "rm -rf out; save args model; echo same >out/config",
    "other names": "rm -rf out; save later",
}
PARTS = 'rm -rf out; mkdir out; for n in $(seq $1); do echo "run of $1" >out/part-$n; done'
ROUND = "mkdir -p runs/$1; echo $1 | tee runs/$1/model.pt runs/latest"


class Case(NamedTuple):
    sending: str
    git: str
    start: str
    writes: str
    between: str
    client: str

    def is_accepted(self):
        is_refused = self.sending == "--workspace" and self.start == "tasks"
        return not is_refused and (self.start, self.client) != ("retry", "--get")


DIMENSIONS = Case(
    sending=SENDING,
    git=("ignored", "not ignored"),
    start=("hand", "resume", "retry", "--from-job", "tasks", "after a fresh folder"),
    writes=WRITES,
    between=("nothing", "an edit", "an edit during the job", "my own files", "a lost cache"),
    client=("--get", "download", "--force", "Python", "the older job last"),
)


CASES = covering(filter(Case.is_accepted, map(Case._make, product(*DIMENSIONS))))


def files_in(folder):
    found = (path for path in folder.rglob("*") if path.is_file())
    return {path.relative_to(folder).as_posix(): path.read_text("latin-1") for path in found}


class Laptop:
    def __init__(self, case, node, top, jobctl, caplog):
        self.case, self.node, self.top, self.jobctl, self.caplog = case, node, top, jobctl, caplog
        self.folder = Path.cwd()
        self.place = "0/out" if case.start == "tasks" else "out"
        self.flags = ["--get", "out/", *(["--tasks=2"] if case.start == "tasks" else [])]
        write(self.folder, {".gitignore": b"out/" if case.git == "ignored" else b""})

    def plan(self, script):
        """Each job also copies the laptop as it is before the download, and its own files."""
        notes = f"{self.top}/$JOBD_JOB_ID"
        (self.top / "plan").write_text(
            f'{SAVE}\ntest "${{JOBD_TASK_INDEX:-0}}" = 0 || {{ save other; exit; }}\n'
            f"mkdir {notes}; cp -r . {notes}/start\n{script}\n"
            f"cp -r out {notes}/end; cp -r {self.folder} {notes}/laptop; echo $JOBD_JOB_ID"
        )

    def run(self, *flags):
        ran = self.jobctl("run", *self.flags, *flags, "--", "sh", str(self.top / "plan"), code=0)
        return self.node.ended(ran.text.split()[-1])["id"], ran.err

    def first_run(self):
        self.plan(FIRST)
        is_fresh = self.case.start == "after a fresh folder"
        resumable = ["--resumable"] if self.case.start == "resume" else []
        return self.run(*resumable, *([] if is_fresh else SENDING[self.case.sending]))[0]

    def second_run(self, first):
        between, out = self.case.between, self.folder / self.place
        if between == "an edit":
            write(out, {"args": b"my edit"})
        if between == "my own files":
            write(out, {"shard": b"my shard", "later": b"my notes"})
        if between == "a lost cache":
            shutil.rmtree(self.top / "cache")
        edit = f"; echo my edit >{out}/args" if between == "an edit during the job" else ""
        self.plan(WRITES[self.case.writes] + edit)
        if self.case.start == "retry":
            retried = self.jobctl("job", "retry", first, code=0).text.strip()
            return self.node.ended(retried)["id"], ""
        flags = {"resume": ["--resume", first], "--from-job": ["--from-job", first]}
        detach = [] if self.case.client == "--get" else ["--detach"]
        return self.run(*SENDING[self.case.sending], *flags.get(self.case.start, ()), *detach)

    def download(self, job_id):
        if self.case.client != "Python":
            force = [] if self.case.client == "download" else ["--force"]
            ran = self.jobctl("job", "download", job_id, *force)
            assert not ran.code or "nothing was written" in ran.err or "is a file" in ran.err
            return ran.err
        with Client(cluster_of(self.node), token=self.node.token) as client, suppress(Conflict):
            client.download_files(job_id, task=None, overwrite=True)
        return self.caplog.text

    def check(self, job_id, other_id, before, said):
        after, notes = files_in(self.folder), self.top / job_id
        started_with, result = files_in(notes / "start"), files_in(notes / "end")
        for path, text in before.items():
            is_kept = text in after.values() or text in started_with.values()
            assert is_kept or not path.startswith(self.place), f"{path} was destroyed: {said}"

        out, other = files_in(self.folder / self.place), files_in(self.top / other_id / "end")
        earlier = {
            path.removeprefix(f"{self.place}/"): text
            for path, text in before.items()
            if path.startswith(f"{self.place}/")
        }
        lacking = earlier.keys() - result.keys()
        rest = {path for path in lacking if earlier[path] == other.get(path)}
        has_replaced = any(
            earlier[path] != out[path] == result.get(path)
            for path in earlier.keys() & out & {*other}
        )
        takes_place = has_replaced and job_id > other_id and self.case.between != "a lost cache"
        assert lacking - out.keys() == (rest if takes_place else set()), said


@pytest.fixture
def jobctl(node, tmp_path, monkeypatch, capfdbinary):
    (folder := tmp_path / "laptop").mkdir()
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(folder)
    return InProcess(capfdbinary)


@pytest.mark.sampled
@pytest.mark.parametrize("case", CASES, ids=", ".join)
def test_a_download_destroys_nothing_and_replaces_a_run(case, node, tmp_path, jobctl, caplog):
    caplog.set_level("INFO", "jobd.client")
    laptop = Laptop(case, node, tmp_path, jobctl, caplog)
    first = laptop.first_run()
    second, said = laptop.second_run(first)
    if case.client != "--get":
        said = laptop.download(second)
    laptop.check(second, first, files_in(tmp_path / second / "laptop"), said)
    if case.client == "the older job last":
        before = files_in(laptop.folder)
        laptop.check(first, second, before, laptop.download(first))


def save(jobctl, sending, names, *flags):
    """Run a job that writes some files and `config`, and return its id and what jobctl said."""
    script = f"set -e; {SAVE}; save {names}; echo same >out/config; echo $JOBD_JOB_ID"
    ran = jobctl("run", sending, ".", "--get", "out/", *flags, script, code=0)
    return ran.text.strip(), ran.err


@pytest.mark.parametrize("sending", ["--send", "--workspace"])
def test_building_on_an_earlier_run_is_an_ordinary_success(jobctl, sending):
    said = [save(jobctl, sending, names)[1] for names in ("part-1 part-2", "epoch-1 epoch-2 last")]
    later = ("epoch-3 last", "epoch-3 epoch-4 last", "epoch-1 epoch-2 epoch-3 epoch-4 last")
    said += [save(jobctl, sending, names)[1] for names in later]
    assert len(files_in(Path("out"))) == 8
    assert "warning" not in "".join(said)


def test_only_jobctl_replaces_an_unchanged_download_by_default(node, jobctl):
    run = ("run", "--get", "w", "echo $JOBD_JOB_ID | tee w")
    first, _ = (jobctl(*run, code=0).text.strip() for _ in range(2))
    with Client(cluster_of(node), token=node.token) as client, pytest.raises(Conflict):
        client.download_files(first)
    assert ".jobd-replaced" in jobctl("job", "download", first, code=0).err
    assert Path("w").read_text().strip() == first


def run_script(jobctl, node, script, number, *flags, code=0):
    ran = jobctl("run", *flags, "--", "sh", "-c", script, "sh", str(number), code=code)
    assert "warning" not in ran.err or code, ran.err
    return node.ended(node.call("GET", "/jobs?limit=1")["items"][0]["id"])["id"]


def library(node):
    return Client(cluster_of(node), token=node.token)


def set_aside():
    return sorted(path.split("/", 1)[1] for path in files_in(Path(".jobd-replaced")) if "/" in path)


@pytest.mark.sampled
@pytest.mark.parametrize("client", ["--get", "download", "Python"])
@pytest.mark.parametrize("sending", ["--send=.", "--workspace=."])
def test_a_shorter_run_leaves_only_its_own_files_and_yours(jobctl, node, sending, client):
    Path(".jobdignore").write_text("out")
    run_script(jobctl, node, PARTS, 3, sending, "--get=out/")
    Path("out/notes").write_text("mine")
    run_script(jobctl, node, "rm -rf out; false", 0, sending, "--get=out/", code=1)
    detach = [] if client == "--get" else ["--detach"]
    job_id = run_script(jobctl, node, PARTS, 2, sending, "--get=out/", *detach)
    if client == "download":
        assert "out/part-3" in jobctl("job", "download", job_id, code=0).err
    if client == "Python":
        with library(node) as jobd:
            jobd.download_files(job_id, overwrite=True)
    new = "run of 2\n"
    assert files_in(Path("out")) == {"part-1": new, "part-2": new, "notes": "mine"}
    (place,) = Path(".jobd-replaced").glob("*/out")
    assert files_in(place) == {f"part-{n}": "run of 3\n" for n in "123"}


@pytest.mark.parametrize(
    ("ending", "get", "download"),
    [
        ("false", "out/", []),
        ("true", "out/part-*", []),
        ("true", "out/", ["out/part-1"]),
        ("touch other", "out/", ["out", "--folder"]),
    ],
    ids=["a failure", "a pattern", "a part", "a kept folder"],
)
def test_other_downloads_only_add(jobctl, node, ending, get, download):
    run_script(jobctl, node, PARTS, 3, "--get=out/")
    job_id = run_script(
        jobctl, node, f"{PARTS}; {ending}", 2, f"--get={get}", "--resumable", "--detach"
    )
    jobctl("job", "download", job_id, *download, code=0)
    assert Path("out/part-1").read_text() == "run of 2\n" and Path("out/part-3").exists()


@pytest.mark.parametrize("deletion", ["jobctl", "another machine", "the whole workspace"])
def test_freeing_space_in_a_workspace_takes_none_of_your_downloads(
    jobctl, node, monkeypatch, deletion
):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(used=99, free=1))
    Path(".jobdignore").write_text("runs")
    for number in range(5):
        job_id = run_script(jobctl, node, ROUND, number, "--workspace=.", "--get=runs/")
        workspace_id = node.job(job_id)["spec"]["workspace"]["id"]
        if deletion == "jobctl":
            jobctl("workspace", "delete", ".", f"runs/{number}", code=0)
        elif deletion == "another machine":
            node.call("POST", f"/workspaces/{workspace_id}/prune", {"paths": ["runs"]})
        else:
            node.call("DELETE", f"/workspaces/{workspace_id}")
            shutil.rmtree(".jobd-workspace")
    assert len(list(Path("runs").glob("*/model.pt"))) == 5
    assert set_aside() == ["runs/latest"] * 3
