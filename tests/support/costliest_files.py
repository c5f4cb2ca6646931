"""A pytest plugin that ends a run of several files with a list of the costliest."""

from __future__ import annotations

from collections import Counter

_SECONDS = Counter()


def pytest_runtest_logreport(report):
    _SECONDS[report.nodeid.partition("::")[0]] += report.duration


def pytest_terminal_summary(terminalreporter):
    if len(_SECONDS) > 1:
        terminalreporter.section(f"costliest files, of {_SECONDS.total():.0f} s in all processes")
        for file, seconds in _SECONDS.most_common(10):
            terminalreporter.line(f"{seconds:7.1f} s  {file}")
