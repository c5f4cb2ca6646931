"""A result over HTTP has the same form wherever its values are stored."""

from __future__ import annotations

import asyncio
import base64
import json
import random

import numpy
import pytest

import jobd
from actors import limits
from actors.values.tagging import moved_to_file, to_tagged_json
from actors.values.value_files import ValueFiles
from jobd.api.jobs.outcome import with_files


def served(text: str, files: ValueFiles, piece_bytes: int) -> object:
    async def pieces(data: bytes):
        for start in range(0, len(data), piece_bytes):
            yield data[start : start + piece_bytes]

    async def joined() -> bytes:
        whole = with_files(
            pieces(text.encode()), lambda name: pieces(files.fetched(name).read_bytes())
        )
        return b"".join([piece async for piece in whole])

    return json.loads(asyncio.run(joined()))


@pytest.mark.slow
@pytest.mark.parametrize("is_moved", [False, True])
@pytest.mark.parametrize("size", [0, limits.INLINE_VALUE_BYTES, limits.INLINE_VALUE_BYTES + 1])
def test_the_form_does_not_depend_on_the_size(tmp_path, size, is_moved):
    data, files = random.Random(size).randbytes(size), ValueFiles()
    (path := tmp_path / 'é "}.bin').write_bytes(data)
    others = {"file": jobd.File(path), "array": numpy.frombuffer(data, "u1")}
    decoy = '{"jobd.value":"bytes","base64":"AA=="}' * 999
    value = {"bytes": [data, bytearray(data)] * 3, "text": decoy} | others
    text = to_tagged_json(value, "it", files)
    text = moved_to_file(text, "it", files) if is_moved else text
    expected = {"bytes": [base64.b64encode(data).decode()] * 6, "text": decoy}
    assert served(text, files, 1001) == expected | json.loads(to_tagged_json(others, "it"))


def test_numbers_that_json_lacks_become_strings():
    numbers = [numpy.nan, numpy.inf, -numpy.inf, 0.5]
    text = to_tagged_json(numbers, "it")
    assert served(text, ValueFiles(), 7) == ["NaN", "Infinity", "-Infinity", 0.5]


def test_a_file_that_names_itself_is_not_followed():
    files, name = ValueFiles(), f"{'0' * 64}/value.json"
    text = f'{{"jobd.value":"json","jobd.file":"{name}"}}'
    files.fetched(name).parent.mkdir()
    files.fetched(name).write_text(text)
    assert served(text, files, 1001) == json.loads(text)
