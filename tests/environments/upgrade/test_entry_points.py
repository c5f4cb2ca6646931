"""pip replaces the files of a running node of 0.9.0, whose processes then load today's modules."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors.core.python.app_check import check_of
from actors.core.spec.job_types import JOB_TYPES
from jobd.dev.free_port import free_port
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.hooks.receiver import receiving
from tests.integration.job_files.conftest import succeeded
from tests.integration.node_process import NodeProcess, Refused, until
from tests.integration.python.conftest import write_wheel
from tests.integration.wasm import conftest as wasm

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first

# The files are replaced while this module loads.
MODULE = """
import multiprocessing, os, time
open(f"{os.environ['GATE']}.{os.getpid()}", "w").close()
while not os.path.exists(os.environ["GATE"]):
    time.sleep(0.2)

def seven() -> int:
    return 7

def in_a_pool():
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        return pool.apply_async(seven).get(20)

def set_up_django():
    from django.conf import settings
    settings.configure()

class Served:
    def seven(self):
        return 7
"""
FUNCTIONS = {
    "converting": {"function": "seven", "convert": True},
    "django_request": {"function": "seven", "setup": "shop:set_up_django"},
    "durable": {"function": "seven", "durable": True},
    "job_module": {"function": "in_a_pool"},
}
SCRIPT = """
export async function run(ctx) {
  ctx.log("waiting");
  while ((await fetch(ctx.input, { method: "POST", body: "?" })).status !== 204)
    await new Promise((done) => setTimeout(done, 500));
}
"""
GUEST = '(module (memory (export "memory") 1) (func (export "_start")))'
APP = """
import jobd
app = jobd.App("shop")

@app.job
def seven():
    import json
    return 7
"""


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    """A node of 0.9.0 on today's files, with job supervisors and jobs from before the change."""
    place = tmp_path_factory.mktemp("old")
    installation = Installation(place / "python", checkout_of("0.9.0"))
    installation.complete()
    node, gate = NodeProcess(place / "data", "--slots=12"), place / "gate"
    node.use_python(installation.python)
    node.environment["JOBD_CFG_EXECUTION__JS__EGRESS"] = "127.0.0.1/32"
    node.environment["JOBD_CFG_EXECUTION__JS__WORKERS"] = "2"
    variables = {"GATE": str(gate), "JOBD_PRELOAD": "none"}
    keys = {"type": "python", "module": "shop.py", "code": MODULE, "environment": variables}
    served = {"function": "Served", "methods": {}, "trigger": {"serve": {"port": free_port()}}}
    with receiving() as receiver, ThreadPoolExecutor() as threads:
        receiver.answer = lambda _: (503, {})
        try:
            node.start()
            jobs = {name: node.submit(**keys, **own) for name, own in FUNCTIONS.items()}
            node.call("POST", "/jobs", {"name": "served", **keys, **served})
            method = threads.submit(node.call, "POST", "/servers/served/seven", {})
            # A schema makes the node load its validator before that is replaced too.
            script = node.submit(
                type="js", code=SCRIPT, input=receiver.url, input_schema={"type": "string"}
            )
            until(lambda: len([*place.glob("gate.*")]) > len(jobs) and node.logs(script))
            succeeded(node, wasm.submit(node, GUEST))
            installation.install(ROOT)
            gate.touch()
            yield SimpleNamespace(node=node, jobs=jobs, method=method, python=installation.python)
        finally:
            node.end()


def output_of(node, job):
    return node.call("GET", f"/jobs/{succeeded(node, job)}/output")


@pytest.mark.parametrize("module", FUNCTIONS)
def test_a_running_function_imports_a_module(old, module):
    assert output_of(old.node, old.jobs[module]) == 7


def test_a_class_begins_to_serve(old):
    assert old.method.result(60) == 7


def test_a_busy_supervisor_starts_another_javascript_worker(old):
    assert output_of(old.node, old.node.submit(type="js", code="export const run = () => 7")) == 7


def test_a_supervisor_starts_another_fork_server_for_webassembly(old):
    supervisor = old.node.supervisor_pid(old.node.data / JOB_TYPES["wasm"].directory)
    (server,) = Path(f"/proc/{supervisor}/task/{supervisor}/children").read_text().split()
    os.kill(int(server), signal.SIGKILL)
    until(lambda: not Path("/proc", server).exists())
    succeeded(old.node, wasm.submit(old.node, GUEST))


@pytest.mark.parametrize(
    "spec",
    [{"type": "python", "code": "import tool"}, {"cmd": "python", "args": ["-c", "import tool"]}],
    ids=["python", "command"],
)
def test_a_supervisor_installs_dependencies(old, spec, tmp_path):
    write_wheel(tmp_path, "tool", "")
    uv = {"UV_FIND_LINKS": str(tmp_path), "UV_OFFLINE": "1", "UV_NO_CONFIG": "1"}
    succeeded(old.node, old.node.submit(dependencies=["tool"], environment=uv, **spec))


def test_the_node_checks_a_module(old):
    old.node.call("PUT", "/modules/right.js", {"code": "export const seven = 7"})
    with pytest.raises(Refused, match="SyntaxError"):
        old.node.call("PUT", "/modules/wrong.js", {"code": "export const = 7"})


def test_the_node_checks_a_deploy(old, tmp_path):
    (tmp_path / "shop.py").write_text(APP)
    command = [checkout_of("0.9.0") / ".venv/bin/python", "-m", "jobd.deploy_command", "shop"]
    variables = {"HOME": str(tmp_path), "JOBD_DATA": str(old.node.data)}
    subprocess.run(command, cwd=tmp_path, env=variables, check=True)
    assert output_of(old.node, old.node.submit(type="python", deployed="shop/seven")) == 7


def test_todays_check_of_a_deploy_runs_with_that_release(tmp_path):
    check = check_of("shop", {"module": "shop.py", "code": "def seven(): pass"}, "", "", [".seven"])
    (tmp_path / "shop.py").write_text(check["code"])
    command = [checkout_of("0.9.0") / ".venv/bin/python", "-c"]
    subprocess.run([*command, f"import shop; shop.{check['function']}()"], cwd=tmp_path, check=True)


def test_the_reader_of_kubeconfig_files_starts(old, tmp_path):
    helper = "actors.backends.job_supervisor.pools.kubernetes.kubeconfig"
    settings = json.dumps({"kubeconfig": str(tmp_path / "missing")})
    command = [old.python, "-I", "-m", helper, tmp_path]
    assert "missing" in subprocess.check_output(command, input=settings, text=True)


def test_the_node_starts_another_supervisor(old):
    folder = old.node.data / JOB_TYPES["wasm"].directory
    os.kill(supervisor := old.node.supervisor_pid(folder), signal.SIGKILL)
    until(lambda: old.node.supervisor_pid(folder) != supervisor)
    succeeded(old.node, wasm.submit(old.node, GUEST, retry={"max_attempts": 2}))
