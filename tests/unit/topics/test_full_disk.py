"""A produce that is rejected for lack of disk space names the real cause."""

from __future__ import annotations

from contextlib import closing
from functools import partial
from pathlib import Path

import pytest

from actors.backends.topic_log import TopicFiles
from actors.core.disk.usage import DiskUsage
from actors.errors import ReadOnly
from jobd.client import Client
from tests.integration.topic_log.conftest import append
from tests.unit.client.door import served_door
from tests.unit.memory.topics import topics_of


def test_a_disk_that_another_program_filled_is_not_blamed_on_topics(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with closing(TopicFiles.open(tmp_path)) as log:
        append(log, "earlier", (None, b""))  # a log that was never used does not look at the disk
    nearly_full = partial(TopicFiles.open, usage=lambda _: DiskUsage(96 * 2**30, 100 * 2**30))
    monkeypatch.setattr(TopicFiles, "open", nearly_full)
    with (
        served_door() as door,
        topics_of(door, tmp_path),
        Client(door.address, token=door.token) as client,
    ):
        client.streams.create("orders")
        with pytest.raises(ReadOnly, match="disk has less free space than") as raised:
            client.streams.produce("orders", [{"data": 1}])
    assert "share" not in raised.value.message
