"""jobctl and the client library send a job's module, and say why no node runs it."""

from __future__ import annotations

import json
import random

import pytest
from wasmtime import wat2wasm

from jobd.client import Client
from tests.integration.node_process import NodeProcess, until
from tests.integration.wasm import guests
from tests.integration.wasm.conftest import printed, submit
from tests.support.jobctl import Jobctl


@pytest.fixture
def project(tmp_path):
    """Return a folder with a module of 2 MiB in `target/`, and room for specs in `jobs/`."""
    padding = random.Random(1).randbytes(2**21 - 1)
    custom_section = b"\0\x80\x80\x80\x01\0" + padding
    for name in ("target", "jobs"):
        (tmp_path / name).mkdir()
    (tmp_path / "target/app.wasm").write_bytes(wat2wasm(guests.ARGUMENTS) + custom_section)
    return tmp_path


def test_jobctl_runs_a_module_with_its_arguments(node, project):
    ran = Jobctl(node.data)("run", "-t", "wasm", str(project / "target/app.wasm"), "--width", "2")
    assert (ran.code, ran.out) == (0, b"app.wasm\n--width\n2\n"), ran.err


def test_jobctl_sends_the_modules_of_a_pipeline(node, project):
    (spec := project / "pipeline.yaml").write_text(
        "name: resize\njobs:\n  small: {type: wasm, module: target/app.wasm}\n"
    )
    jobctl = Jobctl(node.data)
    for command in (("apply", "-f", str(spec)), ("pipeline", "trigger", "resize", "--wait")):
        jobctl(*command, code=0)


def test_the_client_library_sends_the_module_beside_a_spec(node, project, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    monkeypatch.setenv("XDG_CACHE_HOME", str(project / "cache"))
    (spec := project / "jobs/app.yaml").write_text(
        "name: app\ntype: wasm\nmodule: ../target/app.wasm\n"
    )
    with Client() as client:
        job_id = client.submit(spec).id
    assert printed(node, node.ended(job_id)) == ["app.wasm"]


# A node that finds no wasmtime while the file in its first argument exists.
WITHOUT_WASMTIME = """
import importlib.util, os, sys
real = importlib.util.find_spec
def find_spec(name, *rest):
    return None if name == "wasmtime" and os.path.exists({!r}) else real(name, *rest)
for module in list(sys.modules.values()):
    if vars(module).get("find_spec") is real:
        module.find_spec = find_spec
"""


def test_a_node_offers_the_type_only_once_wasmtime_is_installed(tmp_path):
    (missing := tmp_path / "missing").touch()
    node = NodeProcess(tmp_path / "data")
    node.patch(WITHOUT_WASMTIME.format(str(missing)))
    try:
        node.start()
        job_id = submit(node, guests.NO_OP)
        assert node.ended(node.submit(cmd="true"))["state"] == "succeeded"
        command = "pip install 'jobd-cluster[wasm]'"
        assert command in Jobctl(node.data)("job", "why", job_id).text
        doctor = f"/nodes/{node.call('GET', '/nodes')['items'][0]['id']}/doctor"
        assert command in json.dumps(node.call("GET", doctor))
        assert not (node.data / "wasm/run").exists()
        missing.unlink()
        until(lambda: node.job(job_id)["state"] == "succeeded")
        assert command not in json.dumps(node.call("GET", doctor))
    finally:
        node.end()
