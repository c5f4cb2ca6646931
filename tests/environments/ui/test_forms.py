"""Forms for specs and inputs, and completion in the editor."""

from __future__ import annotations

import json
import re

from playwright.sync_api import expect

YAML = {"Content-Type": "application/yaml"}
LONG_ID = 3544790567247868102

DEPLOY = """name: deploy
inputs:
  required: [version]
  properties:
    version: {type: string, description: The tag to deploy}
    target: {enum: [staging, production], default: staging}
    replicas: {type: integer, default: 2}
    dry_run: {type: boolean}
    note: {type: string, default: routine}
jobs:
  approval: {gate: {}}
"""

WRITTEN = f"""# Runs on the PC.
name:   'fit'   # keep it short
type: command
shell: |  # two steps
    prepare
    train
input:
  seed: {LONG_ID}  # from the paper
  rate: 1.0
  mode: fast
input_schema:
  properties:
    seed: {{type: integer}}
    rate: {{type: number}}
    mode: {{enum: [fast, exact]}}
    tags: {{type: array}}
labels: {{ code: 077,   ok: no }}
"""


def field(tab, label):
    return tab.main.get_by_label(label, exact=True)


def editor_has(tab, text):
    expect(tab.editor.locator(".cm-line")).to_have_count(text.count("\n") + 1)
    assert tab.editor.locator(".cm-line").all_text_contents() == text.split("\n")


def test_the_arguments_of_an_earlier_job_have_a_field(memory_tab):
    tab, spec = memory_tab, {"name": "fit", "type": "command", "cmd": "fit", "args": ["--lr", "1"]}
    tab.log_in(f"/jobs/new?from={tab.node.call('POST', '/jobs', spec)['id']}")
    expect(field(tab, "Arguments")).to_have_value("--lr\n1")
    field(tab, "Arguments").fill("--lr\n2\n")
    tab.button("Run job").click()
    tab.page.wait_for_url("**/job?id=*")
    assert tab.node.call("GET", "/jobs")["items"][0]["command"] == "fit --lr 2"


def test_a_nightly_job_is_created_with_the_form(memory_tab):
    tab = memory_tab
    tab.tolerate("422")
    tab.log_in("/definitions?kind=schedule")
    tab.button("New definition").click()
    field(tab, "Name").fill("backup")
    field(tab, "Shell command").fill("restic backup: '#1'")
    field(tab, "Cron expression").fill("30 3 30 2 *")
    expect(tab.main.get_by_role("alert")).to_contain_text("never")
    field(tab, "Cron expression").fill("30 3 * * *")
    field(tab, "Time zone").fill("Asia/Tokyo")
    field(tab, "Maximum attempts").fill("3")
    field(tab, "Timeout").fill("1h")
    field(tab, "Timeout").clear()
    coming = tab.main.get_by_role("region", name="Next runs")
    expect(coming).to_contain_text("At 03:30, every day (Asia/Tokyo)")
    expect(coming.locator("p")).to_contain_text(["03:30:00"] * 5)
    tab.button("Save").click()
    expect(tab.main.locator("h1")).to_have_text("backup")
    schedule = tab.node.call("GET", "/schedules/backup")
    assert (schedule["cron"], schedule["timezone"]) == (["30 3 * * *"], "Asia/Tokyo")
    assert schedule["spec"]["argv"][2] == "restic backup: '#1'"
    assert schedule["spec"]["retry"]["max_attempts"] == 3


def test_the_form_changes_only_its_own_value_in_the_yaml(memory_tab):
    tab = memory_tab
    tab.tolerate("400", "422")
    tab.log_in("/jobs/new")
    tab.write(WRITTEN)
    expect(field(tab, "seed")).to_have_value(str(LONG_ID))
    expect(field(tab, "rate")).to_have_value("1.0")
    expect(field(tab, "Shell command")).to_have_value("prepare\ntrain\n")

    field(tab, "Name").clear()
    field(tab, "Name").press_sequentially("123")
    field(tab, "Shell command").fill("prepare\ntest\n")
    field(tab, "rate").clear()
    field(tab, "tags").press_sequentially('["a", 2.50]')
    field(tab, "seed").fill(str(LONG_ID + 1))
    field(tab, "mode").select_option("exact")
    field(tab, "Timeout").fill("2h")
    changed = (
        WRITTEN.replace("'fit'", '"123"')
        .replace("    prepare\n    train", "  prepare\n  test")
        .replace("  rate: 1.0\n  mode: fast", '  mode: exact\n  tags: ["a", 2.50]')
        .replace(str(LONG_ID), str(LONG_ID + 1))
    )
    editor_has(tab, f"{changed}timeout: 2h\n")

    tab.write('{"name": "json", "type": "command", "cmd": "true"}')
    expect(field(tab, "Name")).to_have_value("json")
    expect(field(tab, "Shell command")).to_have_count(0)
    field(tab, "Timeout").fill("5m")
    editor_has(tab, '{"name": "json", "type": "command", "cmd": "true", timeout: 5m}')
    tab.button("Run job").click()
    expect(tab.main.locator("h1")).to_have_text("json")


def test_the_form_leaves_alone_what_it_cannot_change(memory_tab):
    tab = memory_tab
    tab.tolerate("400", "422")
    tab.log_in("/jobs/new")
    tab.write("name: [unfinished")
    expect(field(tab, "Name")).to_be_disabled()
    tab.write("name: a\nretry: often")
    field(tab, "Maximum attempts").fill("3")
    tab.sees("The form can't change Maximum attempts")
    editor_has(tab, "name: a\nretry: often")
    commented = "input_schema: {}\ninput:\n  tags:\n    - a  # why\n    - b"
    tab.write(commented)
    field(tab, "tags").fill("[]")
    tab.sees("The form can't change tags")
    editor_has(tab, commented)


def test_a_pipeline_is_run_with_inputs_and_repeated_with_changes(memory_tab):
    tab = memory_tab
    tab.node.call("PUT", "/pipelines/deploy", DEPLOY.encode(), YAML)

    def inputs_of_shown_run():
        return tab.node.call("GET", f"/runs/{tab.page.url.split('id=')[1]}")["inputs"]

    tab.log_in("/definition?kind=pipeline&name=deploy")
    tab.button("Run now").click()
    expect(tab.dialog).to_contain_text(re.compile("The tag to deploy · Required.*Default: staging"))
    tab.dialog.get_by_label("target").select_option("production")
    tab.dialog.get_by_label("replicas").fill("many")
    expect(tab.dialog.get_by_role("alert")).to_contain_text("The value of replicas is not valid")
    tab.confirm({"version": "1.10", "replicas": str(LONG_ID), "note": ""})
    expect(tab.main.locator("h1")).to_have_text("Run of deploy")
    first = {"version": "1.10", "target": "production", "replicas": LONG_ID, "note": ""}
    assert inputs_of_shown_run() == first

    before = tab.page.url
    tab.press("Run with changes")
    tab.dialog.get_by_label("dry_run").select_option("true")
    tab.confirm({"version": "1.11"})
    expect(tab.page).not_to_have_url(before)
    assert inputs_of_shown_run() == first | {"version": "1.11", "dry_run": True}


def test_inputs_that_the_schema_does_not_name_are_typed_as_json(memory_tab):
    tab = memory_tab
    inputs = {"additionalProperties": True}
    spec = {"name": "open", "inputs": inputs, "jobs": {"approval": {"gate": {}}}}
    tab.node.call("PUT", "/pipelines/open", spec)
    tab.log_in("/definition?kind=pipeline&name=open")
    tab.act("Run now", {"Other inputs, as JSON": '{"ratio": 1.0}'})
    (run,) = tab.node.call("GET", "/runs")["items"]
    assert json.dumps(tab.node.call("GET", f"/runs/{run['id']}")["inputs"]) == '{"ratio": 1.0}'


def test_the_editor_completes_keys_and_values(memory_tab):
    tab = memory_tab
    tab.tolerate("400", "422")
    tab.log_in("/definitions/new?tab=pipeline")
    tab.write("name: a\njobs:\n  ask:\n    gate:\n      ")
    for typed, offered in (("on_t", "on_timeout"), ("app", "approve")):
        tab.page.keyboard.type(typed)
        tab.main.get_by_role("option", name=offered).click()
    editor_has(tab, "name: a\njobs:\n  ask:\n    gate:\n      on_timeout: approve")

    tab.go("Jobs")
    tab.button("New job").click()
    tab.write("type: command\n")
    tab.page.keyboard.type("re")
    expect(tab.main.get_by_role("option", name="retry")).to_be_visible()
    expect(tab.main.get_by_role("option", name="registry_auth")).to_have_count(0)


def test_the_editor_completes_inside_brackets(memory_tab):
    tab = memory_tab
    tab.tolerate("400", "422")
    tab.log_in("/definitions/new?tab=pipeline")
    tab.write('jobs: {"ask": {gate: {description: "a, b", ')
    for typed, offered in (("on_t", "on_timeout"), ("app", "approve")):
        tab.page.keyboard.type(typed)
        tab.main.get_by_role("option", name=offered).click()
    editor_has(tab, 'jobs: {"ask": {gate: {description: "a, b", on_timeout: approve')
    tab.write("jobs:\n  a:\n    retry: {retry_on: [exit, ")
    tab.page.keyboard.type("ti")
    expect(tab.main.get_by_role("option", name="timeout")).to_be_visible()


def test_a_pipelines_schedule_is_put_into_words_with_its_chosen_minute(memory_tab):
    tab = memory_tab
    tab.tolerate("400", "422")
    tab.log_in("/definitions/new?tab=pipeline")
    tab.write("name: nightly\nschedule: H 3~3 * * *\njobs: {ask: {gate: {}}}")
    coming = tab.main.get_by_role("region", name="Next runs")
    expect(coming).to_contain_text(re.compile(r"At (03:\d\d), every day \(UTC\).* \1:00"))


def test_a_schema_with_references_gets_the_same_fields(memory_tab):
    tab = memory_tab
    properties = {
        "size": {"$ref": "#/$defs/Size", "default": "small"},
        "note": {"anyOf": [{"type": "string"}, {"type": "null"}], "default": None},
        "tag": {"allOf": [{"$ref": "#/$defs/Tag"}]},
    }
    definitions = {
        "Size": {"title": "Size", "enum": ["small", "large"]},
        "Tag": {"type": "string", "description": "A Git tag"},
        "Order": {"properties": properties, "required": ["tag"]},
    }
    inputs = {"$ref": "#/$defs/Order", "$defs": definitions}
    spec = {"name": "order", "inputs": inputs, "jobs": {"ask": {"gate": {}}}}
    tab.node.call("PUT", "/pipelines/order", spec)
    tab.log_in("/definition?kind=pipeline&name=order")
    tab.button("Run now").click()
    expect(tab.dialog).to_contain_text("A Git tag · Required")
    tab.dialog.get_by_label("size", exact=True).select_option("large")
    tab.confirm({"tag": "1.10", "note": "by air"})
    expect(tab.main.locator("h1")).to_have_text("Run of order")
    (run,) = tab.node.call("GET", "/runs")["items"]
    sent = tab.node.call("GET", f"/runs/{run['id']}")["inputs"]
    assert sent == {"size": "large", "note": "by air", "tag": "1.10"}


def test_an_input_shows_its_range_and_its_own_problems(tab):
    properties = {
        "canary_percent": {"type": "integer", "minimum": 0, "maximum": 100},
        "cost centre": {"type": "string", "maxLength": 4},
        "zones": {"type": "array", "items": {"type": "string"}},
    }
    inputs = {"properties": properties, "maxProperties": 2}
    spec = {"name": "canary", "inputs": inputs, "jobs": {"ask": {"gate": {}}}}
    tab.node.call("PUT", "/pipelines/canary", spec)
    tab.tolerate("400")
    tab.log_in("/definition?kind=pipeline&name=canary")
    tab.button("Run now").click()
    tab.confirm({"canary_percent": "150", "cost centre": "north; east", "zones": "[1]"})
    percent, centre, zones = (tab.dialog.locator("label", has_text=name) for name in properties)
    expect(percent).to_contain_text("At least 0, at most 100")
    expect(percent.get_by_role("alert")).to_have_text("150 is greater than the maximum of 100")
    expect(centre.get_by_role("alert")).to_have_text("'north; east' is too long")
    expect(zones.get_by_role("alert")).to_have_text("zones[0]: 1 is not of type 'string'")
    expect(tab.dialog.locator(".notice")).to_contain_text("has too many properties")
    expect(tab.dialog.locator(".notice")).not_to_contain_text("greater than")


def test_a_text_input_keeps_its_line_breaks(tab):
    inputs = {"properties": {"prompt": {"type": "string"}}}
    jobs = {"ask": {"type": "command", "cmd": "true"}}
    tab.node.call("PUT", "/pipelines/poem", {"name": "poem", "inputs": inputs, "jobs": jobs})
    tab.log_in("/definition?kind=pipeline&name=poem")
    tab.main.locator("header button.main").click()
    tab.dialog.get_by_label("prompt", exact=True).fill("one\ntwo")
    tab.dialog.locator("button.main").click()
    expect(tab.dialog).to_have_count(0)
    (run,) = tab.node.call("GET", "/runs?pipeline=poem")["items"]
    assert tab.node.call("GET", f"/runs/{run['id']}")["inputs"] == {"prompt": "one\ntwo"}
