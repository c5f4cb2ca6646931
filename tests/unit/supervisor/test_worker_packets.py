"""A job supervisor and a worker understand each other if only one of them is from 0.8.0."""

from __future__ import annotations

import msgspec
from msgspec.msgpack import decode, encode

from actors.core.python.worker_packets import CallEnd, WorkerCall

_OLDER_CALL = ["main", None, "run", [], {}, [], 1, "", False]
_OLDER_END = [0, 0.5, 100, False, False]


def _older(packet, values):
    fields = [(field.name, field.type) for field in msgspec.structs.fields(packet)]
    return msgspec.defstruct("Older", fields[: len(values)], array_like=True)


def test_an_older_job_supervisor_asks_for_no_output_and_reads_the_end():
    assert decode(encode(_OLDER_CALL), type=WorkerCall).sent_output_bytes == 0
    end = decode(encode(CallEnd(0, 0.5, 100)), type=_older(CallEnd, _OLDER_END))
    assert decode(encode(end)) == _OLDER_END


def test_an_older_worker_reads_the_call_and_leaves_its_output_in_the_file():
    call = decode(encode([*_OLDER_CALL, 4000]), type=WorkerCall)
    assert call.sent_output_bytes == 4000
    assert decode(encode(decode(encode(call), type=_older(WorkerCall, _OLDER_CALL)))) == _OLDER_CALL
    assert decode(encode(_OLDER_END), type=CallEnd).output == b""
