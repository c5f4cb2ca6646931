"""The steps with which a reader follows a remedy that names a setting, but has no line to copy.

Each step first checks that the warning has the words that it follows.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial

import pytest

from tests.integration.advice.reader import Reader, Screen, Step

Follow = Callable[..., Screen]


@pytest.fixture
def follow(reader: Reader, request: pytest.FixtureRequest) -> Follow:
    """`Reader.follow` for the code in the test's name: `test_CODE`, or `test_CODE__variant`."""
    code = request.node.originalname.removeprefix("test_").partition("__")[0]
    return partial(reader.follow, warning=code)


def typing(words: str, line: str) -> Step:
    """Type another line."""

    def step(reader: Reader, screen: Screen) -> Screen:
        assert words in screen.text, screen
        return reader.type(line)

    return step


def writing(words: str, files: Mapping[str, str]) -> Step:
    """Write files, and repeat the line."""

    def step(reader: Reader, screen: Screen) -> Screen:
        reader.write(files)
        return typing(words, screen.line)(reader, screen)

    return step


def editing(words: str, old: str, new: str = "", file: str = "job.yaml") -> Step:
    """Replace some text of a file, and repeat the line. `new` defaults to the printed words."""

    def step(reader: Reader, screen: Screen) -> Screen:
        text = (reader.folder / file).read_text()
        assert old in text
        return writing(words, {file: text.replace(old, new or words.strip("`"))})(reader, screen)

    return step


def adding(words: str, flags: str = "") -> Step:
    """Repeat a line with more flags before its `--`. They default to the printed words."""

    def step(reader: Reader, screen: Screen) -> Screen:
        line, dashes, rest = screen.line.partition(" -- ")
        return typing(words, f"{line} {flags or words}{dashes}{rest}")(reader, screen)

    return step


def done(reader: Reader, line: str) -> str:
    """Type a line that must succeed, and return its output."""
    screen = reader.type(line)
    assert screen.status == 0, screen
    return screen.text
