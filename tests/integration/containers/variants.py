"""CI runs a sample of similar cases. With JOBD_TEST_ENGINE, as in the stage `engines`, all run."""

from __future__ import annotations

import os

import pytest

RUNS_ALL = "JOBD_TEST_ENGINE" in os.environ
outside_ci = pytest.mark.skipif(not RUNS_ALL, reason="stage `engines`")


def variant(*values: object, id: str | None = None):  # noqa: A002
    """Return a case that differs only in a detail from one that CI runs."""
    return pytest.param(*values, id=id, marks=outside_ci)
