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
import sys
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple
from weakref import WeakSet

import msgspec

from actors.core.cluster.node_state import running_on
from actors.core.security.invite_text import NodeInvite
from actors.core.store.state import State
from actors.core.text.starting_over import CLEAR_DATA
from actors.core.upgrade import gate
from actors.errors import (
    ConfigError,
    Conflict,
    DataDirectory,
    JobdError,
)
from actors.garbage import collect_daily, collect_frozen, return_free_pages, share_arenas
from actors.runtime.hosts.clock import SystemClock
from jobd.discovery import is_alive, noted_places
from jobd.node.admin_token import adopt_token, ensure_token
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.data.invite_note import Contacts, take_contacts
from jobd.node.listeners import (
    at_ports,
    host_and_port,
    serve_cluster,
    serve_http,
    serve_metrics,
    serve_remote_clients,
)
from jobd.node.open_files import allow_more
from jobd.node.serving.cluster_port import FLAG, endpoint
from jobd.node.telemetry.own_log import keeping_own_log
from jobd.node.upgrade.machine import LocalMachine
from jobd.node.upgrade.takeover import check_formats, check_previous
from jobd.node.welcome import welcome
from jobd.node.winding_down import wind_down
from jobd.node.wiring.entrance import Entrance, is_empty
from jobd.node.wiring.invited import make_keys
from jobd.node.wiring.node import Node
from jobd.node.wiring.port_keys import open_keys
from jobd.node.wiring.snapshots import install_arrived
from jobd.node.wiring.upgrades import FORMATS, check_next_start
from jobd.system.atomic_file import write_atomically
from jobd.system.bound_address import from_this_machine
from jobd.system.socket_activation import take_activated_socket
from jobd.upgrade.launch import Launch

_log: Final = logging.getLogger(__name__)
# What the other threads do is short: let them have the interpreter soon (an fsync that is done
# waits for it otherwise up to 5 ms).
_SWITCH_INTERVAL_S: Final = 0.0005
# What a batch of requests makes is gone before the collector looks; by default it looks at 700.
_YOUNG_OBJECTS: Final = 10_000
_YOUNG_ROUNDS: Final = 3  # then it looks at their survivors: fewer rounds, a shorter pause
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
    address = host_and_port("cluster.bind", FLAG, config.cluster.bind)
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
        link = serve_cluster(config, node, directory)
        node.open_links(link, contacts)
        runner, http = await serve_http(config, node)
        runners.append(runner)
        await serve_remote_clients(config, node, directory, runners, options.port_80)
        metrics = None
        if config.telemetry.metrics:
            runner, metrics = await serve_metrics(config, node)
            runners.append(runner)
        machine.start()
        if await _before(stopping, _announce(config, directory, node, http, metrics)):
            await stopping.wait()
        if node.gate.opened.is_set() and not (node.fatal.done() or node.arrived.done()):
            stopping.clear()  # the next signal, or the disk's end, is not waited behind a job
            await _before(stopping, wind_down(node, machine, stops_jobs=options.stop_jobs))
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
    return at_ports(config, node.addresses)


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
