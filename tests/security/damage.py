"""Damage valid inputs, for the fuzzers."""

import random

_EXTREMES = (b"\xff\xff", b"\x7f\xff", b"\xff" * 4, b"\x7f\xff\xff\xff", b"\x80\0\0\0", bytes(4))


def damaged(data: bytes, rng: random.Random) -> bytes:
    """Return the bytes with up to three changes."""
    for _ in range(rng.randint(1, 3)):
        at, other = rng.randint(0, len(data)), rng.randint(0, len(data))
        patch = rng.choice([*_EXTREMES, rng.randbytes(1), data[other : other + 8]])
        rest = rng.choice([data[at + len(patch) :]] * 4 + [data[at:], b""])
        data = data[:at] + patch + rest
    return data
