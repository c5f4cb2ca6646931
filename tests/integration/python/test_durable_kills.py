"""Kill parents, job supervisors and nodes JOBD_KILLS times. No finished child runs again."""

from __future__ import annotations

import random
import time
from itertools import cycle, islice

import pytest

from jobd.client import Client
from jobd.dev.free_port import free_port
from tests.integration.node_process import running, until
from tests.integration.python.kills import KILLS, kill
from tests.integration.python.workflows import STUBBORN, chain

_LENGTH, _PARENTS = 10, 2

pytestmark = pytest.mark.timeout(120 + 10 * KILLS)


class _Campaign:
    def __init__(self, node, client, folder) -> None:
        self.node, self.folder = node, folder
        self.chain = chain.options(client=client)
        if KILLS > 4:  # enough to hit a parent more than REQUEUES times between two calls
            self.chain = self.chain.options(retry=STUBBORN)
        self.calls, self.open = [], []
        self.finished: dict[str, int] = {}  # the last attempt of each child, when it was first seen
        (folder / "steps").touch()

    def steps(self) -> list[list[str]]:
        return [line.split() for line in (self.folder / "steps").read_text().splitlines()]

    def keep_busy(self) -> None:
        self.open = [call for call in self.open if not self.node.job(call.id)["finished_at"]]
        while len(self.open) < _PARENTS:
            self.open.append(self.chain.submit(str(self.folder), _LENGTH))
            self.calls.append(self.open[-1])

    def await_progress(self) -> None:
        before = len(self.steps())
        until(lambda: self.keep_busy() or len(self.steps()) > before)
        for job in self.node.call("GET", "/jobs?name=step&state=succeeded")["items"]:
            self.finished.setdefault(job["id"], job["attempt"])


def test_no_finished_child_runs_again(tmp_path, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(tmp_path / "data"))
    flags, dice = ("--slots=2", f"--cluster=127.0.0.1:{free_port()}"), random.Random(0)
    with running(tmp_path / "data", *flags) as node, Client() as client:
        campaign = _Campaign(node, client, tmp_path)
        for victim in islice(cycle(("parent", "supervisor", "parent", "node")), KILLS):
            campaign.await_progress()
            time.sleep(dice.random() / 10)  # so that kills meet every phase of a call
            until(lambda victim=victim: kill(node, victim, tmp_path, dice) or campaign.keep_busy())
        assert {call.result(120) for call in campaign.calls} == {_LENGTH}
        children = {
            (f"{call.id}/{made.number - 1}", made.job)
            for call in campaign.calls
            for made in client.calls(call)
        }
        assert len(list(client.list_jobs(name="step"))) == len(campaign.calls) * _LENGTH
    steps = campaign.steps()
    assert {(key, job) for key, job, _ in steps} == children
    assert len({(job, n) for _, job, n in steps}) == len(steps)
    assert not [job for _, job, n in steps if int(n) > campaign.finished.get(job, int(n))]
