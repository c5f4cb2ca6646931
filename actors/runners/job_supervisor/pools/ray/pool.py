"""A Ray pool as the runner sees it: it keeps a link to the pool's gateway open."""

from __future__ import annotations

import asyncio
import os
import time
from contextlib import suppress
from functools import partial
from typing import Any, Final

from actors.core.supervisor.supervisor_protocol import Configure
from actors.runners.job_supervisor.attempt import NEVER
from actors.runners.job_supervisor.complaints import complain
from actors.runners.job_supervisor.pools.errors import PoolError
from actors.runners.job_supervisor.pools.port import CTRL_C_KILL, Handover, PoolEvents
from actors.runners.job_supervisor.pools.ray.link import Link
from actors.runners.job_supervisor.pools.ray.locator import Found, Locator
from actors.runners.ray_gateway.wire import PROTOCOL, Channel, Message, connect, in_time

_RETRY_S: Final = (0.25, 5.0)  # the first and the longest wait before another try
_UNUSABLE_S: Final = 30.0  # before another try, which may submit another gateway
_STARTING_S: Final = 30.0  # for which a new gateway may refuse connections
_REPLACE_S: Final = 60.0  # without attempts; then a gateway of another release is replaced


class RayPool:
    """Implements `Pool`."""

    def __init__(self, frame: Configure, events: PoolEvents) -> None:
        assert frame.settings.ray is not None, "the runner has chosen the engine by its settings"
        self._locator = Locator(frame, frame.settings.ray)
        self._epoch = frame.epoch
        self._events = events
        self._link: Link | None = None
        self._found: Found | None = None  # the gateway that was reached last
        self._used_at = 0.0
        self._keys: set[str] = set()  # attached, and not forgotten

    def attach(self, handover: Handover) -> None:
        """Start or follow an attempt."""
        self._keys.add(handover.key)
        if self._link is not None:
            self._link.attach(handover)

    def kill(self, key: str, reason: str, grace_s: float) -> None:
        """End an attempt."""
        if self._link is not None:
            how = {"reason": reason, "grace_s": grace_s, "is_ctrl_c": reason == CTRL_C_KILL}
            self._link.channel.post("kill", b"", key=key, **how)

    def forget(self, key: str) -> None:
        """Remove an attempt from the gateway."""
        self._keys.discard(key)
        self._used_at = time.monotonic()
        if self._link is not None:
            self._link.forget(key)

    async def run(self) -> None:
        """Connect again and again, until a newer holder has fenced this one."""
        wait_s = _RETRY_S[0]
        while True:
            opened_at = NEVER
            try:
                opened = await self._open()
                opened_at = time.monotonic()
                await self._serve(*opened)
            except PoolError as error:
                self._events.problem(error.problem, str(error))
                if error.problem == "fenced":
                    return
                wait_s = _UNUSABLE_S if error.problem == "unusable" else wait_s
            except Exception as error:  # the thread must go on, whatever a gateway sends
                complain(f"the link to a Ray pool has failed: {error!r}")
                problem = self._locator.foreign(f"doesn't answer as expected ({error!r})")
                self._events.problem(problem.problem, str(problem))
            if wait_s < _UNUSABLE_S and time.monotonic() - opened_at > _RETRY_S[0]:
                wait_s = _RETRY_S[0]  # the connection has worked for a while
            await asyncio.sleep(wait_s)
            wait_s = min(2 * wait_s, _RETRY_S[1])

    async def _open(self) -> tuple[Found, Channel, Message]:
        """Return the gateway, a connection to it, and its welcome. Raises PoolError."""
        if self._found is not None:  # it can be reached while the dashboard can't
            with suppress(OSError):
                return await self._greet(self._found)
        self._found, give_up_at = None, time.monotonic() + _STARTING_S
        while True:
            found = await asyncio.to_thread(self._locator.find)
            try:
                return await self._greet(found)
            except OSError as error:
                if not self._locator.is_starting(found) or time.monotonic() > give_up_at:
                    raise self._unreachable(found, error) from None
            await asyncio.sleep(2 * _RETRY_S[0])

    async def _dial(self, found: Found, op: str, **fields: Any) -> Channel:
        channel = await connect(self._locator.host, found.port, found.tls)
        channel.post(op, password=found.password, epoch=self._epoch, **fields)
        return channel

    async def _greet(self, found: Found) -> tuple[Found, Channel, Message]:
        channel = await self._dial(found, "hold")
        try:
            welcome, _ = await in_time(channel.receive())
            if welcome["op"] == "refused" and welcome["problem"] == "fenced":
                raise PoolError("fenced", "another node has taken the pool over")
            if welcome["op"] != "welcome":
                raise self._locator.foreign("refuses this cluster's password")
        except BaseException:
            channel.abort()
            raise
        self._found = found
        self._locator.reached()
        return found, channel, welcome

    async def _serve(self, found: Found, channel: Channel, welcome: Message) -> None:
        """Use a connection until it ends. Raises PoolError."""
        dial = partial(self._dial, found)
        link = self._link = Link(channel, found.instance, welcome["keys"], dial, self._events)
        replacing = asyncio.create_task(self._disconnect_when_unused(found, channel))
        try:
            self._events.listed(welcome["keys"])
            if not found.is_current and not welcome["keys"] and not self._keys:
                await self._retire(channel)
            elif welcome["protocol"] != PROTOCOL:
                await asyncio.sleep(_RETRY_S[1])  # strays are forgotten meanwhile
                raise self._locator.foreign("has attempts of an incompatible release of JobD")
            else:
                self._events.connected(f"Ray {welcome['version']}", found.instance)
                await link.run()
        except OSError as error:
            raise self._unreachable(found, error) from None
        finally:
            self._link = None
            replacing.cancel()
            channel.abort()

    async def _retire(self, channel: Channel) -> None:
        channel.post("retire")
        self._found = None
        self._events.problem("unreachable", "JobD is replacing its gateway; wait a few seconds")
        with suppress(OSError):
            await in_time(channel.receive())
        await asyncio.sleep(2)  # until Ray has noticed its end

    async def _disconnect_when_unused(self, found: Found, channel: Channel) -> None:
        """Give the next connection the chance to replace a gateway of another release."""
        while not found.is_current:
            await asyncio.sleep(_REPLACE_S)
            if not self._keys and time.monotonic() - self._used_at >= _REPLACE_S:
                channel.abort()

    def _unreachable(self, found: Found, error: OSError) -> PoolError:
        cause = (
            os.strerror(error.errno)
            if isinstance(error, ConnectionError) and error.errno
            else error
        )
        return PoolError(
            "unreachable",
            f"JobD's gateway at {self._locator.host}:{found.port} can't be reached ({cause}); "
            "check `ray.gateway`, and that this port of the Ray head is open for this node",
        )
