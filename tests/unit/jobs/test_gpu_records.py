"""Records with GPU fields: older nodes are kept from them, and older records are read."""

from __future__ import annotations

import msgspec

from actors.model.added_keys import with_added_keys
from actors.model.codec import decode, encode
from actors.model.gpu import GpuGrant, GpuRequest
from actors.model.job import Attempt
from actors.model.node import NodeRecord
from actors.model.spec import JobSpec

SPEC = JobSpec(name="train", type="command", argv=("train",))
ATTEMPT = Attempt("a", 0, "s", 1, ("permit/x/0",))


def test_only_what_names_a_gpu_needs_a_node_that_knows_them() -> None:
    with_gpu = msgspec.structs.replace(SPEC, gpu=GpuRequest(memory_bytes=2**30, mode="shared"))
    holding = msgspec.structs.replace(ATTEMPT, gpus=(GpuGrant("GPU-1", 2**30),))
    assert decode("spec", encode(with_gpu)) == with_gpu
    assert decode("attempt", encode(holding)) == holding


def test_records_from_before_are_read() -> None:
    for kind, record, new in (("spec", with_added_keys(SPEC), 2), ("attempt", ATTEMPT, 1)):
        fields = msgspec.msgpack.decode(encode(record)[1:])
        assert decode(kind, b"\1" + msgspec.msgpack.encode(fields[:-new])) == record


def test_a_node_without_a_pause_opens() -> None:
    released = b"\1" + msgspec.msgpack.encode(["pc", "", "", b"", b"", True, "", 0, 4, False])
    node = decode("node", released)
    assert node == NodeRecord("pc", cordoned=True, level=4)
