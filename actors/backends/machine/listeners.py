"""Find TCP listeners in /proc, and whether an attempt's processes hold them.

A process belongs to the attempt whose mark it has. `sudo` and `su` remove the mark, so a process
without one has that of its ancestors. A process belongs to a container if it is in that container's
control group.
"""

from __future__ import annotations

import os
import struct
from collections.abc import Iterator
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path
from socket import AddressFamily
from typing import Final, NamedTuple

from actors.backends.machine.proc import nearest_mark, read_proc
from actors.backends.machine.socket_groups import group_of_listener, group_of_process
from actors.core.supervisor.attempt_mark import mark_of
from actors.system.tcp_table import TABLES, tcp_sockets

_REMEMBERED: Final = 256


class _Listener(NamedTuple):
    address: str
    port: int
    user: int
    inode: int


class ProcListeners:
    """Implements jobd.tunnel.job_ports.Listeners. Any thread may call it."""

    def __init__(self) -> None:
        self._likely: dict[str, int] = {}  # by attempt: the process to look at before all others

    def on_node(self, attempt: str, container: str, port: int) -> list[tuple[str, bool]]:
        """Return the address of each listener on a port, and whether the attempt holds it."""
        found = []
        for family in TABLES:
            for each in _listeners("self", family, port):
                is_own = any(_holds(pid, each) for pid in self._processes(attempt, container))
                found.append((each.address, is_own))
            if found and all(is_own for _, is_own in found):
                break  # Linux prefers the sockets of IPv4, and each table takes milliseconds
        return found

    def in_container(self, attempt: str, container: str, port: int) -> list[str] | None:
        """Return the addresses of the listeners in a container's network, or None if unknown."""
        pid = next(self._processes(attempt, container), None)
        if pid is None:
            return None
        return [each.address for family in TABLES for each in _listeners(str(pid), family, port)]

    def _processes(self, attempt: str, container: str) -> Iterator[int]:
        """Yield an attempt's processes, beginning with the one at which the last search stopped."""
        mark = mark_of(attempt)

        def belongs(pid: int) -> bool:
            return _is_in(pid, container) if container else nearest_mark(pid) == mark

        if (pid := self._likely.get(attempt)) and belongs(pid):
            yield pid
        if len(self._likely) >= _REMEMBERED:
            self._likely.clear()
        for process in Path("/proc").glob("[0-9]*"):
            if belongs(pid := int(process.name)):
                self._likely[attempt] = pid
                yield pid


def network_id() -> str:
    """Return a text that two processes have in common only if they share their loopback."""
    boot = read_proc("/proc/sys/kernel/random/boot_id").decode().strip() or os.urandom(16).hex()
    return f"{boot}/{Path('/proc/self/ns/net').stat().st_ino}"


def _is_in(pid: int, container: str) -> bool:
    """Engines name a control group after the container. Podman names its monitor's group so too."""
    groups = read_proc(f"/proc/{pid}/cgroup")
    return container.encode() in groups and b"conmon" not in groups


def _listeners(process: str, family: AddressFamily, port: int) -> Iterator[_Listener]:
    """Yield the listeners on a port in the network of a process."""
    for each in tcp_sockets(family, process):
        if not each.is_listening:
            break
        address, _, number = each.local.partition(":")
        if int(number, 16) == port:
            yield _Listener(_address(address), port, each.user, each.inode)


def _address(words: str) -> str:
    numbers = [int(words[start : start + 8], 16) for start in range(0, len(words), 8)]
    address = ip_address(struct.pack(f"={len(numbers)}I", *numbers))
    return str(getattr(address, "ipv4_mapped", None) or address)


def _holds(pid: int, listener: _Listener) -> bool:
    """Return whether a process has a socket open.

    The files of another user's process may be hidden. Then the socket has to belong to that user,
    and to the process's control group. Before Linux 5.8, or without cgroup v2, the kernel doesn't
    report a socket's control group, so only the user is compared.
    """
    try:
        for fd in Path(f"/proc/{pid}/fd").iterdir():
            with suppress(FileNotFoundError):
                if str(fd.readlink()) == f"socket:[{listener.inode}]":
                    return True
    except PermissionError:
        users = read_proc(f"/proc/{pid}/status").partition(b"\nUid:")[2].split()[:4]
        if listener.user == os.geteuid() or b"%d" % listener.user not in users:
            return False
        groups = {group_of_process(pid), group_of_listener(listener.port, listener.inode)}
        return None in groups or len(groups) == 1
    except OSError:  # it has exited
        pass
    return False
