"""Makes a stopped cluster of three nodes with a release's own code, and a backup of that cluster.

    python -m tests.integration.storage.released_cluster VERSION

`released/cluster-VERSION.tar.xz` gets the data directories, the backup and the IDs of the work.
A job and a step on n3 ended after their node had stopped, and a job on n2 died with its machine.
One job waits for a concurrency key, another for its time, and the run has a step left to start.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path

from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import NodeProcess, until
from tests.integration.storage.released_data import RELEASED

# The workers of each cluster. The other nodes vote.
WORKERS = {"0.8.0": ("n2", "n3"), "0.3.0": (), "preview": ()}
NAMES = ("n1", "n2", "n3")
_FIRST_PORTS = {"0.8.0": 7580, "0.3.0": 7530, "preview": 7500}
_TURN = [{"key": "turn", "max": 1}]


def port_of(version, number):
    """The nodes find each other only at their stored ports, which `free_port` never picks."""
    return _FIRST_PORTS[version] + number


def node_of(version, place, name, *args):
    """Return a node of a release's cluster, with the same settings at every start."""
    fronts = {each: f"127.0.0.1:{port_of(version, n)}" for n, each in enumerate(NAMES, 1)}
    node = NodeProcess(place / name, "--name", name, "--slots=4", "--cluster", fronts[name], *args)
    node.environment["JOBD_CFG_CLUSTER__HEARTBEAT_INTERVAL_MS"] = "300"
    if name in WORKERS[version]:
        node.environment["JOBD_CFG_CLUSTER__ROLE"] = "worker"
    elif not WORKERS[version]:
        node.environment["JOBD_CFG_CLUSTER__BOOTSTRAP_PEERS"] = ",".join(fronts.values())
    return node


def _start(version, place, programs, nodes):
    for name in NAMES:
        joining = ()
        if name in WORKERS[version]:
            until(nodes[0].is_ready)
            token = nodes[0].call("POST", "/cluster/join-tokens", {"ttl": "10m"})["token"]
            joining = ("--join", f"127.0.0.1:{port_of(version, 1)}", "--join-token", token)
        nodes.append(node := node_of(version, place, name, *joining))
        node.use_python(programs / "python")
        node.environment["JOBD_CFG_CLUSTER__FAILURE_TIMEOUT_MS"] = "60000"
        node.launch()
    for node in nodes:
        until(node.is_ready)


def _fill(node, go):
    def step(shell, **more):
        return {"type": "command", "shell": shell, **more}

    waiting = f"echo before; until test -e {go}; do sleep 0.1; done; echo after"
    dying = 'echo "attempt $JOBD_ATTEMPT"; test "$JOBD_ATTEMPT" -gt 1 || sleep 600'
    ids = {"done": node.submit(shell="echo done", placement={"node": "n1"})}
    node.ended(ids["done"])
    as_bytes = {"Content-Type": "application/octet-stream"}
    node.call("PUT", "/secrets/password", b"swordfish", as_bytes)
    ids["ended"] = node.submit(shell=waiting, placement={"node": "n3"}, concurrency=_TURN)
    retry = {"max_attempts": 3, "delay": "1ms"}
    ids["died"] = node.submit(shell=dying, placement={"node": "n2"}, retry=retry)
    jobs = {
        "first": step("echo 20 > $JOBD_OUTPUT"),
        "second": step(waiting, needs=["first"], placement={"node": "n3"}),
        "third": step(
            "echo $((N + 1)) > $JOBD_OUTPUT",
            needs=["second"],
            environment={"N": "${steps.first.output}"},
        ),
    }
    node.call("PUT", "/pipelines/halves", {"name": "halves", "jobs": jobs})
    ids["run"] = node.call("POST", "/pipelines/halves/trigger", {})["run_id"]
    until(lambda: sum(bool(node.logs(job["id"])) for job in _running(node)) == 3)
    with_secret = {"PASSWORD": {"secret": "password"}}
    checking = 'test "$PASSWORD" = swordfish'
    ids["queued"] = node.submit(shell=checking, environment=with_secret, concurrency=_TURN)
    ids["delayed"] = node.submit(cmd="true", trigger={"delay": "4m"})
    return ids


def _running(node):
    return node.call("GET", "/jobs?state=running")["items"]


def _stop(nodes, go):
    supervisor = nodes[2].supervisor_pid()
    for node in nodes:
        node.signal_stop()
    assert [node.exit_code() for node in nodes] == [0, 0, 0]
    go.touch()
    time.sleep(2)  # the releases record the end of a job in different ways
    os.kill(supervisor, signal.SIGKILL)


def main(version):
    """Write the archive of a release's cluster."""
    programs, nodes = checkout_of(version) / ".venv" / "bin", []
    with tempfile.TemporaryDirectory() as folder:
        place = Path(folder)
        try:
            _start(version, place, programs, nodes)
            ids = _fill(nodes[0], place / "go")
            backup = [programs / "jobctl", "--data", nodes[0].data, "backup", "create", "backup"]
            subprocess.run(backup, cwd=place, check=True)
            _stop(nodes, place / "go")
        finally:
            for node in nodes:
                node.end()
        noted = {"made_ms": time.time_ns() // 1_000_000, "ids": ids}
        (place / "noted.json").write_text(json.dumps(noted))
        with tarfile.open(RELEASED / f"cluster-{version}.tar.xz", "w:xz") as archive:
            for name in ("noted.json", "backup", *NAMES):
                archive.add(place / name, name, filter=_but_run)


def _but_run(file):
    file.uid = file.gid = 0
    file.uname = file.gname = ""
    return None if file.name.partition("/")[2] == "run" else file


if __name__ == "__main__":
    main(sys.argv[1])
