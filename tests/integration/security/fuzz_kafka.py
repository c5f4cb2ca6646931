"""Damaged requests and batches for the parsers of Kafka's protocol: `scripts/fuzz kafka`.

Each input begins as a valid one, and is then cut, flipped, spliced or given extreme lengths.
A parser may only accept it or raise InvalidInput, and an accepted batch must be readable.
"""

from __future__ import annotations

import gzip
import random
import struct
from collections import Counter
from collections.abc import Callable
from types import UnionType
from typing import Annotated, Any, get_args, get_origin, get_type_hints

import cramjam

from actors.core.topic import batch
from actors.core.topic.batch import Record
from actors.errors import InvalidInput
from jobd.node.kafka.batches import storable
from jobd.node.kafka.table import APIS
from jobd.node.kafka.wire.codec import Reader, encode
from tests.integration.security.damage import damaged, main


def _java_snappy(data: bytes) -> bytes:
    blocks = [bytes(cramjam.snappy.compress_raw(each)) for each in (data[:20], data[20:])]
    return b"\x82SNAPPY\0\0\0\0\1\0\0\0\1" + b"".join(len(b).to_bytes(4) + b for b in blocks)


CODECS: dict[str, tuple[int, Callable[[bytes], Any]]] = {
    "none": (0, bytes),
    "gzip": (1, gzip.compress),
    "snappy": (2, cramjam.snappy.compress_raw),
    "Java's snappy": (2, _java_snappy),
    "lz4": (3, cramjam.lz4.compress),
    "zstd": (4, cramjam.zstd.compress),
}


def packed(records: list[Record], codec: str, **changes: int) -> bytes:
    """Return a batch in one of the codecs, with these fields changed."""
    plain, (attributes, compress) = batch.encode(records), CODECS[codec]
    fields = batch.preamble(plain)._replace(attributes=attributes, **changes)
    return batch.assemble(fields, bytes(compress(plain[batch.HEADER_BYTES :])))


def sample(kind: Any, rng: random.Random, texts: tuple[str, ...] = ("a", "bé", "xyz")) -> Any:
    """Return a random value of a message or of a field's type."""
    if get_origin(kind) is Annotated:
        kind, mark, *_ = get_args(kind)
        if isinstance(mark, struct.Struct):
            top = 2 ** (8 * mark.size - 1)
            return rng.choice([0, 0, 1, 1, -1, -2, top - 1, -top, rng.randrange(top)])
    if isinstance(kind, UnionType):
        return None if rng.random() < 0.2 else sample(get_args(kind)[0], rng, texts)
    if get_origin(kind) is list:
        return [sample(get_args(kind)[0], rng, texts) for _ in range(rng.randint(1, 2))]
    if kind in (bool, str, bytes):
        return {bool: rng.random() < 0.5, str: rng.choice(texts), bytes: rng.randbytes(5)}[kind]
    hints = get_type_hints(kind, include_extras=True)
    return kind(**{name: sample(hints[name], rng, texts) for name in kind.__struct_fields__})


def _request(rng: random.Random) -> None:
    api = rng.choice(list(APIS.values()))
    version = rng.randint(*api.versions)
    data = damaged(encode(sample(api.request, rng), version), rng)
    assert len(encode(Reader(data).message(api.request, version), version)) <= len(data)


def _batch(rng: random.Random) -> None:
    records = [Record(0, 1_000 + n, b"k", b"v" * 30, (("jobd-x", b"1"),) * n) for n in range(3)]
    valid = packed(records, rng.choice(list(CODECS)), max_timestamp_ms=rng.choice([-1, 1_002]))
    data = damaged(valid, rng).ljust(batch.HEADER_BYTES)
    sent = batch.assemble(batch.preamble(data), data[batch.HEADER_BYTES :])  # with a valid CRC
    kept = storable(sent, None, 0)
    assert all(len(batch.decode(part)) == batch.check(part).count for part in kept)
    assert sum(batch.header(part).count for part in kept) == batch.header(sent).count


def fuzz(seed: int, executions: int) -> Counter[str]:
    """Return how many inputs each parser has accepted and rejected."""
    rng, outcomes = random.Random(seed), Counter[str]()
    for _ in range(executions):
        parser = rng.choice([_request, _batch])
        try:
            parser(rng)
        except InvalidInput:
            outcomes[f"{parser.__name__[1:]} rejected"] += 1
        else:
            outcomes[f"{parser.__name__[1:]} accepted"] += 1
    return outcomes


if __name__ == "__main__":
    main("kafka", __doc__, fuzz, 200_000)
