"""Small decisions about Python jobs: their workers, inputs, imports and values."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from datetime import date
from pathlib import PurePosixPath
from typing import Any

import pytest

from actors.core.python import conversion, other_types, own_keys, worker_settings
from actors.core.python.difference import differences
from actors.core.python.outline import Need, outline_of
from actors.core.spec import job_from_mapping
from actors.core.spec.job_types.python import PYTHON, is_warm_class
from actors.core.spec.requirements import Needs, script_needs
from actors.errors import InvalidSpec
from tests.unit.spec.parsing import job
from tests.unit.tables import Fails, Says, cases, outcome

TAG, ITEMS = own_keys.TAG, own_keys.ITEMS
PINNED = {"url": "https://example.com/a", "sha256": "0" * 64, "target": "a"}
GPU = {"resources": {"gpu": 1}}
REUSED = {"reuse": True}
PROJECT = {"environment": {worker_settings.PROJECT: "shop"}}
DAY = date(2026, 1, 2)


def call(**keys):
    written = {"name": "f", "type": "python", "module": "a.py", "function": "f", **keys}
    return job_from_mapping(written, now_ms=0)


@cases(
    {
        "nothing": ({}, ""),
        "a pinned file": ({"files": [PINNED]}, ""),
        "a secret file": ({"files": [PINNED, {"secret": "key", "target": "k"}]}, Says("secret")),
        "a repository": ({"files": [{"git": "https://example.com/a.git"}]}, Says("Git")),
        "a volume": ({"volumes": [{"source": "models", "target": "a"}]}, "a volume"),
    }
)
def test_what_keeps_a_call_from_a_worker(keys, expected):
    assert worker_settings.obstacle_to_reuse(call(**keys)) == expected


@cases(
    {
        "a worker with a GPU": (REUSED | GPU, 1, True),
        "a worker without": (REUSED, 1, False),
        "no worker": (GPU, 0, False),
    }
)
def test_what_a_worker_keeps(keys, files, keeps_gpu):
    spec = call(files=[PINNED], **keys)
    assert len(worker_settings.worker_files(spec)) == files
    assert bool(worker_settings.gpu_worker_kind(spec)) == keeps_gpu


@cases(
    {
        "another input": ({}, {"input": 1}, []),
        "another variable": ({}, {"environment": {"A": "1"}}, ["environment"]),
        "a variable of one call": ({}, {"environment": {worker_settings.MARK_UNSET: "1"}}, []),
        "another module": ({"files": [PINNED]}, {"module": "b.py"}, ["module"]),
        "another module with a GPU": ({"files": [PINNED]} | GPU, {"module": "b.py"}, ["module"]),
        "another module of a project": ({"files": [PINNED]} | PROJECT, {"module": "b.py"}, []),
        "a project without files": (PROJECT, {"module": "b.py"}, ["module"]),
    }
)
def test_which_calls_share_a_worker(both, change, expected):
    one, other = call(**REUSED | both), call(**REUSED | both | change)
    assert worker_settings.differing_settings(one, other) == expected


@cases(
    {
        "exceptions of a script": (
            {"function": None, "retry_for": ["OSError"]},
            "needs `function`",
        ),
        "no exceptions": ({"retry_for": []}, "name an exception"),
        "methods without a server": ({"methods": {}}, "a class needs"),
        "methods without a class": (
            {"methods": {}, "function": None, "trigger": {"serve": {}}},
            "a class needs",
        ),
        "the input of a map": ({"input": {ITEMS: []}}, "reserved"),
    }
)
def test_a_wrong_python_job(keys, words):
    assert outcome(call, **keys) == Fails(InvalidSpec, words)


@cases(
    {
        "a function": ({}, "a.py:f", False),
        "a script": ({"function": None, "args": ["-v"]}, "a.py -v", False),
        "code": ({"function": None, "module": None, "code": "pass"}, "pass", False),
        "a class": ({"methods": {}, "trigger": {"serve": {}}}, "a.py:f", True),
    }
)
def test_what_a_python_job_runs(keys, summary, is_class):
    spec = call(**keys)
    assert (PYTHON.summary(spec, PYTHON.keys_of(spec)), is_warm_class(spec)) == (summary, is_class)
    assert not is_warm_class(job())


@cases(
    {
        "a function": ("python", {"function": "f"}, {ITEMS: []}, True),
        "a script": ("python", {}, {ITEMS: []}, False),
        "JavaScript": ("js", {"function": "f"}, {ITEMS: []}, False),
        "a list": ("python", {"function": "f"}, [ITEMS], False),
    }
)
def test_whose_input_is_a_group(job_type, keys, given, expected):
    assert own_keys.is_group_input(job_type, keys, given) == expected


@cases(
    {
        "plain JSON": ({"a": [{"b": 1}]}, None, False),
        "the word in a list": ([TAG], None, False),
        "a tag as the input": ({TAG: "bytes"}, None, True),
        "bytes as an argument": ({"a": {TAG: "bytes"}}, None, False),
        "JSON in a tag": ({"a": [{}, {TAG: "json"}]}, None, True),
        "the saved argument": ({"a": {TAG: "json"}}, {"a": {TAG: "json"}}, False),
        "a changed one": ({"a": {TAG: "json"}}, {"a": 1}, True),
    }
)
def test_what_a_schema_cannot_vouch_for(given, saved, expected):
    assert bool(own_keys.hidden_from_schema(given, saved)) == expected


@cases(
    {
        "a limit on a plain value": ({"maximum": 1}, 1, False, False),
        "a limit on a tag": ({"anyOf": [{}, {"maximum": 1}]}, {TAG: "float"}, True, True),
        "no limit": ({"type": "number"}, {TAG: "float"}, False, False),
        "a class that the function checks": ({"$ref": "#/a"}, {TAG: "dict"}, True, False),
        "a class that nobody checks": ({"$ref": "#/a"}, {TAG: "dict"}, False, True),
    }
)
def test_a_tag_cannot_pass_a_limit(own, value, converts, expected):
    schema = {"properties": {"a": own}}
    assert bool(own_keys.hidden_from_limits(schema, {"a": value}, converts=converts)) == expected


def block(*lines):
    return "\n".join(["# /// script", *(f"# {line}" for line in lines), "# ///"])


@cases(
    {
        "a mention": ("x = '# /// script'", None, Needs()),
        "packages and a version": (
            block('dependencies = ["a>1"]', 'requires-python = "3.12"'),
            None,
            Needs(("a>1",), "==3.12.*"),
        ),
        "the settings of another tool": (block("[tool.ruff]"), None, Needs()),
        "the settings of uv": (block("[tool.uv]"), {}, Says("lock file")),
        "a tool that is a word": (block('tool = "uv"'), None, Needs()),
        "no TOML": (block("="), None, Says("not TOML")),
        "a deep key": (block("a" + ".a" * 99 + " = 1"), None, Says("SPEC_DEPTH")),
        "no list": (block('dependencies = "a"'), None, Says("list of strings")),
        "no strings": (block('dependencies = ["a", 1]'), None, Says("list of strings")),
        "no requirement": (block('dependencies = ["a b"]'), None, Says("not a requirement")),
        "no version": (block('requires-python = "new"'), None, Says("not a version")),
        "another project's name": (block('dependencies = ["JobD"]'), None, Says("another project")),
    }
)
def test_a_script_block(code, environment, expected):
    try:
        found = script_needs(code, environment)
    except ValueError as error:
        found = str(error)
    assert found == expected


CERTAIN, MAYBE, GUARDED = Need.CERTAIN, Need.CONDITIONAL, Need.GUARDED


@cases(
    {
        "handlers": ("try: a()\nexcept OSError: b()\nfinally: c()", [CERTAIN, GUARDED, CERTAIN]),
        "one handler catches it": (
            "try: a()\nexcept OSError: pass\nexcept ImportError: pass",
            [GUARDED],
        ),
        "a group": ("try: a()\nexcept* ImportError: pass", [GUARDED]),
        "a context": ("with a(): b()", [CERTAIN, CERTAIN]),
        "a context that suppresses": ("with x, a(ImportError): b()", [CERTAIN, GUARDED]),
        "branches": ("if a(): b()\nelse: c()", [CERTAIN, MAYBE, MAYBE]),
        "a platform": ("if sys.platform: a()\nelse: b()", [GUARDED, GUARDED]),
        "a branch that sets its condition": ("if x is None: x = a()", [CERTAIN]),
        "one that sets another name": ("if x is None: y = a()", [MAYBE]),
        "an expression": ("b() if a() else c()", [CERTAIN, MAYBE, MAYBE]),
        "a match": ("match a():\n case 1: b()", [CERTAIN, MAYBE]),
        "a lambda": ("lambda: a()", [MAYBE]),
        "a coroutine": ("async def f():\n async for _ in a(): b()", [CERTAIN, CERTAIN]),
    }
)
def test_how_surely_a_call_happens(source, expected):
    scopes = outline_of(source, "m", "").scopes.values()
    assert [each.need for scope in scopes for each in scope.calls] == expected


@cases(
    {
        "a package": ("import a.b", "a.b.c", "a.b.c"),
        "an alias": ("import a.b as x", "x.c", "a.b.c"),
        "a relative import outside a package": ("from . import x", "x", ""),
    }
)
def test_the_full_name(source, written, expected):
    assert outline_of(source, "m", "").full_name("unknown", written) == expected


@dataclass
class Photo:
    data: bytes
    day: date = DAY


@cases(
    {
        "a path": (PurePosixPath, PurePosixPath("a/b"), "a/b"),
        "a counter": (Counter, Counter(a=1), {"a": 1}),
        "a counter of numbers": (Counter[int], Counter([5]), {"5": 1}),
        "small bytes": (Photo, Photo(b"abc"), {"data": "YWJj", "day": "2026-01-02"}),
    }
)
def test_a_value_in_plain_json(annotation, value, plain):
    convert = conversion.conversion_of(annotation)
    assert convert.encode(value, "x") == plain
    assert repr(convert.decode(plain, "x")) == repr(value)


@cases({"they fit": (3, "YWFh"), "they don't": (4, b"aaaa")})
def test_large_bytes_travel_as_a_tag(size, data):
    convert = conversion.conversion_of(list[Photo])
    convert.base64_bytes = 4
    assert convert.encode([Photo(b"a" * size)], "x") == [{"data": data, "day": "2026-01-02"}]


@cases(
    {
        "a scalar": (int, True),
        "containers": (dict[str, list[int | None]], True),
        "a date": (date, False),
        "a date inside": (list[int | date], False),
    }
)
def test_which_types_need_no_conversion(annotation, expected):
    assert other_types.describes_itself(annotation) == expected


@cases(
    {
        "null": (None, None),
        "a tuple": ((1, DAY), [1, "2026-01-02"]),
        "a dict": ({1: DAY}, {"1": "2026-01-02"}),
        "a set": ({DAY, date(2026, 1, 1)}, ["2026-01-01", "2026-01-02"]),
        "what can't travel": (print, print),
    }
)
def test_a_value_without_an_annotation(value, expected):
    assert conversion.by_own_types(value, "x") == expected


def test_a_plain_value_is_checked_only_on_request():
    assert conversion.mismatch(1, int) == ""
    assert conversion.mismatch("a", int) == Says("Expected `int`")
    assert conversion.checking_conversion(Any).is_plain
    with pytest.raises(conversion.NotJson):
        conversion.checking_conversion(int).decode("a", "x")


def _mixed(day: date, *counts: int, **paths: PurePosixPath) -> int: ...


def test_each_argument_gets_the_conversion_of_its_parameter():
    annotations = conversion.Annotations(_mixed)
    args, kwargs = ["2026-01-02", 1, 2], {"home": "a"}
    found = annotations.converted(lambda c, value, name: c.decode(value, name), args, kwargs)
    assert found == ([DAY, 1, 2], {"home": PurePosixPath("a")})
    assert not annotations.is_plain
    with pytest.raises(TypeError):
        annotations.converted(print, [], {})


@cases(
    {
        "a tuple as a list": ((1, 2), [1, 2], []),
        "another item": ([1, 2], [1, 3], ["[1]"]),
        "fewer items": ([1, 2], [1], [""]),
        "a list as a text": (["a"], "a", [""]),
        "a text as a list": ("a", ["a"], [""]),
        "another key": ({"a": 1}, {"b": 1}, [""]),
        "a dict as a list": ({"a": 1}, ["a"], [""]),
        "not a number": (float("nan"), float("nan"), []),
        "another number": (1.5, float("nan"), [""]),
        "a field": (Photo(b"a"), Photo(b"b"), [".data"]),
    }
)
def test_where_a_value_changes(sent, got, paths):
    assert [found.path for found in differences(sent, got)] == paths
