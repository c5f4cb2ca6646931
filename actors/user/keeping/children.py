"""The child processes of this process, and the actors in them. All of it is for the loop's thread.

An actor with plain methods has a process of its own, and those with `async` methods share one. A
child has its owner's Python, path, variables, directory and terminal. It has a session of its own,
so Ctrl-C doesn't reach it. It exits when its standard input ends, as it does with its owner.
"""

from __future__ import annotations

import os
import secrets
import signal
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

import msgspec

from actors.errors import ActorDied, ActorUnavailable, Unauthenticated
from actors.runtime.codec.hello import Hello
from actors.runtime.engine.future import LoopFuture
from actors.runtime.link.inbound import Forward
from actors.runtime.messages.address import at_node
from actors.runtime.messages.effects import ReplyTo
from actors.user.keeping.keeper import Keeper, death
from actors.user.loop import ActorLoop, new_address
from actors.user.messages import HUB, Call, Kill
from actors.user.values.packed import Packed
from actors.user.values.packing import pack_arguments, when_resolved

_HOST: Final = "actors.user.host.child"
_PROGRAM: Final = f"import sys; sys.path[:] = sys.argv[1:]; from {_HOST} import main; main()"
_LAST_WORDS_S: Final = 0.05  # in which the results arrive that a process has sent before its exit


class Children:
    """`forward` takes the children's calls to other processes. `on_exit` gets a child's name."""

    def __init__(self, loop: ActorLoop, forward: Forward, on_exit: Callable[[str], None]) -> None:
        self.loop = loop
        self._on_exit = on_exit
        self._by_secret: dict[str, _Child] = {}
        self._shared: _Child | None = None
        self._surroundings: object = None  # the directory and the variables that it has got
        self._link = loop.private_link(admit=self._admit, forward=forward)
        loop.at_end.append(self._close)

    def __contains__(self, process: str) -> bool:
        return process in self._link.peers

    def is_shared(self, child: _Child) -> bool:
        """Return whether the next actor with `async` methods would go to a process."""
        return child is self._shared

    def child_for(self, place: ChildPlace, *, is_shared: bool) -> _Child:
        """Return the process for a new instance. Raises OSError."""
        if is_shared and (now := (Path.cwd(), os.environ.copy())) != self._surroundings:
            self._shared, self._surroundings = None, now
        child = self._shared if is_shared else None
        if child is None:
            secret = secrets.token_hex(16)
            exited = partial(self._exited, secret)
            child = _Child(self.loop, f"{self._link.endpoint} {secret}\n", exited)
            self._by_secret[secret] = child
            if is_shared:
                self._shared = child
        child.places[place] = None
        return child

    def _admit(self, hello: Hello) -> None:
        child = self._by_secret.get(hello.token)
        if child is None:
            raise Unauthenticated("only a child of this process may connect here")
        self.loop.post(partial(child.name.set, hello.node))

    def _exited(self, secret: str, status: int) -> None:
        child = self._by_secret.pop(secret)
        if self._shared is child:
            self._shared = None
        why = _why_exited(status)
        for place in list(child.places):
            place.crashed(death(why, why))
        if child.name.done:
            self._link.lose(child.name.get(), why)
            self._on_exit(child.name.get())
        child.exited.set()

    def _close(self) -> None:
        for child in self._by_secret.values():
            child.kill()
        self._link.close()


class _Child:
    """One process. `name` is done once it has connected."""

    def __init__(self, loop: ActorLoop, greeting: str, on_exit: Callable[[int], None]) -> None:
        self.name: LoopFuture[str] = LoopFuture()
        self.exited: LoopFuture[None] = LoopFuture()
        self.places: dict[ChildPlace, None] = {}
        self._is_killed = False
        self._process = subprocess.Popen(  # noqa: S603
            [sys.executable, "-u", "-c", _PROGRAM, *search_path()],
            bufsize=0,
            stdin=subprocess.PIPE,
            start_new_session=True,
            creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),
        )
        threading.Thread(target=self._wait, args=(loop, greeting, on_exit), daemon=True).start()

    def _wait(self, loop: ActorLoop, greeting: str, on_exit: Callable[[int], None]) -> None:
        stdin: Any = self._process.stdin
        with suppress(OSError):
            stdin.write(greeting.encode())
        status = self._process.wait()
        stdin.close()
        self._kill_group()
        delay_s = 0 if self._is_killed else _LAST_WORDS_S
        with suppress(RuntimeError, ActorUnavailable):  # the loop has ended
            loop.post(partial(loop.call_later, delay_s, on_exit, status))

    def kill(self) -> None:
        """End the process, and the processes that it has started."""
        self._is_killed = True
        if self._process.returncode is None:
            self._kill_group()

    def _kill_group(self) -> None:
        with suppress(OSError):
            if sys.platform == "win32":
                self._process.kill()
            else:
                os.killpg(self._process.pid, signal.SIGKILL)


def search_path() -> list[str]:
    """Return the folders in which a child looks for modules."""
    return [os.path.abspath(each) for each in sys.path]  # noqa: PTH100


def _why_exited(status: int) -> str:
    if status >= 0:
        return f"its process exited with code {status}"
    return f"its process was killed by signal {-status} ({signal.strsignal(-status)})"


class ChildPlace:
    """Implements `Place`: starts each instance in a child process, and counts the restarts."""

    is_here = True

    def __init__(self, children: Children, blueprint: Packed) -> None:
        self._children = children
        self._loop = children.loop
        self._blueprint = blueprint
        self._keeper: Keeper
        self._restarts = 0
        self._child: _Child | None = None
        self._instance = ""
        self._has_left = False

    def start(self, keeper: Keeper) -> None:
        """Start the first instance, once the refs among the constructor's arguments are done."""
        self._keeper = keeper
        when_resolved(self._blueprint, self._loop.on_loop, self._start)

    def _start(self, blueprint: Packed) -> None:
        self._blueprint = blueprint
        if self._has_left:
            return
        described = self._keeper.description
        try:
            child = self._child = self._children.child_for(self, is_shared=described.is_async)
        except OSError as error:
            self._keeper.died(death(f"{described.title} could not be created: {error}", str(error)))
        else:
            child.name.add_done_callback(partial(self._create, child))

    def _create(self, child: _Child) -> None:
        if child is not self._child:
            return
        described = self._keeper.description
        instance = self._instance = new_address(child.name.get())
        given = instance, msgspec.msgpack.encode(described), self._blueprint, sys.path
        request = Call("create", 0, pack_arguments(given, {}, described.class_name))
        made = self._loop.ask(at_node(child.name.get(), HUB), request, timeout_s=None)
        made.add_done_callback(partial(self._made, instance, made))
        if not described.max_restarts:
            self._blueprint = Packed(b"")

    def _made(self, instance: str, made: LoopFuture[None]) -> None:
        if instance != self._instance:
            return
        try:
            made.get()
        except ActorDied as error:  # a constructor would probably raise again
            self.leave()
            self._keeper.died(error)
        except ActorUnavailable:
            pass  # its exit will be reported
        else:
            self._keeper.arrived(instance, self._loop.route_of(instance))

    def crashed(self, death: ActorDied) -> None:
        """Start another instance if a restart is left, and else end the actor."""
        if self._child is None:
            return
        self._end_instance()
        described = self._keeper.description
        if self._restarts == described.max_restarts:
            death.message = f"{described.title} crashed: {death.reason}"
            death.args = (death.message,)
            self._keeper.died(death)
        else:
            self._restarts += 1
            self._keeper.interrupted(death.reason)
            self._start(self._blueprint)

    def restart(self, done: ReplyTo) -> None:
        """End the instance as a crash would."""
        self.crashed(death("", "it was killed"))
        done.set(None)

    def kill(self, done: ReplyTo) -> None:
        """End the actor, and answer once its own process is gone."""
        child = self._child
        self.leave()
        self._keeper.killed()
        if child is None or self._keeper.description.is_async:
            done.set(None)
        else:
            child.exited.add_done_callback(partial(done.set, None))

    def leave(self) -> None:
        """End the actor."""
        self._has_left = True
        self._end_instance()

    def _end_instance(self) -> None:
        child, instance, self._child, self._instance = self._child, self._instance, None, ""
        if child is None:
            return
        del child.places[self]
        if not (child.places or self._children.is_shared(child)):
            child.kill()
        elif instance and not self._loop.closing.is_set():
            self._loop.tell(instance, Kill())
