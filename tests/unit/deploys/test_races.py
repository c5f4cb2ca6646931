"""Deploys, rollbacks, controllers and schedulers decide from stale views, while nodes come and go.

Each decision is committed some steps after it was made, or never, as when its voter is killed.
"""

from __future__ import annotations

import random
from contextlib import suppress

import pytest

from actors import limits
from actors.core import job
from actors.core.cluster.availability import is_up
from actors.core.deploy.definitions import owned
from actors.core.job.apps.deployed import code_of, unchecked_deploy
from actors.core.store.txn import Committed, Txn
from actors.errors import Busy, NotFound
from actors.model import keys
from actors.model.job import TERMINAL
from tests.unit.deploys.shop import CLOUD, PC, Shop, schedule

pytestmark = pytest.mark.sampled


class Race(Shop):
    """A version's code says on which node it fails to import."""

    def __init__(self, seed):
        super().__init__()
        self.dice, self.decided, self.calls = random.Random(seed), [], []
        self.digests = {}  # by the version's number
        self.deploy("0 nowhere", [schedule("s0")])
        self.wanted = self.code  # by the last request that has committed

    def request(self):
        number = self.new_id()[-4:].lower()
        code = f"{number} {self.dice.choice(['nowhere', 'nowhere', PC, 'everywhere'])}"
        with suppress(Busy):
            txn = self.try_deploy(code, [schedule(f"s{number}")], {f"f{number}": {}}, prune=True)
            return txn, code

    def undo(self):
        version = self.dice.choice(self.app.versions)
        return self.try_rollback(version.version), code_of(self.state, version).bases[0]["code"]

    def control(self):
        return self.next_step(), None

    def toggle_pc(self):
        (self.stop_node if is_up(self.state, PC) else self.start_node)(PC)

    def submit(self):
        deploy = unchecked_deploy(self.state, "shop")
        functions = code_of(self.state, deploy.version if deploy else self.app).functions
        with suppress(NotFound):
            self.calls.append(self.call(self.dice.choice(list(functions))))

    def work(self):
        """Update, start or finish some unfinished job."""
        if not (unfinished := self.state.jobs.unfinished()):
            return None
        job_id = keys.last(self.dice.choice(unfinished))
        record, spec = self.job(job_id), self.spec(job_id)
        if record.state == "running":
            key = keys.attempt(job_id, 0, record.n)
            where = spec.backend["code"].split()[1]
            fails = where in (self.get(key).node, "everywhere")
            assert not (spec.app_call and where != "nowhere"), "a call got a broken version"
            outcome = "cancelled" if record.cancel_ms else "failed" if fails else "succeeded"
            self.finish(key, outcome, exit_code=int(fails))
            return None
        if txn := job.due(
            self.state, keys.job(job_id), now_ms=self.now, rand=0.5, describe_call=str
        ):
            return txn, None
        node = PC if spec.gpu else spec.placement.node or CLOUD
        claim = self.try_start(job_id, node) if is_up(self.state, node) else None
        if isinstance(claim, Txn) and spec.app_call and node == PC:
            deploy = unchecked_deploy(self.state, "shop")
            assert not (deploy and any(e.is_late for e in deploy.checks)), "the check goes first"
        return claim, None

    def land(self):
        if self.decided:
            txn, code = self.decided.pop(self.dice.randrange(len(self.decided)))
            if self.dice.random() < 0.9 and isinstance(self.state.apply(txn), Committed):
                self.wanted = code or self.wanted

    def step(self, actions):
        self.now += 10
        decision = self.dice.choice(actions)()
        if decision and isinstance(decision[0], Txn):
            self.decided.append(decision)
        numbers = [each.version for each in self.app.versions]
        assert numbers == sorted(set(numbers), reverse=True)[: limits.APP_VERSIONS]
        for each in *self.app.versions, self.latest.version:
            assert self.digests.setdefault(each.version, each.digest) == each.digest
        assert self.code.endswith("nowhere"), "a broken version is current"
        deploy = unchecked_deploy(self.state, "shop")
        kept = {each.digest for each in (*self.app.versions, *([deploy.version] if deploy else []))}
        assert kept == {keys.last(key) for key, _ in self.state.scan("content/") if len(key) == 72}
        checks = {
            keys.last(key)
            for key in self.state.jobs.unfinished()
            if self.get(key).name == "shop-deploy" and not self.get(key).cancel_ms
        }
        assert checks <= {each.job for each in (deploy.checks if deploy else ())}


@pytest.mark.slow
@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(n, marks=pytest.mark.slow) for n in range(1, 9))]
)
def test_the_last_request_wins_unless_it_is_broken(seed):
    race = Race(seed)
    calm = [race.control, race.work, race.work, race.land, race.land, race.land]
    for _ in range(8):
        for _ in range(100):
            race.step([*calm * 5, race.request, race.undo, race.toggle_pc, race.submit])
        if not is_up(race.state, PC):
            race.start_node(PC)
        for _ in range(5000):
            race.step(calm)
            if not (race.decided or race.state.jobs.unfinished() or race.next_step()):
                break
        assert all(race.job(each).state in TERMINAL for each in race.calls)
        if race.wanted.endswith("nowhere"):
            assert (race.latest.state, race.code) == ("done", race.wanted)
        else:
            assert race.latest.state == "failed"
        assert f"shop-s{race.code.split()[0]}" in owned(race.state, "shop")
