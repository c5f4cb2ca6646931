"""Lead the in-memory node up to a warning that a client gives by itself.

A scene gets a `Desk`, and returns the arguments of jobctl and the call of the library that give the
warning. Each job of the desk has the keys `ignore`, if the test asks for that.
"""

from __future__ import annotations

import errno
import json
import os
import shutil
import subprocess
import sys
from contextlib import ExitStack, suppress
from functools import partial
from importlib import import_module
from itertools import count
from pathlib import Path
from unittest.mock import Mock

from msgspec.structs import replace

import jobd
from actors import addresses, limits
from actors.core.job.finish import Ending
from actors.core.store.txn import Txn
from actors.errors import Unavailable
from actors.files.keeper import FileKeeper
from actors.folders.uv_program import find_uv
from actors.model import keys
from actors.model.codec import encode
from actors.model.job_files import ArtifactRecord
from actors.model.node import NodeRecord
from actors.model.session import Session
from jobd.client import Client
from jobd.transport import http_connection
from tests.integration.python.conftest import write_wheel
from tests.unit.http.members import hears, populate
from tests.unit.memory.topics import topics_of
from tests.unit.rules.work import JOB, settle

RESUMABLE = {"checkpoint": {}}
LOCKED_SCRIPT = "# /// script\n# dependencies = ['one']\n# ///\ndef main(): ...\n"


class Desk:
    def __init__(self, served, jobctl, monkeypatch, ignore):
        self.served, self.node, self.jobctl = served, served.node, jobctl
        self.patch, self.ignore, self._numbers = monkeypatch, ignore, count()
        self.stack = ExitStack()

    def client(self):
        return Client(self.served.url, token=self.served.token)

    def put(self, key, record):
        self.served.do(self.node.commit, Txn((), ((key, encode(record)),)))

    def add_worker(self, state="up"):
        self.put(keys.node("pc"), NodeRecord("pc"))
        self.put(keys.session("pc"), Session(state, 1, 1, "pc"))

    def submit(self, job=JOB, **more):
        self.node.clock.time_ms += 1000
        with self.client() as client:
            return client.submit({"name": "j"} | job | more | self.ignore).id

    def fail(self, job=JOB, **more):
        self.served.do(self.node.run, job_id := self.submit(job, **more), code=1)
        return job_id

    def leave(self, *names, links=(), skipped=(), outcome="succeeded", **more):
        """Return a job whose first task has left these artifacts."""
        folder = Path(f"../result-{next(self._numbers)}")
        for name in names:
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(folder.name)
        for name, target in links:
            (folder / name).symlink_to(target)
        with self.client() as client:
            left = ArtifactRecord(set=client.upload(folder), files=1, size_bytes=1, skipped=skipped)
        job_id = self.submit(**({"artifacts": ["*"]} | more))
        self.served.do(settle, self.node)
        attempt = self.served.do(self.node.start, job_id)
        self.served.do(self.node.end, attempt, Ending(outcome, "exit", artifacts=left))
        return job_id


def _download(job_id, *paths):
    line = f"job download {job_id} {' '.join(paths)} --force"
    return line, lambda client: client.download_files(job_id, *paths, overwrite=True)


def _resume(job_id):
    changes = {"project": "."}
    line = f"run -d --resume {job_id} --project ."
    return line, lambda client: client.retry(job_id, resume=True, changes=changes)


def edited_files(desk):
    Path("a").write_text("old")
    job_id = desk.fail(files=["a"])
    Path("a").write_text("new")
    return f"retry {job_id}", lambda client: client.retry(job_id)


def stored_copy_differs(desk):
    Path("a").write_text("old")
    Path("../job.yaml").write_text(desk.jobctl("get", desk.fail(files=["a"]), "--spec").text)
    Path("a").write_text("new")
    return "job create -f ../job.yaml", lambda client: client.submit(Path("../job.yaml"))


def file_times_lost(desk):
    desk.patch.setattr("actors.limits.FILE_TIMES", 0)
    Path("Makefile").touch()
    spec = JOB | {"name": "j", "files": ["."]}
    return "run -d --send . make", lambda client: client.submit(spec)


def resume_keeps_python(desk):
    Path("requirements.txt").write_text("idna==2")
    Path(".jobdignore").write_text(".venv/")
    Path(".venv").mkdir()
    Path(".venv/pyvenv.cfg").write_text("version_info = 3.11.1\n")
    job_id = desk.fail(**RESUMABLE, project=".")
    Path(".venv/pyvenv.cfg").write_text("version_info = 3.12.1\n")
    return _resume(job_id)


def builds_not_locked(desk):
    Path("wheels").mkdir()
    write_wheel(Path("wheels"), "one", "")
    offline = {"FIND_LINKS": Path("wheels").absolute(), "OFFLINE": 1, "PYTHON_DOWNLOADS": "never"}
    for name, value in offline.items():
        desk.patch.setenv(f"UV_{name}", str(value))
    script = Path("locked.py").absolute()
    script.write_text(LOCKED_SCRIPT)
    subprocess.run([find_uv(), "lock", "--quiet", "--script", script], check=True)
    keys = {"cwd": "/srv"} | desk.ignore
    spec = {"name": "j", "type": "python", "module": script.name}
    Path("job.json").write_text(json.dumps(spec | keys))

    def call(client):
        desk.patch.syspath_prepend(script.parent)
        function = import_module(script.stem).main
        try:
            jobd.job(**keys)(function).options(client=client).submit()
        finally:
            del sys.modules[script.stem]

    return "job create -f job.json", call


def download_conflict(desk):
    """Neither this machine nor the node knows any more what the job was sent."""
    Path("a").write_text("sent")
    job_id = desk.leave("a", files=["a"])
    (sent,) = desk.node.state.get(keys.spec(job_id)).record.files
    desk.served.do(desk.node.commit, Txn((), ((keys.file_set(sent.set), None),)))
    shutil.rmtree(os.environ["XDG_CACHE_HOME"])
    return _download(job_id)


def file_not_downloaded(desk):
    return _download(desk.leave("a", skipped=("a.sock",)))


def incomplete_download(desk):
    job_id = desk.leave("a")
    hears(desk.served, majority=False)
    return _download(job_id)


def link_not_created(desk):
    job_id = desk.leave("a", links=[("latest", "a")])
    desk.patch.setattr(os, "symlink", Mock(side_effect=OSError(errno.EPERM, "no links")))
    return _download(job_id)


def link_target_not_downloaded(desk):
    return _download(desk.leave("a", "m/b", links=[("m/link", "../a")]), "m")


def fragile_cluster(desk):
    desk.served.do(populate, desk.node)
    desk.jobctl("cluster", "remove", "name-n3", "name-n2", code=0)
    desk.put(keys.node("w1"), NodeRecord("name-w1", "w1:7800"))
    return "cluster add name-w1", lambda client: client.members.add("w1")


def history_unavailable(desk):
    desk.fail()
    desk.node.past.is_down = True

    def list_jobs(client):
        with suppress(Unavailable):  # once the jobs in the store are used up
            list(client.list_jobs())

    return "job list", list_jobs


def incomplete_comparison(desk):
    job_id = desk.submit(tasks=limits.COMPARED_ROWS + 1)
    return f"job compare {job_id}", lambda client: client.compare_jobs(job_id)


def incomplete_dataset(desk):
    node = desk.node
    keeper = partial(FileKeeper, node.host, node.state, node.peers, node.files)
    desk.served.do(node.host.spawn, keeper, addresses.FILES)
    job_id = desk.leave("a", tasks=2)
    desk.served.do(lambda: desk.node.end(desk.node.start(job_id, 1), Ending("failed", "exit", 1)))
    desk.served.do(settle, desk.node)
    return f"dataset create d --job {job_id}", lambda client: client.datasets.create("d", job_id)


def log_expired(desk):
    with desk.client() as client:
        client.set_retention(logs="1h")
    job_id = desk.fail()
    desk.node.clock.time_ms += 2 * 3_600_000
    return f"logs {job_id}", None


def unencrypted_token(desk):
    desk.patch.setattr(http_connection, "leaves_machine", lambda here, there: True)
    return "run -d true", lambda client: client.submit(JOB | {"name": "j"})


def volumes_stay_behind(desk):
    desk.add_worker()
    job_id = desk.submit({"type": "container", "image": "alpine", "volumes": ["runs:/runs"]})
    return f"job update {job_id} --node pc", lambda client: client.update(job_id, node="pc")


def newer_job_unfinished(desk):
    Path("a").touch()
    desk.fail(**RESUMABLE, files=["."])
    desk.submit(**RESUMABLE, files=["."])
    return "run -d --resume j", None


def incomplete_audit(desk):
    made = desk.served.api("POST", "/tokens", {"name": "t", "scopes": ["admin"]}).json
    desk.add_worker("lost")
    return f"token revoke {made['id']}", None


def mixed_time_zone_data(desk):
    status = replace(desk.node.gateway.status(), zone_data="b", zone_data_of_others={"pc": "a"})
    desk.patch.setattr(desk.node.gateway, "status", lambda: status)
    return "status", None


def left_records(desk):
    desk.stack.enter_context(topics_of(desk.served, Path("../topics").absolute()))
    desk.served.api("PUT", "/streams/orders", {})
    desk.submit(stdin="input", trigger={"stream": {"topic": "orders"}})
    desk.served.api("POST", "/streams/orders/records", {"records": [{"data": 1}]})
    return "delete j", lambda client: client.triggers.delete("j")


def still_needed(desk):
    with desk.client() as client:
        client.secrets.put("key", b"hush")
    desk.submit(trigger={"every": "1h"}, environment={"KEY": {"secret": "key"}})
    return "secret delete key", None
