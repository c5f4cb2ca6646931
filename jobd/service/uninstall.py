"""`jobd uninstall`: stop the node and its jobs, remove the service, and keep the data."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.errors import ConfigError, JobdError
from jobd.cli.base.failure import Failure
from jobd.client.endpoints import Ops
from jobd.discovery import is_alive
from jobd.node.doctor.apparmor import OLD_PROFILE, PROFILE
from jobd.service.account import as_owner_of
from jobd.service.acme import switch_port_80
from jobd.service.apparmor import remove_profile
from jobd.service.layout import SYSTEM, Layout
from jobd.service.local_node import drained_by_uninstall, running_node
from jobd.service.managed_file import remove_file
from jobd.service.remains import remains
from jobd.service.systemd import Systemd
from jobd.system.process_tree import below, holds

_DRAIN_S: Final = 60.0
_KILL_S: Final = 10.0
_LOOK_S: Final = 0.2
_CONTAINERS: Final = "`docker ps --filter label=jobd.owner` lists any containers that remain."


def uninstall(layout: Layout, systemd: Systemd | None, say: Callable[[str], None]) -> None:
    """Remove the service. Raises ConfigError."""
    if not layout.unit.exists() and not layout.config.exists():
        remedy = "Run this command as the user who ran `jobd install`."
        if not layout.is_system and SYSTEM.unit.exists():
            remedy = "To remove this machine's system service, run this command with sudo."
        raise ConfigError(f"no service is installed at {layout.unit}", remedy=remedy)
    config = layout.load_config()
    data = Path(config.node.data)
    if systemd is not None and layout.unit.exists():
        _interrupt_jobs(data, say)
        systemd.stop()
        switch_port_80(layout, systemd, is_wanted=False)
    if is_alive(data):
        raise ConfigError(
            f"the node in {data} is running, and systemd didn't start it",
            remedy="Stop the node with SIGTERM or Ctrl-C, and repeat this command.",
        )
    kill_job_supervisors(data)
    for path in (layout.unit, layout.socket_unit, layout.polkit_rule, layout.old_polkit_rule):
        if path is not None and path.exists():
            say(remove_file(path))
    if layout.root is not None:
        for name in (OLD_PROFILE, PROFILE):
            for line in remove_profile(layout.root, name):
                say(line)
    if systemd is not None:
        systemd.reload()
    for line in remains(layout, config):
        say(line)
    say("If this node won't return to its cluster, run `jobctl cluster remove` at another node.")


def _interrupt_jobs(data: Path, say: Callable[[str], None]) -> None:
    """Have the node stop its jobs in good order, so that they can save their work."""
    node = running_node(data)
    if node is None:
        say(f"The node is not running, so any jobs that it left count as lost. {_CONTAINERS}")
        return
    client, node_id = node
    deadline = time.monotonic() + _DRAIN_S
    try:
        if not client.call(Ops.get_node(node_id))["cordoned"]:
            as_owner_of(data, drained_by_uninstall(data).touch)
        view = client.call(Ops.drain_node(node_id, body={"mode": "finish", "deadline": "0s"}))
        if view["drain"] and (running := view["drain"]["running"]):
            say(f"Stopping the running jobs ({running})...")
        while view["drain"] and view["drain"]["running"]:
            if time.monotonic() > deadline:
                raise Failure(f"they did not stop within {_DRAIN_S:g} s")
            time.sleep(_LOOK_S)
            view = client.call(Ops.get_node(node_id))
    except JobdError as failure:
        say(f"Running jobs count as lost, as they can't be stopped: {failure}. {_CONTAINERS}")


def kill_job_supervisors(data: Path) -> None:
    """Kill the processes that hold the supervisors' locks, and everything that they started."""
    top = data.resolve()  # a remote release may have job types that this one doesn't know
    folders = [top, *top.glob("*/"), *top.glob("pools/*")]
    locks = {lock for folder in folders for lock in _locks_of(folder)}
    pids = [int(entry.name) for entry in Path("/proc").glob("[0-9]*")]
    deadline = time.monotonic() + _KILL_S
    supervisors = [pid for pid in pids if holds(pid, locks)]
    for supervisor in supervisors:
        _signal(supervisor, signal.SIGSTOP)  # it starts nothing more, but still adopts orphans
        killed: set[int] = set()
        while (found := set(below(supervisor)) - killed) and time.monotonic() < deadline:
            for pid in found:
                _signal(pid, signal.SIGKILL)
            killed |= found
        _signal(supervisor, signal.SIGKILL)
    while any(holds(pid, locks) for pid in supervisors) and time.monotonic() < deadline:
        time.sleep(_LOOK_S)


def _locks_of(folder: Path) -> Iterator[str]:
    """Yield the paths of a folder's locks, also as they read after a move to another disk."""
    for lock in folder.glob("run/jobs*.lock"):
        yield str(lock)
        with suppress(OSError):
            former = os.fsdecode(lock.with_name("jobs.home").read_bytes())
            yield f"{former}/run/{lock.name} (deleted)"


def _signal(pid: int, number: int) -> None:
    with suppress(ProcessLookupError):
        os.kill(pid, number)
