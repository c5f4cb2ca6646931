"""Addresses that releases have printed, or that you may have bookmarked in the UI, still work."""

from __future__ import annotations

import json
from pathlib import Path

from tests.docs.pages import ROOT, anchors

MOVES_FILE = "jobd/ui/web/src/lib/manual-moves.json"
MOVES: dict[str, str] = json.loads((ROOT / MOVES_FILE).read_text("utf-8"))
RELEASED_PAGES = Path(__file__).with_name("released_pages.txt").read_text("utf-8").split()
# A message names a file or a heading, which no redirection could replace.
IN_MESSAGES = (
    "internals/log",
    "recipes/build-image#add-packages-to-an-image",
    "recipes/build-image#use-a-conda-environment",
    "recipes/build-image#use-a-dockerfile",
    "reference/broadcast-spec",
    "reference/hook-spec",
    "reference/job-spec",
    "reference/notices",
    "reference/pipeline-spec",
    "reference/registration",
)


def exists(address: str) -> bool:
    name, _, fragment = address.partition("#")
    page = ROOT / "docs" / f"{name}.md"
    return page.is_file() and (not fragment or fragment in anchors(page.read_text("utf-8")))


def test_what_released_messages_name_exists() -> None:
    assert [address for address in IN_MESSAGES if not exists(address)] == []


def test_every_released_page_exists_or_has_moved() -> None:
    gone = [page for page in RELEASED_PAGES if not exists(page) and page not in MOVES]
    assert gone == [], f"Give the new addresses in {MOVES_FILE}."


def test_every_move_leads_from_a_missing_address_to_one_that_exists() -> None:
    assert {old: new for old, new in MOVES.items() if exists(old) or not exists(new)} == {}
