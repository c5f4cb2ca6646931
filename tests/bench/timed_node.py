"""A node that logs the CPU time of its loop's long turns: `python -m … start …`.

CPU time, unlike the node's own warnings, doesn't depend on the machine's other work.
"""

from __future__ import annotations

import asyncio
import sys
import time

from actors.history.recorder import History
from jobd.__main__ import main


def _look(before_s: float) -> None:
    now_s = time.thread_time()
    if now_s - before_s > 0.002:
        print(f"turn of {(now_s - before_s) * 1000:.1f} ms", file=sys.stderr, flush=True)
    asyncio.get_running_loop().call_later(0.001, _look, now_s)


def _on_start(self, start=History.on_start):
    _look(time.thread_time())
    return start(self)


if __name__ == "__main__":
    History.on_start = _on_start  # the first actor that reads all jobs
    main()
