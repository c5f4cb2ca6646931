"""The places, and how each of them interrupts a job."""

from __future__ import annotations

import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

from jobd.api.base.stamp import stamp
from tests.cluster.cluster import running
from tests.cluster.files import hidden_worker
from tests.environments.pools.engine import started
from tests.environments.pools.kubernetes_engine import Kubernetes
from tests.environments.pools.pool_node import POOL, pool_node
from tests.environments.pools.ray_engine import Ray
from tests.integration.containers.engines import Docker, running_engine
from tests.integration.containers.local_images import import_image
from tests.integration.containers.offline_node import offline_node
from tests.integration.node_process import TERMINAL, NodeProcess, until
from tests.support.parts import need

_PATIENCE_S = 180
_HALFWAY = Path(__file__).parents[1] / "programs/projects/halfway"
_DERIVED = {"user": "USER 1001", "app": "WORKDIR /app"}


class Place(NamedTuple):
    node: NodeProcess
    interrupt: Callable[[str], str]  # returns the job that continues the work
    flags: tuple[str, ...] = ()
    resumable_flags: tuple[str, ...] = ()
    image: Callable[[str], str] | None = None  # given that of a row


def _hold(node: NodeProcess, job: str) -> str:
    node.call("POST", f"/jobs/{job}/hold")
    until(lambda: node.job(job)["state"] == "pending", _PATIENCE_S)
    node.call("POST", f"/jobs/{job}/release")
    return job


def _resume(node: NodeProcess, job: str) -> str:
    node.call("POST", f"/jobs/{job}/cancel")
    until(lambda: node.job(job)["state"] in TERMINAL, _PATIENCE_S)
    return node.call("POST", f"/jobs/{job}/retry?resume=true")["id"]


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
        for name, change in _DERIVED.items():
            _docker(engine, "commit", "--change", change, "base", f"{name}:test")
        yield engine


@contextmanager
def on_node(folder: Path) -> Iterator[Place]:
    with running([folder / "data"]) as cluster:
        yield Place(cluster.nodes[0], partial(_hold, cluster.nodes[0]))


@contextmanager
def in_docker(folder: Path) -> Iterator[Place]:
    with _engine_with_images() as engine, offline_node(engine, folder / "data") as node:
        yield Place(node, partial(_hold, node), image=str)


@contextmanager
def on_worker(folder: Path) -> Iterator[Place]:
    """Jobs start on a rented machine. It loses power, and they continue from a copy."""
    with running([folder / "data"]) as cluster, hidden_worker(cluster, "rented") as rented:
        home = cluster.nodes[0]
        ids = {each["name"]: each["id"] for each in home.call("GET", "/nodes")["items"]}
        home.call("POST", f"/nodes/{ids[home.name]}/cordon")

        def vanish(job: str) -> str:
            (newest,) = rented.data.glob(f"work/{job}*/files/passed-halfway")
            written_at = stamp(newest.stat().st_mtime_ns // 10**6)
            until(lambda: _has_copy(home.job(job), ids[home.name], written_at), _PATIENCE_S)
            rented.lose_power()
            home.call("POST", f"/nodes/{ids[home.name]}/uncordon")
            until(lambda: home.job(job)["attempt"] == 2, _PATIENCE_S)
            home.call("POST", f"/nodes/{ids[home.name]}/cordon")
            rented.start()
            return job

        keys = ("checkpoint.copy_every=1s", "checkpoint.wait=1s", "node_lost=requeue")
        yield Place(home, vanish, resumable_flags=tuple(f"--set={each}" for each in keys))


def _has_copy(job: dict, node: str, since: str) -> bool:
    quiet = (each for each in job["copies"] if not each["busy"])
    return any(each["taken_at"] >= since and node in each["nodes"] for each in quiet)


@contextmanager
def in_pod(folder: Path, *, is_restricted: bool = False) -> Iterator[Place]:
    with _engine_with_images() as engine:
        images = _docker(engine, "save", *(f"{name}:test" for name in ("tools", *_DERIVED)))
    with started(Kubernetes()) as cluster:
        cluster.images("import", "-", given=images)
        template = {"spec": {"securityContext": {"runAsNonRoot": True}}} if is_restricted else {}
        if is_restricted:
            level = "pod-security.kubernetes.io/enforce=restricted"
            cluster.kubectl("label", "--overwrite", "namespace/jobd", level)
        section = cluster.section(pod_template=template)

        def evict(job: str) -> str:
            cluster.evict()
            return job

        with pool_node(folder / "data", cluster, kubernetes=section) as node:
            image = (lambda _: "user") if is_restricted else str
            yield Place(node, evict, ("--pool", POOL), image=image)


@contextmanager
def on_ray(folder: Path) -> Iterator[Place]:
    with started(Ray(cpus=2)) as cluster, pool_node(folder / "data", cluster) as node:
        yield Place(node, partial(_resume, node), ("--pool", POOL))


PLACES = {
    "node": on_node,
    "docker": in_docker,
    "worker": on_worker,
    "pod": in_pod,
    "restricted": partial(in_pod, is_restricted=True),
    "ray": on_ray,
}
