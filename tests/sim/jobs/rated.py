"""The job model with a rate limit. Run a campaign with `python -m tests.sim.jobs.rated`.

Here I-d also means that no window contains more than `max` claims, by the times of their commits.
"""

from __future__ import annotations

import sys

from msgspec.structs import replace

from actors.core.job.waiting.permits import key_hash
from actors.core.store.txn import Txn
from actors.core.store.view import Entry
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.spec import Concurrency
from tests.sim.jobs.bugs import NONE, Bug, without
from tests.sim.jobs.model import main
from tests.sim.jobs.node import TICK_MS
from tests.sim.jobs.search import JOBS
from tests.sim.jobs.store import Msg
from tests.sim.jobs.world import World
from tests.sim.violation import need


class _World(World):
    def __init__(self, seed: int, bugs: Bug = NONE, trace: list[str] | None = None) -> None:
        super().__init__(seed, bugs, trace)
        on_limit = "fail" if seed % 5 == 4 else "queue"
        self._rate = Concurrency("k", self.key_max, on_limit, (3, 8, 30)[seed % 3] * TICK_MS)
        self._starts_ms: list[int] = []
        self.specs = [replace(s, concurrency=(self._rate, *s.concurrency)) for s in self.specs]

    def judge(self, msg: Msg, before: dict[str, Entry | None]) -> None:
        super().judge(msg, before)
        if msg.kind == "claim":
            self._starts_ms.append(self.now)
            recent = sum(self.now - each < self._rate.per_ms for each in self._starts_ms)
            need(recent <= self._rate.max, "I-d", f"{msg.about} is start {recent} in its window")
            self.cover("start of a later attempt", keys.attempt_parts(msg.about)[2] > 1)
        elif msg.kind == "window" and (permit := before[msg.about]):
            job = self.store.truth.get(keys.job(keys.attempt_parts(permit.record.attempt)[0]))
            self.cover("permit of an evicted job", job is None)


def _dated_by_claim(txn: Txn) -> Txn:
    ops = dict(txn.ops)
    for key, value in txn.ops:
        if keys.kind(key) == "permit" and (permit := decode("permit", value)).per_ms:
            ops[key] = encode(replace(permit, expires_ms=txn.now_ms + permit.per_ms))
    return replace(txn, ops=tuple(ops.items()))


_UNCHECKED = without(f"permit/{key_hash('k')}-")  # only those of the rate limit
_BUGS = (
    Bug("start_unchecked", "a claim without absent(permit)", {"claim": _UNCHECKED}),
    Bug("expiry_unchecked", "an expiry without at(permit)", {"window": _UNCHECKED}),
    Bug("dated_by_claim", "the window begins before the commit", {"claim": _dated_by_claim}),
)
RATED_JOBS = JOBS._replace(
    world=_World,
    weights=JOBS.weights | {"deliver": 40, "feed": 30, "home": 40, "stall": 2, "unstall": 1},
    bugs={bug.name: bug for bug in _BUGS},
    not_seen={},
)

if __name__ == "__main__":
    sys.exit(main(model=RATED_JOBS))
