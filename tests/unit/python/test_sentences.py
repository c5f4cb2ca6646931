"""Some facts travel only in sentences, whose readers must get back what their writers put in."""

from __future__ import annotations

import pytest

from actors.core.python import groups
from actors.core.python.app_check import OTHER_SECRET_KEY, other_app_name, warnings_in
from actors.core.python.failures import error_type_in, failure_message


@pytest.mark.parametrize("left", [0, 1, 12])
@pytest.mark.parametrize(("done", "failures"), [(1, 0), (1, 1), (9, 2), (99, 30)])
def test_the_summary_of_a_maps_job(done, failures, left):
    failed = range(100, 100 + failures)
    detail = groups.summary(done, failed, left)
    assert groups.failures_in(detail) == (failures, list(failed[: groups.LISTED_BY_JOB]))
    assert groups.left_in(detail) == left


@pytest.mark.parametrize("notice", [OTHER_SECRET_KEY, other_app_name(["b", "c"], "a")])
def test_the_warning_of_a_deploys_check(notice):
    assert warnings_in(["3.11", notice.message], "3.11") == [notice]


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
