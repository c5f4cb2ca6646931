"""The model with identical jobs that have `cache`, so that some of them are born finished."""

from __future__ import annotations

import random
import sys

from msgspec.structs import replace

from actors.core.job.caching import cache
from actors.core.job.caching.cache_key import key_of
from actors.core.store.view import Entry
from actors.model import keys
from actors.model.cache import CACHED, Cache
from actors.model.spec import JobSpec, Trigger
from tests.sim.jobs.bugs import NONE, Bug, without
from tests.sim.jobs.model import main
from tests.sim.jobs.node import TICK_MS, Node
from tests.sim.jobs.search import JOBS
from tests.sim.jobs.store import Msg
from tests.sim.jobs.world import World
from tests.sim.violation import need

_JOBS, _STEPS_APART = 40, 40


class _Node(Node):
    def submit_job(self, j: int, z: int) -> None:
        """Submit the jobs in turn, so that new jobs still arrive after others have finished."""
        super().submit_job(self.world.steps // _STEPS_APART % _JOBS, z)

    def homes(self, y: int | None = None) -> None:
        super().homes(y)
        for key in list(self.view.of["cache"]) if self.number > 0 else ():
            self.submit("uncache", key, cache.expire(self.view, key, self.world.now), key)


class _World(World):
    node_type = _Node

    def __init__(self, seed: int, bugs: Bug = NONE, trace: list[str] | None = None) -> None:
        super().__init__(seed, bugs, trace)
        r = random.Random(seed)
        self.specs = [_with_cache(r, r.choice(self.specs)) for _ in range(_JOBS)]

    def judge(self, msg: Msg, before: dict[str, Entry | None]) -> None:
        super().judge(msg, before)
        truth = self.store.truth
        for key, old in before.items():
            if (new := truth.get(key)) is None:
                continue
            if key.startswith(keys.CACHED):
                self._stored(new.record.job, old)
            elif key.startswith(keys.JOBS) and new.record.reason == CACHED:
                lookup = truth.get(keys.spec(keys.last(key))).record.cache_lookup
                record = truth.get(key_of(lookup.parts))
                is_current = record is not None and record.record.job == lookup.origin
                need(is_current, "I-x", f"{key} got a result that had left the cache")
                same = self.spec_of[keys.last(key)].argv == self.spec_of[lookup.origin].argv
                need(same and not new.record.n, "I-x", f"{key} ran, or got another job's result")
        for key, pointer in truth.of["cachename"].items():
            need(keys.cached(pointer.record) in truth.entries, "I-x", f"{key} points to nothing")

    def _stored(self, job_id: str, old: Entry | None) -> None:
        truth = self.store.truth
        spec, job = truth.get(keys.spec(job_id)), truth.get(keys.job(job_id)).record
        need(job.state == "succeeded", "I-x", f"{job_id} was cached as {job.state}")
        if old is not None:
            self.cover("cached result replaced")
            may_replace = spec.record.cache.refresh or old.revision < spec.revision
            need(may_replace, "I-x", f"{job_id} replaced a newer result")


def _with_cache(r: random.Random, spec: JobSpec) -> JobSpec:
    setting = Cache(r.choice((12, 24)) * TICK_MS, refresh=r.random() < 0.3)
    single = replace(spec, tasks=1, parallelism=0, min_success=0, trigger=Trigger())
    return replace(single, argv=(r.choice("aaab"),), cache=setting)


_BUGS = (
    Bug("hit_unchecked", "a hit without at(cache)", {"accept": without("cache/")}),
    Bug("store_unchecked", "a result is stored without a check", {"finish": without("cache/")}),
)
CACHED_JOBS = JOBS._replace(
    world=_World,
    weights=JOBS.weights | {"deliver": 40, "feed": 30, "tick": 1.5, "submit": 3},
    bugs={bug.name: bug for bug in _BUGS},
    not_seen={},
    length=_JOBS * _STEPS_APART,
)

if __name__ == "__main__":
    sys.exit(main(model=CACHED_JOBS))
