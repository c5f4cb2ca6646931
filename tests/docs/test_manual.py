"""The manual stays short, describes today's product, and leads with the main changes."""

from __future__ import annotations

import re

import pytest

from scripts.documentation.website import INDEXES
from tests.docs.pages import ROOT, TOO_LONG, pages_in, words_in

DOCS = ROOT / "docs"
MANUAL = pages_in("start", "guides", "recipes", "operations")
CHANGELOG = (ROOT / "CHANGELOG.md").read_text("utf-8")
# A generated page begins with a comment, and the generated tables of other pages lie between two.
GENERATED_TABLES = re.compile(
    r"(?ms)^<!-- (?:keys|job|task|attempt) -->$.*?^<!-- (?:/keys|end) -->$"
)
HAND_WRITTEN_REFERENCE = {
    page.name: GENERATED_TABLES.sub("", text)
    for page in pages_in("reference")
    if not (text := page.read_text("utf-8")).startswith("<!--")
}


def test_the_readme_has_at_most_1_100_words() -> None:
    assert words_in(ROOT / "README.md") <= 1_100, TOO_LONG


def test_the_rules_fit_on_one_page() -> None:
    rules = DOCS / "start" / "rules.md"
    assert words_in(rules) <= 500, TOO_LONG
    exceptions = re.findall(r"\bexcept", rules.read_text("utf-8"), re.IGNORECASE)
    assert len(exceptions) <= 3, "Word the rule so that it holds."


def test_the_manual_has_at_most_45_000_words() -> None:
    assert words_in(*MANUAL) <= 45_000, TOO_LONG


def test_the_hand_written_reference_has_at_most_57_595_words() -> None:
    assert sum(len(text.split()) for text in HAND_WRITTEN_REFERENCE.values()) <= 57_595, TOO_LONG


def test_each_hand_written_reference_page_opens_with_an_example() -> None:
    openings = {name: text.partition("\n## ")[0] for name, text in HAND_WRITTEN_REFERENCE.items()}
    lacking = [name for name, text in openings.items() if not re.search(r"```|For\sexample", text)]
    assert lacking == [], "Begin with the page's rule and one example."


def test_there_are_at_most_35_guides() -> None:
    assert len(pages_in("guides")) <= 35, "Add the topic to the guide for the same task."


@pytest.mark.parametrize("folder", INDEXES)
def test_an_index_fits_on_two_screens(folder: str) -> None:
    lines = list(filter(None, (ROOT / folder / "README.md").read_text("utf-8").splitlines()))
    assert len(lines) <= 70, "Merge pages that serve the same task."
    assert len([line for line in lines if not line.startswith(("#", "- ["))]) <= 1, (
        "An index counts toward no budget of words, so it may only list pages."
    )


def test_only_the_pages_on_compatibility_name_older_releases() -> None:
    _, *older = re.findall(r"^## (\d+\.\d+\.\d+)", CHANGELOG, re.MULTILINE)
    release = re.compile(rf"(?<![\w.=-])(?:{'|'.join(map(re.escape, older))})\b")
    pages = [*MANUAL, *(DOCS / "reference").glob("*.md")]
    naming = [page.name for page in pages if release.search(page.read_text("utf-8"))]
    assert sorted(naming) == ["compatibility.md", "upgrade-notes.md"]


def test_each_version_begins_with_its_five_main_changes() -> None:
    for version in CHANGELOG.split("\n## ")[1:]:
        first = version.split("\n### ")[1]
        assert first.startswith("Main changes\n"), version[:20]
        assert len(re.findall(r"^\d+\. ", first, re.MULTILINE)) == 5, version[:20]


def test_each_upgrade_fits_two_screens_and_lists_changed_behavior_by_itself() -> None:
    _introduction, *upgrades, _first_release = CHANGELOG.split("\n## ")
    for version in upgrades:
        # Every changed default must have its row, so that table doesn't count.
        text = re.sub(r"\| what you did \|.*?\n\n", "", version, flags=re.DOTALL)
        assert len(text.split()) <= 700, f"{version[:5]}: move details to the upgrade notes"
        assert "\n### Changed behavior\n" in version, version[:5]


def test_the_manual_teaches_one_command_for_each_action_on_a_definition() -> None:
    older = r"(?:jobctl |`)(?:schedule|trigger|pipeline) (?:run|fire|trigger|pause|resume|delete)"
    pages = [*MANUAL, ROOT / "README.md"]
    assert [page.name for page in pages if re.search(older, page.read_text("utf-8"))] == []
