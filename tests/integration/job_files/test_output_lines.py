"""Several JSON documents in `$JOBD_OUTPUT` fail their job, unless it ignores that."""

from __future__ import annotations

import pytest

pytestmark = pytest.mark.shares_node

PAGES = 'echo "[1, 2]" >>$JOBD_OUTPUT; echo "[3]" >>$JOBD_OUTPUT'


def test_a_job_fails_or_keeps_its_last_line(jobctl):
    line = ("--wait", "--", "sh", "-c", PAGES)
    failed = jobctl("job", "create", "pages", *line, code=1)
    assert "several JSON documents" in failed.err
    jobctl("job", "create", "last", "--set", "ignore=[truncated_output]", *line, code=0)
    assert jobctl("job", "output", "last", code=0).text.strip() == "[3]"


def test_a_pipeline_ignores_the_code_for_its_steps(node, jobctl):
    for ignore, code in (([], 1), (["truncated_output"], 0)):
        spec = {"name": "paged", "jobs": {"a": {"shell": PAGES, "tasks": 2}}, "ignore": ignore}
        node.call("PUT", "/pipelines/paged", spec)
        jobctl("pipeline", "trigger", "paged", "--wait", code=code)
