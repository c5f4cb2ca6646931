"""`@jobd.job` builds an ordinary spec, refuses what can't be sent, and keeps its types."""

from __future__ import annotations

import datetime
import functools
import re
import subprocess
import sys
from pathlib import Path
from typing import Literal, TypedDict

import pytest

import jobd
from actors.core.python.plain_json import to_json
from actors.core.spec.job import job_from_mapping
from actors.errors import InvalidSpec
from jobd.functions.app_keys import AppKeys
from jobd.functions.group_size import GroupSize


class Tree(TypedDict):
    children: list[Tree]


class Box:
    def method(self): ...


@jobd.job(retry={"max_attempts": 3}, dependencies=["pillow"])
def Make_Size(tree: Tree, kind: Literal["a", "b"] | None = None, **rest: int) -> dict[str, float]:  # noqa: N802
    """Count the children."""
    return {"size": len(tree["children"])}


def takes_a_box(boxes: list[Box]): ...
def returns_either() -> str | Path: ...
def takes_any_number(*numbers): ...
def yields():
    yield


def test_the_function_stays_callable_and_its_spec_is_an_ordinary_one():
    assert Make_Size({"children": []}) == {"size": 0}
    assert Make_Size.__doc__ == "Count the children."
    written = Make_Size.options(priority=9).spec({"children": []}, extra=1)
    spec = job_from_mapping(written, now_ms=0)
    assert (spec.name, spec.priority, spec.retry.max_attempts) == ("make_size", 9, 3)
    assert spec.input == {"tree": {"children": []}, "extra": 1}
    assert spec.output_schema == {
        "type": "object",
        "additionalProperties": {"type": "number"},
        "$comment": "from the return annotation",
    }
    assert spec.backend == {
        "module": "tests/unit/python/test_decorator.py",
        "code": Path(__file__).read_text(),
        "function": "Make_Size",
        "dependencies": ["pillow"],
    }
    assert "priority" not in Make_Size.spec()


@pytest.mark.parametrize("wrong", [{"tree": {"children": [1]}}, {"kind": "c"}, {"extra": "1"}])
def test_the_annotations_become_the_input_schema(wrong):
    with pytest.raises(InvalidSpec):
        job_from_mapping(Make_Size.spec(**{"tree": {"children": []}} | wrong), now_ms=0)


def _closure():
    def inner(): ...

    return inner


def _from_a_prompt():
    names = {"__name__": "prompt"}
    exec("def typed(): ...", names)
    return names["typed"]


@pytest.mark.parametrize(
    ("function", "reason"),
    [
        (lambda: 1, "a lambda can't be a job"),
        (_closure(), "defined inside another function"),
        (Box.method, "it is a method"),
        (functools.partial(yields), "defined with def"),
        (_from_a_prompt(), "in a notebook or at a prompt"),
        (takes_a_box, r"the parameter boxes of takes_a_box has the type list\[.*Box\]"),
        (returns_either, "the result of returns_either has the type str . pathlib"),
        (takes_any_number, "numbers is positional"),
        (yields, "because it yields"),
    ],
)
def test_a_function_that_cannot_be_sent_is_refused_with_the_reason(function, reason):
    with pytest.raises(TypeError, match=reason):
        jobd.job(function).spec()


def _contains_itself():
    value = []
    value.append(value)
    return value


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        ({"a": [1, b""]}, "x['a'][1] has the type bytes"),
        ([datetime.date.min], "convert it with isoformat()"),
        ([{1: 2}], "x[0] has the key 1"),
        ({(1,): 2}, "x has the key (1,)"),
        ([float("nan")], "x[0] is nan"),
        ("\ud800", "not valid Unicode"),
        (_contains_itself(), "contains itself"),
    ],
)
def test_a_value_that_is_not_json_is_refused_with_its_place(value, reason):
    with pytest.raises(jobd.NotJson, match=re.escape(reason)):
        to_json(value, "x")


def test_wrong_arguments_and_keys_are_refused_before_anything_is_sent():
    with pytest.raises(TypeError, match=r"Make_Size\(\): missing a required argument: 'tree'"):
        Make_Size.submit()
    with pytest.raises(jobd.NotJson, match="the argument tree has the type set"):
        Make_Size.submit(set())
    with pytest.raises(TypeError, match="sets `code` itself"):
        Make_Size.options(code="pass").spec()


@pytest.mark.parametrize(
    ("start_s", "item_s", "item_bytes", "timeout_ms", "least", "most"),
    [
        (0.001, 1e-6, 5, 0, 10_000, 10_000),
        (0.001, 0.01, 5, 0, 90, 100),
        (3, 0.01, 5, 0, 1_400, 1_500),  # a model is loaded
        (0.001, 30, 5, 0, 1, 1),
        (0.001, 600, 5, 0, 1, 1),
        (0.001, 1e-6, 2**20, 0, 1, 4),
        (0.001, 0.01, 5, 2_000, 9, 10),
    ],
)
def test_groups_settle_at_a_useful_size(start_s, item_s, item_bytes, timeout_ms, least, most):
    size = GroupSize()
    for _ in range(6):
        items = size.next(None, 4)
        size.learn(items, start_s + item_s, (items - 1) * item_s, items * item_bytes, timeout_ms)
    assert least <= size.next(None, 4) <= most
    assert size.next(remaining=4, slots=4) == 1


@pytest.mark.parametrize(("load_s", "item_s", "jobs"), [(2, 0.2, 4), (0, 0.2, 10), (2, 100, 26)])
def test_a_costly_start_keeps_the_last_groups_large(load_s, item_s, jobs):
    size, groups = GroupSize(), []
    size.learn(1, load_s + item_s, 0, 5, 0, load_s)
    while sum(groups) < 26:
        groups.append(size.next(26 - sum(groups), 4))
    assert len(groups) == jobs


def test_decorating_a_function_loads_no_client_and_no_other_package():
    code = "import sys, jobd\n@jobd.job\ndef f(): ...\nprint(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    ours = [name for name in loaded if name.startswith(("jobd", "actors"))]
    assert "jobd.client" not in ours and len(ours) <= 10
    assert not {"msgspec", "zmq", "inspect"} & set(loaded)


@pytest.mark.parametrize(
    ("key", "old", "new", "merged"),
    [
        ("environment", {"DB": "staging", "DRY": "1"}, {"DB": "prod"}, {"DB": "prod", "DRY": "1"}),
        ("environment", {"DB": "staging", "DRY": "1"}, {"DRY": None}, {"DB": "staging"}),
        ("environment", None, {"A": "1", "B": None}, {"A": "1"}),
        ("retry", 2, {"delay": "1s"}, {"max_attempts": 3, "delay": "1s"}),
        ("retry", {"max_attempts": 9, "delay": "1s"}, 2, {"max_attempts": 3, "delay": "1s"}),
        ("placement", {"node": "pc"}, {"pool": "big"}, {"pool": "big"}),
        ("trigger", {"cron": "@daily", "timezone": "UTC"}, {"delay": "1s"}, {"delay": "1s"}),
        ("output_schema", {"type": "string"}, {"const": None}, {"const": None}),
    ],
)
def test_options_keep_the_other_keys_of_a_mapping(caplog, key, old, new, merged):
    function = Make_Size.options(python="3.14", **{key: old})  # which needs no variable
    assert function.options(**{key: new}).spec()[key] == merged
    assert not caplog.messages


@pytest.mark.parametrize("keys", [{}, {"resources": {"gpu": 1}}, {"reuse": False}])
def test_an_app_reuses_workers_unless_a_function_needs_a_gpu_or_declines(keys):
    assert AppKeys("shop").completed(keys).get("reuse", False) == (not keys)
