"""Divides the cases of a test between the quick stage and the stage `sim`."""

import pytest


def slow_except(cases, *quick):
    """Return the cases of one parameter, with the mark `slow` on all but the quick cases."""
    assert all(case in cases for case in quick), quick
    return [case if case in quick else pytest.param(case, marks=pytest.mark.slow) for case in cases]
