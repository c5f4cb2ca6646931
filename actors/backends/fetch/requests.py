"""The HTTP requests of JavaScript jobs, with redirects as the Fetch standard describes them.

A job supervisor outlives an upgrade and then starts workers of the new release. `Request` and
`Response` may therefore gain fields, but the existing ones keep their meaning.
"""

from __future__ import annotations

import asyncio
import hashlib
import re
from base64 import b64decode, b64encode
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Annotated, Final, Literal, NamedTuple

import aiohttp
import msgspec

from actors.backends.fetch.codings import Decoder, decode
from actors.backends.fetch.session import Allowed, cause, exact_url, open_session
from actors.core.security.request_target import escaped, located, request_target
from actors.core.security.url_policy import Url, parse_url
from actors.errors import InvalidInput
from actors.limits import SCRIPT_ANSWER_BYTES, SCRIPT_REDIRECTS, SCRIPT_REQUEST_MS
from actors.model.notice import Notice

_REDIRECTS: Final = (301, 302, 303, 307, 308)
_OF_ORIGIN: Final = ("authorization", "cookie", "host", "proxy-authorization")
_OF_BODY: Final = ("content-encoding", "content-language", "content-location", "content-type")
_OF_FRAMING: Final = ("content-length", "transfer-encoding")
_DIGEST: Final = re.compile(r"(sha256|sha384|sha512)-([\w+/-]*)")
_PIECE_BYTES: Final = 256 * 1024
_BOTH_FORMS_BYTES: Final = 3 * 1024 * 1024  # of a body as text and as base64; it must fit a frame


class Request(msgspec.Struct, frozen=True):
    """A request as a script writes it."""

    url: str
    method: Annotated[str, msgspec.Meta(pattern="^[A-Za-z]{1,20}$")] = "GET"
    headers: dict[str, str] = {}
    body: str | None = None
    timeout: Annotated[int, msgspec.Meta(ge=1)] = SCRIPT_REQUEST_MS
    in_base64: bool = False  # the body, and that of the response
    is_standard: bool = False  # made by `fetch`: its URL is escaped, and it needs no content type
    redirect: Literal["follow", "error", "manual"] = "follow"
    integrity: str = ""
    stream: bool = False  # the script can read the response's body piece by piece
    length: int | None = None  # of a body that is uploaded piece by piece, if it is known


class Response(NamedTuple):
    """A response; `url` is the one that gave it. The names of its headers are in lower case."""

    status: int
    status_text: str
    url: str
    redirected: bool
    headers: dict[str, str]
    cookies: list[str]
    warnings: list[str]  # mere notes for the job's log
    notices: list[Notice]
    body_error: str  # thrown when the script reads the body
    body: str | None  # as text or base64, as requested; None if it is not text
    is_utf8: bool = True  # the text's UTF-8 equals the bytes that arrived
    base64: str | None = None  # those bytes, if it does not
    is_streamed: bool = False  # the body follows piece by piece


class _Hop(NamedTuple):
    """The first request, or one that follows a redirect."""

    url: Url
    target: str
    method: str
    headers: dict[str, str]
    body: bytes | AsyncIterator[bytes] | None


@asynccontextmanager
async def open_request(
    wanted: Request, allowed: Allowed, upload: AsyncIterator[bytes] | None = None
) -> AsyncIterator[tuple[Response, AsyncIterator[bytes] | None]]:
    """Yield the response to a request, with the pieces of its body if that is streamed.

    Each redirect is checked against the policy of URLs. Raises InvalidInput, which says why there
    is no response or why its body broke off.
    """
    try:
        hop, warnings = _first_hop(wanted, upload)
        async with (
            asyncio.timeout(wanted.timeout / 1000),
            _follow(wanted, hop, allowed) as (url, response, redirected),
        ):
            head = _head(url, response, warnings, redirected=redirected)
            if wanted.stream and not wanted.integrity:  # a digest is checked before any is read
                yield head._replace(is_streamed=True), _pieces(response)
            else:
                yield await _with_body(wanted, head, response), None
    except TimeoutError:
        raise InvalidInput(f"no response within {wanted.timeout} ms") from None
    except Exception as error:  # of a library too: the script waits for an answer
        raise cause(error) from None


@asynccontextmanager
async def _follow(
    wanted: Request, hop: _Hop, allowed: Allowed
) -> AsyncIterator[tuple[Url, aiohttp.ClientResponse, bool]]:
    """Yield the last URL, its response, and whether a redirect led there."""
    for redirects in range(SCRIPT_REDIRECTS + 1):
        async with (
            open_session(hop.url, allowed) as session,
            session.request(
                hop.method,
                exact_url(hop.url, hop.target),
                data=hop.body,
                headers=hop.headers,
                skip_auto_headers=("Content-Type",) if wanted.is_standard else (),
                allow_redirects=False,
            ) as response,
        ):
            is_redirect = response.status in _REDIRECTS and wanted.redirect != "manual"
            if is_redirect and wanted.redirect == "error":
                raise InvalidInput('the server sent a redirect, and `redirect` is "error"')
            location = response.headers.get("Location")
            if not is_redirect or not location:
                yield hop.url, response, redirects > 0
                return
        hop = _next_hop(hop, response.status, location)
    raise InvalidInput(f"the request was redirected more than {SCRIPT_REDIRECTS} times")


def _first_hop(wanted: Request, upload: AsyncIterator[bytes] | None) -> tuple[_Hop, list[str]]:
    """Return what to send, and a note on each header that can't be sent as it was given."""
    url = parse_url(wanted.url)
    target = request_target(url.text) if wanted.is_standard else escaped(request_target(url.text))
    body = None
    if wanted.body is not None:
        body = b64decode(wanted.body) if wanted.in_base64 else wanted.body.encode()
    headers = {"user-agent": "JobD"} | {name.lower(): text for name, text in wanted.headers.items()}
    size = len(body or b"") if upload is None else wanted.length
    length = None if size is None else str(size)
    warnings = [
        f"the header {name} was not sent: JobD sends the body's true length instead"
        for name in _OF_FRAMING
        if headers.pop(name, length) != length
    ]
    if upload is not None and length is not None:
        headers["content-length"] = length
    return _Hop(url, target, wanted.method.upper(), headers, upload or body), warnings


def _next_hop(hop: _Hop, status: int, location: str) -> _Hop:
    url = parse_url(located(hop.url.text, location))
    method, body = hop.method, hop.body
    dropped: tuple[str, ...] = () if url.origin == hop.url.origin else _OF_ORIGIN
    if (status in (301, 302) and method == "POST") or (status == 303 and method != "HEAD"):
        method, body, dropped = "GET", None, dropped + _OF_BODY + _OF_FRAMING
    if isinstance(body, AsyncIterator):
        raise InvalidInput(
            f"the server redirects to {url.text}, but a streamed body can't be sent again",
            remedy="send the request to that URL",
        )
    headers = {name: text for name, text in hop.headers.items() if name not in dropped}
    return _Hop(url, escaped(request_target(url.text)), method, headers, body)


def _head(
    url: Url, response: aiohttp.ClientResponse, warnings: list[str], *, redirected: bool
) -> Response:
    """Return a response without its body."""
    values: dict[str, list[str]] = {}
    for name, value in response.headers.items():
        values.setdefault(name.lower(), []).append(_header_text(value))
    unknown = Decoder(_codings(response)).unknown
    notices = []
    if unknown and not response.content.at_eof():
        text = f"a response is compressed with {unknown}, which JobD can't decompress"
        remedy = "ask for gzip in the header accept-encoding"
        notices.append(Notice("undecoded_response", text, remedy))
    return Response(
        status=response.status,
        status_text=_header_text(response.reason or ""),
        url=url.text,
        redirected=redirected,
        headers={name: ", ".join(texts) for name, texts in values.items()},
        cookies=values.get("set-cookie", []),
        warnings=warnings,
        notices=notices,
        body_error="",
        body="",
    )


def _codings(response: aiohttp.ClientResponse) -> list[str]:
    return [_header_text(each) for each in response.headers.getall("Content-Encoding", ())]


async def _pieces(response: aiohttp.ClientResponse) -> AsyncIterator[bytes]:
    """Yield a body as it arrives, decompressed."""
    decoder = Decoder(_codings(response))
    async for packed in response.content.iter_chunked(_PIECE_BYTES):
        for piece in decoder.feed(packed):
            if piece:
                yield piece
            else:
                await asyncio.sleep(0)  # so that a cancel or another request gets its turn
    decoder.finish()


async def _with_body(wanted: Request, head: Response, response: aiohttp.ClientResponse) -> Response:
    packed = bytearray()
    async for piece in response.content.iter_chunked(_PIECE_BYTES):
        packed += piece
        if len(packed) > SCRIPT_ANSWER_BYTES:
            raise InvalidInput(f"the response is larger than {SCRIPT_ANSWER_BYTES} bytes")
    decoded = decode(bytes(packed), _codings(response), SCRIPT_ANSWER_BYTES)
    body = b"" if decoded.error else decoded.body
    _check_integrity(wanted.integrity, body)
    result = head._replace(
        body_error=decoded.error,
        body=b64encode(body).decode() if wanted.in_base64 else _body_text(response, body),
    )
    if wanted.in_base64:
        return result
    as_utf8 = (result.body or "").encode()
    if as_utf8 == body:
        return result
    exact = b64encode(body).decode()
    fits = len(as_utf8) + len(exact) <= _BOTH_FORMS_BYTES
    return result._replace(is_utf8=False, base64=exact if fits else None)


def _header_text(value: str) -> str:
    """Return a header as UTF-8 if it is valid, and otherwise with one character for each byte."""
    raw = value.encode(errors="surrogateescape")
    try:
        return raw.decode()
    except UnicodeDecodeError:
        return raw.decode("latin-1")


def _body_text(response: aiohttp.ClientResponse, body: bytes) -> str | None:
    """Return a body in the charset that it names, else as UTF-8; None if it is not valid UTF-8."""
    with suppress(LookupError, RuntimeError):  # an unknown charset, or none
        if (charset := response.get_encoding()) != "utf-8":
            return body.decode(charset, errors="replace")
    try:
        return body.decode()
    except UnicodeDecodeError:
        return None


def _check_integrity(integrity: str, body: bytes) -> None:
    """Raise InvalidInput unless the body has one of the digests of the strongest algorithm."""
    digests = [found.groups() for each in integrity.split() if (found := _DIGEST.match(each))]
    if not digests:
        return
    strongest = max(algorithm for algorithm, _ in digests)
    digest = hashlib.new(strongest, body).digest()
    spellings = {b64encode(digest, last).decode().rstrip("=") for last in (b"+/", b"-_")}
    if not any((strongest, spelling) in digests for spelling in spellings):
        raise InvalidInput(f"the response's {strongest} digest does not match `integrity`")
