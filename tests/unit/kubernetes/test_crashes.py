"""An unexpected exception for one attempt doesn't end the thread that serves the whole pool."""

import asyncio
import queue
from unittest import mock

import pytest

from actors.core.supervisor.launch import InPool, Launch
from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.runners.job_supervisor.pools.kubernetes import pool
from actors.runners.job_supervisor.pools.port import Handover
from actors.runners.job_supervisor.pools.thread import PoolThread


@pytest.mark.parametrize("method", ["__init__", "run", "kill"])
def test_each_attempt_gets_its_own_error(method, monkeypatch, tmp_path):
    error, crashes = RuntimeError(), queue.SimpleQueue()
    monkeypatch.setattr(pool.PodAttempt, method, mock.Mock(side_effect=error))
    monkeypatch.setattr(pool.KubernetesPool, "_stay_connected", lambda _: asyncio.Event().wait())
    frame = mock.Mock(cluster="c", pool="p", epoch=1, attempts=())
    frame.settings.kubernetes = KubernetesSettings(kubeconfig="/unused")
    events = mock.Mock(crashed=lambda *crash: crashes.put(crash))
    opened = PoolThread(pool.KubernetesPool(frame, events), events)
    try:
        for key in ("attempt/a/00000/0001", "attempt/b/00000/0001"):
            launch = Launch(argv=(), pool=InPool())
            opened.attach(Handover(key, launch, str(tmp_path), 0, True, "", events))
            opened.kill(key, "", 0)
            assert crashes.get(timeout=30) == (key, error)
    finally:
        opened.close()
