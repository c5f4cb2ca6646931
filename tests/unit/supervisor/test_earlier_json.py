"""The job supervisor notices JSON on the lines before an output."""

from __future__ import annotations

import msgspec
import pytest

from actors.model.codec import decode
from actors.model.job import Output
from actors.runners.job_supervisor.output import find_output


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ('{"a": 1}\n{"a": 2}\n', True),
        ("\ufeff1\r\n\r\n2\r\n", True),
        ("[1]\nfetching page 2\n[2]", True),
        ('[\n  {\n    "a": 1\n  }\n]\n[]\n', True),
        pytest.param(f'"{"a" * 100_000}"\n' * 2, True, id="long"),
        ("[info] starting\n3 rows\n[2]\n", False),
        ("[\n1\n]\n", False),
        ("\ufeff\n\n1\n", False),
        ("", False),
    ],
)
def test_earlier_lines(tmp_path, written, expected):
    path = tmp_path / "output"
    path.write_bytes(written.encode())
    assert find_output(str(path), 300_000).ignores_json == expected
    assert not find_output(str(path), 300_000, is_text=True).ignores_json


def test_an_output_of_0_6_0_opens():
    assert decode("output", b"\x01" + msgspec.msgpack.encode([b"1", 1, None])) == Output(b"1", 1)
