"""Send the HTTP requests of JavaScript jobs on a thread that starts with the first request.

Requests are never retried, because only the job can know whether a failed request had an effect.
A streamed body moves only when the script asks for its next piece, so none piles up here.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import AsyncExitStack, contextmanager, suppress
from functools import partial
from typing import Final, NamedTuple

import msgspec

from actors.core.security.url_policy import parse_networks
from actors.errors import InvalidInput
from actors.limits import SCRIPT_ANSWER_BYTES, SCRIPT_LARGE_ANSWERS
from actors.runners.javascript.messages import ABORT_HTTP, Call
from actors.runners.job_supervisor.attempt import Answered
from actors.runners.job_supervisor.complaints import complain_of
from actors.runners.job_supervisor.scripts.places import Places, Share

_KEY: Final = "execution.js.egress"
_SEND: Final = "http"
_UPLOAD: Final = "http_upload"  # a request whose body follows in calls of `_WRITE`
_WRITE: Final = "http_write"  # takes the request's call number, and a piece or null for the end
_READ: Final = "http_read"  # takes the request's call number; returns a piece, or null at the end
OPERATIONS: Final = frozenset({_SEND, _UPLOAD, _WRITE, _READ, ABORT_HTTP})


class _Turn(NamedTuple):
    """A call that reads or writes the next piece of a body."""

    piece: bytes | None
    answered: Answered


class _Bodies:
    """The calls that wait for the two bodies of a request. A script makes one at a time."""

    def __init__(self) -> None:
        self.turns = {name: asyncio.Queue[_Turn](1) for name in (_READ, _WRITE)}

    def add(self, operation: str, turn: _Turn) -> None:
        with suppress(asyncio.QueueFull):
            self.turns[operation].put_nowait(turn)


class Exchange(NamedTuple):
    """An open request. Cancelling `sending` ends it, or keeps it from being sent."""

    sending: Future[None]
    bodies: _Bodies
    share: Share  # the same for all open requests of a job


class Requests:
    """Sends them. `on_loop` has the job supervisor's loop call a function."""

    def __init__(self, on_loop: Callable[[Callable[[], None]], None]) -> None:
        self._on_loop = on_loop
        self._loop: asyncio.AbstractEventLoop | None = None
        self._places = Places()
        self._large = 0  # responses that have given up their place

    def take(
        self, call: Call, exchanges: dict[int, Exchange], egress: Sequence[str], answered: Answered
    ) -> None:
        """Perform one of the `OPERATIONS` for a job, whose open requests are in `exchanges`."""
        if self._loop is None:
            loop = asyncio.new_event_loop()
            threading.Thread(target=loop.run_forever, daemon=True).start()
            self._loop = loop  # only now, because the thread may fail to start
        if call.operation == ABORT_HTTP:
            if call.call in exchanges:
                exchanges.pop(call.call).sending.cancel()
        elif call.operation in (_SEND, _UPLOAD):
            bodies = _Bodies()
            share = next((each.share for each in exchanges.values()), None) or Share()
            sending = asyncio.run_coroutine_threadsafe(
                self._send(call, bodies, share, egress, answered), self._loop
            )
            exchanges[call.call] = exchange = Exchange(sending, bodies, share)

            def forget() -> None:
                if exchanges.get(call.call) is exchange:  # the next job may use the same number
                    del exchanges[call.call]

            sending.add_done_callback(lambda _: self._on_loop(forget))
        else:
            with suppress(msgspec.DecodeError, KeyError):  # the script knows that it has ended
                number, piece = msgspec.json.decode(call.arguments, type=tuple[int, bytes | None])
                add = exchanges[number].bodies.add
                self._loop.call_soon_threadsafe(add, call.operation, _Turn(piece, answered))

    async def _send(
        self, call: Call, bodies: _Bodies, share: Share, egress: Sequence[str], answered: Answered
    ) -> None:
        try:
            # Not above: it takes 20 MiB, and most scripts send nothing.
            from actors.backends.fetch.requests import Request, open_request
            from actors.backends.fetch.session import Allowed

            (wanted,) = msgspec.json.decode(call.arguments, type=tuple[Request])
            allowed = Allowed(parse_networks(egress), _KEY)
            upload = self._written(bodies) if call.operation == _UPLOAD else None
            async with AsyncExitStack() as place:
                await place.enter_async_context(self._places.one_for(share))
                async with open_request(wanted, allowed, upload) as (response, pieces):
                    self._answer(answered, response._asdict())
                    if pieces is None:
                        return
                    answered = (await bodies.turns[_READ].get()).answered
                    async for piece in self._counted(pieces, place):
                        self._answer(answered, piece)
                        answered = (await bodies.turns[_READ].get()).answered
            self._answer(answered, None)
        except ImportError as error:  # an upgrade has replaced the files since this process began
            self._fail(
                answered,
                f"the job supervisor can't load its HTTP client ({error})",
                "drain the node and restart it, so that it replaces the job supervisor",
            )
        except (InvalidInput, msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
            self._fail(answered, str(error), getattr(error, "remedy", ""))
        except Exception as error:  # or the script would wait forever
            self._fail(answered, complain_of("an HTTP request", error), "")

    async def _written(self, bodies: _Bodies) -> AsyncIterator[bytes]:
        """Yield the pieces of a request's body as the script writes them."""
        while True:
            piece, answered = await bodies.turns[_WRITE].get()
            self._answer(answered, None)
            if piece is None:
                return
            yield piece

    async def _counted(
        self, pieces: AsyncIterator[bytes], place: AsyncExitStack
    ) -> AsyncIterator[bytes]:
        """Yield the pieces of a response, and give up its place once it turns out to be large.

        A worker reads a small response without being asked. A large response waits for the script,
        which may itself be waiting for a request that needs a place.
        """
        size = 0
        async for piece in pieces:
            if size <= SCRIPT_ANSWER_BYTES < size + len(piece):
                await place.aclose()
                place.enter_context(self._large_place())
            size += len(piece)
            yield piece

    @contextmanager
    def _large_place(self) -> Iterator[None]:
        if self._large >= SCRIPT_LARGE_ANSWERS:
            raise InvalidInput(
                f"{SCRIPT_LARGE_ANSWERS} large responses are already open on this node",
                remedy="read each response, or call response.body.cancel()",
            )
        self._large += 1
        try:
            yield
        finally:
            self._large -= 1

    def _answer(self, answered: Answered, value: object) -> None:
        self._on_loop(partial(answered, True, msgspec.json.encode(value)))

    def _fail(self, answered: Answered, cause: str, remedy: str) -> None:
        failure = {"name": "HttpError", "message": "; ".join(filter(None, (cause, remedy)))}
        self._on_loop(partial(answered, False, msgspec.json.encode(failure)))
