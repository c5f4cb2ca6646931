"""Kill nodes and clients while files travel, then check the jobs, their artifacts and the disks.

Three voters and a worker behind NAT run jobs that verify their files and keep them, with a new
file, as artifacts. One node at a time is killed, preferably one that is moving files. The client
is a process of its own, which is killed too and then resumes its upload at any node.
"""

import hashlib
import http.client
import io
import random
import shutil
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from jobd.client.operation import mint_key
from tests.cluster.cluster import running
from tests.cluster.files import VERIFY, download, hidden_worker, make_files
from tests.integration.node_process import Refused, until
from tests.support.forking.commands import fork_servers

_FAILURES = (Refused, OSError, http.client.HTTPException)
_CLIENTS = 2
_SHELL = f"{VERIFY} && head -c 9000000 /dev/urandom > new && sha256sum new >> sums"
_UPLOAD = """
import sys, pathlib
from actors.folders.packing import pack
from actors.folders.walking import walk
from tests.cluster.files import upload
from tests.support.forking.commands import fork_servers
from tests.integration.node_process import NodeProcess
node = NodeProcess(pathlib.Path())
node.url, node.token = sys.argv[1], input()
packed = pack(walk(pathlib.Path(sys.argv[2])))
print("sending", flush=True)
upload(node, packed)
"""
# A node for which the hour of an interrupted upload and the day of an idle set are over.
_LATER = {"FILE_SET_KEEP_S": 1, "FILE_UPLOAD_KEEP_S": 1}


class _Campaign:
    def __init__(self, nodes, place, seed):
        self.nodes = nodes
        self.place = place
        self.rng = random.Random(seed)
        self.kills = Counter()
        self.jobs = []
        self.is_over = threading.Event()

    def run(self, kills):
        with ThreadPoolExecutor(_CLIENTS) as pool:
            clients = [pool.submit(self.client, self.rng.random()) for _ in range(_CLIENTS)]
            try:
                while self.kills.total() < kills and not any(each.done() for each in clients):
                    self.kill_a_node()
                    print(dict(self.kills), f"{len(self.jobs)} jobs", flush=True)
            finally:
                self.is_over.set()
            for client in clients:
                client.result()

    def kill_a_node(self):
        time.sleep(self.rng.uniform(0.2, 1.5))
        busy = self.await_traffic()
        node = self.rng.choice(busy or self.nodes)
        self.kills["node that moves files" if busy else "idle node"] += 1
        node.kill()
        time.sleep(self.rng.choice([0, 0, 0, 4]))
        node.launch()
        until(node.ready, 120)

    def await_traffic(self):
        """Return the nodes whose chunk stores are growing, as soon as there are any."""
        before = [_large_chunks(node) for node in self.nodes]
        for _ in range(200):
            time.sleep(0.02)
            pairs = zip(self.nodes, before, strict=True)
            if busy := [node for node, count in pairs if _large_chunks(node) > count]:
                return busy
        return []

    def client(self, seed):
        rng = random.Random(seed)
        while not self.is_over.is_set():
            folder = self.place / f"folder-{rng.getrandbits(64):x}"
            digest = make_files(folder, rng, rng.randrange(8 << 20, 24 << 20)).summary.digest
            until(lambda folder=folder: self.send(folder, rng), 300)
            shutil.rmtree(folder)
            spec = {
                "name": "files",
                "type": "command",
                "shell": _SHELL,
                "files": [{"set": digest}],
                "artifacts": ["."],
                "idempotent": True,
                "retry": {"max_attempts": 1},
                "placement": {"node": rng.choice(self.nodes).name},
            }
            key = {"Idempotency-Key": mint_key()}
            self.jobs.append(
                self.anywhere(lambda n, s=spec, k=key: n.call("POST", "/jobs", s, k))["id"]
            )

    def send(self, folder, rng):
        node = rng.choice(self.nodes)
        command = [sys.executable, "-c", _UPLOAD, node.url, folder]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
        with subprocess.Popen(command, text=True, **pipes) as client:
            print(node.token, file=client.stdin, flush=True)
            client.stdout.readline()
            try:
                return client.wait(rng.uniform(0.02, 0.3) if rng.random() < 0.1 else None) == 0
            except subprocess.TimeoutExpired:
                self.kills["client"] += 1
                client.kill()
                return False

    def anywhere(self, request):
        def attempt():
            with suppress(*_FAILURES):
                return [request(self.rng.choice(self.nodes))]

        return until(attempt, 120)[0]

    def faults(self):
        for job_id in self.jobs:
            job = self.nodes[0].ended(job_id)
            if job["state"] != "succeeded":
                yield f"the job {job_id} has not succeeded: {job}"
            elif not _is_intact(self.anywhere(lambda node, id_=job_id: download(node, id_))):
                yield f"the artifacts of {job_id} are damaged"
        print(f"checked {len(self.jobs)} jobs and their artifacts", flush=True)
        for job_id in self.jobs:
            self.anywhere(lambda node, id_=job_id: node.call("DELETE", f"/jobs/{id_}"))
        for node in self.nodes:
            node.stop()
            node.lower(**_LATER)
            node.launch()
            until(node.ready, 120)
        with suppress(AssertionError, TimeoutError):
            until(lambda: not any(map(_leftovers, self.nodes)), 120)
        yield from (f"{node.name} still has chunks" for node in self.nodes if _leftovers(node))


def _large_chunks(node):
    return len(list(node.data.glob("files/chunks/*/*")))


def _leftovers(node):
    return _large_chunks(node) or node.metrics()["jobd_files_stored_bytes"]


def _is_intact(data):
    with tarfile.open(fileobj=io.BytesIO(data)) as archive:
        sums = dict(line.split()[::-1] for line in archive.extractfile("sums"))
        return b"new" in sums and all(
            hashlib.sha256(archive.extractfile(name.decode()).read()).hexdigest() == digest.decode()
            for name, digest in sums.items()
        )


def soak_files(kills, seed):
    """Run the campaign, print what it found, and return the exit status."""
    # Forked nodes allow more kills in the same time.
    with fork_servers(), tempfile.TemporaryDirectory(prefix="jobd-files-") as directory:
        place = Path(directory)
        with (
            running([place / f"n{number}" for number in (1, 2, 3)]) as cluster,
            hidden_worker(cluster, "pc") as worker,
        ):
            campaign = _Campaign([*cluster.nodes, worker], place, seed)
            campaign.run(kills)
            faults = []
            for fault in campaign.faults():
                print(fault, flush=True)
                faults.append(fault)
            if faults:
                print(cluster.log())
    print(f"{dict(campaign.kills)} kills, {len(campaign.jobs)} jobs, {len(faults)} faults")
    return 1 if faults else 0
