"""The guide's search by meaning, with its real model, over this project's first pages.

On a CPU, so without the request for a card; all else is as the guide has it.
"""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.docs.pages import ROOT
from tests.integration.node_process import NodeProcess, running
from tests.parts import install_lock, need

pytestmark = pytest.mark.slow

GUIDE = (ROOT / "docs" / "guides" / "gpu.md").read_text("utf-8")
# How a machine reaches the Hub: a job has only what its spec names.
REACH = {k: v for k, v in os.environ.items() if k.startswith(("HF_", "SSL_CERT")) or "PROXY" in k}


def block(first_line: str) -> str:
    """Return the guide's block that begins with this line."""
    found = re.search(
        rf"^```\w+\n({re.escape(first_line)}.*?)^```$", GUIDE, re.MULTILINE | re.DOTALL
    )
    assert found, first_line
    return found[1]


def said(node: NodeProcess, job_id: str) -> str:
    job = node.ended(job_id)
    text = "".join(record["text"] for record in node.logs(job_id))
    need("models", "huggingface.co" not in text, text)
    assert job["state"] == "succeeded", text
    return text


@pytest.mark.timeout(300)
def test_a_question_finds_what_a_nightly_job_has_read(tmp_path: Path) -> None:
    install_lock("search", tmp_path / ".venv", part="models")
    (tmp_path / "search.py").write_text(block("# search.py"))
    spec: dict[str, Any] = yaml.safe_load(block("# index.yaml"))
    del spec["resources"]
    command, (program, *_) = spec["cmd"], spec["args"]
    common = {"cwd": str(tmp_path), "environment": REACH}
    with running(tmp_path / "data") as node:
        pages = ROOT / "docs" / "start"
        arguments = [program, "index", str(pages)]
        node.call("PUT", "/schedules/index", {**spec, **common, "args": arguments})
        fired = node.call("POST", "/schedules/index/fire")
        assert said(node, fired["id"]).endswith(f" of {len(list(pages.glob('*.md')))} files\n")
        question = [program, "ask", "Do I have to install a database for JobD?"]
        answer = said(node, node.submit(cmd=command, args=question, **common))
    assert "no database, no broker" in answer
