"""A pool's regular copies send only the changes, and the holder completes them."""

import asyncio
import os
import shutil
import subprocess
from types import SimpleNamespace

import pytest

from actors.backends.reports.copy_report import read_report
from actors.core.files.settling import Cut
from actors.core.supervisor.launch import Launch
from actors.runners.job_supervisor.pools.held_state import HeldState
from actors.runners.job_supervisor.pools.kubernetes.pod_state import PodState
from actors.runners.job_supervisor.pools.kubernetes.script import SCRIPT
from actors.runners.job_supervisor.pools.kubernetes.transfers import Transfers
from actors.runners.job_supervisor.pools.port import Handover
from actors.runners.ray_gateway.worker.saved_state import SavedState

pytestmark = pytest.mark.skipif(not shutil.which("busybox"), reason="no BusyBox")
AT_REST_BYTES = int(os.environ.get("JOBD_TEST_AT_REST_BYTES", 8 * 2**20))


class Wire:
    """Carries the state in `top` to the holder, as a Pod's sidecar and as Ray's gateway."""

    def __init__(self, top, handover):
        self.top, self.held, self.sent = top, HeldState(handover), []

    async def run(self, pod, arguments, *, stdin=(), take, is_long):
        script = SCRIPT.replace("ROOT=/carried/root", f"ROOT={self.top.parent}")
        tools = 'for t in awk find stat tar; do alias $t="busybox $t"; done\n'
        command = ["busybox", "sh", "-c", tools + script, "jobd", *map(str, arguments)]
        done = subprocess.run(command, input=b"".join(stdin), capture_output=True, check=True)
        self.sent.append(done.stdout)
        take(done.stdout)
        return ""

    def post(self, op, **fields):
        pass

    async def send(self, op, piece, part):
        self.sent.append(piece)


@pytest.mark.parametrize("pool", ["kubernetes", "ray"])
def test_a_later_copy_moves_only_the_changes(tmp_path, pool):
    (folder := tmp_path / "pool/jobd/checkpoint").mkdir(parents=True)
    (held := tmp_path / "job/checkpoint").mkdir(parents=True)
    launch = Launch(argv=(), checkpoint=str(held))
    handover = Handover("a", launch, str(tmp_path), 0, may_start=False, instance="", events=None)
    wire = Wire(folder.parent, handover)
    state = SavedState(wire, folder.parent, ["checkpoint"], lambda _: False)
    if pool == "kubernetes":
        state = PodState(Transfers(wire, SimpleNamespace()), handover)

    async def copy(script, *busy, only_adds=False, lengths=()):
        subprocess.run(["sh", "-ec", script], cwd=folder, check=True)
        wire.sent.clear()
        busy = frozenset(f"checkpoint/{path}" for path in busy)
        taken = {path: its for path, its in (await state.look()).items() if path not in busy}
        taken |= {path: (size, taken[path][1]) for path, size in lengths}
        await state.draft(Cut(taken, busy, only_adds, "db" * bool(busy), lengths))
        await state.keep()
        if pool == "ray":
            with wire.held.receiving() as archive:
                archive.writelines(wire.sent)
            await wire.held.replace(is_last=False)
        sizes = {
            str(e.relative_to(held)): e.is_file() and e.stat().st_size for e in held.rglob("*")
        }
        assert sizes.pop("weights") == AT_REST_BYTES
        return sizes, sum(map(len, wire.sent)) < AT_REST_BYTES / 100

    async def scenario():
        first = (
            f"truncate -s {AT_REST_BYTES} weights; mkdir empty; echo >db; echo >'a b'; echo >old"
        )
        assert await copy(first) == ({"empty": False, "db": 1, "a b": 1, "old": 1}, False)
        save = "echo 2 | tee db 'a b' >new; rm old; mkdir half; echo >half/w"
        added = {"empty": False, "db": 1, "a b": 1, "old": 1, "new": 2}
        assert await copy(save, "db", "half/w", only_adds=True) == (added, True)
        assert read_report(held).busy == "db"
        rest = {"empty": False, "db": 1, "a b": 2, "new": 2, "half": False, "half/w": 1}
        assert await copy(":", "db") == (rest, True)
        cut_short = (("checkpoint/log", 2),)
        assert await copy("seq 3 >log", "db", lengths=cut_short) == (rest | {"log": 2}, True)
        assert await copy(":") == (rest | {"db": 2, "log": 6}, True)

    asyncio.run(scenario())
