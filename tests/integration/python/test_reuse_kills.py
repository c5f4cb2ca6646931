"""Kill workers, nodes and job supervisors JOBD_KILLS times. No call is lost or mixed up."""

from __future__ import annotations

import random
from itertools import cycle, islice

import pytest

from jobd.client import Client
from jobd.dev.free_port import free_port
from tests.integration.node_process import running, until
from tests.integration.python.jobs import log_of, output_of, submit_code
from tests.integration.python.kills import KILLS, kill
from tests.integration.python.workflows import STUBBORN

_VICTIMS = ("worker", "node", "worker", "supervisor", "worker", "node", "worker", "worker")
_OPEN_CALLS = 12
_SECRETS = ("a-is-the-first-secret", "b-is-the-second-secret")
_CODE = """
import os, pathlib, sys, time
def run(n, folder):
    pathlib.Path(folder, f"worker-{os.getpid()}").touch()
    sys.stdout.write(f"{n}\\n")
    time.sleep(0.03)
    os.system(f"echo {n} >&2")
    return n, os.environ["JOBD_TOKEN"].split(".")[1], os.environ["KEY"][0], os.getpid()
"""

pytestmark = pytest.mark.timeout(120 + 10 * KILLS)


class _Campaign:
    def __init__(self, node, client, folder) -> None:
        self.node, self.client, self.folder = node, client, folder
        self.open: dict[str, int] = {}
        self.pids: list[int] = []  # of each finished call
        (folder / "main.py").write_text(_CODE)

    def keep_busy(self) -> None:
        self.check_finished()
        while len(self.open) < _OPEN_CALLS:
            n = len(self.open) + len(self.pids)
            spec = {"name": "a", "type": "python", "function": "run", "module": "main.py"}
            spec |= {"reuse": True, "retry": STUBBORN}
            spec["environment"] = {"KEY": {"secret": _SECRETS[n % 2][0]}}
            spec["files"] = [{"source": str(self.folder / "main.py"), "target": "main.py"}]
            spec["input"] = {"n": n, "folder": str(self.folder)}
            self.open[self.client.submit(spec).id] = n

    def check_finished(self) -> None:
        for job in map(self.node.job, list(self.open)):
            if job["finished_at"]:
                self._check(job, self.open.pop(job["id"]))

    def _check(self, job, n) -> None:
        assert job["state"] == "succeeded", job
        *seen, pid = self.client.output(job["id"])
        assert seen == [n, job["id"], _SECRETS[n % 2][0]]
        for attempt in range(1, job["attempt"] + 1):
            records = self.node.logs(job["id"], attempt=attempt)
            lines = [each["text"] for each in records if each["stream"] in ("stdout", "stderr")]
            assert lines == [f"{n}\n"] * (2 if attempt == job["attempt"] else len(lines))
        self.pids.append(pid)


@pytest.mark.thorough
def test_no_call_is_lost_or_gets_the_result_log_or_secret_of_another(tmp_path, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(tmp_path / "data"))
    flags, dice = ("--slots=3", f"--cluster=127.0.0.1:{free_port()}"), random.Random(0)
    with running(tmp_path / "data", *flags) as node, Client() as client:
        for secret in _SECRETS:
            client.secrets.put(secret[0], secret.encode())
        campaign = _Campaign(node, client, tmp_path)
        for victim in islice(cycle(_VICTIMS), KILLS):
            goal = len(campaign.pids) + 4
            until(lambda goal=goal: campaign.keep_busy() or len(campaign.pids) >= goal)
            until(lambda victim=victim: campaign.keep_busy() or kill(node, victim, tmp_path, dice))
        until(lambda: campaign.check_finished() or not campaign.open)
    assert len(set(campaign.pids)) < len(campaign.pids)


def test_a_call_without_retries_survives_its_node(tmp_path):
    code = """
        import os, time
        def run(gate):
            print("began")
            while not os.path.exists(gate): time.sleep(0.01)
            return os.getpid()
    """
    with running(tmp_path / "data") as node:
        pid = output_of(node, code, reuse=True, input="/")
        job_id = submit_code(node, code, reuse=True, input=str(tmp_path / "gate"))
        until(lambda: log_of(node, job_id))
        node.kill()
        (tmp_path / "gate").touch()
        node.start()
        assert node.ended(job_id)["attempt"] == 1
        assert node.call("GET", f"/jobs/{job_id}/output") == pid
