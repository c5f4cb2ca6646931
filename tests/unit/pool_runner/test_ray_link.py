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


def test_an_output_that_the_head_cannot_keep_is_an_error():
    record = Record("key", 0, lambda _: None)
    record.output.error = "the head is full"
    record.take({"op": "ended", "end": {"reason": "exit", "code": 0}, "output_bytes": 9}, b"")
    assert record.end["output_error"] == "its output can't be kept: the head is full"
    assert record.output_bytes == 0


def test_an_output_that_the_holder_cannot_store_is_an_error(tmp_path):
    link, events = Link(mock.Mock(), "one", [], mock.Mock(), mock.Mock()), mock.Mock()
    handover = Handover("key", Launch(argv=()), f"{tmp_path}/gone", 0, False, "one", events)
    ended = {"end": {"reason": "exit", "code": 0}, "output_bytes": 1, "has_artifacts": False}
    asyncio.run(link._collect(handover, ended, b"1"))
    assert "can't be stored on the node" in events.ended.call_args.args[0].output_error
