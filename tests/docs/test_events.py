"""The page of event types lists the events that JobD emits, and the fields of their data."""

from __future__ import annotations

import json
import re
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from actors.core.spec.event_types import EVENT_FIELDS, FAILURE_REASONS
from tests.docs.pages import ROOT, table
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl

SPECS = """
{name: flaky, type: command, shell: exit 1, retry: {max_attempts: 2, delay: 10ms}}
---
{name: fan, type: command, cmd: "true", tasks: 2}
---
{name: nightly, type: command, cmd: "true", trigger: {cron: "0 3 * * *"}}
---
name: report
jobs:
  each: {type: command, cmd: "true", map: {over: [1]}}
  approval: {gate: {timeout: 1h}, needs: [each]}
  publish: {type: command, cmd: "false", needs: [approval]}
  announce: {type: command, cmd: "true", needs: [publish]}
"""


def listed() -> dict[str, set[str]]:
    """Return the fields of each type: those in its row, and those that its section shares."""
    fields = {}
    for section in (ROOT / "docs/reference/events.md").read_text("utf-8").split("\n## "):
        if "\n| type |" in section:
            shared = "".join(re.findall(r"(?ms)^Shared fields:.*?\n\n", section))
            for types, _, *own in table(section, "type"):
                for type_ in re.findall(r"`(jobd:[\w:]+)`", types):
                    fields[type_] = set(re.findall(r"`(\w+)`", "".join([shared, *own])))
    return fields


def test_the_page_has_the_types_and_fields_against_which_specs_are_checked() -> None:
    page = listed()
    assert page.keys() == EVENT_FIELDS.keys()
    assert [type_ for type_, fields in EVENT_FIELDS.items() if fields - page[type_]] == []


def test_a_filter_accepts_every_documented_reason() -> None:
    parts = (ROOT / "docs/reference/failure-reasons.md").read_text("utf-8").split("\n\n")
    tables = [table(f"{part}\n", "reason") for part in parts if part.startswith("| reason |")]
    reasons = set(re.findall(r"`(\w+)`", "".join(row[0] for rows in tables for row in rows)))
    assert reasons and reasons - FAILURE_REASONS["jobd:job:failed"] == set()


def test_every_javascript_constant_has_a_row() -> None:
    source = (ROOT / "actors/runners/javascript/web/jobd.js").read_text("utf-8")
    nouns = re.findall(r'(\w+): "(.+)"', source.split("const EVENTS = {")[1].split("}")[0])
    types = {f"jobd:{noun}:{word}" for noun, words in nouns for word in words.split()}
    assert "jobd:job:failed" in types
    assert types - listed().keys() == set()


def test_every_type_in_the_source_has_a_row() -> None:
    modules = [path for package in ("actors", "jobd") for path in (ROOT / package).rglob("*.py")]
    source = "".join(path.read_text("utf-8") for path in modules)
    types = set(re.findall(r'["`](jobd:\w+:\w+)["`]', source))
    assert "jobd:node:wanted" in types
    assert types - listed().keys() == set()


@pytest.mark.slow
def test_a_node_emits_only_listed_types_and_fields(tmp_path: Path) -> None:
    (tmp_path / "specs.yaml").write_text(SPECS)
    with running(tmp_path / "data") as node:
        jobctl = Jobctl(node.data)

        def events(*args: str) -> list[dict[str, Any]]:
            listed = jobctl("event", "list", "--limit=500", "-ojson", *args, code=0).out
            return list(json.loads(listed)["items"])

        jobctl("apply", "-f", str(tmp_path / "specs.yaml"), code=0)
        jobctl("schedule", "fire", "nightly", code=0)
        jobctl("pipeline", "trigger", "report", code=0)
        until(lambda: events("--type=jobd:step:waiting"))
        jobctl("runs", "approve", "report", code=0)
        until(lambda: events("--type=jobd:pipeline:failed"))
        for name, end in (("flaky", "failed"), ("fan", "completed"), ("nightly", "completed")):
            until(partial(events, f"--type=jobd:job:{end}", f"--filter=name={name}"))
        emitted = events()
    fields = EVENT_FIELDS
    assert {event["type"] for event in emitted} - fields.keys() == set()
    pairs = {(event["type"], field) for event in emitted for field in event["data"]}
    assert {(type_, field) for type_, field in pairs if field not in fields[type_]} == set()
