"""Connects to other nodes, trying each of their addresses in turn and retrying forever.

Each attempt is a new connection: it resolves the host name, sends a hello on the main channel and,
once that is answered, a hello on the bulk channel. After a rejection, a broken connection or no
hello within `_ATTEMPT_S`, the node backs off exponentially and tries the next address.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable, Collection
from itertools import count
from typing import Final, NamedTuple

from actors.runtime.codec.hello import BULK
from actors.runtime.engine.cell import TimerHandle
from actors.runtime.engine.engine import Engine
from actors.runtime.transport.curve import Curve
from actors.runtime.transport.sockets import Sockets
from actors.runtime.transport.wire import Lane

_ATTEMPT_S: Final = 5.0
_FIRST_PAUSE_S: Final = 0.1
_LONGEST_PAUSE_S: Final = 1.0
_REFUSED_PAUSE_S: Final = 3.0  # a node that has refused us is unlikely to accept a moment later
_JITTER: Final = 0.3


class Target(NamedTuple):
    """An address (HOST:PORT), and the public key of the node that listens there.

    With `curve`, the connection uses that key pair instead of this node's own.
    """

    address: str
    key: bytes = b""
    curve: Curve | None = None


class Dials:
    """All outgoing connections of this node.

    `say_hello(lane, name)` starts the handshake on a new lane. `name` is "" or `BULK`.
    """

    def __init__(
        self, engine: Engine, sockets: Sockets, say_hello: Callable[[Lane, str], None]
    ) -> None:
        self.engine = engine
        self.sockets = sockets
        self.say_hello = say_hello
        self.all: list[Dial] = []
        self._lanes = count(1)

    def new_lane(self) -> Lane:
        """Return a new lane id. It can't clash with a ROUTER's ids, which begin with a zero."""
        return b"dial-%d" % next(self._lanes)

    def connect(self, node: str, target: Target) -> None:
        """Start dialling a node, or add an address for it. `node` is its id, or "" if unknown."""
        dial = (self.of(node) if node else None) or self.at(target.address)
        if dial is None or (node and dial.node not in ("", node)):
            self.all.append(Dial(self, node, target))
        else:
            dial.node = node or dial.node
            dial.aim(target)

    def of(self, node: str, but: Dial | None = None) -> Dial | None:
        """Return a dial to this node, other than `but`."""
        return next((dial for dial in self.all if dial.node == node and dial is not but), None)

    def at(self, address: str) -> Dial | None:
        """Return the dial that tries this address."""
        return next((dial for dial in self.all if address in dial.targets), None)

    def on(self, lane: Lane) -> Dial | None:
        """Return the dial that has opened this lane."""
        return next((dial for dial in self.all if lane in dial.lanes), None)

    def lost(self, lanes: Collection[Lane], reason: str) -> None:
        """Reconnect the lost lanes that this node had opened, and ignore the others."""
        for dial in list(self.all):
            for lane in dial.lanes:
                if lane in lanes:
                    dial.lost(lane, reason)

    def stop(self, dial: Dial, reason: str, *, at_once: bool = True) -> None:
        """Close a dial and forget it. Without `at_once`, its queued messages are sent first."""
        if dial in self.all:
            self.all.remove(dial)
            dial.close(reason, at_once=at_once)


class Dial:
    """The outgoing connection to one node, which reconnects until it is closed.

    `node` is that node's id, or "" until it is known. `error` says why the connection is down, and
    is "" while it is up.
    """

    def __init__(self, dials: Dials, node: str, target: Target) -> None:
        self.node = node
        self.error = "not tried yet"
        self.targets = {target.address: target}  # where the node may be found
        self.main: Lane = b""  # of the present attempt
        self.bulk: Lane = b""
        self._dials = dials
        self._engine = dials.engine
        self._present = target
        self._turn = 0
        self._pause_s = _FIRST_PAUSE_S
        self._is_closed = False
        self._looking_up: asyncio.Task[None] | None = None
        self._timer: TimerHandle = self._engine.call_later(0, self._attempt)

    @property
    def address(self) -> str:
        """The address of the present attempt, or of the last one."""
        return self._present.address

    @property
    def lanes(self) -> tuple[Lane, ...]:
        """The lanes of the present attempt, the main one first."""
        return tuple(lane for lane in (self.main, self.bulk) if lane)

    def aim(self, *targets: Target) -> None:
        """Add addresses or replace their keys. If the connection is down, try them at once."""
        new = {each.address: each for each in targets if self.targets.get(each.address) != each}
        if new:
            # Once a target uses this node's own key pair, drop the targets with a borrowed one.
            tickets = all(each.curve for each in new.values())
            kept = {k: v for k, v in self.targets.items() if tickets or not v.curve}
            self.targets = {**new, **{k: v for k, v in kept.items() if k not in new}}
            self._turn = 0
            if self.error:
                self._start_over(0, "it is dialled elsewhere")

    @property
    def key(self) -> bytes:
        """The public key that this node expects at `address`."""
        return self._present.key

    def close(self, reason: str, *, at_once: bool) -> None:
        """Stop dialling."""
        self._is_closed = True
        self._hang_up(reason, at_once=at_once)

    # -- an attempt

    def _start_over(self, pause_s: float, reason: str) -> None:
        self._hang_up(reason)
        if not self._is_closed:
            self._timer = self._engine.call_later(pause_s, self._attempt)

    def _hang_up(self, reason: str, *, at_once: bool = True) -> None:
        self._timer.cancel()
        if self._looking_up is not None:
            self._looking_up.cancel()
            self._looking_up = None
        lanes, self.main, self.bulk = self.lanes, b"", b""
        for lane in lanes:
            self._dials.sockets.hang_up(lane, at_once=at_once)
            self._dials.sockets.on_lost(lane, reason)

    def _attempt(self) -> None:
        self._present = list(self.targets.values())[self._turn % len(self.targets)]
        self._turn += 1
        self._looking_up = asyncio.get_running_loop().create_task(self._look_up(self._present))

    def _took_too_long(self) -> None:
        self.failed(f"no hello within {_ATTEMPT_S:g} s")

    async def _look_up(self, target: Target) -> None:
        """Resolve the host name and connect. A timeout here would only tie up more threads."""
        host, _, port = target.address.rpartition(":")
        try:
            found = await asyncio.get_running_loop().getaddrinfo(
                host.strip("[]"), int(port), type=socket.SOCK_STREAM
            )
        except (OSError, ValueError, OverflowError) as error:  # a huge port number overflows
            self._looking_up = None
            self.failed(str(error))
            return
        self._looking_up = None
        self._timer = self._engine.call_later(_ATTEMPT_S, self._took_too_long)
        name = str(found[0][4][0])
        bracketed = f"[{name}]" if ":" in name else name
        self._endpoint = f"tcp://{bracketed}:{port}"
        self.main = self._open()
        self._dials.say_hello(self.main, "")

    def _open(self) -> Lane:
        dials, target, lane = self._dials, self._present, self._dials.new_lane()
        keys = dials.sockets.keys
        own = target.curve or (keys.own if keys is not None else None)
        curve = own.to(target.key) if own is not None and target.key else None
        dials.sockets.dial(self._endpoint, lane, curve)
        return lane

    # -- its result

    def answered(self) -> None:
        """Note that the hello on the main lane was answered, and open the bulk lane."""
        self._timer.cancel()
        self._pause_s = _FIRST_PAUSE_S
        self.error = ""
        self._open_bulk()

    def _open_bulk(self) -> None:
        self.bulk = self._open()
        self._dials.say_hello(self.bulk, BULK)

    def failed(self, reason: str, *, refused: bool = False) -> None:
        """Try again, after a pause."""
        self.error = reason
        pause_s = _REFUSED_PAUSE_S if refused else self._pause_s
        self._pause_s = min(2 * self._pause_s, _LONGEST_PAUSE_S)
        self._start_over(pause_s * (1 + _JITTER * self._engine.rng.random()), reason)

    def lost(self, lane: Lane, reason: str) -> None:
        """Reopen a lost bulk lane, or start over if the main lane was lost."""
        if lane == self.main:
            self.failed(reason)
        elif lane == self.bulk:
            self._dials.sockets.hang_up(lane)
            self.bulk = b""
            self._timer = self._engine.call_later(_LONGEST_PAUSE_S, self._open_bulk)
