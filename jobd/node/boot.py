"""The lifecycle of a node: open, recover, serve, and leave running jobs to the job supervisor.

An empty node that has peers first forms or joins a cluster. A node that has received a snapshot
restarts from it in place, keeping its process, its lock and its jobs.
"""

from __future__ import annotations

import asyncio
import gc
import json
import logging
import os
import signal
import socket
import ssl
import sys
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple
from weakref import WeakSet

import msgspec

from actors.core.cluster.node_state import running_on
from actors.core.cluster.pool_lease import heir, node_of
from actors.core.security.invite_text import NodeInvite
from actors.core.security.url_policy import parse_networks
from actors.core.store.state import State
from actors.core.text.starting_over import CLEAR_DATA
from actors.core.upgrade import gate
from actors.errors import (
    ConfigError,
    Conflict,
    DataDirectory,
    JobdError,
    Unavailable,
)
from actors.garbage import collect_daily, collect_frozen, return_free_pages, share_arenas
from actors.model import keys
from actors.model.keys import attempt_parts
from actors.runtime.hosts.clock import SystemClock
from actors.runtime.link.link import Link
from jobd.config import Config
from jobd.config_sections.cluster import from_this_machine
from jobd.discovery import is_alive, noted_places
from jobd.http.app import build_app, build_metrics_app, serve, serve_tls
from jobd.http.refusals import RefusalMetrics
from jobd.node.admin_token import adopt_token, ensure_token
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.data.invite_note import Contacts, take_contacts
from jobd.node.machine_shutdown import stop_jobs_at_shutdown
from jobd.node.open_files import allow_more
from jobd.node.serving.another_address import with_remedy
from jobd.node.serving.cluster_port import FLAG, endpoint, open_cluster_port
from jobd.node.telemetry.own_log import keeping_own_log
from jobd.node.welcome import welcome
from jobd.node.wiring.entrance import Entrance, is_empty
from jobd.node.wiring.invited import make_keys
from jobd.node.wiring.links import NODE_TYPES
from jobd.node.wiring.local_port import LocalPort
from jobd.node.wiring.node import Node
from jobd.node.wiring.port_keys import open_keys
from jobd.node.wiring.snapshots import install_arrived
from jobd.node.wiring.upgrades import FORMATS, check_next_start
from jobd.system.atomic_file import write_atomically
from jobd.system.socket_activation import take_activated_socket
from jobd.tls import FIXED_NAME
from jobd.upgrade.launch import Launch
from jobd.upgrade.machine import LocalMachine
from jobd.upgrade.takeover import check_formats, check_previous

_log: Final = logging.getLogger(__name__)
_LOOPBACK: Final = ("127.0.0.1", "localhost", "::1")
# What the other threads do is short: let them have the interpreter soon (an fsync that is done
# waits for it otherwise up to 5 ms).
_SWITCH_INTERVAL_S: Final = 0.0005
# What a batch of requests makes is gone before the collector looks; by default it looks at 700.
_YOUNG_OBJECTS: Final = 10_000
_YOUNG_ROUNDS: Final = 3  # then it looks at their survivors: fewer rounds, a shorter pause
_STOP_JOBS_S: Final = 30.0
_UNWIND_S: Final = 0.01  # for the cancelled tasks and closed sockets of a stopped node
_RELEASED_S: Final = 150.0  # until then, the deadlines of its requests may refer to a stopped node
_states: Final[WeakSet[State]] = WeakSet()  # of this process's nodes, until they are freed


class Options(NamedTuple):
    """The options of one start of a node.

    With `stop_jobs`, the node cancels its running jobs before it stops. `join` lists nodes of the
    cluster to join, and `token` returns the join token. It is called only if the node does join,
    because its file may be gone at later starts. An `invite` replaces both, and tells a node that
    has already joined where its cluster is now. `launch` comes from the launcher, if there is one.
    `reload` loads the configuration again, of which a part may be in `config_file`.
    """

    stop_jobs: bool = False
    join: Sequence[str] = ()
    token: Callable[[], str] = lambda: ""
    invite: Callable[[], NodeInvite] | None = None
    launch: Launch | None = None
    reload: Callable[[], Config] = lambda: Config()
    invite_may_block: bool = False
    config_file: Path | None = None
    port_80: socket.socket | None = None


def run(config: Config, options: Options) -> None:
    """Run a node until it is told to stop. Raises JobdError if it can't start or continue."""
    if options.launch is not None and options.launch.checks_only:
        check_formats(options.launch.formats, FORMATS)
        return
    if options.launch is not None:
        check_previous(options.launch.state)
    service_pid = os.getpid() if options.launch is None else os.getppid()
    options = options._replace(port_80=take_activated_socket(service_pid))
    sys.setswitchinterval(_SWITCH_INTERVAL_S)
    gc.set_threshold(_YOUNG_OBJECTS, _YOUNG_ROUNDS)
    share_arenas()
    allow_more()
    os.umask(0o077)  # specs and output are nobody else's, also in a directory that others may enter
    if options.invite is not None and not Path(config.node.data).exists():
        options.invite()  # a damaged invite leaves no directory behind
    # Locked until the process is gone: a thread that a hanging disk holds may be in a write.
    directory = NodeDirectory.open(Path(config.node.data), new_id=new_node_id())
    with keeping_own_log(directory.run), asyncio.Runner(loop_factory=_loop_factory()) as runner:
        runner.run(_main(config, directory, options, _contacts(directory, options)))


def _contacts(directory: NodeDirectory, options: Options) -> Contacts:
    """Return the nodes in the invite that was given to a node that has already joined."""
    if directory.cluster_id == directory.node_id:
        return ()
    contacts: list[tuple[str, bytes]] = []
    try:
        contacts += take_contacts(directory.path)
    except JobdError as error:
        _log.warning("starting without the addresses from `jobd install`: %s", error.message)
    if options.invite is None:
        return contacts
    if options.invite_may_block:
        _log.warning(
            "a node that has already joined reads no invite from stdin or a pipe; to give it new "
            "addresses, use --join FILE"
        )
        return contacts
    try:
        contacts += options.invite().nodes
    except JobdError as error:  # the file of an old invite may be gone
        _log.warning("starting without the invite: %s", error.message)
    return contacts


def join(config: Config, invite: NodeInvite) -> None:
    """Join a cluster and return, so that the next start needs no invite. Raises JobdError."""
    directory = NodeDirectory.open(Path(config.node.data), new_id=new_node_id())
    umask = os.umask(0o077)
    try:
        with asyncio.Runner(loop_factory=_loop_factory()) as runner:
            install_arrived(directory.path)
            runner.run(_enter(config, directory, Options(invite=lambda: invite)))
        install_arrived(directory.path)
    finally:
        os.umask(umask)
        directory.close()


def _loop_factory() -> Any:
    try:
        import uvloop
    except ImportError:
        return None
    return uvloop.new_event_loop


async def _main(
    config: Config, directory: NodeDirectory, options: Options, contacts: Contacts
) -> None:
    loop = asyncio.get_running_loop()
    stopping, signalled = asyncio.Event(), asyncio.Event()

    def stop() -> None:
        signalled.set()
        stopping.set()

    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop)
    install_arrived(directory.path)
    entering = asyncio.ensure_future(_enter(config, directory, options))
    if not await _before(stopping, entering):
        return
    check = partial(check_next_start, config, options.reload)
    machine = LocalMachine(config, options.launch, FORMATS, stop, check)
    collect_daily(loop)
    config = entering.result()
    while True:
        install_arrived(directory.path)
        config = await _serve(config, directory, machine, stopping, contacts, options)
        if signalled.is_set():
            return
        stopping.clear()  # a snapshot has arrived: it goes on from that
        await asyncio.sleep(_UNWIND_S)


async def _enter(config: Config, directory: NodeDirectory, options: Options) -> Config:
    """Form or join a cluster if the directory is empty. Return the configuration to serve with."""
    keys = open_keys(directory.path, config.cluster, SystemClock())
    joins = bool(options.join) or options.invite is not None
    forms = len(config.cluster.bootstrap_peers) > 1
    is_of_a_cluster = directory.cluster_id != directory.node_id
    if not is_empty(directory):
        if joins and not is_of_a_cluster:
            raise Conflict(
                f"{directory.path} already contains data, so this node can't join another cluster",
                remedy="join with another directory, and first move work/ there to keep the "
                "workspaces; `jobctl store export` and `import` move other data",
            )
        if joins:  # as after each restart by the same command
            _log.info(
                "--join %s: %s is already node %s of cluster %s; to join as a new node, "
                "stop it and %s",
                "is ignored" if options.invite is None else "only supplies addresses",
                directory.path,
                directory.node_id,
                directory.cluster_id,
                CLEAR_DATA,
            )
        return config
    if not (forms or joins):
        if is_of_a_cluster:  # else it would go on alone under the cluster's id
            raise DataDirectory(
                f"{directory.path} was admitted to a cluster, but has not received the cluster's "
                "state yet",
                remedy="start it with --join once more",
            )
        if keys is not None:  # it may have been of a cluster, and have lost its disk but for them
            _log.info(
                "%s was empty, so this node is starting a new cluster; to join an existing "
                "cluster instead, stop the node, %s, and start it with --join and a token",
                directory.path,
                CLEAR_DATA,
            )
        return config
    if forms and joins:
        raise ConfigError(
            "cluster.bootstrap_peers can't be combined with --join",
            remedy="use bootstrap_peers to form a new cluster, or --join to join an existing one",
        )
    return await _form_or_join(config, directory, options, forms=forms)


async def _form_or_join(
    config: Config, directory: NodeDirectory, options: Options, *, forms: bool
) -> Config:
    invite = options.invite() if options.invite is not None else None
    if invite is not None:
        make_keys(directory.path, invite)
    keys = open_keys(directory.path, config.cluster, SystemClock())
    address = _address("cluster.bind", FLAG, config.cluster.bind)
    where = endpoint(address, has_keys=keys is not None)
    entrance = Entrance(config, directory, where, keys)
    try:
        if forms:
            await entrance.form()
        elif invite is not None:
            await entrance.accept(invite)
        else:
            await entrance.join(options.join, options.token())
    finally:
        await entrance.close()
    if address[1]:
        return config
    replace = msgspec.structs.replace  # with port 0, the others know only the entrance's port
    return replace(config, cluster=replace(config.cluster, bind=entrance.bound))


async def _serve(
    config: Config,
    directory: NodeDirectory,
    machine: LocalMachine,
    stopping: asyncio.Event,
    contacts: Contacts,
    options: Options,
) -> Config:
    """Run a node until it stops or has to restart in place, and return its configuration.

    Raises the error that made it stop, if any.
    """
    gc.disable()  # recovery makes a million objects and no garbage
    node = Node(config, directory, machine, options.config_file)
    if options.launch is not None and options.launch.state.trial is not None:
        gate.check_upgrade(node.state, directory.node_id)
    for future in (node.fatal, node.arrived):
        future.add_done_callback(lambda _: stopping.set())
    runners: list[Any] = []
    link = None
    try:
        node.start()
        _settle_memory(node)
        link = _serve_cluster(config, node, directory)
        node.open_links(link, contacts)
        runner, http = await _serve_http(config, node)
        runners.append(runner)
        await _serve_remote_clients(config, node, directory, runners, options.port_80)
        metrics = None
        if config.telemetry.metrics:
            runner, metrics = await _serve_metrics(config, node)
            runners.append(runner)
        machine.start()
        if await _before(stopping, _announce(config, directory, node, http, metrics)):
            await stopping.wait()
        if node.gate.opened.is_set() and not (node.fatal.done() or node.arrived.done()):
            stopping.clear()  # the next signal, or the disk's end, is not waited behind a job
            await _before(stopping, _wind_down(node, machine, options))
        if not (node.fatal.done() or node.arrived.done()):
            await node.leave()
    except JobdError:
        if not node.fatal.done():  # else it is but a consequence
            raise
    finally:
        (directory.run / "node.json").unlink(missing_ok=True)
        for runner in runners:
            await runner.cleanup()
        if link is not None:
            link.close()
        if not node.fatal.done():
            await node.stop()
            left = running_on(node.state, node.peers.node)
            _log.info("stopped; attempts that are still running: %d", left)
    if node.fatal.done():
        raise node.fatal.result()
    if node.arrived.done():
        node.switch.commit()
        node.host.release()
    return _at_ports(config, node.addresses)


def _settle_memory(node: Node) -> None:
    """Free the memory that a node's recovery has left, and turn the garbage collector back on."""
    _free_stopped_nodes()
    _states.add(node.state)
    gc.freeze()  # the collector needn't look through the recovered state again and again
    gc.enable()
    return_free_pages()  # recovery has read whole segments of the log


def _free_stopped_nodes() -> None:
    """Free the earlier states. This takes long, so call it before the ports open."""
    if _states:
        collect_frozen()
    if _states:
        _log.info("the previous state is still in use, and will be freed in %g s", _RELEASED_S)
        asyncio.get_running_loop().call_later(_RELEASED_S, collect_frozen)


def _at_ports(config: Config, bound: dict[str, str]) -> Config:
    """Return the configuration with the ports that were bound: a restart in place keeps them."""
    replace = msgspec.structs.replace
    config = replace(
        config,
        http=replace(
            config.http,
            bind=bound.get("http", config.http.bind),
            public=bound.get("public", config.http.public),
            local=bound.get("local", config.http.local),
        ),
        cluster=replace(config.cluster, bind=bound.get("cluster", config.cluster.bind)),
        streams=replace(
            config.streams, kafka=replace(config.streams.kafka, bind=bound.get("kafka", ""))
        ),
    )
    if "metrics" not in bound:
        return config
    return replace(config, telemetry=replace(config.telemetry, metrics=bound["metrics"]))


async def _before(stopping: asyncio.Event, work: Awaitable[object]) -> bool:
    """Run `work` until it is done or `stopping` is set, and return whether it was done."""
    task, told = asyncio.ensure_future(work), asyncio.ensure_future(stopping.wait())
    await asyncio.wait((task, told), return_when=asyncio.FIRST_COMPLETED)
    told.cancel()
    if not task.done():
        task.cancel()
        return False
    task.result()
    return True


def _serve_cluster(config: Config, node: Node, directory: NodeDirectory) -> Link:
    link, node.addresses["cluster"] = open_cluster_port(
        node.host,
        node.gateway,
        _address("cluster.bind", FLAG, config.cluster.bind),
        node=directory.node_id,
        incarnation=directory.incarnation,
        auth_enabled=config.auth.enabled,
        node_types=NODE_TYPES if config.cluster.enabled else (),
        keys=node.keys,
    )
    return link


async def _serve_http(config: Config, node: Node) -> tuple[Any, str]:
    host, port = _address("http.bind", "--http", config.http.bind)
    if not config.auth.enabled and host not in _LOOPBACK:
        raise ConfigError(
            f"http.bind {config.http.bind} is not loopback and authentication is off",
            remedy="leave out --insecure-no-auth, or bind to 127.0.0.1",
        )
    own = from_this_machine(_joined(host, port))
    app = _api(config, node, auth_enabled=config.auth.enabled, more_hosts=(own,))
    node.metrics.registry.register(RefusalMetrics())
    runner, actual = await _bind(app, host, port, "--http")
    bound = node.addresses["http"] = _joined(host, actual)
    return runner, bound


async def _serve_remote_clients(
    config: Config,
    node: Node,
    directory: NodeDirectory,
    runners: list[Any],
    port_80: socket.socket | None,
) -> None:
    """Add the public, local and Kafka listeners to the runners, and ask for a certificate."""
    public: tuple[str, ...] = ()
    others: tuple[str, ...] = ()
    if config.http.public:
        current = node.tls.contexts.current
        if config.http.tls.acme:
            from jobd.node.serving.acme_port import AcmePort

            order = config.http.acme_order(config.cluster.advertise)
            acme = AcmePort(directory.path, order, node.conditions)
            await acme.open(port_80)
            runners.append(acme)
            current = node.tls.contexts.preferring(acme.files, acme.valid_names)
        runner, public = await _serve_public(config, node, current)
        runners.append(runner)
    if config.http.local:
        local = LocalPort(node, directory.path)
        app = _api(config, node, auth_enabled=True, more_hosts=(FIXED_NAME,))
        await local.open(app, *_address("http.local", "http.local:", config.http.local))
        runners.append(local)
    if config.streams.kafka.bind:
        from jobd.node.serving.kafka_port import open_kafka_port

        context = node.tls.contexts.current if config.streams.kafka.needs_tls else None
        port = await open_kafka_port(
            config, node.gateway, node.host.clock.now_ms, directory.cluster_id, context
        )
        runners.append(port.listener)
        node.addresses["kafka"] = port.bound
        others = (port.advertised,) if context else ()
    if node.tls.serves_tls:
        await node.tls.ask_for_certificate(public, others)


async def _serve_public(
    config: Config, node: Node, context: Callable[[], ssl.SSLContext | None]
) -> tuple[Any, tuple[str, ...]]:
    """Serve the API with TLS, always with tokens. Return the runner and where clients reach it."""
    http = config.http
    host, port = _address("http.public", "http.public:", http.public)
    unbound = http.advertised(http.public, config.cluster.advertise)
    app = _api(config, node, auth_enabled=True, more_hosts=(FIXED_NAME, *unbound))
    try:
        runner, actual = await serve_tls(app, host, port, context)
    except (ConfigError, Unavailable) as error:
        error.remedy = "choose another address for http.public"
        raise
    bound = node.addresses["public"] = f"{http.public.rpartition(':')[0]}:{actual}"
    advertised = http.advertised(bound, config.cluster.advertise)
    _log.info("serving TLS on %s, for %s", bound, ", ".join(advertised) or "no advertised address")
    return runner, advertised


def _api(config: Config, node: Node, *, auth_enabled: bool, more_hosts: Sequence[str] = ()) -> Any:
    return build_app(
        node.gateway,
        clock=node.host.clock.now_ms,
        auth_enabled=auth_enabled,
        allowed_hosts=(*config.http.allowed_hosts, *more_hosts),
        trusted_proxies=parse_networks(config.http.trusted_proxies),
        record=node.spans.recorder,
    )


async def _serve_metrics(config: Config, node: Node) -> tuple[Any, str]:
    host, port = _address("telemetry.metrics", "--metrics", config.telemetry.metrics)
    own = from_this_machine(_joined(host, port))
    app = build_metrics_app(node.metrics.registry, allowed_hosts=(*config.http.allowed_hosts, own))
    runner, actual = await _bind(app, host, port, "--metrics")
    bound = node.addresses["metrics"] = _joined(host, actual)
    return runner, bound


async def _bind(app: Any, host: str, port: int, flag: str) -> tuple[Any, int]:
    try:
        return await serve(app, host, port)
    except (ConfigError, Unavailable) as error:
        raise with_remedy(error, flag) from None


def _address(key: str, flag: str, text: str) -> tuple[str, int]:
    host, _, port = text.rpartition(":")
    if not host or not port.isdigit() or int(port) > 65_535:
        raise ConfigError(
            f"{key} {text!r} is not HOST:PORT", remedy=f"for example {flag} 127.0.0.1:8080"
        )
    return host.strip("[]"), int(port)


def _joined(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


async def _announce(
    config: Config, directory: NodeDirectory, node: Node, http: str, metrics: str | None
) -> None:
    """Create the admin token on the first start, and record where this node can be reached."""
    token_file = directory.path / "admin.token"
    node.audit.note(node.audit.own("start_node", f"/nodes/{directory.node_id}"))
    await ensure_token(node, token_file)
    url = f"http://{from_this_machine(http)}"
    found = {
        "url": url,
        "cluster": from_this_machine(node.addresses["cluster"]),
        "metrics": metrics,
        "pid": os.getpid(),
        "node": directory.node_id,
        "knows_seats": True,  # or the previous release's job supervisors would stop their jobs
    }
    if node.keys is not None:
        found["cluster"] = f"{node.keys.own.public.hex()}@{found['cluster']}"
    write_atomically(directory.run / "node.json", json.dumps(found).encode())
    _point_to(directory.path)
    _log.info("node %s serves %s (data in %s)", directory.node_id, url, directory.path)
    await node.gate.opened.wait()
    await adopt_token(node, token_file)
    if config.log.format != "json":
        welcome(directory.path)


def _point_to(data: Path) -> None:
    """Record this node's data directory, and those of older nodes, for the user's programs."""
    runtime = os.environ.get("XDG_RUNTIME_DIR")
    if not runtime:
        return
    try:
        folder = Path(runtime) / "jobd"
        folder.mkdir(mode=0o700, exist_ok=True)
        older = [str(each) for each in noted_places(folder) if each != data and is_alive(each)]
        note = {"data": str(data), "older": older}
        write_atomically(folder / "node.json", json.dumps(note).encode())
    except (OSError, DataDirectory) as error:
        _log.warning(
            "can't record this node's location in %s, so jobctl needs --data or JOBD_DATA: %s",
            runtime,
            error,
        )


async def _wind_down(node: Node, machine: LocalMachine, options: Options) -> None:
    """Finish deliveries and jobs side by side, because systemd leaves time for only one wait."""
    jobs = () if machine.is_restarting else (_part_with_jobs(node, cancels=options.stop_jobs),)
    await asyncio.gather(node.finish_deliveries(), *jobs)


async def _part_with_jobs(node: Node, *, cancels: bool) -> None:
    await stop_jobs_at_shutdown(node)
    if cancels:
        await _stop_jobs(node)


async def _stop_jobs(node: Node) -> None:
    """Cancel the running jobs, and wait up to _STOP_JOBS_S for them. Waiting jobs are kept."""
    node.claim_no_more()
    try:
        async with asyncio.timeout(_STOP_JOBS_S):
            while running := _running(node):
                await asyncio.gather(*(_stop_job(node, job_id) for job_id in running))
    except TimeoutError:
        _log.warning(
            "%d jobs are still running after the grace period of %g s", len(running), _STOP_JOBS_S
        )


def _running(node: Node) -> set[str]:
    """Return the jobs that have an attempt here, unless another node will adopt the attempt."""
    view, here = node.state, node.peers.node
    return {
        attempt_parts(key)[0]
        for key, entry in view.scan(keys.ATTEMPTS)
        if node_of(view, entry.record) == here
        and not (entry.record.pool and heir(view, entry.record.pool))
    }


async def _stop_job(node: Node, job_id: str) -> None:
    try:
        await node.gateway.jobs.cancel(job_id, "the node was stopped with --stop-jobs", None)
    except JobdError as error:
        _log.warning("job %s was not cancelled: %s", job_id, error)
    await node.gateway.wait_job(job_id, "terminal", _STOP_JOBS_S)
