"""The previous release's routes, fields, flags, keys, metrics and Python names still exist."""

from __future__ import annotations

import copy
import json

import pytest

from actors.backends.old_entry_points import OLD_ENTRY_POINTS
from tests.docs.pages import ROOT
from tests.unit.compatibility.http_api import http_facts
from tests.unit.compatibility.listing import RELEASED, Fact, parse, render, surface
from tests.unit.compatibility.python_api import PUBLIC_MODULES

(LISTING,) = RELEASED.glob("*.txt")
# What this version removes on purpose: a subject and a name of the listing, and the changelog's
# words for them. A command takes its options along. Empty this table when you replace the listing.
REMOVED: dict[Fact, str] = {
    ("jobctl cluster", "promote"): "cluster promote",
    ("jobctl hook", "put"): "hook put",
    ("jobctl job", "artifacts"): "job artifacts",
    ("jobctl job", "explain"): "job explain",
    ("jobctl pipeline", "apply"): "pipeline apply",
    ("jobctl pipeline", "run"): "pipeline run",
    ("jobctl pipeline trigger", "--inputs"): "--inputs",
    ("jobctl schedule", "put"): "schedule put",
    ("jobctl schedule", "run"): "schedule run",
    ("jobctl trigger", "put"): "trigger put",
    ("schema Place", "unpinned:Unpinned"): "unpinned",
    ("schema Place", "unpinned:null"): "unpinned",
}


@pytest.fixture(scope="module")
def present():
    return surface(ROOT) | {("programs", name) for name in OLD_ENTRY_POINTS}


@pytest.fixture(scope="module")
def released():
    return parse(LISTING.read_text("utf-8"))


def test_everything_in_the_release_is_still_there(released, present):
    commands = {" ".join(fact) for fact in REMOVED}
    lost = render(fact for fact in released - present - REMOVED.keys() if fact[0] not in commands)
    assert not lost, f"users of {LISTING.stem} rely on these names, so put them back:\n{lost}"


def test_the_old_entry_points_stay_for_one_release():
    assert LISTING.stem == "0.9.0", "delete what actors/backends/old_entry_points.py lists"


def test_the_changelog_announces_each_removal(released, present):
    assert REMOVED.keys() <= released - present
    changelog = (ROOT / "CHANGELOG.md").read_text("utf-8")
    news = changelog[: changelog.index(f"\n## {LISTING.stem}\n")]
    assert [words for words in REMOVED.values() if f"`{words}`" not in news] == []


def test_the_enumerations_of_responses_have_no_new_values(released, present):
    """Generated clients reject a whole response for one unknown value: add a field instead."""
    responses = {subject for subject, name in released if name.endswith("!")}
    closed = {(subject, name.partition("=")[0]) for subject, name in released if "=" in name}
    # The one exception, which docs/reference/compatibility.md describes.
    closed -= {("schema JobView", "type"), ("schema JobDetail", "type")}
    added = {
        (subject, name)
        for subject, name in present - released
        if subject in responses and "=" in name and (subject, name.partition("=")[0]) in closed
    }
    assert not render(added)


@pytest.mark.slow
def test_a_list_reads_back_as_it_was_written(present):
    assert parse(render(present)) == present


def test_the_page_names_the_release_and_every_public_module():
    page = (ROOT / "docs/reference/compatibility.md").read_text("utf-8")
    assert f"the previous release, which is {LISTING.stem}." in page
    for name in PUBLIC_MODULES:
        assert f"\n| `{name}` |" in page


@pytest.mark.slow
def test_a_removal_deep_in_a_schema_is_noticed():
    document = json.loads((ROOT / "tests/unit/http/openapi.json").read_text("utf-8"))
    changed = copy.deepcopy(document)
    schemas = changed["components"]["schemas"]
    del schemas["JsJob"]["properties"]["placement"]["properties"]["labels"]
    schemas["JobDetail"]["required"].remove("state")
    lost = {*http_facts(document)} - {*http_facts(changed)}
    assert {("schema JsJob", "placement.labels:object"), ("schema JobDetail", "state!")} <= lost
