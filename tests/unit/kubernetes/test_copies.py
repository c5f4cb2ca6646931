"""Copies to and from a Pod on a small disk, and over a connection that breaks."""

import asyncio
import tarfile
import threading
from types import SimpleNamespace

import pytest

from actors.core.files.patterns import Patterns
from actors.core.files.work_port import ARCHIVE
from actors.core.supervisor.launch import Launch, Work
from actors.runners.job_supervisor.pools import copying
from actors.runners.job_supervisor.pools.errors import PoolError, RejectedError
from actors.runners.job_supervisor.pools.kubernetes.sidecar import Sidecars
from actors.runners.job_supervisor.pools.kubernetes.transfers import Transfers
from tests.support.small_disk import shrink_disk
from tests.unit.kubernetes.pod_exec import PIECE, Exec

POD = SimpleNamespace(path="pod")
CUT = RejectedError(502, "`exec` was disconnected before its command ended")


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch):
    monkeypatch.setattr(copying, "_FIRST_PAUSE_S", 0)


def fetch(api, directory):
    work = Work(
        directory=str(directory), chunks="", has_volume=True, first_folder="", artifacts=("out",)
    )
    return asyncio.run(Transfers(Sidecars(api), POD).fetch_artifacts(Launch(argv=(), work=work)))


def test_a_fetched_artifact_matches_its_pattern(tmp_path):
    assert fetch(Exec(), tmp_path) == (["/jobd/work/out"], False)


def test_artifacts_do_not_fill_the_disk_of_the_node(tmp_path, monkeypatch):
    seen = shrink_disk(monkeypatch, tmp_path, 15 * len(PIECE))
    with pytest.raises(OSError, match="min_free"):
        fetch(Exec(), tmp_path)
    assert max(seen) < 0.95 * 15 * len(PIECE)
    assert not list(tmp_path.iterdir())


def test_slow_patterns_do_not_hold_the_loop(tmp_path, monkeypatch):
    threads = []
    monkeypatch.setattr(
        Patterns, "covers", lambda *_: not threads.append(threading.current_thread())
    )
    fetch(Exec(), tmp_path)
    assert threads and threading.current_thread() not in threads


@pytest.mark.limits(POOL_COPY_TRIES=3)
def test_a_copy_that_keeps_breaking_is_given_up(tmp_path):
    silence = PoolError("unreachable", "no response")
    with pytest.raises(copying.CopyError, match=r"broke 3 times \(POOL_COPY_TRIES\).*disconnected"):
        fetch(Exec(CUT, silence, CUT), tmp_path)
    assert not list(tmp_path.iterdir())
    launch = Launch(argv=(), input_json=b"1")
    with pytest.raises(copying.CopyError, match="POOL_COPY_TRIES"):
        asyncio.run(Transfers(Sidecars(Exec(CUT, CUT, CUT)), POD).copy_in(launch, []))
    fetch(Exec(CUT, silence), tmp_path)
    with tarfile.open(tmp_path / ARCHIVE) as archive:
        assert [(each.name, each.size) for each in archive] == [("./out", 20 * len(PIECE))]


@pytest.mark.limits(POOL_COPY_TRIES=3)
def test_the_copy_of_an_output_is_given_up_too(tmp_path):
    async def execute(path, query, stdin, take, silent_s):
        take(b"12")
        if breaks:
            raise breaks.pop()
        return 0, "2\n\n"

    def fetch_output():
        transfers = Transfers(Sidecars(SimpleNamespace(execute=execute)), POD)
        asyncio.run(transfers.fetch_result(Launch(argv=()), tmp_path / "output"))

    breaks = [CUT] * 5
    with pytest.raises(copying.CopyError, match="POOL_COPY_TRIES"):
        fetch_output()
    fetch_output()
    assert (tmp_path / "output").read_bytes() == b"12"


@pytest.mark.limits(POOL_COPY_TRIES=1)
def test_an_outage_does_not_count_as_a_broken_copy(tmp_path):
    async def unreachable(*_):
        raise PoolError("unreachable", "no response")

    with pytest.raises(PoolError):
        fetch(SimpleNamespace(execute=unreachable), tmp_path)
