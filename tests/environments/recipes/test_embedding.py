"""The recipe's example embeds a few notes with a real model."""

from __future__ import annotations

import subprocess
import sys

import pytest

from tests.docs.pages import ROOT
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import running
from tests.integration.python.deploying import as_default
from tests.support.parts import need


def _example(environment):
    """Return the recipe's program, whose jobs also get these variables."""
    code = (ROOT / "docs/examples/embeddings/embed.py").read_text("utf-8")
    assert code.count("idempotent=True") == 1
    return code.replace("idempotent=True", f"idempotent=True, environment={environment!r}")


@pytest.mark.timeout(400)
def test_two_runs_load_the_model_once(tmp_path):
    uv = {"UV_CONSTRAINT": str(ROOT / "scripts" / "locks" / "requirements-search.lock")}
    (tmp_path / "embed.py").write_text(_example(REACH | uv))
    (folder := tmp_path / "notes").mkdir()
    notes = [f"Invoice {n} is paid." for n in range(30)]
    notes.insert(17, "The spare key is under the flowerpot.")
    (folder / "home.md").write_text("\n\n".join(notes))
    command = [sys.executable, str(tmp_path / "embed.py"), str(folder), "How do I unlock the door?"]
    with running(tmp_path / "node") as node, as_default(node):
        for _ in range(2):
            ran = subprocess.run(command, text=True, capture_output=True, check=False)
            said = ran.stdout + ran.stderr
            need("models", "huggingface.co" not in said and "reason install" not in said, said)
            assert ran.returncode == 0, said
        (job,) = node.call("GET", "/jobs")["items"]
        assert sum("loaded Xenova" in line["text"] for line in node.logs(job["id"])) == 1
    assert said.startswith("31 paragraphs\nThe spare key")
