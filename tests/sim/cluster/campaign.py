"""The simulation of a cluster as a program: many seeds, each a run of its own.

python -m tests.sim.cluster.campaign --seeds 500 --seed 0 --size 3   # exit code 1 on a violation
"""

from __future__ import annotations

import argparse
import logging
import sys

from tests.sim.cluster.edits import run_edits
from tests.sim.cluster.events import run_events
from tests.sim.cluster.next_door import run_next_door
from tests.sim.cluster.servers import run_servers
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.simulation import run_seed
from tests.sim.cluster.tempo_order import TempoOrder, ThreeVoters
from tests.sim.outcome import report


def main(argv: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description="Simulate a cluster.")
    parser.add_argument("--seeds", type=int, default=100, help="how many runs")
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    parser.add_argument("--size", type=int, default=3, help="how many nodes, at most 5")
    parser.add_argument("--tempo", action="store_true", help="over the real consensus")
    parser.add_argument("--events", action="store_true", help="triggers and hooks, at three nodes")
    parser.add_argument("--edits", action="store_true", help="edited filters, at three nodes")
    parser.add_argument("--servers", action="store_true", help="servers on demand, at three nodes")
    parser.add_argument("--doors", action="store_true", help="requests from node to node")
    parser.add_argument("--workers", action="store_true", help="as --tempo, and only three vote")
    options = parser.parse_args(argv)
    tempo = options.tempo or options.doors
    order = ThreeVoters if options.workers else TempoOrder if tempo else SharedOrder
    run = run_next_door if options.doors else run_seed
    specials = {"events": run_events, "edits": run_edits, "servers": run_servers}
    special = next((specials[name] for name in specials if getattr(options, name)), None)
    logging.disable(logging.CRITICAL)
    seeds = range(options.seed, options.seed + options.seeds)
    return report(
        f"{options.size} nodes, {options.seeds} seeds from {options.seed}",
        (special(seed) if special else run(seed, options.size, order) for seed in seeds),
    )


if __name__ == "__main__":
    sys.exit(main())
