"""An output that ignores earlier JSON gets a warning wherever you look at its job or run."""

from __future__ import annotations

import pytest

from jobd.client import Client

pytestmark = pytest.mark.shares_node

PAGES = 'echo "[1, 2]" >>$JOBD_OUTPUT; echo "[3]" >>$JOBD_OUTPUT'
JOB = {"type": "command", "shell": PAGES}
WARNING = "the output is only the last line of $JOBD_OUTPUT"


def test_a_job_warns_and_keeps_its_result(jobctl):
    for tasks in ("--tasks=2", "--tasks=1"):
        ran = jobctl("job", "create", "pages", tasks, "--follow", "--", "sh", "-c", PAGES, code=0)
        assert WARNING in ran.err
    assert WARNING in jobctl("job", "wait", "pages", code=0).err
    assert WARNING in jobctl("job", "get", "pages", code=0).text
    assert jobctl("job", "output", "pages", code=0).text.strip() == "[3]"


def test_a_run_warns_for_tasks_items_and_cached_results(node, jobctl):
    jobs = {"a": JOB | {"cache": "1h"}, "b": JOB | {"tasks": 2}, "c": JOB | {"map": {"over": [1]}}}
    node.call("PUT", "/pipelines/paged", {"name": "paged", "jobs": jobs})
    for flag in ("--wait", "--follow"):
        messages = jobctl("pipeline", "trigger", "paged", flag, code=0).err
        assert f"step a: {WARNING}" in messages and "(likewise step b, step c/0)" in messages
    assert "cached" in jobctl("runs", "get", "paged", code=0).text


def test_the_library_logs_the_warnings(node, caplog):
    node.call("PUT", "/pipelines/logged", {"name": "logged", "jobs": {"a": JOB}})
    with Client(node.url, token=node.token) as client:
        run = client.runs.wait(client.pipelines.trigger("logged"))
        client.wait(run.graph[0].job)
    assert caplog.text.count(WARNING) == 2
