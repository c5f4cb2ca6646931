"""Saved work that succeeds without any of its artifacts needs attention."""

import json

import pytest

from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.shares_node


@pytest.mark.parametrize("kind", ["schedule", "pipeline"])
def test_a_backup_without_files_is_listed_until_a_run_leaves_some(node, tmp_path, kind):
    jobctl, source, name = Jobctl(node.data, tmp_path), tmp_path / "source", f"backup-{kind}"
    job = {"type": "command", "shell": f"cp -r {source}/. .", "artifacts": ["*.tar", "*.log"]}
    spec = job | {"trigger": {"every": "24h"}} if kind == "schedule" else {"jobs": {"pack": job}}

    def items():
        return [item for item in node.call("GET", "/attention")["items"] if item["name"] == name]

    source.mkdir()
    (tmp_path / "spec.json").write_text(json.dumps(spec | {"name": name}))
    jobctl("apply", "-f", "spec.json", code=0)
    jobctl("start", name, "--wait", code=0)
    (item,) = until(items)
    assert (item["level"], item["problem"]) == ("warning", "left no files")
    assert "no artifact matches *.tar, *.log" in jobctl("status", code=0).text
    (source / "notes.tar").touch()
    jobctl("start", name, "--wait", code=0)
    until(lambda: not items())
