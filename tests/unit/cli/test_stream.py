"""jobctl stream, over the real actors and files."""

from __future__ import annotations

import io
import json
import os
import random
from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure
from jobd.cli.streams.stream_input import requests_of
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade, facade
from tests.unit.memory.topics import topics_of

NAMES = (f"topic.{number:03d}" for number in count())


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Facade]:
    with facade() as one, topics_of(one, tmp_path_factory.mktemp("topics")):
        yield one


@pytest.fixture
def topic(jobctl: InProcess) -> str:
    name = next(NAMES)
    assert jobctl("stream", "create", name, "--partitions", "2").err == f"stream/{name} created\n"
    return name


def file_of(directory: Path, content: bytes) -> str:
    (directory / "lines").write_bytes(content)
    return str(directory / "lines")


def parsed(out: bytes) -> list[Any]:
    return [json.loads(line) for line in out.splitlines()]


def test_a_topic_is_changed_shown_and_deleted(jobctl: InProcess, topic: str) -> None:
    assert "configured" in jobctl("stream", "create", topic, "--retention=36h", "--compact").err
    _, row = jobctl("stream", "list", "--prefix", topic).text.splitlines()
    assert row.split()[:5] == [topic, "2", "0", "0", "36h,compact"]
    assert jobctl("stream", "get", topic).out.split()[-8:] == b"1 n1 n1 n1 0 0 0 0".split()
    jobctl("stream", "delete", f"stream/{topic}", code=0)
    for verb in (("get", topic), ("produce", topic, os.devnull), ("tail", topic)):
        jobctl("stream", *verb, code=NOT_FOUND)


@pytest.mark.slow
def test_lines_become_records_and_these_can_be_produced_again(
    jobctl: InProcess, topic: str, tmp_path: Path
) -> None:
    lines = file_of(tmp_path, b'\xef\xbb\xbf{"n":1e999}\r\n\r\n \nhello \r\n\xff\nlast')
    ran = jobctl("stream", "produce", topic, lines, "--key=k", "--header=h=1")
    assert ran.err == "4 records produced\n"
    out = jobctl("stream", "consume", topic).out
    assert b'"key":"k","data":{"n":1e999},"headers":{"h":"1"}}\n' in out
    found = [each.get("text") or each.get("base64") for each in parsed(out)]
    assert found == [None, "hello ", "/w==", "last"]
    jobctl("stream", "create", "copy", "--partitions=2")
    jobctl("stream", "produce", "copy", file_of(tmp_path, out), "--records")
    assert jobctl("stream", "consume", "copy").out == out
    assert jobctl("stream", "tail", "copy", "-n", "4", "--limit=4").out == out


@pytest.mark.slow
def test_consume_goes_through_pages(jobctl: InProcess, topic: str, tmp_path: Path) -> None:
    lines = file_of(tmp_path, b"".join(b"%d\n" % number for number in range(4_100)))
    jobctl("stream", "produce", topic, lines, "--partition=1")
    out = jobctl("stream", "consume", topic, "--offset=50", "--limit=4001").out
    assert [each["data"] for each in parsed(out)] == list(range(50, 4_051))
    assert jobctl("stream", "consume", topic, "--partition=0").out == b""


def test_a_wrong_line_says_how_far_it_came(jobctl: InProcess, topic: str, tmp_path: Path) -> None:
    lines = file_of(tmp_path, b'{"data": 1}\n\n{"data": 2},{"data": 3}\n{"data": 4}\n')
    ran = jobctl("stream", "produce", topic, lines, "--records", code=USAGE)
    assert ran.err.startswith("jobctl: 1 record produced before this failed\njobctl: line 3: ")
    assert len(parsed(jobctl("stream", "consume", topic).out)) == 1
    utf16 = file_of(tmp_path, "a\r\n".encode("utf-16"))
    assert "UTF-16" in jobctl("stream", "produce", topic, utf16).err


class Trickle(io.BytesIO):
    """A pipe that gives a few bytes at a time."""

    def read1(self, size: int | None = -1) -> bytes:
        return super().read1(1 + self.tell() % 5)


def test_lines_are_the_same_however_they_are_cut() -> None:
    dice = random.Random(1)
    for _ in range(300):
        text = "".join(dice.choices('aé "\\\r\n\n', k=20))
        bodies = requests_of(Trickle(text.encode("utf-8-sig")), {"key": None})
        sent = [record["text"] for _, body in bodies for record in json.loads(body)["records"]]
        assert sent == [line.removesuffix("\r") for line in text.split("\n") if line.strip()]


def test_a_line_without_an_end_is_not_kept() -> None:
    with Path("/dev/zero").open("rb") as endless, pytest.raises(Failure, match="line 1 is too"):
        list(requests_of(endless, {"key": None}))
