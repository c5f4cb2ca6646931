"""The stored fields of narrow tokens need schema 6, and earlier records open without them."""

from __future__ import annotations

import msgspec
import pytest

from actors.model.codec import decode
from actors.model.invite import Invite
from actors.model.run import Run, RunSummary
from actors.model.token import Token

RUN = Run(
    state="failed", since_ms=2, pipeline="p", definition="d", pipeline_revision=3, created_ms=1
)
RUN_OF_0_3 = ["failed", 2, "p", "d", 3, 1, 0, {}, None, "", "", 0, "", False, "", "", "", []]
RUN_OF_0_3 += ["", "", None, "", "", "", {}, "", ""]
GRANTS = {"scopes": (), "only": ("pipeline/p",)}


@pytest.mark.parametrize(
    ("kind", "schema", "stored", "record", "narrow"),
    [
        (
            "token",
            1,
            ["t", b"h", ["run"], 1, 2, "n"],
            Token("t", b"h", ("run",), 1, 2, "n"),
            GRANTS,
        ),
        ("invite", 5, ["i", ["run"], b"h", 1, 2], Invite("i", ("run",), b"h", 1, 2), GRANTS),
        ("run", 1, RUN_OF_0_3, RUN, {"caller": "t"}),
    ],
)
def test_only_a_narrow_record_needs_schema_6(kind, schema, stored, record, narrow):
    assert decode(kind, bytes([schema]) + msgspec.msgpack.encode(stored)) == record


def test_a_run_in_an_earlier_history_has_no_caller():
    stored = msgspec.msgpack.encode(["run", "id", 7, RUN_OF_0_3, []])
    assert msgspec.msgpack.decode(stored, type=RunSummary).run == RUN
