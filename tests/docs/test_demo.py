"""What `scripts/run` runs: the demo jobs end as they should, and what it says to try works."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.docs.pages import ROOT
from tests.docs.session import environment

ENDED = {
    "checksum": "succeeded",
    "count-words": "succeeded",
    "flaky": "succeeded",
    "endless": "cancelled",
}


@pytest.mark.slow
def test_the_demo(tmp_path: Path) -> None:
    data = os.path.relpath(tmp_path / "my data", ROOT)
    command = [sys.executable, "scripts/demo.py", "--data", data]
    demo = subprocess.Popen(
        command,
        cwd=ROOT,
        env=environment(tmp_path) | {"JOBD_SKIP_UI": "1"},
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,  # a terminal's group of processes, for its Ctrl-C
    )
    assert demo.stdout
    said = ""
    try:
        for line in demo.stdout:
            said += line
            if line.startswith("Ctrl-C"):
                break
        for name, ended in ENDED.items():
            assert re.search(rf"^\w+ +{name} .*{ended}", said, re.MULTILINE), said
        assert "failures ignored: validate" in said.partition("The pipeline:")[2], said
        assert re.search(r"^http://127.0.0.1:\d+/#login=\w+$", said, re.MULTILINE), said
        ranking = said.partition("best first:")[2]
        assert "train" not in ranking.split(), "the recipes download the newest job of that name"
        rates = re.findall(r"succeeded.*? (0\.0+1) ", ranking)
        assert rates == ["0.01", "0.001", "0.0001"], said
        suggested = re.findall(r"^    (?!source )(.+)$", said, re.MULTILINE)
        assert [line.split()[0] for line in suggested] == ["export", *["jobctl"] * 3], said
        elsewhere = f"cd {tmp_path}; jobctl status"
        tried = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", "\n".join([*suggested, elsewhere])],
            cwd=ROOT,
            env=environment(tmp_path),
            capture_output=True,
            text=True,
            check=False,
            timeout=30,
        )
        assert tried.returncode == 0, tried.stderr
        assert "README.md" in tried.stdout
        assert "resuming after epoch" in tried.stdout
        os.killpg(demo.pid, signal.SIGINT)
        assert demo.wait(20) == 0
    finally:
        if demo.poll() is None:
            os.killpg(demo.pid, signal.SIGKILL)
            demo.wait()
        demo.stdout.close()
