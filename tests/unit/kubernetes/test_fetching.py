"""A finished Pod whose files can't be fetched."""

import asyncio
from types import SimpleNamespace
from unittest import mock

import pytest

from actors.core.files.work_port import ARCHIVE
from actors.core.supervisor.launch import Work
from actors.runners.job_supervisor.pools.kubernetes import attempt
from actors.runners.job_supervisor.pools.kubernetes.sidecar import Sidecars
from actors.runners.job_supervisor.pools.port import Handover
from tests.environments.kubernetes.holder import launch_of
from tests.unit.kubernetes.pod_exec import FINISHED, Exec


class WithOutput(Exec):
    async def execute(self, path, query, *rest):
        is_result = ("command", "result") in query
        return (0, "0\n\n") if is_result else await super().execute(path, query, *rest)


@pytest.fixture
def failing(tmp_path, monkeypatch):
    """An attempt after its first try, which lacked a directory for the artifacts."""
    made = SimpleNamespace(directory=tmp_path / "work", now=0.0, events=mock.Mock())
    monkeypatch.setattr(attempt, "time", SimpleNamespace(monotonic=lambda: made.now))
    fields = {"chunks": "", "has_volume": True, "first_folder": "", "artifacts": ("out",)}
    launch = launch_of("", work=Work(directory=str(made.directory), **fields))
    cluster = SimpleNamespace(sidecars=Sidecars(WithOutput()))
    made.attempt = attempt.PodAttempt(
        cluster, Handover("key", launch, str(tmp_path), 0, False, "", made.events)
    )
    made.collect = lambda: asyncio.run(made.attempt._collect(FINISHED))
    assert made.collect() > 0
    return made


def test_a_later_try_saves_the_files(failing):
    assert "the Pod its-pod has the files" in failing.events.noted.call_args.args[0]
    failing.directory.mkdir()
    assert failing.collect().artifacts_error == ""
    assert (failing.directory / ARCHIVE).exists()


@pytest.mark.limits(KUBERNETES_FETCH_S=600)
def test_the_job_says_what_was_lost_when_the_time_is_over(failing):
    failing.now = 599
    assert failing.collect() == 1
    failing.now = 600
    assert "its artifacts can't be copied out" in failing.collect().artifacts_error


def test_a_cancellation_ends_the_wait(failing):
    failing.attempt.kill("cancelled", 10)
    assert failing.collect().artifacts_error
