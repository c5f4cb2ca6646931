"""A pytest plugin that divides the tests between the quick stage, the slow ones and `thorough`.

A test of the whole system is slow unless it has the mark `quick`. Any other test is quick unless it
has the mark `slow`. CI leaves a slow test with the mark `thorough` to the stage of that name, and
the mark `sampled` does that for two of every three cases. So each test runs in exactly one stage.
"""

from __future__ import annotations

import re
from functools import cache

import pytest

_WHOLE_SYSTEM = ("tests/integration/", "tests/cluster/", "tests/environments/")
_ALL_SLOW = re.compile(rb"^pytestmark = \[?pytest\.mark\.slow\b", re.MULTILINE)


def pytest_configure(config):
    config.addinivalue_line("markers", "slow: too costly for the quick stage")
    config.addinivalue_line("markers", "quick: a test of the whole system in the quick stage")
    config.addinivalue_line("markers", "thorough: a slow test that CI leaves out")
    config.addinivalue_line("markers", "sampled: CI runs every third of these slow cases")


def pytest_itemcollected(item):
    if item.nodeid.startswith(_WHOLE_SYSTEM):
        if not item.get_closest_marker("quick"):
            item.add_marker("slow")
    elif item.get_closest_marker("slow") and b"slow" not in _code_of(item.path):
        raise pytest.UsageError(f"{item.nodeid} is slow, so its file must contain that word")
    if item.get_closest_marker("sampled") and _case_number(item) % 3:
        item.add_marker("thorough")


def _case_number(item):
    """Return the position among all cases of its test, however many of them are collected."""
    return max(item.callspec.indices.values()) if hasattr(item, "callspec") else 0


def pytest_ignore_collect(collection_path, config):
    """Import no module, and no folder's conftest.py, that has only tests of another stage."""
    wanted = config.getoption("markexpr").partition(" and ")[0]
    is_module = collection_path.match("test_*.py")
    if wanted not in ("slow", "not slow") or not (is_module or collection_path.is_dir()):
        return None
    if f"{collection_path.relative_to(config.rootpath)}/".startswith(_WHOLE_SYSTEM):
        modules = [collection_path] if is_module else collection_path.rglob("test_*.py")
        return (wanted != "slow" and all(b"mark.quick" not in _code_of(m) for m in modules)) or None
    if not is_module:
        return None
    code = _code_of(collection_path)
    return (b"slow" not in code if wanted == "slow" else bool(_ALL_SLOW.search(code))) or None


@cache
def _code_of(module):
    return module.read_bytes()
