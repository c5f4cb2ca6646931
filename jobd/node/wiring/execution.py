"""Start the actors that run attempts: agent, scheduler, slots and job supervisor connections."""

from __future__ import annotations

import logging
import os
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

from msgspec.structs import replace

from actors import addresses, limits
from actors.backends.engines.container_engine import engine_sockets
from actors.backends.machine import machine_size
from actors.backends.machine.devices import find_devices
from actors.backends.machine.sleep_lock import LogindLock
from actors.backends.spool.endpoint import may_hold_attempts, pool_directory
from actors.core.cluster.absence import profile_of
from actors.core.cluster.peers import Peers
from actors.core.gpu.measurement import GpuProbe
from actors.core.job.attempt.abandonment import Awaited
from actors.core.placement import NodeCapacity, Offer
from actors.core.security.sealing import Vault
from actors.core.server.stopping import Served
from actors.core.spec.job_types import JOB_TYPES, JobType
from actors.core.store.state import State
from actors.core.supervisor.isolation import IsolationRules
from actors.core.supervisor.machine_variables import named_variables
from actors.core.supervisor.pools.settings import PoolSettings
from actors.execution.agent import NodeAgent
from actors.execution.assembly import Assembly, assemble
from actors.execution.device_watch import DeviceWatch
from actors.execution.folder_service.attempts import AttemptFolders
from actors.execution.inputs.trees import Trees
from actors.execution.keep_awake import KeepAwake
from actors.execution.parent import Execution
from actors.execution.pool_link import PoolLink
from actors.execution.scheduler import Scheduler
from actors.execution.slot import ExecutorSlot
from actors.execution.supervisor_link import IdleExit, LinkLost, Reach, SupervisorLink
from actors.execution.worker_counter import WorkerCounter
from actors.folders.windows_drive import windows_drive
from actors.model.gpu import Card
from actors.model.node import NodeRecord
from actors.model.spec import PROCESS_TYPES, pool_executor
from actors.runners.job_supervisor.client import SupervisorClient
from actors.runners.job_supervisor.seats import Seats
from actors.runtime import LoopHost
from jobd.dev.free_port import free_port
from jobd.node.config import ExecutionSection, NodeSection
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.data.entries import DATA_ENTRIES
from jobd.node.open_files import GIVEN
from jobd.node.processes.supervisor_port import Client, OnFrame, OnLost, ReconnectingPort
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.containers import ContainerClient
from jobd.node.wiring.extras import ExtraClient
from jobd.node.wiring.gpus import start_gpus
from jobd.node.wiring.local_stops import local_stops, start_local_stops
from jobd.node.wiring.tunnels import job_actors
from jobd.node.wiring.working_directories import start_working_directories
from jobd.system.machine import this_machine

_log: Final = logging.getLogger(__name__)
_POOL_RUNNER: Final = "actors.runners.job_supervisor.pools.runner:Pools"


def start_execution(
    actors: PinnedActors,
    state: State,
    directory: NodeDirectory,
    peers: Peers,
    *,
    capacity: NodeCapacity,
    ports: Mapping[str, ReconnectingPort],
    settings: ExecutionSection,
    isolation: IsolationRules,
    vault: Vault,
    probe: GpuProbe,
    folders: AttemptFolders,
    trees: Trees,
    cluster: Callable[[], str],
    served: dict[str, Served],
    probe_server: Callable[[Served], None],
    awaited: Callable[[str, float], Awaited],
) -> Assembly:
    """Spawn the actors that run attempts, under one parent. `ports` are by executor."""
    node, data = directory.node_id, directory.path
    start_local_stops(actors, state, node, data)
    gpus = start_gpus(actors, state, node, probe, settings.gpu, job_actors(data).idle_s)
    pool_link = partial(PoolLink, view=state, cluster=cluster, open_secret=vault.open)
    _start_links(actors, data, ports, settings.pools, pool_link)
    job_types = _configured(settings, data)
    job_types |= {name: replace(job_types[name], rules=isolation) for name in PROCESS_TYPES}
    container, paths = job_types["container"], isolation.paths
    rules = container.rules._replace(shared=paths.shared, hidden=paths.hidden)
    job_types["container"] = replace(container, rules=rules)
    slot = partial(
        ExecutorSlot,
        state,
        node=capacity.node,
        name=capacity.name,
        open_secret=vault.open,
        job_types=job_types,
        is_worker=peers.is_worker,
        awaited=awaited,
        needs_cuda_check=lambda attempt, submitted_s: gpus().needs_check(attempt, submitted_s),
        directories=start_working_directories(
            actors, state, peers, data, settings, vault, folders, trees
        ),
    )
    return assemble(
        actors.spawn,
        state,
        peers,
        total=capacity,
        offers=_offers(job_types),
        gpus=gpus,
        local_stops=partial(local_stops, actors),
        new_slot=slot,
        served=served,
        probe=probe_server,
        free_port=free_port,
    )


def start_agent(
    actors: PinnedActors,
    state: State,
    directory: NodeDirectory,
    peers: Peers,
    *,
    capacity: NodeCapacity,
    settings: ExecutionSection,
    own: NodeSection,
    vault: Vault,
    describe: Callable[[], NodeRecord],
    cards: Callable[[], Iterable[Card]],
    executors: Iterable[str],
    folders: AttemptFolders,
    on_level: Callable[[], None],
) -> None:
    """Spawn the actors that offer the node to jobs, after those that run attempts."""
    job_types = _configured(settings, directory.path)
    offers = _offers(job_types)
    if devices := settings.container.devices:
        actors.spawn(addresses.DEVICES, lambda: DeviceWatch(partial(find_devices, devices)))
    actors.spawn(addresses.WORKER_COUNTER, lambda: WorkerCounter(state))
    machine = this_machine()
    wait_ms, is_on_windows_drive = own.away_wait_ms, windows_drive(directory.path) is not None
    actors.spawn(
        addresses.AGENT,
        lambda: NodeAgent(
            state,
            peers=peers,
            describe=describe,
            next_incarnation=directory.next_incarnation,
            job_types=job_types,
            open_secret=vault.open,
            pools=settings.pools,
            profile=lambda types: profile_of(
                capacity, offers, cards(), types, wait_ms, devices, is_on_windows_drive, machine
            ),
            keep_folder=folders.leave_without_slot,
            on_level=on_level,
        ),
        addresses.EXECUTION,
    )
    _keep_awake(actors, executors, LogindLock() if own.keep_awake else None)


def _offers(job_types: Mapping[str, JobType[Any, Any]]) -> dict[str, Offer]:
    cores = machine_size.cores()
    return {t.name: Offer(t.slots or cores) for t in job_types.values() if t.slots is not None}


def _start_links(
    actors: PinnedActors,
    data: Path,
    ports: Mapping[str, ReconnectingPort],
    pools: Mapping[str, PoolSettings],
    pool_link: Callable[..., PoolLink],
) -> None:
    """Spawn the parent of the actors that run attempts, and its links to the job supervisors."""
    actors.spawn(addresses.EXECUTION, Execution)
    for name, job_type in JOB_TYPES.items():
        port, is_unused = ports[name], partial(_is_unused, data, job_type)
        link = partial(SupervisorLink, port, name, is_unused, _idle_exit(port, job_type))
        actors.spawn(addresses.supervisor(name), link, addresses.EXECUTION)
    for name, settings in pools.items():
        of_pool = partial(pool_link, ports[pool_executor(name)], name=name, settings=settings)
        actors.spawn(addresses.pool(name), of_pool, addresses.EXECUTION)


def _is_unused(data: Path, job_type: JobType[Any, Any]) -> bool:
    """Return whether the node can offer a job type without starting its supervisor."""
    if not job_type.starts_on_demand or may_hold_attempts(data / job_type.directory):
        return False
    return job_type.extra is None or find_spec(job_type.extra.package) is not None


def _idle_exit(port: ReconnectingPort, job_type: JobType[Any, Any]) -> IdleExit | None:
    """Return None for the supervisor of commands, which are expected to start at once."""
    if job_type.needs_engine:
        return IdleExit(port.release, limits.CONTAINER_UPKEEP_S)
    return IdleExit(port.release) if job_type.starts_on_demand else None


def _keep_awake(actors: PinnedActors, executors: Iterable[str], lock: LogindLock | None) -> None:
    def has_jobs() -> bool:
        links = (actors.get(addresses.supervisor(each), SupervisorLink) for each in executors)
        scheduler = actors.get(addresses.SCHEDULER, Scheduler)
        return scheduler.has_attempts or any(link.is_running for link in links)

    actors.spawn(addresses.KEEP_AWAKE, lambda: KeepAwake(lock, has_jobs))


def _configured(settings: ExecutionSection, data: Path) -> dict[str, JobType[Any, Any]]:
    """Return the job types, with the settings of those that have a section in the configuration."""
    js = settings.js
    rules = settings.container.rules._replace(
        gpu_injection=settings.gpu.injection,
        data=str(data),
        data_entries=DATA_ENTRIES,
        allows_builds=settings.allows_builds,
    )
    return JOB_TYPES | {
        "container": replace(JOB_TYPES["container"], rules=rules),
        "js": replace(JOB_TYPES["js"], slots=js.workers, rules=js.egress, **js.limits),
    }


def supervisor_ports(
    host: LoopHost, directory: NodeDirectory, settings: ExecutionSection
) -> dict[str, ReconnectingPort]:
    """Return the ports to the job supervisors of a data directory, by executor."""
    ports = {name: _port(host, directory, each, settings) for name, each in JOB_TYPES.items()}
    return ports | {
        pool_executor(name): _pool_port(host, directory, name) for name in settings.pools
    }


def _pool_port(host: LoopHost, directory: NodeDirectory, name: str) -> ReconnectingPort:
    """Return the port of a pool. Its supervisor may open as many files as the node."""

    def client(on_frame: OnFrame, on_lost: OnLost) -> SupervisorClient:
        return SupervisorClient(
            pool_directory(directory.path, name),
            directory.node_id,
            directory.incarnation,
            on_frame,
            on_lost,
            arguments=["--runner", _POOL_RUNNER],
            inherits_environment=True,  # for the credential plugins of a kubeconfig
        )

    return _reconnecting(host, pool_executor(name), client)


def _port(
    host: LoopHost,
    directory: NodeDirectory,
    job_type: JobType[Any, Any],
    settings: ExecutionSection,
) -> ReconnectingPort:
    """Return a port whose frames go to the link of a job type."""
    link = addresses.supervisor(job_type.name)
    sockets = engine_sockets(settings.container.address, os.environ)

    def client(on_frame: OnFrame, on_lost: OnLost, engine: str = "") -> Seats:
        arguments = ["--runner", job_type.runner] if job_type.runner else []
        arguments += ["--engine", engine, "--node", directory.node_id] if engine else []
        data = directory.path / job_type.directory
        of_seat = partial(
            SupervisorClient,
            data,
            directory.node_id,
            directory.incarnation,
            open_files=GIVEN,
            arguments=arguments,
            engine=engine,
            job_variables=named_variables(settings.inherit_env, os.environ),
        )
        return Seats(data, of_seat, on_frame, on_lost)

    def when_possible(on_frame: OnFrame, on_lost: OnLost) -> Client:
        if job_type.extra is not None:
            return ExtraClient(job_type.extra, client(on_frame, on_lost))
        if not job_type.needs_engine:
            return client(on_frame, on_lost)
        return ContainerClient(
            sockets,
            partial(client, on_frame, on_lost),
            lambda is_reached: host.tell(link, Reach(is_reached=is_reached)),
        )

    return _reconnecting(host, job_type.name, when_possible)


def _reconnecting(
    host: LoopHost, executor: str, connect_as: Callable[[OnFrame, OnLost], Client]
) -> ReconnectingPort:
    link = addresses.supervisor(executor)

    def on_trouble(text: str) -> None:
        _log.warning("waiting for the %s job supervisor: %s", executor, text)
        host.tell(link, LinkLost())  # a dormant supervisor has been offered already

    return ReconnectingPort(
        connect_as,
        beside=host.beside,
        on_frame=lambda frame: host.tell(link, frame),
        on_lost=lambda: host.tell(link, LinkLost()),
        on_trouble=on_trouble,
    )
