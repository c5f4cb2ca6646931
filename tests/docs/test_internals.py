"""The pages for contributors stay short enough to read."""

from __future__ import annotations

from tests.docs.pages import ROOT


def test_internals_and_decisions_have_at_most_40_000_words() -> None:
    pages = [*ROOT.glob("docs/internals/*.md"), *ROOT.glob("docs/decisions/*.md")]
    words = sum(len(page.read_text("utf-8").split()) for page in pages)
    assert words <= 40_000, "remove a passage that another page or a docstring repeats"
