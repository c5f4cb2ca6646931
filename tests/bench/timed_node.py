"""A node that logs the CPU time of its loop's long turns: `python -m … start …`.

CPU time, unlike the node's own warnings, doesn't depend on the machine's other work. On SIGUSR2,
the node restarts in place, as it does when a snapshot has arrived.
"""

from __future__ import annotations

import asyncio
import signal
import sys
import time

from jobd.__main__ import main
from jobd.node import boot
from jobd.node.wiring.node import Node


def _report(name: str, before_s: float) -> float:
    now_s = time.thread_time()
    if now_s - before_s > 0.002:
        print(f"{name} of {(now_s - before_s) * 1000:.1f} ms", file=sys.stderr, flush=True)
    return now_s


def _look(arrived: asyncio.Future, before_s: float) -> None:
    if not arrived.done():
        asyncio.get_running_loop().call_later(0.001, _look, arrived, _report("turn", before_s))


def _timed(name: str, function):
    def call(*arguments):
        before_s = time.thread_time()
        result = function(*arguments)
        _report(name, before_s)
        return result

    return call


def _start(node: Node, start=Node.start) -> None:
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR2, node.arrived.set_result, None)
    _timed("spawning", start)(node)


def _announce(config, directory, node, *addresses, announce=boot._announce):
    _look(node.arrived, time.thread_time())  # the ports are open now
    return announce(config, directory, node, *addresses)


if __name__ == "__main__":
    Node.__init__, Node.start = _timed("recovery", Node.__init__), _start
    boot._announce = _announce
    boot.collect_frozen = _timed("collection", boot.collect_frozen)
    main()
