"""The recipe's example embeds this project's first pages on three nodes, of which one is killed."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest

from tests.cluster.cluster import running
from tests.docs.pages import ROOT
from tests.integration.gpu.test_search import REACH
from tests.integration.node_process import until
from tests.parts import need


def _example(environment):
    """Return the recipe's program, whose jobs also get these variables."""
    code = (ROOT / "docs" / "examples" / "embed.py").read_text("utf-8")
    assert code.count("idempotent=True") == 1
    return code.replace("idempotent=True", f"idempotent=True, environment={environment!r}")


@pytest.mark.timeout(400)
def test_a_map_completes_although_a_node_is_killed(tmp_path):
    uv = {
        "UV_CONSTRAINT": str(ROOT / "scripts" / "requirements-search.lock"),
        "UV_CACHE_DIR": str(tmp_path / "uv"),  # the three nodes download the packages once
    }
    (tmp_path / "embed.py").write_text(_example(REACH | uv))
    pages = ROOT / "docs" / "start"
    command = [sys.executable, str(tmp_path / "embed.py"), str(pages), "Does it need a database?"]
    with running([tmp_path / name for name in "abc"], "--slots=1") as cluster:
        victim, witness, _ = cluster.nodes
        victim_id = json.loads((victim.data / "node.json").read_text())["id"]
        environment = os.environ | {"JOBD_DATA": str(victim.data), "JOBD_TOKEN": cluster.token}
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        with subprocess.Popen(command, env=environment, text=True, **pipes) as program:

            def nodes_with(state):
                jobs = witness.call("GET", f"/jobs?state={state}")["items"]
                return {job["node"] for job in jobs}

            def all_are_at_work():
                return len(nodes_with("succeeded")) == 3 and victim_id in nodes_with("running")

            try:
                until(lambda: program.poll() is not None or all_are_at_work(), 300)
                victim.lose_power()
                said, _ = program.communicate(timeout=300)
            finally:
                program.kill()
        need("models", "huggingface.co" not in said and "failed (install)" not in said, said)
        assert program.returncode == 0, said
        jobs = witness.call("GET", "/jobs?limit=500")["items"]
        assert any(job["attempt"] > 1 for job in jobs), "a job of the killed node ran again"
    count = sum(len(page.read_text("utf-8").split("\n\n")) for page in pages.glob("*.md"))
    assert said.startswith(f"{count} paragraphs\n") and "its state in a database" in said
