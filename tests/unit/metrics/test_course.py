"""Which logs of a job's attempts show that the last one has started over."""

import msgspec
import pytest

from actors.core.metrics.course import is_awaited, joined, setback
from actors.core.metrics.summary import LogSummary
from tests.unit.metrics.captured import CAPTURED
from tests.unit.metrics.findings import summarized

EPOCH = "epoch {}/100"
STEP = "iter {}: loss 2.31, time 40.12ms"
BAR = "\rEpoch {}:  50%|#####     | 5/10 [00:01<00:01,  5.0it/s, loss=0.4]"
PLAIN_BAR = "\r{0}%|#####     | {0}/100 [00:01<00:01,  5.0it/s, loss=0.4]"


def log(line, *numbers):
    return "".join(line.format(number) + "\n" for number in numbers)


def nested(outer, inner, line="epoch {} step {{}}/100 loss=0.5"):
    return "".join(log(line.format(number), *inner) for number in outer)


def courses(*logs):
    *earlier, now = (summarized(each).course for each in logs)
    return joined(earlier), now


STARTED_OVER = {
    "epochs": ([log(EPOCH, *range(1, 16)), log(EPOCH, 1)], ("epoch", 1, 15)),
    "steps": ([log(STEP, 0, 10, 20, 30), log(STEP, 0)], ("step", 0, 30)),
    "epochs in bars": ([log(BAR, 0, 0, 1, 2), log(BAR, 0)], ("epoch", 0, 2)),
    "fractions of an epoch": (
        [log("{{'loss': 1.2, 'epoch': {}}}", *each) for each in ([0.01, 0.02, 0.4], [0.01])],
        ("epoch", 0.01, 0.4),
    ),
    "reports": (
        [log('::report {{"step": {}, "loss": 1}}', *each) for each in ([1, 2, 3], [1])],
        ("step", 1, 3),
    ),
    "steps printed by the clock": ([log(STEP, 13, 27, 900), log(STEP, 14)], ("step", 14, 900)),
    "steps of one long epoch": (
        [nested([1], [1, 2, 60]), nested([1], [1])],
        ("step", 1, 60),
    ),
    "after an attempt that resumed": (
        [log(EPOCH, 1, 2, 3), log(EPOCH, 3, 4, 9), log(EPOCH, 1)],
        ("epoch", 1, 9),
    ),
    "after a silent attempt": ([log(EPOCH, 1, 2, 3), "", log(EPOCH, 1)], ("epoch", 1, 3)),
    "already past the old end": ([log(EPOCH, 1, 2, 3), log(EPOCH, 1, 2, 3, 4)], ("epoch", 1, 3)),
}
NO_NOTICE = {
    "resumed": [log(EPOCH, *range(1, 16)), log(EPOCH, 15)],
    "resumed at an early checkpoint": [log(EPOCH, *range(1, 16)), log(EPOCH, 2)],
    "resumed twice at one checkpoint": [
        log(EPOCH, *range(1, 9)),
        log(EPOCH, *range(5, 12)),
        log(EPOCH, 5),
    ],
    "began midway, and resumed there": [log(EPOCH, 50, 51, 52, 53), log(EPOCH, 50)],
    "repeats its last epoch": [log(EPOCH, 1, 2), log(EPOCH, 1)],
    "a bar without an epoch": [log(PLAIN_BAR, 1, 2, 90), log(PLAIN_BAR, 1)],
    "bars of files": [
        log("[{}/8]: 5%|# | 5/100 [00:01<00:01]", *each) for each in ([1, 2, 7], [1])
    ],
    "reported progress alone": [
        log('::report {{"done": {}, "total": 9}}', *each) for each in ([1, 2, 7], [1])
    ],
    "the steps of each epoch": [nested([1, 2, 3], [1, 2, 60]), nested([3], [1])],
    "the steps of the second epoch": [nested([1], [1, 2, 60]), nested([2], [1])],
    "the steps of unnamed epochs": [log(STEP, 0, 1, 9, 0, 1), log(STEP, 0)],
    "the epochs of each fold": [log(EPOCH, 1, 2, 3, 1, 2), log(EPOCH, 1)],
    "new epochs, continued steps": [
        nested([1], [1, 2]) + nested([2], [3]) + nested([3], [4]),
        nested([1], [4]),
    ],
    "guesses before its reports": [
        log(EPOCH, 1, 2, 3) + log('::report {{"epoch": {}}}', 7),
        log(EPOCH, 1) + log('::report {{"epoch": {}}}', 7),
    ],
}


@pytest.mark.parametrize(("logs", "expected"), STARTED_OVER.values(), ids=STARTED_OVER)
def test_an_attempt_that_has_started_over(logs, expected):
    assert setback(*courses(*logs)) == expected


@pytest.mark.parametrize("logs", NO_NOTICE.values(), ids=NO_NOTICE)
def test_an_attempt_that_has_not(logs):
    assert setback(*courses(*logs)) is None


def test_an_attempt_is_watched_only_until_its_counters_are_known():
    trained = log(EPOCH, 1, 2, 3)
    assert is_awaited(*courses(trained, "loading\n"))
    assert not is_awaited(*courses(trained, log(EPOCH, 3)))
    assert not is_awaited(*courses("compiling\n", ""))


def test_the_epochs_of_lightning_are_followed():
    counter = summarized(CAPTURED["Lightning 2.6"]["stdout"]).course["epoch"]
    assert (counter.first, counter.reached, counter.repeats) == (0, 1, False)


def test_a_summary_without_a_course_opens():
    stored = msgspec.to_builtins(LogSummary(next_seq=7))
    del stored["course"]
    assert msgspec.convert(stored, LogSummary) == LogSummary(next_seq=7)
