"""The pages for contributors stay short enough to read."""

from __future__ import annotations

from tests.docs.pages import TOO_LONG, pages_in, words_in


def test_internals_and_decisions_have_at_most_40_000_words() -> None:
    assert words_in(*pages_in("internals", "decisions")) <= 40_000, TOO_LONG
