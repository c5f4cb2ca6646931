"""The places, and how each of them interrupts a job."""

from __future__ import annotations

import json
import re
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from jobd.api.base.stamp import stamp
from tests.cluster.cluster import running
from tests.cluster.files import hidden_worker
from tests.environments.pools.engine import started
from tests.environments.pools.kubernetes_engine import Kubernetes
from tests.environments.pools.pool_node import POOL, PoolNode, pool_node
from tests.environments.pools.ray_engine import Ray
from tests.integration.containers.engines import Docker, running_engine
from tests.integration.containers.local_images import import_image
from tests.integration.containers.offline_node import offline_node
from tests.integration.node_process import TERMINAL, NodeProcess, until
from tests.support.jobctl import Laptop
from tests.support.parts import need

_PATIENCE_S = 180
_HALFWAY = Path(__file__).parents[1] / "programs/projects/halfway"
_DERIVED = {"user": "USER 1001", "app": "WORKDIR /app", "train": 'CMD ["sh", "train.sh"]'}
_COPIES = ("--set=checkpoint.copy_every=2s", "--set=node_lost=requeue")
# It continues from its checkpoint, leaves a package too, and then ends as $ENDING says.
TRAIN = """set -e
mkdir -p checkpoints model node_modules; echo >node_modules/package
last=$(cat checkpoints/last.json 2>/dev/null || echo 0); echo "from epoch $last"
for epoch in $(seq $((last + 1)) "${EPOCHS:-3}"); do
    echo "$epoch" | tee -a metrics.csv >checkpoints/last.json; sleep 1
done
echo trained | tee model/weights
case $ENDING in success) ;; crash) exit 3 ;; *) sleep 3600 ;; esac
"""


class Place:
    """A node, which never loses its disk. Each fault returns the job that continues the work."""

    def __init__(self, node: NodeProcess, image: Callable[[str], str] | None = None) -> None:
        self.node = node
        self.image = image  # given that of a row

    def flags(self, fault: str) -> tuple[str, ...]:
        return ()

    def costly_flags(self) -> tuple[str, ...]:
        return ("--set=checkpoint={}",)

    def cancel(self, job: str) -> None:
        self.node.call("POST", f"/jobs/{job}/cancel")

    def interrupt(self, job: str) -> str:
        self.node.call("POST", f"/jobs/{job}/hold")
        self.await_job(job, lambda its: its["state"] == "pending")
        self.node.call("POST", f"/jobs/{job}/release")
        return job

    def lose(self, job: str) -> str:
        return self.interrupt(job)

    def lose_after_copy(self, job: str) -> str:
        return self.lose(job)

    @contextmanager
    def without_machine(self, job: str) -> Iterator[None]:
        """Take away the machine on which a job has succeeded. A pool has done that already."""
        yield

    def await_job(self, job: str, holds: Callable[[dict], object]) -> None:
        until(lambda: holds(self.node.job(job)), _PATIENCE_S)

    def jobctl(self, *words: str) -> str:
        return Laptop(self.node, self.node.data.parent)(*words, code=0).both


class Remote(Place):
    """The job's machine may vanish."""

    def await_copy(self, job: str, since_s: float, *, is_quiet: bool = False) -> None:
        def will_do(copy: dict) -> bool:
            is_new = copy["taken_at"] >= stamp(int(since_s * 1000))
            return is_new and not (is_quiet and copy["busy"])

        self.await_job(job, lambda its: any(map(will_do, its["copies"])))

    def lose_after_copy(self, job: str) -> str:
        self.await_copy(job, time.time() + 6)  # by then, the earlier files are at rest
        return self.lose(job)


class Worker(Remote):
    """Jobs start on a rented machine, and continue at home."""

    def __init__(self, home: NodeProcess, rented: NodeProcess) -> None:
        super().__init__(home)
        self._rented = rented
        self.jobctl("node", "cordon", home.name)

    def flags(self, fault: str) -> tuple[str, ...]:
        if fault == "move":
            return ("--node", "rented")
        return (*_COPIES, "--set=checkpoint.wait=1s") if fault else ()

    def interrupt(self, job: str) -> str:
        (marker,) = self._rented.data.glob(f"work/{job}*/files/passed-halfway")
        self.await_copy(job, marker.stat().st_mtime, is_quiet=True)
        return self.lose(job)

    @contextmanager
    def _going_home(self, job: str) -> Iterator[None]:
        self.jobctl("node", "uncordon", self.node.name)
        yield
        self.await_job(job, lambda its: its["attempt"] == 2 or its["state"] in TERMINAL)
        self.jobctl("node", "cordon", self.node.name)

    def lose(self, job: str) -> str:
        self._rented.lose_power()
        with self._going_home(job):
            pass
        self._rented.start()
        return job

    def move(self, job: str) -> str:
        with self._going_home(job):
            drained = self.jobctl("node", "drain", "rented", "--evacuate")
            self.jobctl(*re.search(f"jobctl (job update {job} .*)", drained)[1].split())
        self.jobctl("node", "uncordon", "rented")
        return job

    @contextmanager
    def without_machine(self, job: str) -> Iterator[None]:
        self.await_job(job, lambda its: not its["copies"])
        self._rented.lose_power()
        yield
        self._rented.start()


class Pool(Remote):
    def __init__(self, node: PoolNode, image: Callable[[str], str] | None = None) -> None:
        super().__init__(node, image)
        self._engine = node.engine

    def flags(self, fault: str) -> tuple[str, ...]:
        return ("--pool", POOL, *(_COPIES if fault.startswith("lose") else ()))

    def costly_flags(self) -> tuple[str, ...]:
        self._engine.on_worker()
        return ("--gpu", "1")

    def evict(self, job: str) -> None:
        self._engine.evict()

    def lose(self, job: str) -> str:
        self._engine.vanish()
        return job

    def lose_after_model(self, job: str) -> str:
        until(lambda: list(self.node.data.glob(f"pools/*/spool/{job}*/*/model/*")), 60)
        return self.lose(job)


class Pods(Pool):
    def interrupt(self, job: str) -> str:
        self._engine.evict()
        return job

    def move(self, job: str) -> str:
        """The node has no engine, so the job waits there until it is sent back."""
        (node,) = self.node.call("GET", "/nodes")["items"]
        self.jobctl("job", "update", job, "--node", node["name"])
        assert self.node.job(job)["pool"] is None
        self.jobctl("job", "update", job, "--pool", POOL)
        return job


class OnRay(Pool):
    def flags(self, fault: str) -> tuple[str, ...]:
        return () if fault == "move" else super().flags(fault)

    def interrupt(self, job: str) -> str:
        self.node.call("POST", f"/jobs/{job}/cancel")
        self.await_job(job, lambda its: its["state"] in TERMINAL)
        return self.node.call("POST", f"/jobs/{job}/retry?resume=true")["id"]

    def move(self, job: str) -> str:
        """The job has started on the node."""
        self.jobctl("job", "update", job, "--pool", POOL)
        assert self.node.job(job)["pool"] == POOL
        return job


def _docker(engine: Docker, *words: object) -> bytes:
    return subprocess.check_output(["docker", *map(str, words)], env=engine.client_environment)


@contextmanager
def _engine_with_images() -> Iterator[Docker]:
    tools = [Path("/usr/bin/make"), Path("/usr/bin/sqlite3")]
    need("programs", all(map(Path.exists, tools)), "apt install make sqlite3")
    with running_engine("docker") as engine:
        import_image(engine, "tools:test", tools)
        _docker(engine, "create", "--name", "base", "--workdir", "/app", "tools:test", "sh")
        _docker(engine, "cp", _HALFWAY, "base:/app/halfway")
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "train.sh").write_text(TRAIN)
            _docker(engine, "cp", f"{folder}/train.sh", "base:/app/train.sh")
        for name, change in _DERIVED.items():
            _docker(engine, "commit", "--change", change, "base", f"{name}:test")
        yield engine


@contextmanager
def on_node(folder: Path) -> Iterator[Place]:
    with running([folder / "data"]) as cluster:
        yield Place(cluster.nodes[0])


@contextmanager
def in_docker(folder: Path) -> Iterator[Place]:
    with _engine_with_images() as engine, offline_node(engine, folder / "data") as node:
        yield Place(node, str)


@contextmanager
def on_worker(folder: Path) -> Iterator[Place]:
    slow = {"JOBD_CFG_NODE__COPY_ARTIFACTS_UP_TO": "2MiB"}
    with running([folder / "data"]) as cluster, hidden_worker(cluster, "rented", slow) as rented:
        yield Worker(cluster.nodes[0], rented)


@contextmanager
def in_pod(folder: Path, *, is_restricted: bool = False) -> Iterator[Place]:
    with _engine_with_images() as engine:
        images = _docker(engine, "save", *(f"{name}:test" for name in ("tools", *_DERIVED)))
    with started(Kubernetes()) as cluster:
        cluster.images("import", "-", given=images)
        gpus = json.dumps({"status": {"capacity": {"nvidia.com/gpu": "2"}}})
        cluster.kubectl("patch", "node/127.0.0.1", "--subresource=status", "-p", gpus)
        template = {"spec": {"securityContext": {"runAsNonRoot": True}}} if is_restricted else {}
        if is_restricted:
            level = "pod-security.kubernetes.io/enforce=restricted"
            cluster.kubectl("label", "--overwrite", "namespace/jobd", level)
        section = cluster.section(pod_template=template)
        with pool_node(folder / "data", cluster, kubernetes=section) as node:
            yield Pods(node, (lambda _: "user") if is_restricted else str)


@contextmanager
def on_ray(folder: Path) -> Iterator[Place]:
    with started(Ray(cpus=2)) as cluster, pool_node(folder / "data", cluster) as node:
        yield OnRay(node)


PLACES = {
    "node": on_node,
    "docker": in_docker,
    "worker": on_worker,
    "pod": in_pod,
    "restricted": partial(in_pod, is_restricted=True),
    "ray": on_ray,
}
