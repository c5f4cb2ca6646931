"""The beginning of a kubelet's log. A real kubelet can't be made to rotate at a chosen second."""

import asyncio
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from actors.runners.job_supervisor.pools.kubernetes.log import PodLog
from actors.runners.job_supervisor.pools.kubernetes.pod import (
    JOB,
    ContainerStatus,
    Phase,
    Pod,
    State,
    Status,
)

START = 1_800_000_000


def at(second):
    return datetime.fromtimestamp(START + second, UTC)


def notes_of(directory, *, read_at, line_at, ended_at, lines=1, is_watched=False):
    """Read a log whose lines have the same time. All times are seconds after the job's start."""

    async def stream(_path, _query, _silent_s, take):
        if line_at is not None:
            take(f"{at(line_at).isoformat()} line\n".encode() * lines)

    notes = []
    api = SimpleNamespace(now=lambda: START + read_at, stream=stream, log_polls=asyncio.Lock())
    events = SimpleNamespace(noted=notes.append, wrote=lambda *_: None)
    handover = SimpleNamespace(events=events, position=0, directory=directory, may_start=is_watched)
    job = ContainerStatus(JOB, State(terminated=Phase(finished_at=at(ended_at))))
    pod = Pod(status=Status(container_statuses=(job,)))
    asyncio.run(PodLog(api, handover, pod, START).finish(pod))
    return notes


@pytest.mark.parametrize("read_at", [5, 9, 60])
@pytest.mark.parametrize("line_at", [4, None])
def test_a_rotation_before_the_first_reading_is_noted(tmp_path, read_at, line_at):
    (note,) = notes_of(tmp_path, read_at=read_at, line_at=line_at, ended_at=4)
    assert "no output from the job's first 4 s" in note


@pytest.mark.parametrize(
    ("read_at", "line_at", "ended_at"),
    [(2, 30, 40), (2, None, 40), (60, 1, 40), (60, None, 1)],
    ids=["watched", "watched and silent", "whole", "short and silent"],
)
def test_a_log_that_has_its_beginning_gets_no_note(tmp_path, read_at, line_at, ended_at):
    assert notes_of(tmp_path, read_at=read_at, line_at=line_at, ended_at=ended_at) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read_at", "lines", "is_noted"), [(9, 1, False), (9, 20_000, True), (60, 1, True)]
)
def test_a_start_that_is_reported_late_casts_doubt_only_on_a_burst(
    tmp_path, read_at, lines, is_noted
):
    keys = {"line_at": 8, "ended_at": 8, "lines": lines, "is_watched": True}
    assert len(notes_of(tmp_path, read_at=read_at, **keys)) == is_noted
