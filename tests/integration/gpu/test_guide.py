"""The guide to GPUs: its sessions run, and a node with a card takes its recipes' specs."""

from __future__ import annotations

import re
from pathlib import Path

from tests.docs.pages import EXAMPLE_FOLDERS, ROOT, blocks, files
from tests.docs.session import environment, run, sessions
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090, Machine

GUIDE = (ROOT / "docs" / "guides" / "gpu.md").read_text("utf-8")
SPECS_IN_PAGES = {"ollama.yaml": "guides/servers.md", "vllm.yaml": "recipes/serve-model.md"}
EXAMPLE_SPECS = [
    EXAMPLE_FOLDERS / "ollama-batch" / "answers.yaml",
    EXAMPLE_FOLDERS / "fine-tune" / "train.yaml",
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
        for name, page in SPECS_IN_PAGES.items():
            (tmp_path / name).write_text(files((ROOT / "docs" / page).read_text("utf-8"))[name])
        for spec in [*(tmp_path / name for name in SPECS_IN_PAGES), *EXAMPLE_SPECS]:
            ran = Jobctl(data)("gpu", "simulate", "-f", str(spec))
            assert (ran.code, re.sub(r"jobctl: .* would send .*\n", "", ran.err)) == (0, ""), spec
            assert b"GPU" not in ran.out, spec
