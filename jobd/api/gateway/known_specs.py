"""Parse the spec of many similar jobs once, and let clients send only its digest and an input.

A spec's *base* is its text up to the value of `input`, if that is the last key of a JSON object,
and otherwise its whole text. Each node remembers recent bases in memory.

Rules:
1. A submission has the same result, errors and body hash whether or not its base is known. A client
   can therefore repeat a request in full, with the same idempotency key, at any node.
2. A base is known only to the token that sent it.
3. Only parsing is skipped. The checks of the token and of the cluster's state run for every job.
"""

from __future__ import annotations

import hashlib
from collections import OrderedDict
from contextlib import suppress
from typing import Final, NamedTuple

import msgspec

from actors import limits
from actors.core.spec.job import parse_job, with_other_input
from actors.errors import InvalidInput, NotFound
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning
from jobd.api.base.reading import read_text

_KEYS: Final = msgspec.json.Decoder(dict[str, msgspec.Raw])
_INPUT_BYTES: Final = 16 * 1024  # a larger input may reach the limits of a whole document


class ReadSpec(NamedTuple):
    """A submitted spec. `base` is the digest by which the node now knows it, or "".

    `has_priority` says that a JSON spec states its priority, even if that is the default.
    """

    spec: JobSpec
    warnings: list[SpecWarning]
    body_hash: str
    base: str = ""
    has_priority: bool = False


class _Base(NamedTuple):
    text: bytes
    hashed: hashlib._Hash
    spec: JobSpec
    warnings: list[SpecWarning]
    awaits_input: bool
    has_templates: bool  # which the input fills in
    has_priority: bool


class KnownSpecs:
    """The bases that were used most recently."""

    def __init__(self) -> None:
        self._bases: OrderedDict[tuple[str, str], _Base] = OrderedDict()

    async def read(self, token_id: str, body: bytes, now_ms: int) -> ReadSpec:
        """Read a whole spec. Raises InvalidSpec, TooLarge, Busy."""
        if len(body) > limits.CODE_BYTES + limits.SPEC_BYTES:
            return await self._parse(body, now_ms)
        written = _keys_of(body)
        rest = _input_at_end(body, written)
        text = body.removesuffix(rest)
        hashed = hashlib.sha256(text)
        key = (token_id, hashed.hexdigest())
        if key in self._bases and self._bases[key].awaits_input == bool(rest):
            return await self._complete(key, rest, now_ms)
        read = await self._parse(body, now_ms)
        if read.spec.trigger.defines or (read.spec.has_input and not rest):
            return read
        filled = b"".join(written.get(name, b"") for name in ("concurrency", "idempotency"))
        spec = msgspec.structs.replace(read.spec, input=None)
        has_templates = b"$" in filled or b"\\" in filled
        self._bases[key] = _Base(
            text, hashed, spec, read.warnings, bool(rest), has_templates, read.has_priority
        )
        if len(self._bases) > limits.KNOWN_SPECS:
            self._bases.popitem(last=False)
        return read._replace(base=key[1])

    async def read_input(self, token_id: str, base: str, body: bytes, now_ms: int) -> ReadSpec:
        """Read a body that has only the input for a base. Also raises NotFound, InvalidInput."""
        if (known := self._bases.get((token_id, base))) is None:
            raise NotFound("this node doesn't know that base", remedy="Send the whole spec.")
        written = _keys_of(body)
        if known.awaits_input and written.keys() == {"input"}:
            return await self._complete((token_id, base), bytes(written["input"]) + b"}", now_ms)
        if not known.awaits_input and body.strip() == b"{}":
            return await self._complete((token_id, base), b"", now_ms)
        wanted = '{"input": ...}' if known.awaits_input else "{}"
        raise InvalidInput(f"with this base, the body must be {wanted}")

    async def _complete(self, key: tuple[str, str], rest: bytes, now_ms: int) -> ReadSpec:
        base = self._bases[key]
        self._bases.move_to_end(key)
        spec = None if rest else base.spec
        if 0 < len(rest) <= _INPUT_BYTES and not base.has_templates:
            spec = await read_text(lambda: with_other_input(base.spec, rest[:-1]), len(rest))
        if spec is None:
            return (await self._parse(base.text + rest, now_ms))._replace(base=key[1])
        hashed = base.hashed.copy()
        hashed.update(rest)
        return ReadSpec(spec, base.warnings, hashed.hexdigest(), key[1], base.has_priority)

    async def _parse(self, body: bytes, now_ms: int) -> ReadSpec:
        def parse() -> ReadSpec:
            warnings: list[SpecWarning] = []
            spec = parse_job(
                body, now_ms=now_ms, warnings=warnings, shares_code=True, may_be_copy=True
            )
            has_priority = b'"priority"' in body and _is_given(_keys_of(body), "priority")
            return ReadSpec(spec, warnings, hashlib.sha256(body).hexdigest(), "", has_priority)

        return await read_text(parse, len(body))


def _keys_of(body: bytes) -> dict[str, msgspec.Raw]:
    """Return the unparsed values of a JSON object, or none for any other text."""
    with suppress(msgspec.DecodeError, ValueError, RecursionError):
        return _KEYS.decode(body)
    return {}


def _is_given(written: dict[str, msgspec.Raw], key: str) -> bool:
    return key in written and bytes(written[key]) != b"null"


def _input_at_end(body: bytes, written: dict[str, msgspec.Raw]) -> bytes:
    """Return the text that follows a spec's base: the input and the closing brace, or nothing."""
    rest = bytes(written["input"]) + b"}" if next(reversed(written), "") == "input" else b""
    return rest if body.endswith(rest) else b""
