"""The gateway's use of Ray. No other module of JobD imports Ray."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import ray  # type: ignore[import-not-found]

from actors.core.supervisor.pools.ray_memory import RAY_DEFAULTS
from actors.runners.ray_gateway.cluster import Resources
from actors.runners.ray_gateway.wire import Message
from actors.runners.ray_gateway.worker import RayFacts
from actors.runners.ray_gateway.worker.task import run_attempt


class RayCluster:
    """Implements `Cluster` as the driver of a Ray job. Tasks find the gateway at `port`."""

    def __init__(self, port: int) -> None:
        ray.init(address="auto", log_to_driver=False)
        self.version: str = ray.__version__
        self._address = (ray.util.get_node_ip_address(), port)
        self._nodes: Sequence[Resources] = ()
        # Retries are JobD's. Ray would replace its worker process after each task that had a GPU.
        self._task = ray.remote(max_retries=0, max_calls=0)(_run)
        self._config = _memory_config()

    async def run(self, key: str, ticket: str, demand: Resources, folder: str) -> Message:
        """Run one task, whose arguments contain nothing of the job."""
        errors = ray.exceptions
        try:
            result = self._task.options(
                name=key,
                num_cpus=demand["CPU"],
                num_gpus=demand.get("GPU"),
                memory=demand.get("memory"),
            ).remote(*self._address, key, ticket, folder, self._config)
        except ValueError as error:
            return {"reason": "spawn", "detail": f"Ray refuses its resources: {error}"}
        try:
            return {"reason": "lost", "detail": await result}
        except asyncio.CancelledError:
            ray.cancel(result)
            raise
        except errors.OutOfMemoryError:
            return {"reason": "oom", "detail": "Ray killed it because its node ran out of memory"}
        except (errors.TaskUnschedulableError, errors.RuntimeEnvSetupError) as error:
            return {"reason": "spawn", "detail": f"Ray can't start its task: {_summary(error)}"}
        except errors.NodeDiedError:
            return {"reason": "lost", "detail": "its Ray node was lost"}
        except errors.WorkerCrashedError:
            return {"reason": "lost", "detail": "its Ray worker died"}
        except errors.RayError as error:
            return {"reason": "lost", "detail": f"its Ray task failed: {_summary(error)}"}

    async def nodes(self) -> Sequence[Resources]:
        """Return the total resources of each living node."""
        with suppress(ray.exceptions.RayError):  # the last answer is good enough meanwhile
            nodes = await asyncio.to_thread(ray.nodes)
            self._nodes = [node["Resources"] for node in nodes if node["Alive"]]
        return self._nodes


def _memory_config() -> dict[str, str] | None:
    """Return the memory settings among the head's `--system-config`, which has no public API."""
    try:
        config = ray._private.state.state.get_system_config()
    except (AttributeError, ValueError, ray.exceptions.RayError):
        return None
    return {name: config[name] for name in RAY_DEFAULTS if name in config}


def _run(
    host: str, port: int, key: str, ticket: str, folder: str, config: dict[str, str] | None
) -> str:
    """The task. Its process has the variables with which Ray was started on that worker."""
    settings = None
    with suppress(OSError, ValueError):
        is_isolated = "/ray-node" in Path("/proc/self/cgroup").read_text()  # with other limits
        if config is not None and not is_isolated:
            settings = {
                name: float(config.get(name, os.environ.get(f"RAY_{name}", default)))
                for name, default in RAY_DEFAULTS.items()
            }
    # Ray sets variables such as CUDA_VISIBLE_DEVICES and OMP_NUM_THREADS for each task.
    devices = {name: value for name, value in os.environ.items() if "_VISIBLE_" in name}
    threads = {name: value for name, value in os.environ.items() if "_NUM_THREADS" in name}
    facts = RayFacts(ray.get_runtime_context().gcs_address, settings, devices, threads)
    return run_attempt(host, port, key, ticket, folder, facts)


def _summary(error: Exception) -> str:
    """Return the last line of an error, which follows Ray's traceback."""
    return str(error).strip().rpartition("\n")[2][:500] or type(error).__name__
