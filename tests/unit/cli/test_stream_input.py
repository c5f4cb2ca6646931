"""The forms in which people have their data, as the input of `jobctl stream produce`."""

from __future__ import annotations

import bz2
import gzip
import json
import lzma
from collections.abc import Iterator
from itertools import count
from pathlib import Path

import pytest

from actors import limits
from jobd.cli.base.failure import USAGE
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade, facade
from tests.unit.memory.topics import topics_of

NAMES = (f"input.{number}" for number in count())
ROWS = [{"id": 1}, {"id": 2}]
LINES = b'{"id": 1}\n{"id": 2}\n'
BOM = b"\xef\xbb\xbf"


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Facade]:
    with facade() as one, topics_of(one, tmp_path_factory.mktemp("topics")):
        yield one


@pytest.fixture
def produce(jobctl: InProcess, tmp_path: Path):
    """Produce bytes to a new topic. Return how that ended, and the values in the topic."""

    def run(content: bytes, *options: str):
        topic, path = next(NAMES), tmp_path / "input"
        path.write_bytes(content)
        jobctl("stream", "create", topic)
        ran = jobctl("stream", "produce", topic, str(path), *options)
        records = map(json.loads, jobctl("stream", "consume", topic).out.splitlines())
        return ran, [record.get("data", record.get("text")) for record in records]

    return run


REFUSED = {
    "indented object": (json.dumps(ROWS[0], indent=2).encode(), "jq -c"),
    "indented array": (b"\n" + json.dumps(ROWS, indent=2).encode(), "jq -c '.[]'"),
    "an element on each line": (b'[{"id": 1},\n{"id": 2}]\n', "jq -c '.[]'"),
    "array": (json.dumps(ROWS).encode() + b"\n\n", "jq -c '.[]'"),
    "CR line ends": (LINES.replace(b"\n", b"\r"), "tr '\\r' '\\n'"),
    "gzip": (gzip.compress(LINES), "gzip -dc"),
    "bzip2": (bz2.compress(LINES), "bzip2 -dc"),
    "xz": (lzma.compress(LINES), "xz -dc"),
    "UTF-16 without a mark": (LINES.decode().encode("utf-16-le"), "iconv -f UTF-16LE"),
    "UTF-32": (LINES.decode().encode("utf-32"), "iconv -f UTF-32"),
}


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--records",)])
@pytest.mark.parametrize("form", REFUSED)
def test_input_that_is_not_one_record_a_line_is_refused(produce, form: str, options) -> None:
    content, remedy = REFUSED[form]
    ran, values = produce(content, *options)
    assert (ran.code, values) == (USAGE, [])
    assert remedy in ran.err


@pytest.mark.slow
def test_lines_that_only_resemble_those_forms_are_records(produce) -> None:
    ran, values = produce(b'[INFO] up\n[\n10%\r100%\n[{"id": 1}]\n')
    assert values == ["[INFO] up", "[", "10%\r100%", [{"id": 1}]]
    assert ran.err == "4 records produced\n"
    assert produce(b'[{"id": 1}]\n[{"id": 2}]\n')[1] == [[ROWS[0]], [ROWS[1]]]


@pytest.mark.parametrize("line", [b'{"id": NaN}', b'{ "id": 3},', b"{'id': 3}"])
def test_a_line_of_broken_json_is_refused(produce, line) -> None:
    ran, values = produce(b'{"id": 1}\n{user} left\n' + line + b"\n4\n")
    assert (ran.code, values) == (64, [{"id": 1}, "{user} left"])
    assert "line 3 looks like a JSON object" in ran.err and "--records" in ran.err


def test_a_byte_order_mark_is_skipped_where_files_were_joined(produce) -> None:
    assert produce((BOM + b'{"id": 1}\r\n') * 2)[1] == [{"id": 1}] * 2
    assert produce((BOM + b'{"data": 1}\n') * 2, "--records")[1] == [1, 1]


@pytest.mark.slow
@pytest.mark.parametrize("size", [limits.TOPIC_BATCH_BYTES, 3 * limits.TOPIC_BATCH_BYTES])
def test_a_line_that_is_too_long_is_named(produce, size: int) -> None:
    ran, values = produce(b"1\n\n" + b"x" * size + b"\n4\n")
    assert ran.code != 0 and values == [1]
    assert "line 3" in ran.err
