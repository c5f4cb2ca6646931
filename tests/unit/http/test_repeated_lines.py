"""What repeats is left out of the node's log, and counted."""

from __future__ import annotations

import io
import logging
from collections.abc import Iterator

import pytest

from actors.limits import LOG_REPEATS
from jobd.node.telemetry.repeated_lines import RepeatedLines


class Log:
    """A logger whose lines are kept, and the time that it goes by."""

    def __init__(self) -> None:
        self.now_s = 0.0
        self._text = io.StringIO()
        self._handler = logging.StreamHandler(self._text)
        self._handler.addFilter(RepeatedLines(lambda: self.now_s))
        self.logger = logging.Logger("repeated")
        self.logger.addHandler(self._handler)

    @property
    def lines(self) -> list[str]:
        return self._text.getvalue().splitlines()

    def refuse(self, times: int) -> None:
        for i in range(times):
            self.logger.warning("refused %d", i)


@pytest.fixture
def log() -> Iterator[Log]:
    yield Log()


@pytest.mark.limits("LOG_REPEATS")
def test_what_repeats_is_counted(log: Log) -> None:
    log.refuse(LOG_REPEATS + 1_000)
    log.logger.warning("something else")
    assert log.lines[0] == "refused 0"
    assert log.lines[-2:] == [
        f"refused {LOG_REPEATS - 1} (similar messages are suppressed for a minute)",
        "something else",
    ]
    assert len(log.lines) == LOG_REPEATS + 1
    log.now_s = 60
    log.refuse(1)
    assert log.lines[-1] == "refused 0 (1000 similar messages were suppressed earlier)"


def test_what_comes_now_and_then_is_all_there(log: Log) -> None:
    for _ in range(3 * LOG_REPEATS):
        log.refuse(1)
        log.now_s += 2
    assert log.lines == ["refused 0"] * 3 * LOG_REPEATS
