"""The README's GPU function serves a service through a game, a power cut and two bad deploys.

The model is real, and runs on the CPU. The driver is a stand-in.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections import Counter
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from actors.folders.uv_program import find_uv
from jobd.client import Client
from jobd.release.build import CHECKOUT
from jobd.release.client_wheel import build_client_wheel
from jobd.system.user_folders import cache_folder
from tests.environments.recipes.reader import Reader, example
from tests.integration.access.conftest import public_node
from tests.integration.gpu.conftest import machine  # noqa: F401
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import NodeProcess, until
from tests.support.nvml.machine import GIB, RTX_4090

CALLS = 200  # in each of five rounds
_SERVICE = f"""
import json, sys
for _ in sys.stdin:
    calls = [embed.submit([f"text {{n}}"]) for n in range({CALLS})]
    print(json.dumps([len(call.result()[0]) for call in calls]), flush=True)
"""
_LOADED = "loading weights file"


def _blank_pc(folder: Path, invite: str, driver: dict[str, str]) -> NodeProcess:
    """Return a worker with only the variables that it needs here to get PyTorch and the model."""
    (constraints := folder / "constraints.txt").write_text("torch==2.13.0\n")
    variables = REACH | {
        "UV_CONSTRAINT": str(constraints),
        "UV_FIND_LINKS": os.environ.get("PIP_FIND_LINKS", ""),
        "UV_PYTHON_DOWNLOADS": "never",
        "HF_HOME": str(cache_folder(os.environ) / "models"),
        "HF_HUB_DISABLE_TELEMETRY": "1",
        "TRANSFORMERS_VERBOSITY": "info",
    }
    variables = {name: value for name, value in variables.items() if value}
    pc = NodeProcess(folder / "pc", "--name=pc", "--join", invite)
    pc.environment = driver | variables
    pc.environment |= {
        "JOBD_CFG_EXECUTION__INHERIT_ENV": ",".join(variables),
        "JOBD_CFG_EXECUTION__GPU__FOREIGN_AFTER": "1s",
    }
    return pc.patch("from actors.core.gpu import foreign; foreign._ENDS_MS = 2000")


def _start_service(folder: Path, url: str, token: str) -> subprocess.Popen[str]:
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    wheel = build_client_wheel(CHECKOUT, folder)
    subprocess.run([find_uv(), "pip", "install", "-q", "--python", folder, wheel], check=True)
    code = f"import jobd\n{example('README.md', 'get_function')}{_SERVICE}"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    variables = {"JOBD_URL": url, "JOBD_TOKEN": token}
    command = [folder / "bin/python", "-uc", code]
    return subprocess.Popen(command, cwd=folder, env=variables, text=True, **pipes)


def _loads(node: NodeProcess, calls: list) -> int:
    return sum(any(_LOADED in line["text"] for line in node.logs(job.id)) for job in calls)


def _card(node: NodeProcess) -> dict:
    return node.call("GET", "/gpus")["items"][0]


@pytest.mark.timeout(1500)
def test_no_call_is_lost_and_the_model_loads_once_after_each_disturbance(machine, tmp_path):  # noqa: F811
    machine.set(RTX_4090)
    with ExitStack() as stack:
        stack.callback((cloud := public_node(tmp_path / "cloud")).end)
        laptop = Reader(cloud.start(), tmp_path / "laptop")
        admin = stack.enter_context(Client(cloud.url, token=cloud.token))
        invite = laptop.run("jobctl invite --node 2>/dev/null").strip()
        stack.callback((pc := _blank_pc(tmp_path, invite, machine.environment)).end)
        pc.start()
        until(lambda: cloud.call("GET", "/gpus")["items"])

        code = example("README.md", "# shop/tasks.py")
        (tasks := laptop.folder / "shop" / "tasks.py").parent.mkdir()
        tasks.write_text(code)
        deploy, create_token = example("README.md", "jobctl app deploy").splitlines()
        laptop.run(deploy)
        token = laptop.run(f"{create_token} 2>/dev/null").strip()
        service = stack.enter_context(_start_service(tmp_path / "site", cloud.url, token))
        stack.callback(service.kill)
        assert len(json.loads(service.stdout.readline())[0]) == 384

        def calls(*states):
            return list(admin.list_jobs(name="shop-embed", state=list(states)))

        @contextmanager
        def under_load(*dimensions):
            print(file=service.stdin, flush=True)
            until(lambda: calls("running"), 300)
            yield
            found = Counter(json.loads(service.stdout.readline()))
            assert found.total() == CALLS and found.keys() <= {*dimensions}

        with under_load(384):
            pass
        assert _loads(cloud, calls("succeeded")) == 1
        assert [each["idle_worker"] for each in _card(cloud)["jobs"]] == [True]

        with under_load(384):
            game = f"{os.getpid()} {9 * GIB}"
            machine.set(RTX_4090 | {"used": 9 * GIB, "busy": 60, "process": game})
            until(lambda: _card(cloud)["state"] == "yielding" and not _card(cloud)["jobs"])
            machine.set(RTX_4090)

        with under_load(384):
            pc.end()
            until(lambda: not cloud.call("GET", "/gpus")["items"], 300)
            tasks.write_text(f"{code}\nif 'JOBD_JOB_ID' in __import__('os').environ: import typo\n")
            assert "--now" in laptop.run(deploy)
            pc.start()

        tasks.write_text(code.replace(".encode(texts)", ".encode(texts)[:, :8]"))
        laptop.run(deploy)
        with under_load(8):
            pass

        laptop.run("jobctl app rollback shop")
        with under_load(384):
            pass
        assert (len(calls("succeeded")), calls("failed")) == (5 * CALLS + 1, [])
        assert _loads(cloud, calls("succeeded")) <= 5
