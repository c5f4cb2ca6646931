"""Arguments and results: which kinds travel, and that they are fixed when they are handed over."""

import collections
import dataclasses
import datetime
import decimal
import enum
import sys
import threading
import uuid
from pathlib import Path
from typing import NamedTuple
from zoneinfo import ZoneInfo

import msgpack
import numpy as np
import pydantic
import pytest

import actors
import jobd
from actors import limits
from actors.errors import InvalidInput, TooLarge
from actors.user.keeping.keeper import Keeper
from actors.user.messages import Call
from actors.user.values.packed import Packed
from actors.user.values.packing import pack, pack_arguments, unpack
from actors.user.vocabulary import ActorVocabulary
from tests.integration.node_process import until
from tests.unit.remote.actor_classes import Counter, Gate, open_gate
from tests.unit.remote.plain import Unlike


@dataclasses.dataclass(frozen=True)
class Point:
    x: object


class Pair(NamedTuple):
    left: object
    right: object


class Colour(enum.IntEnum):
    RED = 1


VALUES = [
    *(None, True, -1, 2**64, -(2**200), 1.5, float("inf"), 1j, "text", b"", b"x" * 100_000),
    *([1, [2]], (1, (2,)), {(1, 2): {3}}, frozenset("a"), range(1, 9, 2), list(range(50_000))),
    *(collections.Counter("aab"), collections.OrderedDict(a=1), collections.deque([1], 3)),
    collections.defaultdict(list, a=[1]),
    datetime.datetime(2026, 10, 25, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Berlin")),
    *(datetime.date(2026, 1, 2), datetime.time(1, 2), datetime.timedelta(-1, 2, 3)),
    *(decimal.Decimal("1.10"), uuid.UUID(int=5), Path("a/b"), Point((1,)), Pair(1, 2), Colour.RED),
    *(np.arange(6).reshape(2, 3).T, np.zeros((0, 3)), np.ones(100_000, "f2"), np.array(5)),
    *(np.float32(0.5), np.complex64(1j), np.datetime64("2026"), np.timedelta64(5, "ns")),
    datetime.time(1, tzinfo=ZoneInfo("Europe/Berlin")),
    *(np.array([(1, "a")], [("n", ">i4"), ("s", "U2")]), np.array(["2026"], "datetime64[D]")),
]


@pytest.mark.parametrize("value", VALUES, ids=lambda value: type(value).__name__)
def test_a_value_arrives_as_it_was(value):
    for sent in (value, {"inside": [value]}):
        assert repr(unpack(pack(sent, "it"))) == repr(sent)


def test_tables_and_files_travel_as_for_jobs(tmp_path):
    import pandas as pd

    frame = pd.DataFrame({"a": [1.5], "at": [pd.Timestamp("2026-01-02", tz="UTC")]})
    (tmp_path / "a.txt").write_text("before")
    packed = pack([frame, pd.NA, jobd.File(tmp_path / "a.txt"), np.float32(0.5)], "it")
    (tmp_path / "a.txt").write_text("after")
    table, gap, file, number = unpack(packed)
    assert unpack(pack(pd.Timedelta(1500, "ns"), "it")).value == 1500
    pd.testing.assert_frame_equal(table, frame)
    assert (gap is pd.NA, file.path.name, file.path.read_text(), number) == (
        1,
        "a.txt",
        "before",
        0.5,
    )


class Settings(pydantic.BaseModel):
    given: int = 1
    unset: int = 2
    _private: int = 3


def test_a_model_keeps_its_unset_and_private_fields():
    (sent := Settings(given=5))._private = 7
    got = unpack(pack(sent, "it"))
    assert (got, got.model_dump(exclude_unset=True), got._private) == (sent, {"given": 5}, 7)


@pytest.mark.limits(ACTOR_VALUE_BYTES=1_000_000)
def test_what_can_not_travel_is_refused_by_name():
    loop = []
    loop.append(loop)
    for value, why in (
        (threading.Lock(), "the type lock"),
        (np.array([{}]), "dtype object"),
        (np.ma.ones(1), "tolist"),
        (iter(()), "to a list"),
    ):
        with pytest.raises(TypeError, match=f"argument key of fit can't be sent: .*{why}"):
            pack_arguments((1,), {"key": [value]}, "fit")
    with pytest.raises(TypeError, match=r"argument 2 of fit .* contains itself"):
        pack_arguments((1, loop), {}, "fit")
    with pytest.raises(TooLarge, match=r"the arguments of fit .* 1,200,000 bytes"):
        pack_arguments((b"x" * 600_000, np.ones(600_000, "u1")), {}, "fit")


def test_a_node_relays_no_large_value():
    call = Call("fit", 1, pack_arguments((np.ones(limits.BLOB_BYTES + 1, "u1"),), {}, "fit"))
    assert ActorVocabulary().encode(call)
    with pytest.raises(TooLarge, match="the arguments of fit have 8,388,6"):
        ActorVocabulary(is_shared=True).encode(call)


@pytest.mark.parametrize(
    "parts",
    [
        ["record", "wave:Error", False, {"a=print()": 1}],
        ["record", "subprocess:Popen", False, {"args": "true"}],
        ["enum", "subprocess:Popen", "a", "true"],
        ["text", "Popen", "true"],
        ["array", "|O", [1], b"12345678"],
        ["data", 3],
        ["handle", "jobd://p/hub", b""],
        ["unknown"],
    ],
)
def test_a_sender_can_have_nothing_imported_or_called(parts):
    sys.modules.pop("wave", None)
    with pytest.raises(InvalidInput):
        unpack(Packed(msgpack.packb([msgpack.ExtType(1, b""), *parts])))
    assert "wave" not in sys.modules


@pytest.mark.parametrize("value", [Point(1), Pair(1, 2), Colour.RED])
def test_a_class_that_its_receiver_lacks_gets_a_stand_in_and_comes_back(value, monkeypatch):
    with monkeypatch.context() as lacking:
        lacking.delattr(sys.modules[__name__], type(value).__name__)
        stand_in = unpack(pack(value, "it"))
    assert (repr(stand_in), type(stand_in) is type(value)) == (repr(value), False)
    with pytest.raises(AttributeError, match="its methods weren't sent"):
        stand_in.norm()
    back = unpack(pack(stand_in, "it"))
    assert (back, type(back)) == (value, type(value))


class Trainer:
    def __init__(self, weights):
        self.weights = weights

    def step(self, by):
        self.weights += by
        return self.weights

    def total(self, refs):
        return sum(actors.get(refs))


def test_values_are_fixed_in_both_directions_and_keep_their_order():
    by = np.zeros(100_000)
    trainer, refs = actors.remote(Trainer).remote(by), []
    for n in range(8):
        by[:] = n
        refs.append(trainer.step.remote(by if n % 2 else n))  # large and small in turn
    refs[0].get()[:] = -1
    assert [each[0] for each in actors.get(refs)] == [0, 1, 3, 6, 10, 15, 21, 28]


def test_the_usual_loop_around_wait_sees_each_result() -> None:
    counter = Counter.remote()
    refs, total = [counter.same.remote(n) for n in range(100)], 0
    while refs:
        done, refs = actors.wait(refs)
        total += actors.get(done[0])
    assert total == 4950


def test_no_call_is_dropped_while_an_actor_is_busy() -> None:
    gate = Gate.remote()
    for _ in range(5000):
        gate.wait.remote("busy")
    open_gate("busy")
    assert gate.now.remote().get(timeout=60) == 5000


def test_refs_are_arguments_of_constructors_and_stay_refs_inside_lists():
    gate, counter = Gate.remote(), Counter.remote()
    late = gate.wait.remote("late")
    trainer = actors.remote(Trainer).remote(late)
    total = trainer.total.remote([late, actors.put(10)])
    open_gate("late")
    assert actors.get([total, trainer.step.remote(1)], timeout=60) == [11, 2]
    with pytest.raises(Unlike):
        trainer.total.remote([counter.fail.remote("no")]).get(timeout=60)


def test_an_actor_receives_a_stored_value_once_and_keeps_it_only_as_long_as_its_ref(monkeypatch):
    sizes, without = [], Keeper._without_known_blobs

    def noted(keeper, call):
        sizes.append((sent := without(keeper, call)).arguments.size_bytes)
        return sent

    monkeypatch.setattr(Keeper, "_without_known_blobs", noted)

    class Changer:
        def change(self, values):
            values += 1
            return values.sum()

        def stored(self):
            from actors.user.process import process

            cells = process().loop.cells.values()
            return sum(len(s) for c in cells for s in getattr(c.actor, "_stored", {}).values())

    changer, ones = actors.remote(Changer).remote(), actors.put(np.ones(100_000))
    assert actors.get([changer.change.remote(ones) for _ in range(3)]) == [200_000] * 3
    assert [size > 800_000 for size in sizes] == [True, False, False]
    assert changer.stored.remote().get() == 1
    del ones
    until(lambda: not changer.stored.remote().get())
