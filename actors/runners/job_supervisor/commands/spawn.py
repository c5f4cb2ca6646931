"""Start the process for a command.

A command without a user or a cgroup is started with `posix_spawn`, which uses vfork. Any other is
started by fork, setup and exec. That can report which step failed, but costs 1.5 ms more, because
every page that either process then touches is copied or causes a fault.

All jobs inherit two settings from the supervisor itself: no new privileges, and no core files.

The supervisor is single-threaded, so it can briefly adopt the job's directory, umask and soft
limits. It couldn't raise its own hard limits again, so it sets those with `prlimit` after the
spawn. It never switches to the job's user, because that user's processes could then kill it.
"""

from __future__ import annotations

import contextlib
import errno
import fcntl
import os
import pwd
import resource
import signal
import termios
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple, NoReturn

from actors.core.supervisor.launch import Command
from actors.folders.first_line import has_windows_line_ending
from actors.runners.job_supervisor.commands.denial import explain_denial
from actors.runners.job_supervisor.commands.posix_spawn import DEFAULTED, spawn_session
from actors.runners.job_supervisor.commands.sandbox import Sandbox
from actors.runners.job_supervisor.process_tree import ATTEMPT_VARIABLE, SPOOL_VARIABLE, marking

_SHOWN_PATH: Final = 80  # characters; a service's short PATH explains why a program is missing
_WORDS: Final = "give its arguments in `args`, or the whole line as `shell`"
_SHARE: Final = "send it with the job, or share its folder with `jobd install --share`"

_Limit = tuple[str, int, int]  # its name in a command, its number, its value


class SpawnError(Exception):
    """The job can't be spawned; the message says why, and what helps."""


class Child(NamedTuple):
    """A spawned process and our ends of its pipes (non-blocking)."""

    pid: int
    stdout: int
    stderr: int


class Plan(NamedTuple):
    """A command with what the supervisor adds to it."""

    command: Command
    environment: dict[str, str]
    cwd: str
    stdin: str | int  # a path, or a descriptor that stays open
    user: pwd.struct_passwd | None = None
    groups: Sequence[int] = ()  # of the user; looked up here, as that loads libraries
    join_files: Sequence[str] = ()
    has_terminal: bool = False  # its standard input is a terminal, which is to control its session
    sandbox: Sandbox | None = None  # of an isolated job
    beside: int = 0  # the bubblewrap whose processes it joins

    @property
    def needs_fork(self) -> bool:
        """Whether something must be done between fork and exec."""
        return bool(self.user or self.join_files or self.has_terminal)

    def running(self, argv: Sequence[str]) -> Plan:
        """Return the plan for another program in the same surroundings."""
        return self._replace(command=self.command._replace(argv=tuple(argv)))

    def open_stdin(self) -> int:
        """Return a new descriptor for the process's standard input. Raises OSError."""
        if isinstance(self.stdin, int):
            return os.dup(self.stdin)
        return os.open(self.stdin, os.O_RDONLY | os.O_CLOEXEC)


def limits_of(command: Command) -> list[_Limit]:
    """Return the limits that are asked for."""
    every = (
        ("nofile", resource.RLIMIT_NOFILE, command.nofile),
        ("fsize", resource.RLIMIT_FSIZE, command.fsize_bytes),
        ("nproc", resource.RLIMIT_NPROC, command.nproc),
    )
    return [(name, kind, value) for name, kind, value in every if value is not None]


def find_user(name: str) -> pwd.struct_passwd | None:
    """Return the user to switch to, None if this process runs as that user. Raises SpawnError."""
    try:
        user = pwd.getpwnam(name)
    except (KeyError, ValueError):
        raise SpawnError(
            f"there is no user {name!r} on this node; create it or name another in `user`"
        ) from None
    if user.pw_uid == os.geteuid():
        return None
    if os.geteuid() != 0:
        raise SpawnError(
            f"only a node that runs as root can run a job as user {name!r}; leave `user` out"
        )
    return user


def find_program(argv0: str, path: str) -> str:
    """Return the file to execute, looked for as the shell does. Raises SpawnError."""
    if not argv0 or "\0" in argv0:
        raise SpawnError("`argv` names no program; its first item is the program to run")
    if "/" in argv0:
        return argv0
    for directory in path.split(":"):
        candidate = f"{directory or '.'}/{argv0}"
        if os.access(candidate, os.X_OK) and not os.path.isdir(candidate):  # noqa: PTH112
            return candidate
    remedy = _WORDS if " " in argv0 else "install it on this node or give its full path"
    shown = f" ({path})" if len(path) <= _SHOWN_PATH else ""
    raise SpawnError(f"{argv0!r} was not found in PATH{shown}; {remedy}")


def spawn(plan: Plan) -> Child:
    """Spawn a job in a session of its own. Raises SpawnError, with nothing left behind."""
    opened: list[int] = []
    try:
        stdin = plan.open_stdin()
        opened.append(stdin)
        stdout, stdout_write = os.pipe2(os.O_CLOEXEC)
        opened += (stdout, stdout_write)
        stderr, stderr_write = os.pipe2(os.O_CLOEXEC)
        opened += (stderr, stderr_write)
        os.set_blocking(stdout, False)
        os.set_blocking(stderr, False)
        pid = spawn_with(plan, (stdin, stdout_write, stderr_write))
    except OSError as error:
        _close(opened)
        raise SpawnError(f"the node is out of resources: {error.strerror}") from error
    except Exception:
        _close(opened)
        raise
    _close((stdin, stdout_write, stderr_write))
    return Child(pid, stdout, stderr)


def spawn_with(plan: Plan, fds: Sequence[int]) -> int:
    """Spawn a process with these standard files, and return its pid. Raises SpawnError, OSError."""
    if plan.sandbox is not None:
        return _spawn_isolated(plan, plan.sandbox, fds)
    start = _fork if plan.needs_fork else _posix_spawn
    with marking(plan.environment[ATTEMPT_VARIABLE]):
        return start(plan, fds)


def _spawn_isolated(plan: Plan, sandbox: Sandbox, fds: Sequence[int]) -> int:
    """Spawn bubblewrap, which passes its limits and its cgroup on to the job."""
    environment = plan.environment | sandbox.variables(plan.environment)
    known = (ATTEMPT_VARIABLE, SPOOL_VARIABLE, "JOBD_OUTPUT")  # to the readers of /proc
    with contextlib.ExitStack() as files:
        try:
            _check_shown(plan, sandbox)
            line, extra = sandbox.command_line(
                plan.cwd, environment, files, beside=plan.beside, has_terminal=plan.has_terminal
            )
        except OSError as error:
            raise SpawnError(f"the job can't be isolated: {error.strerror}") from error
        outer = plan.running((*line, *plan.command.argv))._replace(
            environment={"PATH": ""}
            | {key: environment[key] for key in known if key in environment},
            cwd="/",
            has_terminal=False,
            sandbox=None,
        )
        return spawn_with(outer, (*fds, *extra))


def _check_shown(plan: Plan, sandbox: Sandbox) -> None:
    """Raise SpawnError if an isolated job won't find its program."""
    program = plan.command.argv[0]
    if program.startswith("/") and not sandbox.shows(os.path.normpath(program)):
        raise SpawnError(f"{program!r} is hidden from isolated jobs; {_SHARE}")
    folders = plan.environment["PATH"].split(":")
    if "/" not in program and all(folder.startswith("/") for folder in folders):
        found = find_program(program, plan.environment["PATH"])
        try:
            find_program(program, ":".join(filter(sandbox.shows, folders)))
        except SpawnError:
            raise SpawnError(f"{found!r} is hidden from isolated jobs; {_SHARE}") from None


def _close(fds: Sequence[int]) -> None:
    for fd in fds:
        os.close(fd)


def _posix_spawn(plan: Plan, fds: Sequence[int]) -> int:
    """Spawn without a fork, while this process briefly takes on the job's settings.

    That is safe because this process has one thread. The job inherits the soft limits. Its hard
    limits are set right after the spawn, because this process couldn't raise its own again. A child
    that the job starts before then could raise its limits.
    """
    limits = limits_of(plan.command)
    with _resembling(plan, limits):
        program = find_program(plan.command.argv[0], plan.environment["PATH"])
        try:
            pid = spawn_session(program, plan.command.argv, plan.environment, fds)
        except (OSError, ValueError) as error:
            raise _not_executed(program, error, plan) from error
    for _, kind, value in limits:
        resource.prlimit(pid, kind, (value, value))
    return pid


@contextlib.contextmanager
def _resembling(plan: Plan, limits: Sequence[_Limit]) -> Iterator[None]:
    """Give this process the job's directory, umask and soft limits. Raises SpawnError."""
    before: list[tuple[int, tuple[int, int]]] = []
    umask = os.umask(plan.command.umask)
    step = "cwd"
    try:
        os.chdir(plan.cwd)
        for name, kind, value in limits:
            step = name
            soft, hard = resource.getrlimit(kind)
            is_within = hard == resource.RLIM_INFINITY or value <= hard
            resource.setrlimit(kind, (value, hard if is_within else value))
            before.append((kind, (soft, hard)))
    except (OSError, ValueError) as error:
        raise SpawnError(explain(step, error, plan)) from error
    else:
        yield
    finally:
        for kind, own in before:
            resource.setrlimit(kind, own)
        os.umask(umask)
        os.chdir("/")


def _fork(plan: Plan, fds: Sequence[int]) -> int:
    """Fork, prepare, exec; a step that fails is reported through a pipe that exec closes."""
    report, report_write = os.pipe2(os.O_CLOEXEC)
    pid = os.fork()
    if pid == 0:
        _become(plan, fds, report_write)
    os.close(report_write)
    try:
        told = os.read(report, 4096)
    finally:
        os.close(report)
    if not told:
        return pid
    os.waitpid(pid, 0)
    step, number, message = told.decode(errors="replace").split("\0", 2)
    if step == "program":
        raise SpawnError(message)
    raise SpawnError(explain(step, OSError(int(number), message), plan))


def _become(plan: Plan, fds: Sequence[int], report: int) -> NoReturn:
    """In the forked child: everything up to exec. Never returns, never raises."""
    step = "prepare"
    try:
        signal.set_wakeup_fd(-1)
        for caught in DEFAULTED:
            signal.signal(caught, signal.SIG_DFL)
        os.setsid()
        for i, fd in enumerate(fds):
            os.dup2(fd, i)
        if plan.has_terminal:
            fcntl.ioctl(0, termios.TIOCSCTTY, 0)
        for name, action in _steps(plan):
            step = name
            action()
        step = "program"
        program = find_program(plan.command.argv[0], plan.environment["PATH"])
        step = "exec"
        try:
            os.execve(program, plan.command.argv, plan.environment)  # noqa: S606
        except (PermissionError, FileNotFoundError) as error:
            step = "program"  # only this process can look with the rights of the job's user
            raise _not_executed(program, error, plan) from error
    except BaseException as error:
        number, cause = 0, str(error)
        if isinstance(error, OSError):
            number, cause = error.errno or 0, error.strerror or cause
        with contextlib.suppress(OSError):
            os.write(report, f"{step}\0{number}\0{cause}".encode(errors="replace")[:4096])
    os._exit(127)


def _steps(plan: Plan) -> list[tuple[str, Callable[[], object]]]:
    """Return what is done between fork and exec, in order; what needs root comes first."""
    command, user = plan.command, plan.user
    steps: list[tuple[str, Callable[[], object]]] = [
        ("cgroup", partial(_join, path)) for path in plan.join_files
    ]
    for name, kind, value in limits_of(command):
        steps.append((name, partial(resource.setrlimit, kind, (value, value))))
    if user is not None:
        steps += [
            ("user", partial(os.setgroups, plan.groups)),
            ("user", partial(os.setresgid, user.pw_gid, user.pw_gid, user.pw_gid)),
            ("user", partial(os.setresuid, user.pw_uid, user.pw_uid, user.pw_uid)),
        ]
        if "JOBD_OUTPUT" in plan.environment:
            steps.append(("reach", partial(os.stat, plan.environment["JOBD_OUTPUT"])))
    steps += [("cwd", partial(os.chdir, plan.cwd)), ("umask", partial(os.umask, command.umask))]
    return steps


def _join(procs: str) -> None:
    """Enter a cgroup. Few pages are touched: each is copied in a forked child."""
    os.write(os.open(procs, os.O_WRONLY | os.O_CLOEXEC), b"0")


def _not_executed(program: str, error: Exception, plan: Plan) -> SpawnError:
    if isinstance(error, PermissionError):
        remedy = explain_denial(program)
    elif isinstance(error, FileNotFoundError) and has_windows_line_ending(Path(program)):
        remedy = "it has Windows line endings (CR LF): save it with LF"
    else:
        return SpawnError(explain("exec", error, plan))
    return SpawnError(f"{plan.command.argv[0]!r} can't be executed ({error.strerror}); {remedy}")


def explain(step: str, error: Exception, plan: Plan) -> str:
    """Return one sentence with cause and remedy."""
    command = plan.command
    program = command.argv[0] if command.argv else ""
    cause = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
    number = error.errno if isinstance(error, OSError) else 0
    if step == "cwd":
        return (
            f"the working directory {plan.cwd!r} can't be entered ({cause}); create it or fix `cwd`"
        )
    if step == "user":
        return f"the node can't become user {command.user!r} ({cause}); run the node as root"
    if step == "reach":
        return (
            f"user {command.user!r} can't reach {plan.environment['JOBD_OUTPUT']} ({cause}); move "
            "the data directory to a path that this user can traverse (every directory above it "
            "needs o+x)"
        )
    if step == "cgroup":
        return f"the job's cgroup can't be joined ({cause}); leave `resources` out"
    if step != "exec":
        return f"the limit `{step}` can't be set ({cause}); lower it, or remove it from `limits`"
    remedies = {
        errno.ENOENT: _WORDS
        if " " in program
        else "the program, or the interpreter in its first line, does not exist: fix the path",
        errno.ENOEXEC: "it is not a program: begin it with #!, or name its interpreter first",
        errno.E2BIG: "arguments and environment are too large: pass them as `input`",
        errno.EAGAIN: "too many processes are running: raise `nproc` or run fewer jobs",
    }
    remedy = remedies.get(number or 0, "check that it runs from a shell on this node")
    return f"{program!r} can't be executed ({cause}); {remedy}"
