"""The steps of an attempt that no healthy Pod needs."""

import asyncio
from datetime import UTC, datetime
from unittest import mock

import pytest
from msgspec.structs import replace

from actors.core.supervisor.launch import InPool
from actors.runners.job_supervisor.pools.kubernetes.attempt import PodAttempt
from actors.runners.job_supervisor.pools.kubernetes.pod import (
    JOB,
    SIDECAR,
    ContainerStatus,
    Metadata,
    Phase,
    Pod,
    State,
    Status,
)
from actors.runners.job_supervisor.pools.kubernetes.pod_state import PodState
from actors.runners.job_supervisor.pools.kubernetes.transfers import Transfers
from actors.runners.job_supervisor.pools.port import Handover
from tests.environments.kubernetes.holder import launch_of

HANDOVER = Handover("key", launch_of("true"), "", 0, False, "", mock.Mock())


def pod_with(*running, **metadata):
    containers = tuple(ContainerStatus(name, State(running=Phase())) for name in running)
    return Pod(Metadata(**metadata), status=Status(container_statuses=containers))


def cluster_with(pod):
    cluster = mock.Mock(pods=mock.AsyncMock(), holding=mock.AsyncMock(), sidecars=mock.AsyncMock())
    cluster.api.now.return_value, cluster.pods.find.return_value = 0, pod
    return cluster


def test_a_pod_that_is_evicted_before_its_job_starts_has_nothing_to_rescue():
    cluster = cluster_with(pod_with(SIDECAR, deletion_timestamp=datetime.fromtimestamp(9, UTC)))
    assert asyncio.run(PodAttempt(cluster, HANDOVER)._step()) > 0
    cluster.sidecars.run.assert_not_called()


def test_the_kubelet_ends_a_job_that_its_sidecar_fails_to_stop():
    cluster = cluster_with(pod := pod_with(JOB, SIDECAR))
    attempt = PodAttempt(cluster, HANDOVER)
    attempt.kill("cancelled", 10)
    with mock.patch("time.monotonic") as clock:
        for now_s, has_expired in ((0, False), (39, False), (40, True)):
            clock.return_value = now_s
            asyncio.run(attempt._step())
            assert cluster.pods.expire.mock_calls == ([mock.call(pod)] if has_expired else [])


@pytest.mark.parametrize(("every_ms", "is_copied"), [(0, False), (60_000, True)])
def test_a_running_job_is_copied_only_if_it_has_an_interval(tmp_path, every_ms, is_copied):
    launch = replace(HANDOVER.launch, checkpoint=str(tmp_path), pool=InPool(copy_every_ms=every_ms))
    sidecars = mock.AsyncMock()

    async def run():
        state = PodState(Transfers(sidecars, Pod()), HANDOVER._replace(launch=launch))
        await asyncio.sleep(0)
        await state.close()

    asyncio.run(run())
    assert sidecars.run.called is is_copied
