"""The main process of `jobd dev`: start a cluster, submit demo jobs, and stop at Ctrl-C."""

from __future__ import annotations

import asyncio
import os
import signal
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

import click

from actors.errors import ConfigError, DataDirectory, JobdError
from actors.folders.removing import remove_tree
from jobd.cli.base.client import Client
from jobd.cli.base.shown import unmarked
from jobd.cli.broadcast import broadcast_lines
from jobd.cli.ui import invitation
from jobd.client.endpoints import Ops
from jobd.dev.cluster import DevCluster
from jobd.dev.control import Control
from jobd.dev.demo import BROADCAST, ENDLESS, demo_jobs
from jobd.dev.fork_server import ForkServer
from jobd.discovery.choice import Given, discover

DIRECTORY: Final = "jobd-dev"
_ANSWER_S: Final = 10.0
_CANCEL_S: Final = 1.0
_ROOT: Final = Path(__file__).parents[2]

_TRY: Final = """
In another terminal{where}:

    jobctl node list
    jobctl job list
    jobctl broadcast get resources
    jobctl dev kill node2            # like kill -9; also try freeze and cut
    jobctl run -- echo "still here"
    jobctl cluster members
    jobctl dev restart node2

Ctrl-C stops the cluster{kept}."""


def run(count: int, data: str | None, http: str, fork_server: ForkServer) -> None:
    """Run a cluster until SIGINT or SIGTERM. Without `data` it leaves nothing behind.

    Raises JobdError when it can't start. If a node has failed, the directory stays for its log.
    """
    host, _, port = http.rpartition(":")
    if host not in ("127.0.0.1", "localhost") or not port.isdigit() or int(port) > 65_535 - count:
        raise ConfigError(
            f"--http {http!r} is not a valid loopback address and port",
            remedy="use an address such as --http 127.0.0.1:8080",
        )
    began = time.monotonic()
    os.umask(0o077)
    directory = Path(data or DIRECTORY).absolute()
    if data is None and directory.exists():
        _remove_leftover(directory)
    is_removed = data is None
    try:
        at = ("127.0.0.1", int(port))
        asyncio.run(_main(directory, count, at, fork_server, began, kept=data is not None))
    except ConfigError:
        # The error points to a node's log. The next start removes the directory as a leftover.
        is_removed &= not any(directory.glob("*.log"))
        raise
    finally:
        if is_removed:
            with suppress(OSError):
                remove_tree(directory)


def _remove_leftover(directory: Path) -> None:
    """Remove what a parent left behind that was killed. Raises DataDirectory when one lives."""
    if not (directory / "dev.json").exists():
        raise DataDirectory(
            f"{directory} exists, but was not created by `jobd dev`",
            remedy="choose another directory with --data",
        )
    with suppress(OSError, ValueError):
        pid = int((directory / "run" / "dev.pid").read_text())
        if Path(f"/proc/{pid}").exists():
            raise DataDirectory(
                f"{directory} is in use by process {pid}",
                remedy="choose another directory with --data",
            )
    remove_tree(directory)


async def _main(
    directory: Path,
    count: int,
    http: tuple[str, int],
    fork_server: ForkServer,
    began: float,
    *,
    kept: bool,
) -> None:
    stopping = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stopping.set)
    cluster = await DevCluster.open(directory, count, http, fork_server)
    (directory / "run" / "dev.pid").write_text(str(os.getpid()))
    control = Control(cluster)
    try:
        await control.open()
        work = asyncio.ensure_future(_show(cluster, began, kept=kept))
        told = asyncio.ensure_future(stopping.wait())
        await asyncio.wait((work, told), return_when=asyncio.FIRST_COMPLETED)
        if work.done():
            work.result()
            await told
        work.cancel()
        click.echo("\nstopping …")
        await _end_jobs(directory)
    finally:
        control.close()
        await cluster.stop()


async def _show(cluster: DevCluster, began: float, *, kept: bool) -> None:
    await cluster.start()
    took_s = time.monotonic() - began
    click.echo(f"{len(cluster.nodes)} nodes are ready after {took_s:.1f} s\n")
    for node in cluster.nodes.values():
        click.echo(f"{node.name}  {node.url}  pid {node.pid}  {_shown(node.data)}")
    token = (cluster.directory / "admin.token").read_text().strip()
    click.echo(f"\nThe token {token}\nworks on every node.\n")
    await _beside(partial(_submit_demo, cluster.directory))
    shown = _shown(cluster.directory)
    where = "" if shown == DIRECTORY else f", after `export JOBD_DATA={shown}`"
    click.echo(_TRY.format(where=where, kept="" if kept else " and deletes its data"))


async def _beside(do: Callable[[], None]) -> None:
    """Do it in a thread that is not waited for at the end: a client looks long for its nodes."""
    done: Future[None] = Future()
    done.set_running_or_notify_cancel()  # from here on nobody's cancel reaches it

    def act() -> None:
        try:
            do()
        except Exception as error:
            done.set_exception(error)
        else:
            done.set_result(None)

    threading.Thread(target=act, name="client", daemon=True).start()
    await asyncio.wrap_future(done)


def _shown(path: Path) -> str:
    return str(path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path)


def _client(directory: Path) -> Client:
    given = Given(data=str(directory))
    return Client(lambda: discover(given, os.environ), timeout_s=_ANSWER_S)


def _submit_demo(directory: Path) -> None:
    client = _client(directory)
    collected = client.call(Ops.start_broadcast(body=BROADCAST).waiting(5))
    click.echo("\n".join(map(unmarked, broadcast_lines(collected))) + "\n")
    jobs = demo_jobs(_ROOT, ("actors",), "*.py")
    for title, spec in jobs.items():
        made = client.call(Ops.submit_job(body={"type": "command", **spec}))
        click.echo(f"submitted {spec['name']:17} {made['id']}  {title}")
        if spec["name"] == ENDLESS:
            client.call(Ops.get_job(made["id"], until="running").waiting(10))
            reason = {"reason": "cancelled by the demo"}
            client.call(Ops.cancel_job(made["id"], body=reason))
    click.echo(f"\n{invitation(client)}")


async def _end_jobs(directory: Path) -> None:
    """Give what runs a moment to end in order; what does not is killed with its node.

    After that moment the nodes stop, so a request that is under way then fails, unreported.
    """
    try:
        await asyncio.wait_for(_beside(partial(_cancel_running, directory)), _CANCEL_S)
    except TimeoutError:
        pass
    except JobdError as failure:
        click.echo(f"jobs were not cancelled: {failure.message}", err=True)


def _cancel_running(directory: Path) -> None:
    client = _client(directory)
    while running := client.call(Ops.list_jobs(state="running", limit=500))["items"]:
        for job in running:
            client.call(Ops.cancel_job(job["id"], body={"reason": "jobd dev is stopping"}))
        time.sleep(0.05)
