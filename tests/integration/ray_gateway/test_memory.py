"""When Ray kills several tasks for lack of memory, only the largest job is to blame."""

from __future__ import annotations

import os
import signal
import sys

from tests.integration.ray_gateway.conftest import shell

HOLDS = "import os, time; data = b'x' * {size}; print({keeper}, flush=True); time.sleep(600)"


def holding(size_bytes, **fields):
    """Return a job that prints its keeper's id, and whose task will end as if Ray had killed it."""
    code = HOLDS.format(size=size_bytes, keeper="$PPID")
    save = "trap 'echo saved >$JOBD_CHECKPOINT/model; exit' TERM"
    return shell(f'{save}; {sys.executable} -c "{code}" & wait', cpu_milli=12_000, **fields)


def test_the_smaller_jobs_are_lost_and_keep_their_saves(holder, tmp_path):
    (tmp_path / "saves").mkdir()
    small = holder.attach(holding(1, checkpoint=f"{tmp_path}/saves"))
    large = holder.attach(holding(300_000_000, environment={"JOBD_CHECKPOINT": str(tmp_path)}))
    keepers = [int(holder.line_of(key)) for key in (large, small)]
    for pid in keepers:
        os.kill(pid, signal.SIGTERM)
    assert (holder.end_of(large).reason, holder.end_of(small).reason) == ("oom", "lost")
    assert b"RAY_worker_killing_policy_by_group=true [killed_for_neighbor]" in holder.logs[small]
    assert b"warning" not in holder.logs[large]
    assert (tmp_path / "saves/model").read_text() == "saved\n"
