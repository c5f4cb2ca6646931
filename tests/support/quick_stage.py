"""A pytest plugin that divides the tests between the quick stage and the slow ones.

A test of the whole system is slow unless it has the mark `quick`. Any other test is quick unless it
has the mark `slow`. The stages select `not slow` and `slow`, so each test runs in exactly one.
"""

from __future__ import annotations

import re

_WHOLE_SYSTEM = ("tests/integration/", "tests/cluster/", "tests/environments/")
_ALL_SLOW = re.compile(rb"^pytestmark = \[?pytest\.mark\.slow\b", re.MULTILINE)


def pytest_configure(config):
    config.addinivalue_line("markers", "slow: too costly for the quick stage")
    config.addinivalue_line("markers", "quick: a test of the whole system in the quick stage")


def pytest_itemcollected(item):
    if item.nodeid.startswith(_WHOLE_SYSTEM) and not item.get_closest_marker("quick"):
        item.add_marker("slow")


def pytest_ignore_collect(collection_path, config):
    """Don't import a module that has only slow tests if they aren't wanted."""
    if config.getoption("markexpr") != "not slow" or not collection_path.match("test_*.py"):
        return None
    code = collection_path.read_bytes()
    if str(collection_path.relative_to(config.rootpath)).startswith(_WHOLE_SYSTEM):
        return b"mark.quick" not in code or None
    return bool(_ALL_SLOW.search(code)) or None
