"""The files of an isolated attempt or reused worker, and the command line that isolates it.

    <folder>/             of the attempt in the spool, or of the worker
        own/              the job sees this directory at the path of <folder>
        temporary/        its /tmp and /var/tmp
    <data>/isolated/      a home for confined jobs, and a home for all other isolated jobs

Invariants
1. The job can't replace the source of any mount, because it can write to none of their parents.
2. The job supervisor touches only direct entries of `own/`, and follows no link there.
3. The node reads no directory of a result that a living worker could still change.
4. The job's variables, which its parent may have chosen, reach only the job. They name no path that
   is used here, and with LD_PRELOAD they would control bubblewrap.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import ExitStack, closing, suppress
from itertools import islice
from pathlib import Path
from typing import Final

from actors.backends import bubblewrap
from actors.backends.bubblewrap import Mount, View, is_below, readable
from actors.backends.machine.proc import name_of, read_proc
from actors.core.python.variables import ARGUMENTS, RESULTS
from actors.core.supervisor.isolation import home_of
from actors.core.supervisor.launch import Isolation, Volume
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.commands.at_work import holds_output
from actors.runners.job_supervisor.commands.posix_spawn import memory_file
from actors.runners.job_supervisor.process_tree import children_of, group_of

LEFT_FILES: Final = "work"  # where a worker puts the files that a call has left
# The variables whose files pass through `own/`, with their names there.
_PASSED: Final = {
    "JOBD_INPUT": "input.json",
    "JOBD_OUTPUT": "output",
    ARGUMENTS: "arguments",
    RESULTS: "result",
}
_GIVEN: Final = ("JOBD_INPUT", ARGUMENTS)
_TMP: Final = "/tmp"  # noqa: S108 - the job has its own
_VAR_TMP: Final = f"/var{_TMP}"
_RESULT_FILES: Final = 10_000  # the job supervisor does nothing else while it links them
_NS_GET_USERNS: Final = 0xB701  # from ioctl_ns(2)
_FIRST_EXTRA: Final = 3  # descriptor after the standard files


class Sandbox:
    """An isolated view of the machine. `volumes` are the parts of the data directory in it."""

    def __init__(self, isolation: Isolation, folder: str, volumes: Iterable[Volume]) -> None:
        self.folder = folder
        self.own = f"{folder}/own"
        self._isolation = isolation
        self._volumes = tuple(volumes)
        self._view: View | None = None
        self._is_new = True

    def create(self) -> View:
        """Create its directories, unless they are there, and return its view. Raises OSError."""
        if self._view is not None:
            return self._view
        isolation, tmp = self._isolation, f"{self.folder}/temporary"
        home = home_of(isolation)
        writable = [home, *(each.source for each in self._volumes if not each.read_only)]
        for each in (self.own, tmp, *writable):
            Path(each).mkdir(0o700, parents=True, exist_ok=True)
        mounts = [Mount("--bind", tmp, path) for path in (_TMP, _VAR_TMP)]
        mounts += Mount("--bind", self.own, self.folder), *(Mount("--bind", e, e) for e in writable)
        mounts += (readable(each.source) for each in self._volumes if each.read_only)
        shown = (*bubblewrap.system_paths(), *isolation.shared)
        self._view = View(shown, (*isolation.hidden, *bubblewrap.private_settings()), mounts)
        self._view.link(_VAR_TMP, _TMP)
        return self._view

    def shows(self, path: str) -> bool:
        """Return whether the job sees the machine's own file at a path. Raises OSError."""
        return is_below(path, self._isolation.data) or self.create().shows(path)

    def may_work_in(self, cwd: str) -> bool:
        """Return whether a spec may name a directory, from which the node collects artifacts."""
        real, isolation = os.path.realpath(cwd), self._isolation
        roots = [each for each in map(os.path.realpath, isolation.shared) if is_below(real, each)]
        inside = (each for each in isolation.hidden if any(is_below(each, root) for root in roots))
        return bool(roots) and not any(is_below(real, e) or is_below(e, real) for e in inside)

    # -- the files of a call

    def variables(self, environment: Mapping[str, str]) -> dict[str, str]:
        """Return the variables that name an attempt's files, as the job sees them."""
        return {key: f"{self.folder}/{name}" for key, name in _PASSED.items() if key in environment}

    def receive(self, attempt: Attempt) -> None:
        """Move an attempt's input and arguments to the job. Raises OSError."""
        attempt.job_directory = self.own
        for key, path in _passed_files(attempt):
            if key in _GIVEN:
                os.rename(path, f"{self.own}/{_PASSED[key]}")  # noqa: PTH104 - hot path

    def release(self, attempt: Attempt, *, has_run: bool = True) -> None:
        """Move an attempt's files back, with those that the job has written."""
        for key, path in _passed_files(attempt):
            inside = f"{self.own}/{_PASSED[key]}"
            try:
                if has_run and key == RESULTS:
                    os.rename(inside, taken := f"{attempt.directory}/result")  # noqa: PTH104
                    _link_files(taken, Path(path))
                elif has_run or key in _GIVEN:
                    os.rename(inside, path)  # noqa: PTH104 - hot path
            except FileNotFoundError:
                continue
            except OSError as error:
                attempt.note(f"${key} can't be taken from the isolated job: {error.strerror}")

    def release_left_files(self, attempt: Attempt) -> None:
        """Move the files that a call has left in a worker to the attempt's own directory."""
        left = f"{self.own}/{LEFT_FILES}"
        with suppress(OSError):
            if os.listdir(left):  # noqa: PTH208 - hot path
                Path(left).rename(f"{attempt.directory}/work")  # a link can't replace a directory
                Path(left).mkdir(0o700)

    # -- the command line

    def command_line(
        self,
        cwd: str,
        environment: Mapping[str, str],
        files: ExitStack,
        *,
        beside: int = 0,
        has_terminal: bool = False,
    ) -> tuple[list[str], list[int]]:
        """Return the start of a command line, and the descriptors after its standard files.

        With `beside`, the command joins the processes under that bubblewrap. Raises OSError.
        """
        options, self._is_new = self.create().options(is_first=self._is_new), False
        namespaces = _namespaces_of(beside, files) if beside else {}
        words = [] if namespaces else list(bubblewrap.NEW_NAMESPACES)
        for number, option in enumerate(namespaces, _FIRST_EXTRA + 1):
            words += (option, str(number))
        words += (*options, "--chdir", cwd, "--clearenv")
        for variable in environment.items():
            words += ("--setenv", *variable)
        if any("\0" in word for word in words):  # the rest would count as further options
            raise OSError(0, "a variable contains a null byte")
        listed = memory_file("options")  # a command line would show the secrets
        files.callback(os.close, listed)
        os.pwrite(listed, os.fsencode("".join([f"{word}\0" for word in words])), 0)
        program = bubblewrap.find_tool(bubblewrap.NAME) or f"/usr/bin/{bubblewrap.NAME}"
        terminal_flags = ["--ctty"] if has_terminal else []
        session = (bubblewrap.find_tool("setsid") or "setsid", *terminal_flags, "--")
        return [program, "--args", str(_FIRST_EXTRA), "--", *session], [
            listed,
            *namespaces.values(),
        ]


def _passed_files(attempt: Attempt) -> Iterator[tuple[str, str]]:
    """Yield the variables of `_PASSED` that an attempt has, with their paths outside."""
    launch = attempt.launch
    if launch.input_json is not None:
        yield "JOBD_INPUT", f"{attempt.directory}/input.json"
    yield "JOBD_OUTPUT", f"{attempt.directory}/output"
    yield from launch.isolation.value_folders.items() if launch.isolation else ()


def _link_files(source: str, target: Path) -> None:
    """Give the files below a folder a second name, in directories that the job never had."""
    if target.is_symlink() or any(target.glob("*")):
        raise FileExistsError(0, f"the job has created {target.name} itself")
    with closing(_files_in(source)) as files:
        for path, parent in islice(files, _RESULT_FILES):
            (link := target / path).parent.mkdir(parents=True, exist_ok=True)
            os.link(link.name, link, src_dir_fd=parent, follow_symlinks=False)


def _files_in(folder: str, parent: int | None = None) -> Generator[tuple[str, int], None, None]:
    """Yield the files in a folder and in its subfolders, each with its open directory.

    `os.fwalk` would wait forever for a pipe in the place of a folder.
    """
    fd = os.open(folder, os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=parent)
    try:
        with os.scandir(fd) as entries:
            for entry in islice(entries, _RESULT_FILES):
                if parent is None and entry.is_dir(follow_symlinks=False):
                    yield from _files_in(entry.name, fd)
                else:
                    yield entry.name if parent is None else f"{folder}/{entry.name}", fd
    finally:
        os.close(fd)


def _namespaces_of(outer: int, files: ExitStack) -> dict[str, int]:
    """Open the namespaces under a bubblewrap, by the options that join them. Raises OSError."""

    def kept(fd: int) -> int:
        files.callback(os.close, fd)
        return fd

    if (init := init_of(outer)) is None:
        raise ProcessLookupError(0, "the job's processes have ended")
    processes = kept(os.open(f"/proc/{init}/ns/pid", os.O_RDONLY))
    inner = kept(os.open(f"/proc/{init}/ns/user", os.O_RDONLY))
    owner = kept(fcntl.ioctl(processes, _NS_GET_USERNS))
    # Without root, bubblewrap nests a second user namespace in the one that has made the mounts.
    nested = {} if os.path.sameopenfile(inner, owner) else {"--userns2": inner}
    return {"--userns": owner, "--pidns": processes} | nested


# -- the processes


def is_bubblewrap(pid: int) -> bool:
    """Return whether a process only serves the isolation."""
    return name_of(pid) == bubblewrap.NAME


def init_of(outer: int) -> int | None:
    """Return process 1 of the namespace under a bubblewrap, if it exists."""
    return next(iter(children_of(outer)), None)


def inner_group(outer: int) -> int:
    """Return the process group of the program under a bubblewrap, or its own until that runs."""
    pid = outer
    while is_bubblewrap(pid) and (children := children_of(pid)):
        pid = children[0]
    return group_of(pid) or outer


def has_orphans(outer: int) -> bool:
    """Return whether process 1 of an isolated job has adopted a process."""
    return (init := init_of(outer)) is None or len(children_of(init)) > 1


def is_at_work(pid: int, pipes: Iterable[int]) -> bool:
    """Return whether an isolated process is in its first process's group, or holds its output."""
    groups = read_proc(f"/proc/{pid}/status").partition(b"NSpgid:")[2].partition(b"\n")[0]
    return groups.split()[-1:] == [b"2"] or holds_output(pid, pipes)
