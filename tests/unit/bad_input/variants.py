"""Variants of a valid input, each with one value that decoders and encoders tend to trip over."""

from __future__ import annotations

import json
import os
import random
import sys

_DIGITS = "1" * 5000  # more than int() converts


def nested(levels):
    return b"[" * levels + b"]" * levels


TEXTS = (
    *("", " ", "-1", "0", "\0", "\n", "/", "..", "²", "٣", "é😀", "*", "%", "a" * 70_000),
    *(_DIGITS, f"{_DIGITS}s", f"{_DIGITS}-0", f"0:{_DIGITS}", f"*/{_DIGITS} * * * *"),
    *(str(2**63), str(2**64), "1e999", "nan", "99999999999999d", "[" * 2000),
    *("0001-01-01T00:00:00+23:59", "9999-12-31T23:59:59-23:59", "http://[", "${"),
    *(f"list.{_DIGITS}=1", f"a={_DIGITS}", "a=1e999", f"a={'[' * 2000}"),
    *(f"${{{root}.list.{_DIGITS}}}" for root in ("input", "inputs", "body", "event.data")),
)
VALUES = (
    *(b"null", b"true", b"[]", b"{}", b"[null]", b'{"": ""}', b"0", b"-1", b"0.5", b"1e308"),
    *(b"1e999", b"NaN", b"%d" % 2**63, b"%d" % 2**64, b"%d" % -(2**63 + 1), _DIGITS.encode()),
    *(rb'"\ud800"', rb'{"\udc00": 1}', b'"\xff"', rb'{"\u0000": 1}'),
    *(json.dumps({f"{root}list.{_DIGITS}": 1}).encode() for root in ("", "body.")),
    *(nested(levels) for levels in (30, 40, 500, 100_000)),
    # A value that one decoder just manages is too deep for the next, which has a deeper stack.
    *(nested(sys.getrecursionlimit() - spare) for spare in (15, 20, 25, 30, 40)),
    *(json.dumps(text).encode() for text in TEXTS),
)
_MARK = "the value to replace"


def sample_size(usual):
    """Return how many variants to try. JOBD_VARIANTS=100 tries a hundred times as many."""
    return usual * int(os.environ.get("JOBD_VARIANTS", "1"))


def places(value, path=()):
    """Yield the path of a JSON value and of every value within it."""
    yield path
    if isinstance(value, dict | list):
        for step, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from places(item, (*path, step))


def with_value(document, path, value):
    """Return a document as JSON, with the bytes of `value` at a path."""
    root = [json.loads(json.dumps(document))]
    parent, (*steps, last) = root, (0, *path)
    for step in steps:
        parent = parent[step]
    parent[last] = _MARK
    return json.dumps(root[0]).encode().replace(f'"{_MARK}"'.encode(), value)


def damaged(data, rng: random.Random):
    """Return bytes in which a few short stretches are dropped, replaced or repeated."""
    for _ in range(rng.randint(1, 3)):
        start = rng.randint(0, len(data))
        end = start + rng.choice((0, 1, 1, 2, 8))
        repeated = data[start:end] * rng.choice((2, 2000))
        other = rng.choice((b"", rng.randbytes(end - start), repeated, rng.choice(VALUES)))
        data = data[:start] + other + data[end:]
    return data
