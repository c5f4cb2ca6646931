"""The option `--concurrency`."""

from __future__ import annotations

import pytest

from tests.unit.cli.jobs import newest, spec_of

CREATE = ("job", "create", "a", "-t", "command")


def test_a_job_gets_both_kinds_of_limit(served, jobctl):
    jobctl(*CREATE, "--concurrency", "a/b=60/1m", "--concurrency", "a=b=4", "--", "true", code=0)
    assert spec_of(served, newest(served))["concurrency"] == [
        {"key": "a/b", "max": 60, "per_ms": 60_000},
        {"key": "a=b", "max": 4},
    ]


@pytest.mark.parametrize(("text", "remedy"), [("4", "Write api=4"), ("a=6/m", "such as 10s")])
def test_a_malformed_limit_is_explained(jobctl, text, remedy):
    assert remedy in jobctl(*CREATE, "--concurrency", text, "--", "true").err
