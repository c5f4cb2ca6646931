"""`python -m actors.runners.job_supervisor --data DIR`: run a data directory's job supervisor.

It runs commands by default, and containers with `--engine HOST --node ID`. `--runner MODULE:CLASS`
names any other runner.

The node starts this process, which immediately leaves the node's session and process group so that
signals for the node don't reach it. It exits by itself when it holds no more attempts.
"""

from __future__ import annotations

import argparse
import fcntl
import gc
import os
import pkgutil
import resource
import signal
import socket
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

from actors.backends.machine.process_title import set_title
from actors.backends.spool.endpoint import (
    RUN_MODE,
    bind,
    run_directory,
    seat_suffix,
    socket_path,
)
from actors.garbage import share_arenas
from actors.runners.job_supervisor.children import Children
from actors.runners.job_supervisor.commands.projects import ProjectCommands
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.runner import MakeRunner, Runner
from actors.runners.job_supervisor.supervisor import LINGER_S, Supervisor
from actors.system.prctl import SET_CHILD_SUBREAPER, SET_NO_NEW_PRIVS, prctl


def main() -> int:
    """Leave the node, then serve; 0 at the end, also when another supervisor serves already."""
    parser = argparse.ArgumentParser(prog="jobd: job supervisor", description=__doc__)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--open-files", type=int)
    parser.add_argument("--seat", type=int, default=0)
    parser.add_argument("--engine")
    parser.add_argument("--node", default="")
    parser.add_argument("--runner")
    options = parser.parse_args()
    data: Path = options.data.resolve()
    if options.open_files is not None:
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (options.open_files, hard))
    if os.fork():
        os._exit(0)  # the node waits for this process, which has nothing to finalize
    os.setsid()
    seat: int = options.seat
    if options.runner:
        serve(data, seat=seat, make_runner=partial(_named, options.runner, f"jobd: {data.name}"))
    elif options.engine is None:
        serve(data, seat=seat)
    else:
        data.mkdir(mode=RUN_MODE, parents=True, exist_ok=True)
        # A copy of the directory is another owner. So is another seat, because a supervisor removes
        # the containers of its owner that it doesn't know.
        owner = f"{options.node}{seat_suffix(seat)}.{data.stat().st_ino}"
        run = partial(_containers, options.engine, owner, data)
        serve(data, seat=seat, make_runner=run, engine=options.engine)
    return 0


def _containers(host: str, owner: str, data: Path, poller: Poller, _: Children) -> Runner:
    from actors.runners.job_supervisor.containers.images import Images
    from actors.runners.job_supervisor.containers.open_engine import open_engine
    from actors.runners.job_supervisor.containers.runner import Containers

    set_title("jobd: containers", "jobd: containers")
    engine = open_engine(host, owner, data)
    return Containers(engine, Images(engine, data / "images"), poller, data)


def _named(runner: str, title: str, poller: Poller, children: Children) -> Runner:
    set_title(title, title)
    make_runner: MakeRunner = pkgutil.resolve_name(runner)
    return make_runner(poller, children)


def serve(
    data: Path,
    linger_s: float = LINGER_S,
    make_runner: MakeRunner = ProjectCommands,
    engine: str = "",
    seat: int = 0,
) -> None:
    """Be a job supervisor of a data directory unless its seat is taken, until nothing is held."""
    _close_inherited()
    run = run_directory(data)
    run.mkdir(mode=RUN_MODE, parents=True, exist_ok=True)
    lock_path = socket_path(data, seat).with_suffix(".lock")
    lock = os.open(lock_path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return
    _redirect(run / "jobs.err")
    _set_inherited()
    share_arenas()
    set_title("jobd: job supervisor", "jobd: jobs")
    listener = bind(data, seat)
    supervisor = Supervisor(data, listener, make_runner, linger_s, engine, seat)
    listener.listen(socket.SOMAXCONN)  # only now: every connection is served
    gc.freeze()
    supervisor.run()
    with suppress(FileNotFoundError):  # the data directory was removed
        if os.path.samestat(os.fstat(lock), lock_path.stat()):  # or made again since
            socket_path(data, seat).unlink(missing_ok=True)


def _close_inherited() -> None:
    """Close what the node's launcher left open, but the standard files.

    `os.closerange` tries every number up to the bound of open files, a billion in some containers,
    where Python was built against an older C library.
    """
    for name in os.listdir("/proc/self/fd"):  # noqa: PTH208 - the numbers
        if int(name) > 2:
            with suppress(OSError):  # the descriptor that listed them
                os.close(int(name))


def _redirect(errors: Path) -> None:
    """Keep nothing of the node's own standard files."""
    null = os.open(os.devnull, os.O_RDWR)
    err = os.open(errors, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
    os.dup2(null, 0)
    os.dup2(null, 1)
    os.dup2(err, 2)
    os.close(null)
    os.close(err)


def _set_inherited() -> None:
    """Set what every job inherits, and what lets this process outlive its node."""
    for ignored in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(ignored, signal.SIG_IGN)
    os.chdir("/")
    os.umask(0o077)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    prctl(SET_CHILD_SUBREAPER, 1, check=True)
    prctl(SET_NO_NEW_PRIVS, 1, check=True)


if __name__ == "__main__":
    sys.exit(main())
