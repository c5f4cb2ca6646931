"""Container jobs on one node, beside `docker run --rm`, Docker's bare API and `ctr run --cni`.

Run: scripts/bench containers [--rounds N]. Everything runs `true` in the same image, on an engine
of its own (scripts/engine: Debian and root). What is compared takes turns: trust the ratios of one
run. CPU is that of JobD's processes, without the engine's.
"""

from __future__ import annotations

import argparse
import http.client
import json
import socket
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

from tests.bench.load import Client
from tests.bench.processes import cpu_s
from tests.bench.report import Report
from tests.integration.containers.engines import SCRIPT, Containerd, Docker
from tests.integration.node_process import NodeProcess, running

_IMAGE: Final = "busybox:test"
_BODY: Final = json.dumps(
    {"name": "bench", "type": "container", "image": _IMAGE, "command": ["true"]}
).encode()
_AT_ONCE: Final = 8
_ROUND: Final = 40  # containers


class _Api(http.client.HTTPConnection):
    """The engine's API with nothing around it."""

    def __init__(self, engine: Docker) -> None:
        super().__init__("engine")
        self._path = engine.host.removeprefix("unix://")

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self._path)

    def _call(self, method: str, path: str, body: Any = None) -> Any:
        data = None if body is None else json.dumps(body)
        self.request(method, path, data, {"Content-Type": "application/json"})
        response = self.getresponse()
        text = response.read()
        assert response.status < 300, text
        return json.loads(text or "null")

    def run(self) -> None:
        """Run a container, and remove it."""
        made = self._call("POST", "/containers/create", {"Image": _IMAGE, "Cmd": ["true"]})
        container = f"/containers/{made['Id']}"
        self._call("POST", f"{container}/start")
        assert self._call("POST", f"{container}/wait")["StatusCode"] == 0
        self._call("DELETE", container)


def _at_once(connect: Callable[[], Callable[[], object]]) -> float:
    """Return the rate of containers that run eight at a time, each over its own connection."""

    def work() -> None:
        run = connect()
        for _ in range(_ROUND // _AT_ONCE):
            run()

    threads = [threading.Thread(target=work) for _ in range(_AT_ONCE)]
    began = time.perf_counter()
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return _ROUND / (time.perf_counter() - began)


def _took_s(run: Callable[[], object]) -> float:
    began = time.perf_counter()
    run()
    return time.perf_counter() - began


def _in_turns(
    report: Report, contenders: dict[str, Callable[[], object]], rounds: int
) -> list[float]:
    """Report and return the median time of each contender."""
    found: dict[str, list[float]] = {name: [] for name in contenders}
    for _ in range(rounds * _ROUND // 2):
        for name, run in contenders.items():
            found[name].append(_took_s(run))
    for name, each in found.items():
        report.add(f"{name}: p50", statistics.median(each) * 1e3, "ms")
    return [statistics.median(each) for each in found.values()]


def one_at_a_time(report: Report, engine: Docker, node: NodeProcess, rounds: int) -> None:
    """Compare the time from submit to end."""
    contenders: dict[str, Callable[[], object]] = {
        "JobD": partial(Client(node).run, _BODY),
        "docker run --rm": lambda: engine.docker("run", "--rm", _IMAGE, "true"),
        "API": _Api(engine).run,
    }
    own_s, docker_s, _ = _in_turns(report, contenders, rounds)
    report.add("JobD / docker run --rm", own_s / docker_s, "x", at_most=1.1)


def on_containerd(report: Report, engine: Containerd, node: NodeProcess, rounds: int) -> None:
    """Compare the time from submit to end with that of `ctr run --rm --cni`."""
    # ctr has fixed paths for CNI, which are replaced in its own mount namespace.
    script = f"""
        mount -t tmpfs none /opt; cd /opt; mkdir cni; ln -s /usr/lib/cni cni/bin
        mount --bind {engine.directory}/networks /etc/cni/net.d
        while read -r _; do
            ctr -a {engine.socket} -n k8s.io run --rm --cni \\
                docker.io/library/{_IMAGE} bench true </dev/null
            echo
        done"""
    command = [SCRIPT, "inside", engine.directory, "unshare", "--mount", "sh", "-ec", script]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as ctr:

        def run_ctr() -> None:
            assert ctr.stdin is not None
            assert ctr.stdout is not None
            ctr.stdin.write(b"\n")
            assert ctr.stdout.readline(), "ctr has failed"

        def wait_for_removal() -> None:
            while any(node.data.glob("containers/mounts/*")):
                time.sleep(0.002)

        contenders: dict[str, Callable[[], object]] = {
            "JobD on containerd": partial(Client(node).run, _BODY),
            "removal after the job's end": wait_for_removal,
            "ctr run --cni": run_ctr,
        }
        own_s, removal_s, ctr_s = _in_turns(report, contenders, rounds)
    report.add("JobD on containerd / ctr run --cni", own_s / ctr_s, "x", at_most=1.2)
    report.add("the same with the removal", (own_s + removal_s) / ctr_s, "x")


def many_at_once(report: Report, engine: Docker, node: NodeProcess, rounds: int) -> None:
    """Compare the rates with eight at a time, and take JobD's CPU."""
    supervisor = node.supervisor_pid(node.data / "containers")
    assert supervisor is not None, "it has run containers"
    pids = [node.pid, supervisor]

    rates: dict[str, list[float]] = {"JobD": [], "API": []}
    spent_s = []
    for _ in range(rounds):
        before = cpu_s(pids)
        rates["JobD"].append(_at_once(lambda: partial(Client(node).run, _BODY)))
        spent_s.append((cpu_s(pids) - before) / _ROUND)
        rates["API"].append(_at_once(lambda: _Api(engine).run))
    median = {name: statistics.median(each) for name, each in rates.items()}
    for name, rate in median.items():
        report.add(f"{name}: {_AT_ONCE} at a time", rate, "jobs/s")
    report.add("JobD / API", median["JobD"] / median["API"], "x", at_least=0.9)
    report.add("JobD: CPU of a job", statistics.median(spent_s) * 1e3, "ms", at_most=10)


def main() -> None:
    """Measure on Docker, and then on containerd."""
    parser = argparse.ArgumentParser(prog="scripts/bench containers", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    rounds = parser.parse_args().rounds
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        report = Report("containers", directory)
        engine = Docker(directory / "engine")
        try:
            engine.start()
            environment = {"DOCKER_HOST": engine.host}
            slots = f"--slots={_AT_ONCE}"
            with running(directory / "node", slots, environment=environment) as node:
                Client(node).run(_BODY)
                one_at_a_time(report, engine, node, rounds)
                many_at_once(report, engine, node, rounds)
        finally:
            engine.stop()
        containerd = Containerd(directory / "cri")
        try:
            containerd.start()
            with running(directory / "cri-node", environment=containerd.environment) as node:
                on_containerd(report, containerd, node, rounds)
        finally:
            containerd.stop()
        report.keep()


if __name__ == "__main__":
    main()
