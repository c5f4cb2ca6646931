"""Measure the CPU time and memory of containers from their cgroups.

The engine removes a cgroup a few milliseconds after its last process exits, and reports no usage
after that. A thread therefore waits for that exit and reads the CPU time once more. Memory is the
peak of samples taken every second, without the page cache. Cgroup v1 doesn't announce the exit, so
there the last sample counts.
"""

from __future__ import annotations

import os
import select
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

_GROUPS: Final = "sys/fs/cgroup"
_LOOK_S: Final = 1.0


class Usage(NamedTuple):
    """What a container has used; 0 is unknown."""

    cpu_ms: int = 0
    memory_bytes: int = 0
    out_of_memory: bool = False  # the kernel has killed a process, which Podman may not report


class _Group(NamedTuple):
    """The directories of a container's group; with cgroup v2 alone they are one."""

    cpu: str
    memory: str
    is_v1: bool = False  # `cpu` is of cgroup v1, too

    def of(self, container: str) -> _Group:
        """Put a container's id into its place."""
        return _Group(self.cpu.format(container), self.memory.format(container), self.is_v1)

    def read(self) -> Usage:
        """Raises OSError once it is gone."""
        if self.is_v1:
            cpu_ms = int(Path(self.cpu, "cpuacct.usage").read_text()) // 1_000_000
        else:
            cpu_ms = _numbers(f"{self.cpu}/cpu.stat")["usage_usec"] // 1000
        prefix, kills = ("", "events") if self.cpu == self.memory else ("total_", "oom_control")
        memory = _numbers(f"{self.memory}/memory.stat")
        used = sum(memory.get(prefix + name, 0) for name in ("anon", "rss", "shmem"))
        return Usage(cpu_ms, used, bool(_numbers(f"{self.memory}/memory.{kills}").get("oom_kill")))


class _Followed(NamedTuple):
    group: _Group
    events: int | None  # a descriptor that tells of the end


class Meter:
    """Measures containers from their start to their end. `root` is the machine's root directory."""

    def __init__(self, root: Path = Path("/")) -> None:
        self._root = root
        self._groups: _Group | None = None  # of any container, without its id
        self._followed: dict[str, _Followed] = {}
        self._used: dict[str, Usage] = {}
        self._ends = select.epoll()
        self._some = threading.Event()
        threading.Thread(target=self._run, daemon=True).start()

    def follow(self, container: str, pid: Callable[[], int]) -> None:
        """Measure a container that runs. `pid` returns its first process, and may raise."""
        if container in self._followed:
            return
        with suppress(OSError):  # it has ended, or its group can't be seen from here
            group = self._groups.of(container) if self._groups is not None else None
            if group is None or not os.path.exists(group.cpu):  # noqa: PTH110
                self._groups = _groups(self._root, pid(), container)
                group = self._groups.of(container)
            events = None
            if not group.is_v1:
                events = os.open(f"{group.cpu}/cgroup.events", os.O_RDONLY | os.O_CLOEXEC)
                self._ends.register(events, select.EPOLLPRI)
            self._used[container] = Usage()
            self._measure(container, group)
            self._followed[container] = _Followed(group, events)
            self._some.set()

    def take(self, container: str) -> Usage:
        """Return what a container has used, once it has ended."""
        return self._used.pop(container, Usage())

    def _run(self) -> None:
        while self._some.wait():
            self._ends.poll(_LOOK_S)
            for container, (group, events) in list(self._followed.items()):
                is_over = _is_over(events) if events is not None else not Path(group.cpu).exists()
                self._measure(container, group)
                if is_over:
                    del self._followed[container]
                    if events is not None:
                        os.close(events)
            if not self._followed:
                self._some.clear()
                if self._followed:  # since then
                    self._some.set()

    def _measure(self, container: str, group: _Group) -> None:
        with suppress(OSError):
            now = group.read()
            if (before := self._used.get(container)) is not None:
                most = max(before.memory_bytes, now.memory_bytes)
                self._used[container] = now._replace(memory_bytes=most)


def _is_over(events: int) -> bool:
    """Return whether a group has no process any more; reading makes its next event known."""
    try:
        return b"populated 0" in os.pread(events, 256, 0)
    except OSError:  # it is gone
        return True


def _groups(root: Path, pid: int, container: str) -> _Group:
    """Return where the engine has its groups, by a process of a container.

    Raises ProcessLookupError when it is in none of its own, as another engine may do it.
    """
    paths: dict[str, str] = {}  # by controller; cgroup v2 has no name
    for line in (root / f"proc/{pid}/cgroup").read_text().splitlines():
        _, names, path = line.split(":", 2)
        if container in path:
            paths |= dict.fromkeys(names.split(","), path.replace(container, "{}"))
    groups = root / _GROUPS
    match paths:
        case {"": unified, "memory": memory}:
            return _Group(f"{groups}/unified{unified}", f"{groups}/memory{memory}")
        case {"cpuacct": cpu, "memory": memory}:
            return _Group(f"{groups}/cpuacct{cpu}", f"{groups}/memory{memory}", is_v1=True)
        case {"": unified}:
            return _Group(f"{groups}{unified}", f"{groups}{unified}")
    raise ProcessLookupError


def _numbers(path: str) -> dict[str, int]:
    lines = Path(path).read_text().splitlines()
    return {name: int(value) for name, value in map(str.split, lines)}
