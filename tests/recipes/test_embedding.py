"""The recipe's example embeds this project's first pages with a real model."""

from __future__ import annotations

import subprocess
import sys

import pytest

from tests.docs.pages import ROOT
from tests.integration.gpu.test_search import REACH
from tests.integration.node_process import running
from tests.integration.python.deploying import as_default
from tests.parts import need


def _example(environment):
    """Return the recipe's program, whose jobs also get these variables."""
    code = (ROOT / "docs" / "examples" / "embed.py").read_text("utf-8")
    assert code.count("idempotent=True") == 1
    return code.replace("idempotent=True", f"idempotent=True, environment={environment!r}")


@pytest.mark.timeout(400)
def test_two_runs_load_the_model_once(tmp_path):
    uv = {"UV_CONSTRAINT": str(ROOT / "scripts" / "requirements-search.lock")}
    (tmp_path / "embed.py").write_text(_example(REACH | uv))
    pages = ROOT / "docs" / "start"
    command = [sys.executable, str(tmp_path / "embed.py"), str(pages), "Does it need a database?"]
    with running(tmp_path / "node") as node, as_default(node):
        for _ in range(2):
            ran = subprocess.run(command, text=True, capture_output=True, check=False)
            said = ran.stdout + ran.stderr
            need("models", "huggingface.co" not in said and "reason install" not in said, said)
            assert ran.returncode == 0, said
        (job,) = node.call("GET", "/jobs")["items"]
        assert sum("loaded Xenova" in line["text"] for line in node.logs(job["id"])) == 1
    count = sum(len(page.read_text("utf-8").split("\n\n")) for page in pages.glob("*.md"))
    assert said.startswith(f"{count} paragraphs\n") and "its state in a database" in said
