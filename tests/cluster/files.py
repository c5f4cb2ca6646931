"""Files for the jobs of real nodes, and workers that nobody can dial."""

import hashlib
import socket
import urllib.request
from contextlib import contextmanager

from actors.core.files.bundle import bundles
from actors.folders.packing import pack
from actors.folders.walking import walk

RAW = {"Content-Type": "application/octet-stream"}
VERIFY = "sha256sum --quiet --strict -c sums"  # fails unless the job has all its files, intact


def make_files(folder, rng, large_bytes, small=50):
    """Fill a new folder with random files and a list of their checksums. Return its set."""
    (folder / "data").mkdir(parents=True)
    sizes = {"data/large": large_bytes} | {f"data/{n}": rng.randrange(2000) for n in range(small)}
    with (folder / "sums").open("w") as sums:
        for name, size in sizes.items():
            data = rng.randbytes(size)
            (folder / name).write_bytes(data)
            sums.write(f"{hashlib.sha256(data).hexdigest()}  {name}\n")
    return pack(walk(folder))


def upload(node, packed):
    """Send what a node lacks of a set, and return its digest once it is stored."""
    path = f"/filesets/{packed.summary.digest}"
    while (answer := node.call("PUT", path))["state"] != "stored":
        for body in bundles((chunk, packed.read(chunk)) for chunk in answer["missing"]):
            node.call("POST", f"{path}/chunks", body, RAW)
    return answer["set"]


def download(node, job_id):
    """Return the tar archive of a job's artifacts."""
    headers = {"Authorization": f"Bearer {node.token}"}
    request = urllib.request.Request(f"{node.url}/api/v1/jobs/{job_id}/archive", headers=headers)
    with urllib.request.urlopen(request, timeout=70) as answer:
        return answer.read()


@contextmanager
def hidden_worker(cluster, name, environment=None):
    """Join a worker as if it were behind NAT: the address that it advertises accepts nobody."""
    with socket.socket() as router:
        router.bind(("127.0.0.1", 0))
        hidden = {"JOBD_CFG_CLUSTER__ADVERTISE": f"127.0.0.1:{router.getsockname()[1]}"}
        with cluster.worker(name, environment=hidden | (environment or {})) as worker:
            yield worker
