"""The program of a child process, which hosts the actors that its owner sends."""

from __future__ import annotations

import os
import signal
import sys
import threading
from functools import partial
from typing import Any, NoReturn

import msgspec

from actors.runtime.engine.actor import Context
from actors.user.blueprint import Description
from actors.user.family import Owner
from actors.user.host.main_thread import lend_main_thread
from actors.user.host.user_actor import UserActor
from actors.user.host.windows_helpers import tie_helpers
from actors.user.process import Process, process
from actors.user.values.packed import Packed


def main() -> NoReturn:
    """Connect to the owner that standard input names, and exit when that input ends."""
    del sys.argv[1:]
    tie_helpers()
    endpoint, secret = sys.stdin.readline().split()
    lifeline = os.dup(0)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    threading.Thread(target=_exit_with, args=(lifeline,), daemon=True).start()
    home = process()
    home.services["create"] = partial(_create, home)
    on_node = partial(_meet, home)
    home.loop.on_loop(partial(home.loop.private_link, endpoint, token=secret, on_node=on_node))
    lend_main_thread()


def _exit_with(lifeline: int) -> None:
    if sys.platform == "linux":  # the kernel needs no GIL, which a method may hold for long
        import fcntl

        fcntl.fcntl(lifeline, fcntl.F_SETOWN, -os.getpgrp())
        fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGKILL)
        fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC)
    os.read(lifeline, 1)
    if sys.platform != "win32":
        os.killpg(0, signal.SIGKILL)  # with the processes that the actor has started
    os._exit(0)


def _meet(home: Process, owner: str) -> None:
    home.owner = Owner(home, owner)
    home.calls.private.add(owner)
    home.loop.default_route = home.loop.routes[owner]


def _create(
    home: Process, context: Context, at: str, described: bytes, blueprint: Packed, path: list[str]
) -> None:
    sys.path += [each for each in path if each not in sys.path]
    description = msgspec.msgpack.decode(described, type=Description)
    made: Any = context.reply
    actor = UserActor(home.loop, description, blueprint, made)
    home.loop.spawn(lambda: actor, at, restart="temporary")
    actor.begin()
