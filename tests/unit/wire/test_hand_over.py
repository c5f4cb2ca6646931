"""The bytes of a hand-over and of its results. A change here is a change of protocol."""

from __future__ import annotations

import msgspec
import pytest

from actors.core.store.txn import Committed, Conflict, Stale, Txn
from actors.model.event import EventDraft
from actors.runtime.codec.vocabulary import Vocabulary
from actors.store.replica_messages import HAND_OVER_TYPES, HandOver

_FINISH = Txn(
    (("attempt/j", 7), ("session/n", 3)),
    (("attempt/j", None), ("job/j", b"\x01")),
    (EventDraft("jobd:job:completed", "job/j", {"attempt": 1}),),
    1000,
)
_SENT = [
    (
        "HandOver",
        HandOver(_FINISH, True, "attempt/j", True, 9),
        "85a374786e959292a9617474656d70742f6a0792a973657373696f6e2f6e039292a9617474656d70742f6ac0"
        "92a56a6f622f6ac401019195b26a6f62643a6a6f623a636f6d706c65746564a56a6f622f6a81a7617474656d"
        "707401a0c0cd03e8c0a567726f7773c3a56672656573a9617474656d70742f6aa969735f706c61636564c3a4"
        "7365656e09",
    ),
    ("Committed", Committed(10), "92a9436f6d6d69747465640a"),
    ("Conflict", Conflict((("attempt/j", 0),)), "92a8436f6e666c6963749192a9617474656d70742f6a00"),
    ("Stale", Stale(), "91a55374616c65"),
]


@pytest.mark.parametrize(("name", "message", "data"), _SENT, ids=[name for name, *_ in _SENT])
def test_what_is_sent_stays_the_same(name: str, message: msgspec.Struct, data: str) -> None:
    words, body = Vocabulary(HAND_OVER_TYPES), msgspec.Raw(bytes.fromhex(data))
    assert words.encode(message) == (name, body, ())
    assert words.decode(name, body) == message
