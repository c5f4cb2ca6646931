"""Find the helpers that a program needs while it saves a checkpoint.

A program that handles the kill signal fails before it has saved if that signal also reaches:

- its PyTorch data loader workers, because PyTorch raises an exception when one of them dies;
- its launcher, `torchrun` or `accelerate`, which passes the signal on to those workers, and kills
  the program after a grace period of its own (pausing it would block the ranks' shared store);
- a filter such as `tee` that reads its output, because the next write would fail.

`containers/saving.py` does the same from inside a container.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.job_supervisor.process_tree import descendants_of
from actors.backends.proc import catches, name_of, parent_of, read_proc

# PyTorch names its processes. The kernel keeps 15 characters.
_LOADERS: Final = ("pt_data_worker", "torch_shm_manag")
LAUNCHERS: Final = ("pt_elastic", "accelerate", "accelerate-laun")


def find_helpers(pids: Sequence[int], number: int) -> dict[int, set[int]]:
    """Return the helpers among a job's processes, each with the programs that need it."""
    children: dict[int, list[int]] = defaultdict(list)
    filters: dict[str, list[int]] = defaultdict(list)  # by the pipe that they read
    programs = [pid for pid in pids if catches(pid, number) and name_of(pid) not in _LOADERS]
    for pid in set(pids).difference(programs):
        children[parent_of(pid)].append(pid)
        if pipe := _pipe(pid, 0):
            filters[pipe].append(pid)
    helpers: dict[int, set[int]] = defaultdict(set)
    for program in programs:
        loaders = _loaders(program, children) if _uses_torch(program) else ()
        for pid in (*loaders, *_launchers(program), *_readers(program, filters)):
            helpers[pid].add(program)
    return dict(helpers)


def is_other_worker(pid: int) -> bool:
    """Return whether a process of `multiprocessing` has not turned out to serve a data loader."""
    names = map(name_of, (pid, *descendants_of(pid)))
    return _is_worker(pid) and not any(name in _LOADERS for name in names)


def _loaders(parent: int, children: dict[int, list[int]]) -> Iterator[int]:
    for pid in children[parent]:
        if name_of(pid) in _LOADERS:
            yield from (pid, *descendants_of(pid))
        elif _is_worker(pid):  # a manager, a fork server, or a loader that has no name yet
            yield from (pid, *_loaders(pid, children))


def _launchers(program: int) -> list[int]:
    parent = parent_of(program)
    if name_of(parent) not in LAUNCHERS:
        return []
    above = parent_of(parent)
    return [parent, above] if name_of(above) == "uv" else [parent]  # uv would pass the signal on


def _readers(program: int, filters: dict[str, list[int]]) -> list[int]:
    found = [program]
    for writer in found:  # the list grows meanwhile
        for fd in (1, 2):
            found += [pid for pid in filters[_pipe(writer, fd)] if pid not in found]
    return found[1:]


def _pipe(pid: int, fd: int) -> str:
    with suppress(OSError):
        if (target := str(Path(f"/proc/{pid}/fd/{fd}").readlink())).startswith("pipe:"):
            return target
    return ""


def _uses_torch(pid: int) -> bool:
    return b"libtorch" in read_proc(f"/proc/{pid}/maps")


def _is_worker(pid: int) -> bool:
    """Return whether a process was spawned by `multiprocessing`, or forked by a PyTorch script."""
    own, parents = (read_proc(f"/proc/{each}/cmdline") for each in (pid, parent_of(pid)))
    return b"from multiprocessing." in own or (own == parents and _uses_torch(pid))
