"""The functions that the jobs of actors and of remote functions run."""

from __future__ import annotations

import asyncio
import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.python.failures import Fatal
from actors.core.python.variables import ACTOR_IDLE
from actors.errors import Forbidden
from actors.runtime.engine.actor import Context
from actors.runtime.engine.future import LoopFuture
from actors.runtime.engine.letter import Letter
from actors.runtime.messages.address import at_node
from actors.runtime.messages.effects import Fail
from actors.user.blueprint import Description, unpacked_blueprint
from actors.user.host.main_thread import lend_main_thread, on_main_thread
from actors.user.host.porter import Porter
from actors.user.host.user_actor import UserActor
from actors.user.keeping.job_place import CALLED_ACTOR
from actors.user.loop import ActorLoop
from actors.user.messages import JOB_ACTOR
from actors.user.process import Process, process
from actors.user.remote_function import call_with
from actors.user.task_error import CLASS_NOTE, task_error
from actors.user.values.packed import Packed

_LOOK_S: Final = 1.0
_UNVOUCHED: Final = "no node has vouched for this call"


def serve(description: dict[str, Any], owner: str, blueprint: list[bytes]) -> None:
    """Host an actor until its job is stopped. With an `owner`, exit when that has vanished."""
    home = process()
    described = msgspec.convert(description, Description)
    hosting = _Hosting(home, described, Packed.of_list(blueprint), owner)
    del blueprint[:]
    home.loop.on_loop(lambda: home.loop.beside(hosting.run()))
    lend_main_thread()


class _WatchedActor(UserActor):
    """Shows its node by a file since when it has been idle.

    Anyone knows its address, so it refuses the callbacks of the actors that it calls itself.
    """

    def __init__(
        self,
        loop: ActorLoop,
        description: Description,
        blueprint: Packed,
        made: LoopFuture[None],
        on_end: Callable[[BaseException], None],
    ) -> None:
        super().__init__(loop, description, blueprint, made, on_end)
        self._mark = Path(os.environ["JOBD_OUTPUT"]).with_name(ACTOR_IDLE)
        self._is_marked = False

    def mark_if_idle(self) -> None:
        if not (self._is_marked or self.is_busy):
            with suppress(OSError):  # a full disk costs only the warning
                self._mark.touch()
                self._is_marked = True

    def receive(self, message: Any, context: Context) -> Any:
        if context.principal is CALLED_ACTOR:
            return [Fail(context.reply, Forbidden(_UNVOUCHED))]
        return super().receive(message, context)

    def _take_in(self, letter: Letter) -> None:
        if letter.principal is CALLED_ACTOR:
            letter.fail(Forbidden(_UNVOUCHED))
            return
        if self._is_marked:  # at once, because the call may keep this thread from running
            self._is_marked = False
            self._mark.unlink(missing_ok=True)
        super()._take_in(letter)


class _Hosting:
    def __init__(
        self, home: Process, description: Description, blueprint: Packed, owner: str
    ) -> None:
        self._home = home
        self._owner = owner
        self._made: LoopFuture[None] = LoopFuture()
        self._actor = _WatchedActor(home.loop, description, blueprint, self._made, self._end)

    async def run(self) -> None:
        loop = self._home.loop
        porter = Porter(loop, self._on_guest)
        try:
            await porter.listen(os.environ["JOBD_OUTPUT"].rpartition("/")[0])
        except OSError as error:
            on_main_thread(partial(_raise, Fatal(f"the actor can't open its socket: {error}")))
            return
        loop.spawn(lambda: self._actor, at_node(self._home.id, JOB_ACTOR), restart="temporary")
        if not self._owner:
            self._actor.begin()
        began_s = time.monotonic()
        while (
            not self._owner
            or porter.has(self._owner)
            or time.monotonic() - began_s < limits.ACTOR_OWNER_AWAY_S
        ):
            await asyncio.sleep(_LOOK_S)
            porter.forget_absent()
            if self._made.done:
                self._actor.mark_if_idle()
        Path(os.environ["JOBD_OUTPUT"]).write_text('"abandoned"')
        _exit("the actor ends, because its owner has been away for two minutes", 0)

    def _on_guest(self, process: str, is_here: bool) -> None:
        if is_here:
            self._home.calls.private.add(process)
            if process == self._owner:  # the constructor may call the owner's actors
                self._home.loop.post(self._actor.begin)
        else:
            self._home.calls.private.discard(process)
            self._actor.forget_caller(process)

    def _end(self, error: BaseException) -> None:
        """Fail the attempt. A constructor would probably raise again, so its job isn't retried."""
        if self._made._error is not None and isinstance(error, Exception):
            fatal = Fatal(f"the constructor raised {type(error).__name__}: {error}")
            fatal.__cause__ = error
            error = fatal
        elif isinstance(error, SystemExit):  # a method may still be running
            _exit(f"the actor has crashed: SystemExit: {error}", 1)
        on_main_thread(partial(_raise, error))


def _raise(error: BaseException) -> None:
    raise error


def _exit(why: str, code: int) -> None:
    sys.stdout.flush()
    print(why, file=sys.stderr, flush=True)  # noqa: T201
    os._exit(code)


def call(blueprint: list[bytes]) -> list[bytes]:
    """Call a remote function, and return its packed result."""
    definition, arguments = unpacked_blueprint(Packed.of_list(blueprint))
    function = definition.load()
    try:
        return call_with(function, arguments).as_list()
    except Exception as error:
        error.add_note(CLASS_NOTE + task_error(error, "").exception)
        raise
