"""Run the line that a pool's refusal prints, for each refusal in `refused_lines.py`."""

from __future__ import annotations

import shlex
from pathlib import Path

from tests.environments.pools.pool_node import POOL, PoolNode
from tests.support.jobctl import Laptop
from tests.unit.cli.refused_lines import printed_line

# Both Python and a shell can run this script, because the test's image has no Python.
_SCRIPT = """
'''true'
mkdir model; echo trained | tee model/last.pt; exit
'''
import pathlib
pathlib.Path("model").mkdir()
pathlib.Path("model/last.pt").write_text("trained\\n")
print("trained")
"""


def follow(node: PoolNode, folder: Path, typed: str, placeholders: dict[str, str]) -> None:
    """Type a refused line, and check that the printed line trains without a warning."""
    (folder / "sub").mkdir()
    for each in (folder, folder / "sub"):
        (each / "train.py").write_text(_SCRIPT)
        (each / "Dockerfile").write_text("FROM busybox")
    (folder / "requirements.txt").write_text("")
    jobctl = Laptop(node, folder)
    line = printed_line(jobctl("run", "--pool", POOL, *shlex.split(typed)))
    for placeholder, value in placeholders.items():
        line = line.replace(placeholder, value)
    ran = jobctl(*shlex.split(line), code=0)
    assert ran.text == "trained\n" and "warning" not in ran.err, ran.both
    assert (folder / "model/last.pt").exists() == ("--get" in typed)
    assert node.call("GET", "/jobs?limit=1")["items"][0]["pool"] == POOL
