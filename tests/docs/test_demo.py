"""What `scripts/run` runs: the demo jobs end as they should, and what it says to try works."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import takewhile
from pathlib import Path

import pytest

from tests.docs.pages import ROOT
from tests.docs.session import environment

ENDED = {
    "demo-checksum": "succeeded",
    "demo-count-words": "succeeded",
    "demo-flaky": "succeeded",
    "demo-endless": "cancelled",
}
LINK = r"^http://127.0.0.1:\d+/#login=\w+$"
OWN = "{name: demo-report, jobs: {mine: {shell: date}}}"


@contextmanager
def running(tmp_path: Path) -> Iterator[str]:
    """Yield what the script prints until it waits for Ctrl-C, and then press that."""
    data = os.path.relpath(tmp_path / "my data", ROOT)
    demo = subprocess.Popen(
        [sys.executable, "scripts/demo.py", "--data", data],
        cwd=ROOT,
        env=environment(tmp_path) | {"JOBD_SKIP_UI": "1"},
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,  # a terminal's group of processes, for its Ctrl-C
    )
    assert demo.stdout
    try:
        yield "".join(takewhile(lambda line: not line.startswith("Ctrl-C"), demo.stdout))
        os.killpg(demo.pid, signal.SIGINT)
        assert demo.wait(20) == 0
    finally:
        if demo.poll() is None:
            os.killpg(demo.pid, signal.SIGKILL)
            demo.wait()
        demo.stdout.close()


def follow(said: str, tmp_path: Path, *more: str) -> str:
    """Run the suggested lines and some `more`, and return their output."""
    suggested = re.findall(r"^    (?!source )(.+)$", said, re.MULTILINE)
    tried = subprocess.run(
        ["bash", "-euo", "pipefail", "-c", "\n".join([*suggested, *more])],
        cwd=ROOT,
        env=environment(tmp_path),
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
    )
    assert tried.returncode == 0, tried.stderr
    return tried.stdout


@pytest.mark.slow
def test_the_demo_runs_only_at_the_first_start(tmp_path: Path) -> None:
    with running(tmp_path) as said:
        for name, ended in ENDED.items():
            assert re.search(rf"^\w+ +{name} .*{ended}", said, re.MULTILINE), said
        assert "[30, 40, 50]" in said.partition("The pipeline:")[2], said
        assert re.search(LINK, said, re.MULTILINE), said
        ranking = said.partition("best first:")[2]
        assert "train" not in ranking.split(), "the recipes download the newest job of that name"
        rates = re.findall(r"succeeded.*? (0\.0+1) ", ranking)
        assert rates == ["0.01", "0.001", "0.0001"], said
        assert "warning" not in said.lower(), said
        listing = f"jobctl job list -o json >{tmp_path}/jobs.json"
        tried = follow(said, tmp_path, f"cd {tmp_path}", listing, f"jobctl apply -f - <<<'{OWN}'")
        assert "README.md" in tried
        assert "resuming after epoch" in tried
    jobs = json.loads((tmp_path / "jobs.json").read_text())["items"]
    own = [job["name"] for job in jobs if not (job["run"] or job["name"].startswith("demo-"))]
    assert (own, [job["notices"] for job in jobs if job["notices"]]) == (["sha256sum"], [])

    with running(tmp_path) as said:
        assert re.search(LINK, said, re.MULTILINE), said
        assert "demo-" not in said
        assert "mine" in follow(said, tmp_path, "jobctl pipeline get demo-report -o yaml")
