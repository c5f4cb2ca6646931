"""The bytes of the actors' reports. A change here is a change of protocol."""

from __future__ import annotations

import os
from pathlib import Path

import msgspec

from actors.core.topic.requests import Described
from actors.model import reports as r
from actors.model.gpu import GpuUse
from actors.runtime.codec.vocabulary import Vocabulary

_GOLDEN = Path(__file__).with_name("reports.txt")
_USE = GpuUse(
    uuid="G",
    load_percent=3,
    used_bytes=4,
    peak_bytes=5,
    temperature_c=None,
    whole_card_load=False,
    whole_card_memory=True,
)
_CARD = r.CardReport(
    uuid="G",
    index=0,
    name="RTX",
    state="ok",
    reason="",
    holders=(r.CardHolder("j", 0, 1, 9, False, _USE),),
    holders_total=1,
    load_percent=40,
)
_SENT = (
    r.Report(20),
    r.ReportAttempt("attempt/j/00000/0001"),
    r.SlotReport(phase="recording", phase_s=1.5, job="j", task=2, attempt=1, problem="full"),
    r.SchedulerReport(
        idle_reason="no_slot",
        conditions=("full",),
        queued=3,
        holders=(r.SlotHolder(0, "j", 2, 1),),
        holders_total=1,
        claims=(),
        claims_total=0,
        skipped=("n",),
        skipped_total=1,
    ),
    r.RunReport(
        run="r",
        owner="n",
        rank=0,
        steps=(r.OpenStep("a", "running", "j", 2),),
        steps_total=1,
        undecided="hand_over",
        undecided_s=0.5,
    ),
    r.PartitionReport(
        topic="t",
        partition=0,
        role="owner",
        owner="n",
        epoch=1,
        start=0,
        end=3,
        acknowledged=2,
        followers=(r.Follower("m", 1, False, 2.0, True),),
        followers_total=1,
    ),
    r.ReplicaReport(
        role="voter",
        epoch=1,
        executed=7,
        waiting=1,
        pending=(r.PendingCommand("1.1.8", "n", "proposed", 0, ("n",), 0.25),),
        pending_total=1,
        peers=(r.ReplicaPeer("m", True, 6),),
        peers_total=1,
        ignored=("m",),
        ignored_total=1,
    ),
    r.GpusReport(cards=(_CARD,), cards_total=1, age_s=None),
    Described(0, 3, 3, 90, ("n",), ends={"n": 3, "m": 1}),
)
_WORDS = Vocabulary([*r.REPORT_TYPES, Described])


def test_what_is_sent_stays_the_same() -> None:
    assert {type(each) for each in _SENT} >= set(r.REPORT_TYPES)
    lines = [f"{name} {bytes(body).hex()}" for name, body, _ in map(_WORDS.encode, _SENT)]
    if os.environ.get("JOBD_GOLDEN") == "rewrite":
        _GOLDEN.write_text("".join(f"{line}\n" for line in lines))
    assert lines == _GOLDEN.read_text().splitlines()
    for message, (name, data) in zip(_SENT, map(str.split, lines), strict=True):
        assert _WORDS.decode(name, msgspec.Raw(bytes.fromhex(data))) == message


def test_an_older_owner_describes_a_partition_without_the_ends() -> None:
    old = {"start": 0, "end": 3, "records": 3, "size_bytes": 90, "in_sync": ["n"]}
    assert _WORDS.decode("Described", msgspec.Raw(msgspec.msgpack.encode(old))).ends == {}
