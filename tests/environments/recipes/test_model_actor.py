"""The actors' guide keeps MiniLM in an actor, which a laptop calls through the only voter.

The PC accepts no connections. The model runs on its CPU, behind a stand-in GPU.
"""

import re
import subprocess
import sys

import pytest

from tests.docs.pages import ROOT
from tests.environments.recipes.bare_node import without_packages
from tests.integration.tunnels.forwards import voter_and_worker
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(2400)


def test_the_example_of_the_guide_returns_an_array_at_the_prompt(tmp_path, monkeypatch):
    guide = (ROOT / "docs/guides/actors.md").read_text("utf-8")
    example = re.search(r"```python\n(.*?)```", guide, re.DOTALL)[1]
    program = f"{example}print(type(vectors).__name__, vectors.shape, round((vectors**2).sum()))"
    flag, variables = without_packages(tmp_path)
    with voter_and_worker(tmp_path, flag, environment=variables) as (cloud, pc):
        monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "laptop"))
        invite = Jobctl(cloud.data)("invite", "laptop", "--scope", "admin", code=0).text.strip()
        subprocess.run([sys.executable, "-m", "jobd.cli", "login", invite], check=True)
        done = subprocess.run(
            [sys.executable, "-m", "jobd", "repl"], input=program, capture_output=True, text=True
        )
        assert done.stdout.splitlines()[-1:] == ["ndarray (1, 384) 1"], done.stderr
        (job,) = cloud.call("GET", "/jobs")["items"]
        assert job["node"] == pc.call("GET", "/status")["node"]
