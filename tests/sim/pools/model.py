"""The model of pools as a program. It has the options of `tests.sim.jobs.model`.

python -m tests.sim.pools.model --seeds 20000
python -m tests.sim.pools.model --bugs
"""

from __future__ import annotations

import sys

from tests.sim.jobs.model import main
from tests.sim.jobs.search import JOBS, Model
from tests.sim.pools.bugs import BUGS, NOT_SEEN
from tests.sim.pools.world import PoolWorld

_WEIGHTS = JOBS.weights | {
    "agent": 12, "spawn": 16, "exit": 2, "request": 24, "lease": 10, "delay": 1, "freeze": 1,
    "pool_fault": 0.6, "reconfigure": 0.8, "cancel": 0.3, "tick": 0.4, "submit": 2, "detect": 0.2,
    "crash": 0.2, "cut": 0.1, "heal": 3, "boot": 4,
}  # fmt: skip
POOLS = Model(PoolWorld, _WEIGHTS, BUGS, NOT_SEEN, length=1500)

if __name__ == "__main__":
    sys.exit(main(model=POOLS))
