"""The README's GPU function survives a game, a power cut, two bad deploys and a night's backlog.

The model is real, and runs on the CPU. The driver is a stand-in.
"""

from __future__ import annotations

import json
import os
import shutil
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
from tests.environments.install.mirror import conda_python
from tests.environments.recipes.reader import Reader, example
from tests.integration.access.conftest import public_node
from tests.integration.calling_apps.home import memory_mib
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
_TASKS = """

@app.job
def index(text: str) -> int:
    return len(embed.submit([text]).result()[0])


@app.job
def mail() -> str:
    return "sent"
"""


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


def _install_jobd(folder: Path, python_version: str) -> Path:
    """Return the interpreter of a new environment that contains only JobD."""
    base = conda_python(python_version) / "bin/python"
    subprocess.run([base, "-m", "venv", "--without-pip", folder], check=True)
    install = [find_uv(), "pip", "install", "-q", "--python", folder]
    subprocess.run([*install, "-r", CHECKOUT / "scripts/locks/requirements.lock"], check=True)
    subprocess.run([*install, "--no-deps", "--editable", CHECKOUT], check=True)
    return folder / "bin/python"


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


@pytest.mark.timeout(1500)
def test_mail_passes_a_backlog_for_which_the_model_loads_once(machine, tmp_path):  # noqa: F811
    machine.set(RTX_4090)
    with ExitStack() as stack:
        stack.callback((cloud := public_node(tmp_path / "cloud", "--slots=1")).end)
        laptop = Reader(cloud.start(), tmp_path / "laptop")
        admin = stack.enter_context(Client(cloud.url, token=cloud.token))
        invite = laptop.run("jobctl invite --node 2>/dev/null").strip()
        pc = _blank_pc(tmp_path, invite, machine.environment)
        pc.use_python(_install_jobd(tmp_path / "python", "3.14"))
        stack.callback(shutil.rmtree, pc.data, ignore_errors=True)  # PyTorch with CUDA takes 5 GB
        stack.callback(pc.end)
        pc.start()
        until(lambda: cloud.call("GET", "/gpus")["items"])

        (tasks := laptop.folder / "shop" / "tasks.py").parent.mkdir()
        tasks.write_text(example("README.md", "# shop/tasks.py") + _TASKS)
        laptop.run(example("README.md", "jobctl app deploy").splitlines()[0])
        assert any(pc.data.rglob("python3.14/site-packages/torch"))
        pc.end()
        until(lambda: not cloud.call("GET", "/gpus")["items"], 300)

        def submit(function, *args):
            return cloud.call("POST", f"/apps/shop/functions/{function}", {"args": args})["id"]

        sizes_mib = []

        def result(job_id):
            job = admin.wait(job_id, timeout_s=600)
            assert job.state == "succeeded", job.detail
            sizes_mib.append(memory_mib(cloud))
            return cloud.call("GET", f"/jobs/{job_id}/output")

        backlog = [submit("index", f"text {number}") for number in range(CALLS)]
        assert result(submit("mail")) == "sent"

        pc.start()
        assert [result(job_id) for job_id in backlog] == [384] * CALLS
        assert max(sizes_mib) < 600
        assert not any(cloud.data.rglob("torch"))
        embeddings = list(admin.list_jobs(name="shop-embed", state=["succeeded"]))
        assert len(embeddings) == CALLS
        assert _loads(cloud, embeddings) == 1
