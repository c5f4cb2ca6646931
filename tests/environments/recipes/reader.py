"""A reader of the docs, who has a laptop and a node with Docker and the stand-in for a GPU."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.docs.pages import EXAMPLE_FOLDERS, FENCE, ROOT, files
from tests.docs.session import INTERPRETERS, environment
from tests.integration.containers.engines import Engine
from tests.integration.containers.offline_node import offline_node
from tests.integration.node_process import NodeProcess, until
from tests.support.given_warnings import printed_warnings
from tests.support.nvml.machine import GPU, RTX_4090, Machine


def example(page: str, containing: str) -> str:
    """Return the only code block of a page that contains this text."""
    (code,) = (e for _, e in FENCE.findall((ROOT / page).read_text("utf-8")) if containing in e)
    return code


def real_warnings(output: str) -> list[str]:
    """Return the warnings that a reader would get too. No program can use the GPU's stand-in."""
    return [line for line in printed_warnings(output) if "[unused_gpu]" not in line]


class Reader:
    def __init__(self, node: NodeProcess, home: Path) -> None:
        self.node, self.folder = node, home / "project"
        self.folder.mkdir(parents=True)
        self._has_example = False
        self._environment = environment(home) | {"JOBD_URL": node.url, "JOBD_TOKEN": node.token}

    def save_files(self, page: str) -> None:
        for name, text in files((ROOT / page).read_text("utf-8")).items():
            (self.folder / name).write_text(text)

    def copy_example(self, name: str) -> None:
        shutil.copytree(EXAMPLE_FOLDERS / name, self.folder, dirs_exist_ok=True)
        self._has_example = True

    def start(self, commands: str) -> subprocess.Popen[str]:
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        words = [*INTERPRETERS["bash"], commands]
        return subprocess.Popen(words, cwd=self.folder, env=self._environment, text=True, **pipes)

    def run(self, commands: str) -> str:
        shell = self.start(commands)
        try:
            output, _ = shell.communicate()
        finally:
            shell.kill()
        assert shell.returncode == 0, output
        if self._has_example:
            assert not real_warnings(output), output
        return output


@contextmanager
def reading(engine: Engine, folder: Path, **settings: str) -> Iterator[Reader]:
    """Start the node, and check at the end that a container was given the GPU."""
    machine = Machine(folder)
    machine.set(RTX_4090)
    engine.forget_gpus()
    with offline_node(engine, folder / "data", **machine.environment, **settings) as node:
        until(lambda: node.call("GET", "/gpus")["items"])
        yield Reader(node, folder / "laptop")
    assert engine.gpus() == {f"NVIDIA_VISIBLE_DEVICES={GPU}"}
