"""Some facts travel only in sentences, whose readers must get back what their writers put in."""

from __future__ import annotations

import sys

import pytest

from actors.core.python import groups
from actors.core.python.app_check import OTHER_SECRET_KEY, other_app_name, warnings_in
from actors.core.python.failures import error_type_in, failure_message
from actors.runners.python.tracebacks import describe
from jobd.functions.failure import JobFailed


@pytest.mark.parametrize("left", [0, 1, 12])
@pytest.mark.parametrize(("done", "failures"), [(1, 0), (1, 1), (9, 2), (99, 30)])
def test_the_summary_of_a_maps_job(done, failures, left):
    failed = range(100, 100 + failures)
    detail = groups.summary(done, failed, left)
    assert groups.failures_in(detail) == (failures, list(failed[: groups.LISTED_BY_JOB]))
    assert groups.left_in(detail) == left


@pytest.mark.parametrize("notice", [OTHER_SECRET_KEY, other_app_name(["b", "c"], "a")])
def test_the_warning_of_a_deploys_check(notice):
    assert warnings_in(["3.11", notice.message]) == [notice]


@pytest.mark.parametrize("reason", ["", "fatal"])
@pytest.mark.parametrize(
    ("summary", "error_type"),
    [
        ("ValueError: the upload failed: OSError: full", "ValueError"),
        ("shop.sell.<locals>.OutOfStock", "shop.sell.<locals>.OutOfStock"),
        ("KeyError\nand a note", "KeyError"),
        ("it exited, and the upload failed: OSError: full", None),
        ("", None),
    ],
)
def test_the_message_of_a_failed_call(summary, error_type, reason):
    assert error_type_in(failure_message("Shop.sell", summary, reason)) == error_type


def test_a_syntax_error_names_the_python_of_the_job_and_of_its_caller(monkeypatch):
    with monkeypatch.context() as node:
        node.setattr("sys.version_info", (3, 9))
        line, _ = describe(SyntaxError("invalid syntax"))
    message = JobFailed(f"train failed: {line}").message
    assert "the job has Python 3.9" in message
    assert f'python="3.{sys.version_info.minor}"' in message
    assert JobFailed(message).of_item(0).message == f"item 0: {message}"
    own, _ = describe(SyntaxError("invalid syntax"))
    assert "python=" not in JobFailed(own).message
