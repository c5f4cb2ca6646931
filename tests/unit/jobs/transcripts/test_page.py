"""The docs show the tables that the code runs on."""

from __future__ import annotations

from tests.unit.jobs.transcripts.page import current, parts


def test_the_pages_are_current() -> None:
    for page in parts():
        assert current(page) == page.read_text(), "run: python -m tests.unit.jobs.transcripts.page"
