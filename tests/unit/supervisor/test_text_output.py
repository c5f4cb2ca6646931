"""With `output_format: text`, the whole of `$JOBD_OUTPUT` becomes a string."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from actors.core.spec import job_from_mapping, read_output
from actors.errors import InvalidSpec
from actors.runners.job_supervisor.output import find_output

LONG = "a" + "ü" * 100_000


def output_of(folder, written):
    (folder / "output").write_bytes(written)
    inline, size, path, _ = find_output(str(folder / "output"), 300_000, is_text=True)
    return json.loads(inline or Path(path).read_bytes()) if size else None


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        ("3.10\n", "3.10"),
        (' "a"\n42 \n\n', ' "a"\n42 '),
        ("\ufeffword\r\n", "word"),
        ("\n", ""),
        ("", None),
        pytest.param(LONG, LONG, id="long"),
    ],
)
def test_only_the_final_line_breaks_are_dropped(tmp_path, written, expected):
    assert output_of(tmp_path, written.encode()) == expected


@pytest.mark.parametrize(("byte", "cause"), [(b"\xff", "not UTF-8"), (b"\x01", "larger than")])
def test_binary_data_is_rejected(tmp_path, byte, cause):
    with pytest.raises(OSError, match=cause):
        output_of(tmp_path, byte * 100_000)


def test_the_error_for_plain_text_names_the_key():
    assert "`output_format: text`" in read_output(b"192.0.2.7", None)[2]


def test_a_function_returns_its_text_instead():
    spec = {"name": "a", "type": "python", "code": "def f(): pass", "function": "f"}
    with pytest.raises(InvalidSpec, match="return a string"):
        job_from_mapping(spec | {"output_format": "text"}, now_ms=0)
