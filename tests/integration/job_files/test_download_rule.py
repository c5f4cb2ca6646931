"""Rule 5: a download never destroys your files, and never mixes two runs without saying so.

Two jobs write to `out/`, and both are downloaded. The oracle knows only the page of rules, the
files on the laptop and in the job, and what the client has said. A job's type and place don't
affect a download, so every job is a command on the only node.
"""

from __future__ import annotations

import shutil
from contextlib import suppress
from itertools import product
from pathlib import Path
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

        out = files_in(self.folder / self.place)
        has_arrived = any(job_id in text for text in out.values())
        is_resume = self.case.start == "resume" and job_id > other_id
        own = {path for path, text in result.items() if is_resume or other_id not in text}
        left_over = [path for path, text in out.items() if other_id in text and path not in own]
        are_related = is_resume or own & files_in(self.top / other_id / "end").keys()
        if has_arrived and left_over and are_related and self.case.between != "a lost cache":
            assert any(f"{self.place}/{path}" in said for path in left_over), (left_over, said)
        if "mixed_downloads" in said and self.case.writes != "fewer epochs":
            assert any(path not in result for path in out), said


@pytest.fixture
def jobctl(node, tmp_path, monkeypatch, capfdbinary):
    (folder := tmp_path / "laptop").mkdir()
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(folder)
    return InProcess(capfdbinary)


@pytest.mark.parametrize("case", CASES, ids=", ".join)
def test_a_download_destroys_nothing_and_names_a_mixture(case, node, tmp_path, jobctl, caplog):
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


@pytest.mark.parametrize("is_deleted", [False, True])
@pytest.mark.parametrize("sending", ["--send", "--workspace"])
def test_a_shorter_training_warns_of_the_later_epochs(node, jobctl, sending, is_deleted):
    first, _ = save(jobctl, sending, "epoch-8.pt epoch-9.pt epoch-10.pt epoch-11.pt")
    save(jobctl, sending, "scores")
    second, _ = save(jobctl, sending, "epoch-8.pt epoch-9.pt", "--detach")
    node.ended(second)
    if is_deleted:
        shutil.rmtree("out")
    said = jobctl("job", "download", second, code=0).err
    (warning,) = (line for line in said.splitlines() if "another run" in line)
    assert f": out/epoch-10.pt, out/epoch-11.pt (from job {first})" in warning
    assert "[mixed_downloads]" in said and "--workspace" not in said


@pytest.mark.parametrize("sending", ["--send", "--workspace"])
def test_building_on_an_earlier_run_is_an_ordinary_success(jobctl, sending):
    said = [save(jobctl, sending, names)[1] for names in ("part-1 part-2", "epoch-1 epoch-2 last")]
    assert "unchanged" not in said[1]
    later = ("epoch-3 last", "epoch-3 epoch-4 last", "epoch-1 epoch-2 epoch-3 epoch-4 last")
    said += [save(jobctl, sending, names)[1] for names in later]
    assert "unchanged from an earlier run: out/epoch-1, out/epoch-2 (from job" in said[2]
    assert "warning" not in "".join(said)


def test_only_jobctl_replaces_an_unchanged_download_by_default(node, jobctl):
    run = ("run", "--get", "w", "echo $JOBD_JOB_ID | tee w")
    first, _ = (jobctl(*run, code=0).text.strip() for _ in range(2))
    with Client(cluster_of(node), token=node.token) as client, pytest.raises(Conflict):
        client.download_files(first)
    assert ".jobd-replaced" in jobctl("job", "download", first, code=0).err
    assert Path("w").read_text().strip() == first
