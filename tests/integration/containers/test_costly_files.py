"""Whatever costly work writes beside sent code is kept, even if you didn't name it.

All trainings run on one cluster, which then lives through each event. After each, the next client
fetches every model. The oracle knows only the page: the file comes back, or an exception applies
and the job has a warning that names the file. `environments/pools/scenarios.py` has the pools. The
UI links to the archive that HTTP fetches here, and the jobs of a sweep are started by hand.
"""

from __future__ import annotations

from contextlib import ExitStack
from functools import cache
from itertools import product

import pytest

from actors.core.spec.job_types import JOB_TYPES
from actors.core.upgrade.skipping import PREVIOUS
from jobd.client import Client
from jobd.dev.free_port import free_port
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.trainings import (
    COSTS,
    ENDINGS,
    KINDS,
    MINUTE_S,
    PATHS,
    SENDINGS,
    WEIGHTS,
    Case,
    Trainings,
)
from tests.integration.isolation.conftest import need_isolation
from tests.integration.job_files.conftest import LATER, kept_files
from tests.integration.node_process import NodeProcess, until
from tests.support.crossing import crossed
from tests.support.jobctl import InProcess, Jobctl
from tests.support.nvml.machine import GPU, RTX_4090, Machine
from tests.support.seeds import chosen_seeds
from tests.support.starts import STARTS
from tests.unit.rules.work import on_terminal

pytestmark = [
    pytest.mark.skipif(ENGINE != "docker", reason="one engine is enough"),
    pytest.mark.timeout(3600),
]

PLACES = ("only node", "worker")
EVENTS = ("nothing", "an edit", "a prune", "a reboot", "two weeks", "a drain")
CLIENTS = ("terminal", "pipe", "Python", "HTTP")
_EVERY = map(Case._make, product(KINDS, SENDINGS, STARTS, PLACES, COSTS, ENDINGS, PATHS))
# A reused worker has no folder of its own for each call, so CI always has its two special paths.
_OF_WORKERS = [
    Case("isolated worker", "--send", "hand", "only node", "GPU", "crashed", PATHS[0]),
    Case("reused worker", "--send", "hand", "only node", "GPU", "succeeded", PATHS[1]),
]
CASES = list(dict.fromkeys(crossed([case for case in _EVERY if case.is_accepted]) + _OF_WORKERS))


def kept_by_last_release(case):
    return not (case.has_worker and (case.path != PATHS[0] or case.ending == "crashed"))


# The cases of each release on which the jobs run. The stage `seeds` upgrades from the last one.
RELEASES = {"current": CASES}
if chosen_seeds():
    RELEASES[PREVIOUS] = [case for case in CASES if kept_by_last_release(case)][::6]


class Home:
    """A cluster that has run some trainings. `jobs` has the id or the error of each."""

    def __init__(self, top, environment, release, stack):
        self._top, self._environment, self._stack = top, environment, stack
        self._address, self._nodes, self._events = f"127.0.0.1:{free_port()}", [], list(EVENTS)
        self._installation = None
        if release != "current":
            self._installation = Installation(top / "venv", checkout_of(release))
            self._installation.complete()
        self.cloud = self._start("cloud", f"--cluster={self._address}")
        self.jobctl, self.jobs = Jobctl(self.cloud.data), {}

    def _start(self, name, *flags):
        node = NodeProcess(self._top / name, f"--name={name}", "--slots=4", *flags)
        self._stack.callback(node.end)
        self._nodes.append(node.lower(COSTLY_WORK_S=MINUTE_S))
        (driver := self._top / f"{name}-driver").mkdir()
        (machine := Machine(driver)).set(RTX_4090 | {"uuid": f"{GPU}-{self._top.name}-{name}"})
        node.environment |= self._environment | machine.environment
        if self._installation:
            node.use_python(self._installation.python)
        return node.start()

    def train(self, cases):
        trainings = Trainings(self.cloud, self._top)
        for n, case in enumerate(sorted(cases, key=lambda case: case.place)):
            if case.place == "worker" and len(self._nodes) == 1:
                token = self.cloud.call("POST", "/cluster/join-tokens", {})["token"]
                self._start("pc", f"--join={self._address}", f"--join-token={token}")
            try:
                self.jobs[case] = trainings.run(case, f"train-{n}")
            except Exception as error:
                self.jobs[case] = error
        if self._installation:
            self._installation.install(ROOT)
            self._restart(NodeProcess.stop)

    def live_until(self, event):
        while event in self._events:
            self._live(self._events.pop(0))

    def _live(self, event):
        match event:
            case "an edit":
                for file in self._top.glob("train-*/models/README"):
                    file.write_text("edited")
            case "a prune":
                for node in self._nodes:
                    self.jobctl("node", "prune", node.data.name, code=0)
            case "a reboot":
                self._restart(NodeProcess.end)
            case "two weeks":
                cheap = self.cloud.submit(cmd="true", trigger={"delay": "1h"})
                self.cloud.call("POST", f"/jobs/{cheap}/cancel")
                self._restart(lambda node: node.patch(LATER).stop())
                until(lambda: self.cloud.job(cheap)["archived"])
            case "a drain":
                flags = ["--evacuate"] * (len(self._nodes) > 1)
                self.jobctl("node", "drain", self._nodes[-1].data.name, "--wait", *flags, code=0)

    def _restart(self, end):
        for node in reversed(self._nodes):
            end(node)
        for node in self._nodes:
            node.start()
        until(lambda: {n["state"] for n in self.cloud.call("GET", "/nodes")["items"]} == {"up"})


@pytest.fixture(scope="module")
def homes(engine, tmp_path_factory):
    """Return the cluster of a release, which runs all of its cases when it is first needed."""
    need_isolation()
    with ExitStack() as stack:

        @cache
        def home_of(release):
            home = Home(tmp_path_factory.mktemp("home"), engine.environment, release, stack)
            home.train(RELEASES[release])
            return home

        yield home_of


def fetched(client, node, job_id, path, folder, jobctl):
    words = ("job", "download", job_id, path, "--folder", "--task=0", "--to", folder)
    match client:
        case "HTTP":
            return kept_files(node, job_id)[path].decode()
        case "Python":
            with Client(node.url, token=node.token) as library:
                library.download_files(job_id, path, to=folder, folder=True)
        case "pipe":
            jobctl(*words, code=0)
        case "terminal":
            said = on_terminal(jobctl, *words)
            assert (folder / path).exists(), said
    return (folder / path).read_text()


def test_each_type_with_a_folder_has_cases():
    with_folders = {name for name, each in JOB_TYPES.items() if each.files != "modules"}
    assert {KINDS[case.kind]["type"] for case in CASES} == with_folders


@pytest.mark.parametrize(
    ("release", "event", "case"),
    [(name, *each) for name, cases in RELEASES.items() for each in product(EVENTS, cases)],
    ids=str,
)
def test_the_rule(homes, release, event, case, tmp_path, monkeypatch, capfdbinary):
    (home := homes(release)).live_until(event)
    if isinstance(job_id := home.jobs[case], Exception):
        raise job_id
    job = home.cloud.job(job_id)
    assert (job["state"] == "succeeded") == (case.ending == "succeeded"), home.cloud.logs(job_id)
    monkeypatch.setenv("JOBD_DATA", str(home.cloud.data))
    client = CLIENTS[(CASES.index(case) + EVENTS.index(event)) % len(CLIENTS)]
    jobctl = InProcess(capfdbinary)
    assert fetched(client, home.cloud, job_id, case.path, tmp_path, jobctl) == WEIGHTS
