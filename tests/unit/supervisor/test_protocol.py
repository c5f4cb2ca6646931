"""Frames on the wire: their bytes are fixed, their bounds hold."""

from __future__ import annotations

import pytest

from actors.core.supervisor.launch import Command, Launch, SecretValues
from actors.core.supervisor.supervisor_protocol import (
    FRAME_BYTES,
    VERSION,
    Ack,
    Exited,
    ExitRecord,
    FrameReader,
    Held,
    Hello,
    Listing,
    NodeFrame,
    Start,
    SupervisorFrame,
    encode_frame,
)
from actors.errors import InvalidInput, TooLarge


def test_the_bytes_are_fixed() -> None:
    """A change here is a change of the protocol: raise VERSION, or append to the arrays."""
    assert VERSION == 1
    assert encode_frame(Hello(1, "n", 7)).hex() == "0000000d96a548656c6c6f01a16e07c2c0"
    assert encode_frame(Ack("a")) == b"\0\0\0\x07\x92\xa3Ack\xa1a"
    start = encode_frame(Start("a", 1, Launch(argv=("x",), log_bytes=9)))
    assert start.hex() == (
        "0000003e94a55374617274a16101dc002791a17880c0c03fa45445524dcd2710c0c200000000c0c0c0090000"
        "928090a0c090c0a090c0a0c0c0c0c2c2a090c0c090c0"
    )


# As the first release wrote them, with all its fields.
WHOLE_START = (
    "0000004894a55374617274a16101dc001593a27368a22d63a47472756581a141a162a42f737276a66e6f626f6479"
    "12a3494e5401c4027b7dc302030405060708090a0b9181a153a174a26e6f"
)
WHOLE_LISTING = (
    "0000003293a74c697374696e679195a16101a66578697465649fa465786974000fa1640102030405c4027b7d02a1"
    "70a165a16b0605c3"
)


def test_a_job_supervisor_of_the_first_release_and_this_one_understand_each_other() -> None:
    """It goes on over an upgrade, and still gets new attempts."""
    launch = Launch(
        argv=("sh", "-c", "true"),
        environment={"A": "b"},
        cwd="/srv",
        user="nobody",
        umask=0o022,
        kill_signal="INT",
        kill_grace_ms=1,
        input_json=b"{}",
        stdin_input=True,
        timeout_ms=2,
        idle_timeout_ms=3,
        memory_bytes=4,
        cpu_milli=5,
        nofile=6,
        fsize_bytes=7,
        nproc=8,
        log_bytes=9,
        line_bytes=10,
        output_bytes=11,
        secrets=SecretValues({"S": "t"}),
        refusal="no",
    )
    assert launch.command == Command(("sh", "-c", "true"), "/srv", "nobody", 0o022, True, 6, 7, 8)
    longer = WHOLE_START.replace("00000048", "0000005b", 1).replace("dc0015", "dc0027", 1)
    longer = longer.replace("9181a153a174", "9281a153a17490")  # the secrets in files
    assert (
        encode_frame(Start("a", 1, launch)).hex() == longer + "c090c0a090c0a0c0c0c0c2c2a090c0c090c0"
    )  # appended
    (listing,) = FrameReader(SupervisorFrame).feed(bytes.fromhex(WHOLE_LISTING))
    exited = ExitRecord(
        reason="exit",
        code=0,
        signal=15,
        detail="d",
        started_ms=1,
        ended_ms=2,
        cpu_ms=3,
        max_rss_bytes=4,
        log_seq=5,
        output=b"{}",
        output_size=2,
        output_path="p",
        output_error="e",
        kill_reason="k",
        log_dropped_bytes=6,
    )
    assert listing == Listing((Held("a", 1, "exited", exited, 5),), more=True)


def test_what_is_printed_names_no_secret() -> None:
    start = Start("a", 1, Launch(argv=("x",), secrets=SecretValues({"TOKEN": "s3cret"})))
    assert "TOKEN" in repr(start)
    assert "s3cret" not in repr(start) + str(start)
    assert b"s3cret" in encode_frame(start)


@pytest.mark.parametrize(
    ("welcome", "can"),
    [
        ("96a757656c636f6d6501a26932a16ba46e6f6e6509", set()),
        ("97a757656c636f6d6501a26932a16ba46e6f6e6509c3", set()),
        (
            "98a757656c636f6d6501a26932a16ba46e6f6e6509c392a773656372657473a3677075",
            {"secrets", "gpu"},
        ),
    ],
    ids=["before secrets", "before capabilities", "newer"],
)
def test_a_supervisor_of_any_release_says_what_it_can(welcome: str, can: set[str]) -> None:
    body = bytes.fromhex(welcome)
    (frame,) = FrameReader(SupervisorFrame).feed(len(body).to_bytes(4, "big") + body)
    assert set(frame.capabilities) == can


def test_frames_come_whole_from_any_pieces() -> None:
    frames = [Hello(1, "n", i) for i in range(5)] + [Ack("a" * 300)]
    data = b"".join(map(encode_frame, frames))
    for size in (1, 3, 7, len(data)):
        reader = FrameReader(NodeFrame)
        came = [f for i in range(0, len(data), size) for f in reader.feed(data[i : i + size])]
        assert came == frames


def test_a_newer_side_may_append() -> None:
    """What an older one doesn't know it skips."""
    longer = b"\x93\xa3Ack\xa1a\xc3"
    reader = FrameReader(NodeFrame)
    assert reader.feed(len(longer).to_bytes(4, "big") + longer) == [Ack("a")]


def test_bounds() -> None:
    with pytest.raises(TooLarge):
        encode_frame(Exited("a", ExitRecord(reason="exit", output=bytes(FRAME_BYTES))))
    with pytest.raises(TooLarge):
        FrameReader(NodeFrame).feed((FRAME_BYTES + 1).to_bytes(4, "big"))
    with pytest.raises(InvalidInput):
        FrameReader(SupervisorFrame).feed(encode_frame(Ack("a")))
