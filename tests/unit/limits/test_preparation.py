"""Installations and compilations that exceed their limits, in real job supervisors."""

from __future__ import annotations

import socket
import subprocess
import sys

import pytest
from wasmtime import wat2wasm

from actors.core.supervisor.launch import Launch, Python, Wasm
from tests.integration.node_process import until
from tests.integration.supervisor.node import run, serves

pytestmark = pytest.mark.slow

PYTHON = """
from actors import limits
limits.PYTHON_INSTALL_S = 0.5
from actors.runners.job_supervisor.python.runner import Pythons as Runner
"""
WASM = """
from actors.runners.job_supervisor.wasm import runner
lower = "from actors import limits; limits.WASM_COMPILER_BYTES = 32 << 20"
start = "import runpy; runpy.run_module('actors.runners.wasm', run_name='__main__')"
one_thread = "import os; os.environ['RAYON_NUM_THREADS'] = '1'"
runner._SERVER = (runner._SERVER[0], "-c", f"{lower}; {one_thread}; {start}")
Runner = runner.Guests
"""
SERVE = """
import pathlib, sys
from actors.runners.job_supervisor.__main__ import serve
serve(pathlib.Path(sys.argv[1]), make_runner=Runner)
"""


def supervise(setup: str, scenario, data) -> None:
    with subprocess.Popen([sys.executable, "-c", setup + SERVE, data]):
        until(lambda: serves(data))
        run(scenario, data)


@pytest.mark.limits("PYTHON_INSTALL_S")
def test_an_index_that_does_not_respond(tmp_path) -> None:
    async def scenario(node) -> None:
        settings = {"UV_DEFAULT_INDEX": f"http://127.0.0.1:{port}", "UV_NO_CONFIG": "1"}
        python = Python(module="m.py", code="pass", dependencies=("greeting",))
        for name in ("first", "retry"):
            end = await node.run(Launch(argv=("",), python=python, environment=settings), name)
            assert "more than 0.5 s (PYTHON_INSTALL_S); check" in end.detail
        own_node = {"JOBD_DATA": str(tmp_path)}  # or the job waits for its node's address
        plain = Launch(argv=("",), python=Python(module="m.py", code="pass"), environment=own_node)
        assert (await node.run(plain)).code == 0

    with socket.create_server(("127.0.0.1", 0)) as index:
        port = index.getsockname()[1]
        supervise(PYTHON, scenario, tmp_path)


@pytest.mark.limits("WASM_COMPILER_BYTES")
def test_a_module_that_is_too_large_to_compile(tmp_path) -> None:
    def launch(name: str, calls: int) -> Launch:
        text = f'(module (func $f) (func (export "_start") {"call $f " * calls}))'
        (tmp_path / name).write_bytes(wat2wasm(text))
        wasm = Wasm(module=name, args=(), memory_bytes=2**20, is_bare=True)
        return Launch(argv=("",), cwd=str(tmp_path), wasm=wasm)

    async def scenario(node) -> None:
        end = await node.run(launch("large.wasm", 300_000), "large")
        assert "(WASM_COMPILER_BYTES); build a smaller module" in end.detail
        assert (await node.run(launch("small.wasm", 1))).code == 0

    supervise(WASM, scenario, tmp_path)
