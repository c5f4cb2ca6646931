"""Annotated values arrive as they were sent, or are refused with the place and the cause."""

from __future__ import annotations

import enum
import json
import re
import threading
import time
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import cached_property
from pathlib import Path
from typing import Annotated, Any, Generic, Literal, NamedTuple, TypedDict, TypeVar
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import pytest
from pydantic import BaseModel, Field, HttpUrl, PrivateAttr, RootModel, SecretStr

import jobd
from actors.core.job.caching.cache_key import parts_of
from actors.core.python.conversion import conversion_of
from actors.core.python.marked_json import read_marked, with_hidden_marks
from actors.core.python.plain_json import to_json
from actors.core.spec.job import job_from_mapping
from actors.errors import InvalidSpec

T = TypeVar("T")
NOW = datetime(2026, 1, 2, 3, tzinfo=UTC)


class Size(enum.Enum):
    SMALL = "s"


@dataclass
class Box:
    size: Size = Size.SMALL
    inner: Box | None = None
    note: Any = None


@dataclass
class Crate(Box):
    nails: int = 0


class Pair(NamedTuple):
    left: UUID
    right: float | None


class Cat(BaseModel):
    lives: int = Field(9, gt=0, alias="Lives")


class Dog(BaseModel):
    tricks: int = Field(0, serialization_alias="Tricks")
    home: HttpUrl


class Login(BaseModel):
    password: SecretStr


class Page(BaseModel, Generic[T]):
    items: list[T]


@dataclass
class Basket:
    cat: Cat


class Plain(TypedDict):
    x: float


def _received(annotation, value):
    conversion = conversion_of(annotation)
    return conversion.decode(json.loads(to_json(conversion.encode(value, "x"), "x")), "x")


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Box, Box(inner=Box(note={"a": [1]}))),
        (tuple[bytes, Decimal, timedelta], (b"\xff\0", Decimal("1.10"), timedelta(1))),
        (dict[int, set[datetime]], {1: {NOW}}),
        (Pair, Pair(UUID(int=1), None)),
        (list[Cat | Dog | None], [Cat(Lives=3), Dog(tricks=2, home="http://a/"), None]),
        (Basket, Basket(Cat())),
        (Page[Box], Page[Box](items=[Box()])),
    ],
)
def test_a_value_arrives_with_its_type(annotation, value):
    got = _received(annotation, value)
    assert got == value and type(got) is type(value)


def test_plain_json_can_stand_for_its_annotated_type():
    assert _received(Box, {"size": "s"}) == Box()
    assert _received(Cat, {"Lives": 2}) == Cat(Lives=2)


def test_a_time_keeps_its_instant_in_a_repeated_hour():
    twice = datetime(2026, 10, 25, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Berlin"))
    assert _received(datetime, twice).timestamp() == twice.timestamp()


@pytest.mark.parametrize(
    ("annotation", "value"),
    [(float, 1), (Plain, {"x": 1, "more": 2}), (Annotated[int, Field(gt=0)], 0)],
)
def test_an_annotation_of_plain_json_changes_nothing(annotation, value):
    assert repr(_received(annotation, value)) == repr(value)


@pytest.mark.parametrize(
    ("annotation", "value", "cause"),
    [
        (Box, Box(size="huge"), "Invalid enum value 'huge' - at `$.size`"),
        (Box, Box(inner=Crate()), "x.inner would arrive as Box instead of Crate"),
        (Box, Box(note={"at": NOW}), "x.note['at'] would arrive as str instead of datetime"),
        (Box, Box(note=object()), "the type object is not JSON"),
        (list[Cat], [{"Lives": 0}], "greater than 0 - at `$.0.Lives`"),
        (Login, Login(password="hunter2"), "x.password would arrive with another value"),
    ],
)
def test_a_value_that_would_not_arrive_intact_is_refused(annotation, value, cause):
    with pytest.raises(jobd.NotJson, match=re.escape(cause)):
        _received(annotation, value)


def pack(box: Box, counts: dict[int, Pair], **cats: Cat) -> Box: ...


def test_conversion_is_a_key_of_the_spec_and_of_the_cache():
    written = jobd.job(pack).spec(Box(), {1: Pair(UUID(int=1), 2)}, tom=Cat(Lives=9))
    spec = job_from_mapping(written, now_ms=0)
    assert spec.input["tom"] == {"Lives": 9}
    assert "convert" in parts_of(None, spec)
    with pytest.raises(InvalidSpec, match="set `function`"):
        job_from_mapping({"name": "a", "type": "python", "code": "pass", "convert": True}, now_ms=0)


@dataclass
class Tags:
    ids: set[int]


class Post(BaseModel):
    tags: list[Tags] = Field(alias="Tags")


@pytest.mark.parametrize(
    ("annotation", "make"),
    [
        (set[int], set),
        (set[Size | int | None], lambda ids: {*ids, Size.SMALL, None}),
        (set[frozenset[int]], lambda ids: {frozenset(ids), frozenset([1])}),
        (dict[int, tuple[Tags]], lambda ids: {1: (Tags(set(ids)),)}),
        (Post, lambda ids: Post(Tags=[Tags(set(ids))])),
        (RootModel[set[int]], RootModel[set[int]]),
    ],
)
def test_equal_sets_have_the_same_json_for_the_cache(annotation, make):
    colliding = [0, 1024]  # so a set's order depends on which came first
    encode = conversion_of(annotation).encode
    assert encode(make(colliding), "x") == encode(make(colliding[::-1]), "x")


def test_dicts_and_lists_keep_their_order():
    value = {2: [3, 1], 1: []}
    assert repr(_received(dict[int, list[int]], value)) == repr(value)


class Patch(BaseModel):
    kind: Literal["patch"] = "patch"
    name: str = ""
    email: str | None = Field(None, alias="Email")
    id: UUID = Field(default_factory=uuid4)
    tags: list[str] = []
    _dry: bool = False
    _lock: Any = PrivateAttr(default_factory=threading.Lock)

    @cached_property
    def token(self):
        return uuid4()


class Strict(BaseModel, extra="forbid"):
    kind: Literal["strict"] = "strict"
    email: str | None = None
    tags: list[str] = Field(default_factory=list)


class Open(BaseModel, extra="allow"):
    email: str | None = None


class Batch(BaseModel):
    items: dict[int, list[Annotated[Patch | Strict, Field(discriminator="kind")]]]


@dataclass
class Training:
    steps: int = 1
    lr = 0.1
    pick = min

    def __post_init__(self):
        self.total, self.best, self.owner = 2 * self.steps, float("nan"), self


def _changed(value, **attributes):
    for name, each in attributes.items():
        setattr(value, name, each)
    return value


@pytest.mark.parametrize(
    "value",
    [
        Patch(name="new"),
        Patch(Email=None),
        Strict(),
        Open(more=1),
        Batch(items={1: [Patch(), Strict(kind="strict")]}),
        RootModel[list[Patch]]([Patch()]),
    ],
)
def test_a_model_arrives_with_the_same_fields_set(value):
    got = _received(type(value), value)
    assert got.model_dump(exclude_unset=True) == value.model_dump(exclude_unset=True)
    assert got.model_dump() == value.model_dump()
    text = to_json(conversion_of(type(value)).encode(value, "x"), "x")
    assert type(value).model_validate_json(text).model_dump() == value.model_dump(), "as in 0.3.0"
    result = conversion_of(type(value))
    text = with_hidden_marks(to_json(result.encode(value, "x", "marked"), "x"))
    assert text.replace("\t", "") == to_json(result.encode(value, "x", "unmarked"), "x")
    got = result.decode(read_marked(text.encode()), "x")
    assert got.model_dump(exclude_unset=True) == value.model_dump(exclude_unset=True)


@pytest.mark.filterwarnings("ignore:.*will count as set")
@pytest.mark.parametrize("model", [Patch, Strict])
def test_an_unset_discriminator_and_a_mutated_default_travel(model):
    (value := model()).tags.append("new")
    (got,) = _received(Batch, Batch(items={1: [value]})).items[1]
    assert (type(got), got.tags, "email" in got.model_fields_set) == (model, ["new"], False)


@pytest.mark.parametrize(
    ("value", "cause"),
    [
        (_changed(Patch(), _dry=True), "x._dry would arrive with another value"),
        (Open(day=NOW), "x.day would arrive as str instead of datetime"),
        (Open(price=Decimal(1)), "x.price would arrive as str instead of Decimal"),
        (_changed(Training(), lr=0.5), "x.lr would arrive with another value"),
        (_changed(Training(), pick=max), "x.pick would arrive with another value"),
        (_changed(Training(), seed=None), "x.seed would be lost"),
    ],
)
def test_state_outside_the_declared_fields_is_not_lost(value, cause):
    with pytest.raises(jobd.NotJson, match=re.escape(cause)):
        _received(type(value), value)


def test_state_that_the_receiver_derives_again_is_no_obstacle():
    assert _received(Training, _changed(Training(3), lr=0.1)).total == 6
    assert (patch := Patch()).token
    assert _received(Patch, patch).id == patch.id


def test_the_digest_of_a_durable_call_keeps_the_form_of_0_3_0():
    for value in (_changed(Patch(), _dry=True), Strict(), Open(day=NOW)):
        plain = conversion_of(type(value)).encode(value, "x", "digest")
        assert plain == value.model_dump(mode="json", by_alias=True)


class Array:
    """Compares as NumPy's values do, whose `==` returns no bool."""

    __hash__ = None

    def __init__(self, items):
        self._items = items

    def tolist(self):
        return self._items

    def __eq__(self, other):
        return Array([])


class Optimizer:
    def __init__(self, lr):
        self.lr = lr


def _holder(make):
    @dataclass
    class Holder:
        def __post_init__(self):
            self.state = make()

    return Holder()


@pytest.mark.parametrize(
    ("make", "other"),
    [
        (lambda: 0.1, Array(0.5)),
        (lambda: Array([0, float("nan")]), Array([1])),
        (lambda: Path("runs"), "elsewhere"),
        (lambda: Path("runs"), None),
        (lambda: NOW, NOW + timedelta(1)),
        (lambda: int, float),
        (lambda: Optimizer(1), Optimizer(2)),
        (threading.Event, None),
    ],
)
def test_a_changed_attribute_of_any_type_is_refused(make, other):
    value = _holder(make)
    _received(type(value), value)
    with pytest.raises(jobd.NotJson, match=r"x\.state"):
        _received(type(value), _changed(value, state=other))


@dataclass
class Dated:
    lr = 0.1

    def __post_init__(self):
        self.state = time.strftime("%Y")


class Traced(BaseModel):
    _state: UUID = PrivateAttr(default_factory=uuid4)


@pytest.mark.parametrize("value", [_holder(uuid4), Traced(), _changed(Dated(), state="1999")])
def test_an_attribute_that_each_instance_generates_only_gets_a_warning(value):
    with pytest.warns(UserWarning, match=r"state is generated again.*\[regenerated_attribute]"):
        _received(type(value), value)


def test_a_generated_attribute_hides_no_other_change():
    with pytest.warns(UserWarning, match="state"), pytest.raises(jobd.NotJson, match=r"x\.lr"):
        _received(Dated, _changed(Dated(), state="1999", lr=0.5))


def test_a_generated_default_that_arrives_as_set_gets_a_warning():
    class Row(Strict):
        id: UUID = Field(default_factory=uuid4)

    with pytest.warns(UserWarning, match=r"Row will count as set: id;.*unset_fields_become_set"):
        assert _received(Row, row := Row()).id == row.id


def feed(cat: Cat): ...


def test_an_argument_still_fits_your_own_input_schema():
    schema = {"properties": {"cat": Cat.model_json_schema() | {"additionalProperties": False}}}
    spec = job_from_mapping(jobd.job(input_schema=schema)(feed).spec(Cat()), now_ms=0)
    assert spec.input == {"cat": {}}


def test_a_value_without_a_form_in_json_is_converted_too():
    assert conversion_of(Box).decode({"note": b"\xff"}, "box") == Box(note=b"\xff")
