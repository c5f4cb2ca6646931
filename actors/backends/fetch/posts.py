"""Send the POST requests of hooks, and read only the start of each response."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

import aiohttp

from actors import limits
from actors.backends.fetch.codings import decode
from actors.backends.fetch.session import Allowed, cause, exact_url, open_session
from actors.core.security.fetch_port import Outgoing, Received
from actors.core.security.redact import Redactor
from actors.core.security.request_target import escaped, request_target
from actors.core.security.secret_forms import forms_of, masked
from actors.core.security.url_policy import Networks, Url, parse_url, redirected
from actors.errors import JobdError

_SHOWN: Final = 200


class HttpFetch:
    """Sends requests within the URL policy, each over a connection of its own."""

    def __init__(self, allowed: Networks, *, version: str) -> None:
        self._allowed = Allowed(allowed, "hooks.allowed_networks")
        self._agent = f"JobD/{version}"
        self._tasks: set[asyncio.Task[None]] = set()

    def send(self, outgoing: Outgoing, answer: Callable[[Received], None]) -> None:
        """Send within the time of `outgoing`, redirects and resolution included."""
        task = asyncio.get_running_loop().create_task(self._send(outgoing, answer))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def close(self) -> None:
        """Cancel the requests in progress, without answering their senders."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _send(self, outgoing: Outgoing, answer: Callable[[Received], None]) -> None:
        deadline_s = asyncio.get_running_loop().time() + outgoing.timeout_ms / 1000
        try:
            received = await self._follow(outgoing, deadline_s)
        except JobdError as error:
            received = Received(0, _masked(error.message, outgoing.secrets))
        except TimeoutError:
            received = Received(0, f"no response within {outgoing.timeout_ms} ms")
        except Exception as error:  # of a library too: the answer is waited for
            received = Received(0, _masked(cause(error).message, outgoing.secrets))
        answer(received)

    async def _follow(self, outgoing: Outgoing, deadline_s: float) -> Received:
        url = first = parse_url(outgoing.url)
        for _ in range(limits.HOOK_REDIRECTS + 1):
            private = outgoing.private_headers if url.origin == first.origin else {}
            headers = {**outgoing.headers, **private, "User-Agent": self._agent}
            received, location = await self._post(url, headers, outgoing, deadline_s)
            onward = redirected(url, received.status, location)
            if onward is None:
                return received
            url = onward
        return Received(0, f"redirected more than {limits.HOOK_REDIRECTS} times")

    async def _post(
        self, url: Url, headers: dict[str, str], outgoing: Outgoing, deadline_s: float
    ) -> tuple[Received, str | None]:
        exact = exact_url(url, escaped(request_target(url.text)))
        async with open_session(url, self._allowed) as session:
            async with asyncio.timeout_at(deadline_s):
                response = await session.post(
                    exact, data=outgoing.body, headers=headers, allow_redirects=False
                )
            async with response:
                said = await _beginning(response, deadline_s)
            detail = ""
            if not 200 <= response.status < 300:
                detail = f"{response.status} {_shown(said, outgoing.secrets)}".strip()
            later = response.headers.get("Retry-After", "")
            return Received(response.status, detail, later), response.headers.get("Location")


async def _beginning(response: aiohttp.ClientResponse, deadline_s: float) -> bytes:
    """Return the start of a body. If it doesn't arrive, return b"": the status still counts."""
    try:
        async with asyncio.timeout_at(deadline_s):
            packed = await response.content.read(limits.HOOK_ANSWER_BYTES)
    except (TimeoutError, aiohttp.ClientError, OSError):
        return b""
    codings = response.headers.getall("Content-Encoding", ())
    return decode(packed, codings, limits.HOOK_ANSWER_BYTES).body


def _shown(said: bytes, secrets: tuple[str, ...]) -> str:
    """Return the beginning of an answer as one line, without secrets."""
    redactor = Redactor({form for word in _words(secrets) for form in forms_of(word)})
    text = (redactor.feed(said) + redactor.flush()).decode(errors="replace")  # it may be cut off
    return " ".join(text.split())[:_SHOWN]


def _masked(error: str, secrets: tuple[str, ...]) -> str:
    """Return an error without secrets: it may quote the URL, or the receiver's answer."""
    return masked(error, _words(secrets))


def _words(secrets: tuple[str, ...]) -> set[str]:
    """Return the secrets, and of one such as `Bearer TOKEN` also the token alone."""
    return {word for secret in secrets for word in (secret, secret.rpartition(" ")[2])}
