"""The holder of a Ray pool collects an attempt that has ended."""

import asyncio
from unittest import mock

from actors.core.supervisor.launch import Launch
from actors.runners.job_supervisor.pools.port import Handover
from actors.runners.job_supervisor.pools.ray.link import Link
from actors.runners.ray_gateway.record import Record
from actors.runners.ray_gateway.wire import OTHER


def test_the_files_for_which_the_head_has_no_room_are_named(tmp_path):
    record, events = Record("key", 0, lambda _: None), mock.Mock()
    record.copies[OTHER].draft.error = "the head is full"
    end = {"reason": "exit", "code": 0, "other_files": "model.pt"}
    record.take({"op": "ended", "end": end, "output_bytes": 0}, b"")
    link = Link(mock.Mock(), "one", [], mock.Mock(), mock.Mock())
    handover = Handover("key", Launch(argv=()), str(tmp_path), 0, False, "one", events)
    ended = {"end": record.end, "output_bytes": 0, "has_artifacts": False}
    asyncio.run(link._collect(handover, ended, b""))
    (notice,), (result,) = events.warned.call_args.args, events.ended.call_args.args
    assert notice.text == "the job's folder lacks model.pt: the head is full"
    assert (result.code, result.artifacts_error) == (0, "")
