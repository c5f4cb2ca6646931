"""The operations of `scripts/bench distant`. Each prepares its input, and returns what is timed."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import cache, cached_property, partial
from itertools import count
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from actors.folders.known_digests import SETTLED_NS
from jobd.client import Client
from jobd.dev.free_port import free_port
from tests.bench.sshd import sshd
from tests.integration.node_process import NodeProcess
from tests.support.distant_link import DistantLink
from tests.support.jobctl import SCRIPT, Jobctl

Act = Callable[[], object]
_RESULT = "cat train.py >o.txt"


class Desk:
    """A laptop at the far end of a link. Inputs are made through the short way, `near`."""

    def __init__(self, place: Path, node: NodeProcess, link: DistantLink, stack: ExitStack) -> None:
        self.place, self.node, self.link, self.stack = place, node, link, stack
        self.url = link.to_node(node.url)
        self._environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(place / "home"),
            "JOBD_URL": self.url,
            "JOBD_TOKEN": node.token,
            "SSL_CERT_FILE": str(link.ca_file),
        }
        self.near = Jobctl(self._environment | {"JOBD_URL": node.url}, place, SCRIPT)

    def jobctl(self, *words: object, folder: Path | None = None) -> None:
        """Run a command, by default in a new folder."""
        Jobctl(self._environment, folder or self.new_folder(), SCRIPT)(*words, code=0)

    def new_folder(self) -> Path:
        """Return an empty folder."""
        return Path(tempfile.mkdtemp(dir=self.place))

    def library(self, use: Callable[[Client], object]) -> None:
        """Use a new client, as a short program does."""
        trusting = patch.dict(os.environ, SSL_CERT_FILE=str(self.link.ca_file))
        with trusting, Client(self.url, token=self.node.token) as client:
            use(client)

    @cached_property
    def tab(self):
        """A browser's tab that has logged in. Its cache keeps the UI's code."""
        from playwright.sync_api import sync_playwright

        from tests.environments.ui.conftest import CHROMIUM_FLAGS, find_chromium
        from tests.environments.ui.tab import Tab, new_context

        chromium = self.stack.enter_context(sync_playwright()).chromium
        flags = (*CHROMIUM_FLAGS, "--ignore-certificate-errors-spki-list=" + self._key_digest())
        browser = chromium.launch(executable_path=find_chromium(), args=flags)
        tab = Tab(new_context(browser, self.url), self.node)
        tab.log_in()
        return tab

    def _key_digest(self) -> str:
        """Chromium caches nothing from a server whose certificate's errors it merely ignores."""
        line = "openssl pkey -in key -pubout -outform der | openssl dgst -sha256 -binary | base64"
        return subprocess.check_output(["sh", "-c", line], cwd=self.place, text=True).strip()

    def open_page(self, path: str) -> None:
        """Load a page until it shows all of its parts."""
        self.tab.page.goto(path)
        self.tab.settle()
        self.tab.page.goto("about:blank")  # or its later requests would count for the next page


# -- inputs


def _project(desk: Desk, files: int) -> tuple[Path, Act]:
    """Return a project's folder, and a function that edits one of its files."""
    folder, edits = desk.new_folder(), count(1)
    for number in range(files - 2):
        file = folder / f"model/part{number // 50}/module{number}.py"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"NUMBER = {number}  # of {folder.name}\n" * (10 + number % 400))
    (folder / "requirements.txt").write_text('six; python_version < "3"\n')  # needs no index
    time.sleep(SETTLED_NS / 1e9)  # jobctl doesn't remember the digests of newer files
    # rsync overlooks an edit that keeps the size and the second.
    return folder, lambda: (folder / "train.py").write_text(f"# {folder.name}\n" * next(edits))


def _finished(desk: Desk, *words: object) -> str:
    job = json.loads(desk.near("run", "--wait", "-o", "json", *words, code=0).out)
    return job["id"]


@cache
def _fan_out(desk: Desk, tasks: int) -> str:
    script = "echo $$ | tee o.txt"
    return _finished(desk, "--tasks", tasks, "--set", "artifacts=[o.txt]", "--", "sh", "-c", script)


@cache
def _long_log(desk: Desk, lines: int) -> str:
    return _finished(desk, "--", "seq", "-f", "%099g", lines)


@cache
def _named_jobs(desk: Desk, jobs: int) -> str:
    name = f"one-of-{jobs}"
    with Client(desk.node.url, token=desk.node.token) as client:
        spec = {"name": name, "type": "command", "cmd": "true"}
        for job in [client.submit(spec) for _ in range(jobs)]:
            client.wait(job)
    return name


@cache
def _schedules(desk: Desk, specs: int) -> Path:
    folder = desk.new_folder()
    for number in range(specs):
        spec = f"name: s{specs}-{number}\nshell: echo {number}\ntrigger: {{cron: 0 3 29 2 *}}\n"
        (folder / f"{number}.yaml").write_text(spec)
    desk.near("apply", "-f", folder, code=0)
    return folder


@cache
def _pipeline(desk: Desk, steps: int) -> str:
    jobs = {f"step{number}": {"shell": f"echo {number}"} for number in range(steps)}
    desk.node.call("PUT", f"/pipelines/p{steps}", {"name": f"p{steps}", "jobs": jobs})
    return f"p{steps}"


@cache
def _run(desk: Desk, steps: int) -> str:
    started = desk.near("start", _pipeline(desk, steps), "--wait", "-o", "json", code=0)
    return json.loads(started.out)["id"]


# -- operations that change their input


def _everyday(desk: Desk, files: int, run: Callable[[Path], object]) -> Act:
    folder, edit = _project(desk, files)

    def act() -> None:
        edit()
        run(folder)
        assert (folder / "o.txt").read_text() == (folder / "train.py").read_text()

    return act


def _everyday_run(desk: Desk, files: int) -> Act:
    words = ("run", "--workspace", ".", "--get", "o.txt", "--", "sh", "-c", _RESULT)
    return _everyday(desk, files, lambda folder: desk.jobctl(*words, folder=folder))


def by_ssh(desk: Desk, files: int) -> Act:
    """Return the everyday run as a user of rsync and ssh does it."""
    place, port = desk.new_folder(), free_port()
    options = (f"ListenAddress=127.0.0.1:{port}", f"SetEnv=HOME={place}")
    desk.stack.enter_context(sshd(place, (), *options))
    ssh = f"ssh -F/dev/null -p{desk.link.to_port(port)} -i{place}/key -oBatchMode=yes"
    ssh += f" -oStrictHostKeyChecking=no -oUserKnownHostsFile={place}/hosts -oLogLevel=ERROR"
    copy = f"{place}/copy"
    line = f"rsync -a -e '{ssh}' ./ 127.0.0.1:{copy} && {ssh} -n 127.0.0.1 'cd {copy} && {_RESULT}'"
    line += f" && rsync -aI -e '{ssh}' 127.0.0.1:{copy}/o.txt ."
    return _everyday(desk, files, lambda at: subprocess.run(["sh", "-c", line], cwd=at, check=True))


def _after_an_edit(*words: str) -> Callable[[Desk, int], Act]:
    def prepare(desk: Desk, files: int) -> Act:
        folder, edit = _project(desk, files)
        return lambda: (edit(), desk.jobctl(*words, folder=folder))

    return prepare


# -- operations that leave their input as it is


def _command(make: Callable[[Desk, int], object], *words: str) -> Callable[[Desk, int], Act]:
    return lambda desk, size: partial(desk.jobctl, *words, make(desk, size))


def _call(make, use: Callable[[Client, object, Desk], object]) -> Callable[[Desk, int], Act]:
    def prepare(desk: Desk, size: int) -> Act:
        made = make(desk, size)
        return partial(desk.library, lambda client: use(client, made, desk))

    return prepare


def _page(make: Callable[[Desk, int], object], path: str) -> Callable[[Desk, int], Act]:
    return lambda desk, size: partial(desk.open_page, path.format(make(desk, size)))


def _submit_and_wait(client: Client, tasks: int, _desk: Desk) -> None:
    client.wait(client.submit({"type": "command", "cmd": "true", "name": "short", "tasks": tasks}))


def _read_logs(client: Client, job_id: str, _desk: Desk) -> None:
    assert list(client.logs(job_id))


def _download(client: Client, job_id: str, desk: Desk) -> None:
    client.download_files(job_id, to=desk.new_folder(), task=None)


def _list_jobs(client: Client, name: str, _desk: Desk) -> None:
    assert list(client.list_jobs(name=name))


def _itself(_desk: Desk, size: int) -> int:
    return size


class Operation(NamedTuple):
    """An operation with the sizes of its two inputs, and a goal for the small input's waits."""

    name: str
    small: int
    large: int
    unit: str
    prepare: Callable[[Desk, int], Act]
    most_waits: int | None = None


OPERATIONS = (
    Operation("everyday run", 33, 3000, "files", _everyday_run, 10),
    Operation("run --send", 3, 3000, "files", _after_an_edit("run", "--send", ".", "--", "true")),
    Operation("run", 1, 200_000, "lines", _command(_itself, "run", "--", "seq")),
    Operation("dataset push", 3, 3000, "files", _after_an_edit("dataset", "push", "data", ".")),
    Operation("ps", 1, 1000, "jobs", _command(_named_jobs, "ps", "--name")),
    Operation("get", 1, 1000, "tasks", _command(_fan_out, "get")),
    Operation("logs", 1, 200_000, "lines", _command(_long_log, "logs")),
    Operation("logs of a fan-out", 1, 1000, "tasks", _command(_fan_out, "logs")),
    Operation("job download", 1, 1000, "tasks", _command(_fan_out, "job", "download")),
    Operation("start --follow", 1, 30, "steps", _command(_pipeline, "start", "--follow")),
    Operation("logs of a run", 1, 30, "steps", _command(_run, "logs")),
    Operation("diff", 1, 200, "specs", _command(_schedules, "diff", "-f")),
    Operation("apply", 1, 200, "specs", _command(_schedules, "apply", "-f")),
    Operation("library: submit and wait", 1, 100, "tasks", _call(_itself, _submit_and_wait)),
    Operation("library: list_jobs", 1, 1000, "jobs", _call(_named_jobs, _list_jobs)),
    Operation("library: logs", 1, 1000, "tasks", _call(_fan_out, _read_logs)),
    Operation("library: download_files", 1, 1000, "tasks", _call(_fan_out, _download)),
    Operation("page: jobs", 1, 1000, "jobs", _page(_named_jobs, "/jobs?q={}")),
    Operation("page: job", 1, 1000, "tasks", _page(_fan_out, "/job?id={}")),
    Operation("page: run", 1, 30, "steps", _page(_run, "/run?id={}")),
)
