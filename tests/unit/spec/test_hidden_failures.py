"""Unattended scripts get a warning if a failed line would go unnoticed."""

from __future__ import annotations

import json

import pytest

from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.spec.hidden_failures import hidden_failures
from actors.core.spec.job import parse_job
from actors.errors import Problem


@pytest.mark.parametrize(
    "script",
    [
        "psql \"$DB\" -c '\\copy orders to o.csv csv'\nsha256sum o.csv > sum\n",
        "#!/bin/bash\nset -uo pipefail\ndump\necho done",
        "# don't set -e\ncd /srv\ndump",
        "A=1 dump\npack",
        '"$HOME/dump"\npack',
        "dump > $(date +%F)\npack",
        "echo select | psql\npack",
        "psql <<'SQL'\nselect 1;\nSQL\npack",
        "for a in 1 2; do\n dump\n pack\ndone",
        "dump > ${OUT}\npack",
        "dump > b.sql; pack b.sql",
    ],
)
def test_a_line_that_can_fail_unnoticed(script: str) -> None:
    assert list(hidden_failures({"shell": script}))


@pytest.mark.parametrize(
    "script",
    [
        "# first\ndump\n\n# last\n",
        "set -ue\ndump\npack",
        "set +e\ndump\npack",
        "set -o errexit\ndump\npack",
        "#!/bin/bash -euo pipefail\ndump\npack",
        "#!/usr/bin/env python3\nimport os\nimport sys",
        "dump \\\n --all |\n sort && # why\n pack",
        "#!/bin/bash -euo pipefail\ndump | gzip > b.gz",
        "set +e\ndump | gzip > b.gz",
        "echo select | psql",
        "dump || gzip b",
        "if check; then dump; else pack; fi",
        "case $1 in a) dump ;; *) pack ;; esac",
        "dump || exit 1\npack",
        'dump\nexit "$?"',
        'echo "a | b"\nexport A=1\nB=$(date +%F)\ndump',
        "python -c '\nimport os\nimport sys\n'",
        "python <<EOF\nimport os\nimport sys\nEOF\n",
        "if check\nthen\n dump\nelse\n pack\nfi",
        'step() {\n "$@" || exit\n}\nstep dump\nstep pack',
        "serve &\ndump",
    ],
)
def test_no_false_alarm(script: str) -> None:
    assert not list(hidden_failures({"shell": script}))


@pytest.mark.parametrize(
    "script", ["dump | gzip > b.gz", "set -e\ndump |\n /bin/zstd\npack", "train 2>&1 | tee log"]
)
def test_a_pipe_that_stores_the_output_of_a_failed_command(script: str) -> None:
    [(_, warning)] = hidden_failures({"shell": script})
    assert "pipefail" in warning.remedy


def test_only_unattended_work_and_jobs_with_a_checkpoint_get_the_warning() -> None:
    job = {"type": "command", "shell": "dump\npack"}
    warned = ({"trigger": {"cron": "0 3 * * *"}}, {"checkpoint": {}})
    for more, paths in (({}, []), *((each, ["$.shell"]) for each in warned)):
        found: list[Problem] = []
        parse_job(json.dumps({"name": "a", **job, **more}).encode(), now_ms=0, warnings=found)
        assert [each.path for each in found] == paths
    jobs = {"a": job, "b": {"type": "container", "image": "i", "command": "dump\npack"}}
    read = pipeline_from_mapping({"name": "p", "jobs": jobs}, now_ms=0)
    assert [each.path for each in read.warnings] == ["$.jobs.a.shell", "$.jobs.b.command"]
