"""No route, field, flag, configuration key, metric or Python name of a release has disappeared."""

from __future__ import annotations

import copy
import json
import pkgutil
import re

import pytest

from tests.docs.pages import ROOT
from tests.unit.compatibility.http_api import http_facts
from tests.unit.compatibility.listing import RELEASED, parse, render, surface
from tests.unit.compatibility.python_api import PUBLIC_MODULES

VERSIONS = sorted(file.stem for file in RELEASED.glob("*.txt"))


@pytest.fixture(scope="module")
def present():
    return surface(ROOT)


def promised(version):
    """Return the surface of a release, corrected where its openapi.json misled."""
    text = (RELEASED / f"{version}.txt").read_text("utf-8")
    if version == "0.1.0-preview":
        # 0.1.0 has the same fields under the name Place. No request or response holds the name.
        return parse(re.sub(r"\bWarned\b", "Place", text))
    if version == "0.1.0":
        # It described a job with the keys of a broadcast, which a node rejects in a job.
        jobs = [f"schema {name}" for name in ("JobdJobSpec", "CommandJob", "ContainerJob", "JsJob")]
        return {
            (subject, name)
            for subject, name in parse(text)
            if subject not in jobs or not re.match(r"(broadcast|reduce)\b", name)
        }
    return parse(text)


@pytest.mark.parametrize("version", VERSIONS)
def test_everything_in_a_release_is_still_there(version, present):
    lost = render(promised(version) - present)
    assert not lost, f"users of {version} rely on these names, so put them back:\n{lost}"


@pytest.mark.parametrize("version", [each for each in VERSIONS if each != "0.1.0-preview"])
def test_the_enumerations_of_responses_have_no_new_values(version, present):
    """Generated clients reject a whole response for one unknown value: add a field instead."""
    released = promised(version)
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


def test_the_page_names_every_release_and_public_module():
    page = (ROOT / "docs/reference/compatibility.md").read_text("utf-8")
    assert VERSIONS
    for name in (*VERSIONS, *PUBLIC_MODULES):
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


@pytest.mark.parametrize(
    "path",
    [
        "jobd.atomic_file:write_atomically",
        "jobd.client.address:find_nodes",
        "jobd.client.connection:Connection",
        "jobd.client.keys:key_part",
        "jobd.client.uploads:with_uploaded_sets",
        "jobd.contexts:read_contexts",
        "jobd.discovery:local_nodes",
    ],
)
def test_the_helpers_of_the_client_keep_their_released_paths(path):
    assert callable(pkgutil.resolve_name(path))
