"""The guide to GPUs: its sessions run, and a node with a card takes its recipes' specs."""

from __future__ import annotations

import re
from pathlib import Path

from tests.docs.pages import ROOT, blocks, files
from tests.docs.session import environment, run, sessions
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090, Machine

GUIDE = (ROOT / "docs" / "guides" / "gpu.md").read_text("utf-8")
SPECS = [
    files((ROOT / "docs" / page).read_text("utf-8"))[name]
    for page, name in [
        ("guides/servers.md", "ollama.yaml"),
        ("recipes/ollama-batch.md", "answers.yaml"),
        ("recipes/fine-tune.md", "train.yaml"),
        ("recipes/serve-model.md", "vllm.yaml"),
    ]
]


def test_its_sessions_run_and_its_specs_ask_for_what_a_card_has(
    machine: Machine, tmp_path: Path
) -> None:
    machine.set(RTX_4090 | {"temperature": 34})
    data = tmp_path / "jobd-data"
    with running(data, "--name=vm", environment=machine.environment) as node:
        until(lambda: node.call("GET", "/gpus")["items"])
        for block in sessions(blocks(GUIDE, "test with a GPU")):
            assert not run(block, tmp_path, environment(tmp_path))
        for name in ("answer.sh", "prompts.txt", "train.py"):
            (tmp_path / name).touch()
        (tmp_path / "texts").mkdir()
        for spec in SPECS:
            file = tmp_path / "spec.yaml"
            file.write_text(spec)
            ran = Jobctl(data)("gpu", "simulate", "-f", str(file))
            assert (ran.code, re.sub(r"jobctl: .* would send .*\n", "", ran.err)) == (0, ""), spec
            assert b"GPU" not in ran.out, spec
