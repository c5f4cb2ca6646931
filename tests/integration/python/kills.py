"""Kill a node, its job supervisor for Python, or one of that supervisor's processes."""

from __future__ import annotations

import os
import random
import signal
import time
from contextlib import suppress
from pathlib import Path

from tests.bench.processes import tree
from tests.integration.node_process import NodeProcess, until

KILLS = int(os.environ.get("JOBD_KILLS", "4"))


def kill(node: NodeProcess, victim: str, folder: Path, dice: random.Random) -> bool:
    """Kill the `node`, the `supervisor`, or a process with a file `VICTIM-PID` in the folder.

    Return whether there was such a process. A node is started again.
    """
    if victim == "node":
        node.kill()
        node.start()
        return True
    pids = [until(lambda: node.supervisor_pid(node.data / "python"))]
    with suppress(ProcessLookupError, FileNotFoundError):
        if victim != "supervisor":
            pids = [pid for pid in tree(pids[0]) if (folder / f"{victim}-{pid}").exists()]
        if pids:
            time.sleep(dice.random() / 30)  # so that kills meet every phase of a call
            os.kill(dice.choice(pids), signal.SIGKILL)
            return True
    return False
