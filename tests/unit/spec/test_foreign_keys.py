"""A key that is right elsewhere gets a remedy instead of a guess at its spelling."""

from __future__ import annotations

import pytest

from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.spec import job_from_mapping
from actors.errors import InvalidSpec

JOB = {"type": "command", "cmd": "true"}


@pytest.mark.parametrize(
    ("key", "remedy"),
    [
        ("schedule", "`trigger: {cron:"),
        ("timezone", "under `trigger`"),
        ("env_file", "`environment`"),
        ("working-directory", "`cwd`"),
        ("script", "`shell: "),
        ("needs", "steps of a pipeline"),
    ],
)
def test_in_a_job(key, remedy):
    with pytest.raises(InvalidSpec) as raised:
        job_from_mapping({"name": "a", **JOB, key: "x"}, now_ms=0)
    assert remedy in raised.value.problems[0].message


@pytest.mark.parametrize(
    ("key", "remedy"), [("cron", "under `schedule`"), ("steps", "`jobs`"), ("retry", "each step")]
)
def test_in_a_pipeline(key, remedy):
    with pytest.raises(InvalidSpec) as raised:
        pipeline_from_mapping({"name": "a", "jobs": {"s": JOB}, key: "x"}, now_ms=0)
    assert remedy in raised.value.problems[0].message
