"""A pytest plugin that gives a violated invariant its own exit code, so that CI doesn't retry it.

A lost write that happens once in a hundred runs would pass the second time.
"""

from __future__ import annotations

import pytest

from tests.sim.violation import ViolationError

EXIT_CODE = 7
_FINAL = []


def is_final(test_id, error):
    if isinstance(error, ViolationError):
        return True
    # A simulation depends only on its seed, so only its timeout can be the machine's fault.
    return test_id.startswith("tests/sim/") and isinstance(error, Exception)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    if report.failed and call.excinfo is not None:
        report.is_final = is_final(item.nodeid, call.excinfo.value)
    return report


def pytest_runtest_logreport(report):
    if getattr(report, "is_final", False):
        _FINAL.append(report.nodeid)


def pytest_sessionfinish(session):
    if _FINAL:
        session.exitstatus = EXIT_CODE
