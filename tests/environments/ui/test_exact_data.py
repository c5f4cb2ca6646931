"""The UI never changes users' data, neither when it sends the data nor when it shows it."""

from __future__ import annotations

import json
import re

from playwright.sync_api import expect

from jobd.ui import WEB

# JavaScript would round the first number and drop the fraction of the second.
LONG_ID = "3544790567247868102"
DATA = f'{{"build_id": {LONG_ID}, "ratio": 1.0}}'
SHOWN = re.compile(rf'"build_id": {LONG_ID},\s+"ratio": 1\.0')
YAML = {"Content-Type": "application/yaml"}

PIPELINE = f"""name: build
inputs: {{properties: {{build_id: {{default: {LONG_ID}}}, ratio: {{default: 1.0}}}}}}
jobs:
  copy: {{type: command, shell: 'echo ''{DATA}'' > $JOBD_OUTPUT'}}
"""


def test_only_one_module_parses_json():
    sources = (WEB / "src").rglob("*.ts*")
    parsers = [
        file.name for file in sources if re.search(r"JSON\.parse|\.json\(\)", file.read_text())
    ]
    assert parsers == ["json.ts"]


def test_inputs_outputs_and_query_results_keep_their_numbers(tab):
    tab.node.call("PUT", "/pipelines/build", PIPELINE.encode(), YAML)
    tab.log_in("/definition?kind=pipeline&name=build")
    tab.button("Run now").click()
    expect(tab.dialog.get_by_label("build_id")).to_have_value(LONG_ID)
    expect(tab.dialog.get_by_label("ratio")).to_have_value("1.0")
    tab.confirm()
    tab.button("Inputs and outputs").click()
    expect(tab.main.get_by_role("region", name="Inputs")).to_contain_text(SHOWN)
    (run,) = tab.node.call("GET", "/runs?pipeline=build")["items"]
    assert json.dumps(tab.node.call("GET", f"/runs/{run['id']}?wait=60s")["inputs"]) == DATA

    tab.button("Steps").click()
    tab.main.get_by_role("link", name="job ").click()
    tab.button("Input and output").click()
    expect(tab.main.get_by_role("region", name="Output")).to_contain_text(SHOWN)

    tab.go("SQL")
    tab.write(f"select {LONG_ID} as id")
    tab.button("Run query").click()
    expect(tab.main.get_by_role("cell")).to_have_text([LONG_ID])


def test_events_and_hooks_keep_their_numbers(tab):
    hook = f"on: never\njob: {{name: a, type: command, cmd: 'true', input: {DATA}}}"
    tab.node.call("PUT", "/hooks/exact", hook.encode(), YAML)
    tab.node.call("POST", "/events", {"type": "built", "data": {"build_id": int(LONG_ID) + 1}})
    tab.log_in("/events?type=built")
    tab.act("Emit event", {"Type": "built", "Data, as JSON": DATA})
    assert json.dumps(tab.node.call("GET", "/events?types=built")["items"][1]["data"]) == DATA
    tab.button("1 new").click()
    expect(tab.row("built")).to_contain_text([LONG_ID, str(int(LONG_ID) + 1)])

    tab.go("Hooks")
    tab.link("exact").click()
    tab.button("Definition").click()
    expect(tab.editor).to_contain_text(re.compile(rf"build_id: {LONG_ID}\s*ratio: 1\.0"))


def test_the_input_of_a_module_is_sent_as_it_was_typed(tab):
    tab.log_in("/modules/new")
    tab.act("Run", {"Input, as JSON": DATA})
    (job,) = tab.node.call("GET", "/jobs?type=js")["items"]
    assert json.dumps(tab.node.job(job["id"])["spec"]["input"]) == DATA
