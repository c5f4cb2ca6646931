"""Cached steps keep the bounds of the store, and stay away from nodes that don't know them."""

from __future__ import annotations

import msgspec

from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.job_defaults import with_earlier_defaults
from actors.model.level import FLOOR, Level
from actors.model.node import NodeRecord
from actors.model.pipeline import Definition
from tests.unit.jobs.file_sets import A, leave
from tests.unit.pipelines.world import World

STEP = {"type": "command", "cmd": "true", "cache": "1h", "artifacts": ["model"]}


def test_each_hit_of_a_map_has_a_result_of_its_own():
    given = World({"each": STEP | {"map": {"over": [0, 1, 2]}}})
    given.go_on()
    for index in range(3):
        leave(given, given.step("each", index).job, A)
    given.go_on()
    given.begin()
    given.go_on()
    assert (given.run.state, given.step("each").reason) == ("succeeded", "cached")
    assert given.state.count(keys.ARTIFACTS) == 6


def test_records_from_before_the_cache_are_read_whole():
    given = World({"a": {"type": "command", "cmd": "true"}})
    given.go_on()
    head = given.state.get(keys.definition(given.run.definition)).record
    head = Definition(*msgspec.structs.astuple(head)[:4])
    for kind, record, added in (
        ("spec", with_earlier_defaults(given.spec_of("a")), "cache"),
        ("run", msgspec.structs.replace(given.run, date=""), "no_cache"),
        ("definition", head, "needs_schema_6"),
    ):
        older = msgspec.structs.astuple(record)[: record.__struct_fields__.index(added)]
        assert decode(kind, b"\x01" + msgspec.msgpack.encode(older)) == record


def test_a_step_fails_with_the_reason_if_a_template_needs_a_newer_schema():
    web = {"type": "container", "image": "web:1", "artifacts": "${inputs.kept}"}
    kept = {"paths": ["a"], "changes": [{"path": "/a", "to": "a"}]}
    given = World(
        {"web": web}, given={"kept": kept}, inputs={"type": "object", "properties": {"kept": {}}}
    )
    pc = NodeRecord("pc", level=FLOOR)
    older = (keys.node("n"), encode(pc)), (keys.LEVEL, encode(Level(FLOOR)))
    given.commit(Txn((), older))
    given.go_on()
    assert given.step("web").state == "failed"
    assert "doesn't support this feature: pc" in given.step("web").detail
