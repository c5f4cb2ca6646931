"""Scripts as steps of pipelines and as hooks, applied from files."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.integration.node_process import NodeProcess, Refused
from tests.integration.scripts.jobs import outputs
from tests.support.jobctl import Jobctl

PIPELINE = """
name: texts
jobs:
  list: {type: js, code: "const run = () => [1, 2]"}
  each: {type: js, module: show.js, needs: [list], map: {over: "${steps.list.output}"}}
"""


def test_template_literals_in_files_are_javascripts_own(
    node: NodeProcess, jobctl: Jobctl, tmp_path: Path
) -> None:
    (tmp_path / "lib.js").write_text("export const show = (inputs) => `<${inputs.n}>`")
    (tmp_path / "show.js").write_text(
        "import { show } from './lib.js';"
        "export const run = ({ input: item }) => show({ n: `${item}` })"
    )
    (tmp_path / "p.yaml").write_text(PIPELINE)
    applied = jobctl("apply", "-f", str(tmp_path / "p.yaml"))
    assert (applied.code, applied.err) == (0, "")
    node.call("POST", "/pipelines/texts/trigger", {})
    assert sorted(outputs(node, "each", 2)) == ["<1>", "<2>"]


def test_a_hook_calls_a_module_beside_it(node: NodeProcess, jobctl: Jobctl, tmp_path: Path) -> None:
    code = "export const run = ({ input: { event } }) => `${event.data.n}!` //" + "x" * 20_000
    (tmp_path / "alert.js").write_text(code)
    file = tmp_path / "hook.yaml"
    file.write_text("name: alert\non: disk:full\njs: alert.js\n")
    jobctl("apply", "-f", str(file), code=0)
    node.call("POST", "/events", {"type": "disk:full", "data": {"n": 9}})
    assert outputs(node, "alert", 1) == ["9!"]
    assert b"unchanged" in jobctl("apply", "-f", str(file)).out


def test_a_hook_calls_a_function_of_a_stored_module(node: NodeProcess) -> None:
    node.call("PUT", "/modules/tell.js", {"code": "const tell = (ctx) => ctx.env.TO"})
    script = {"module": "tell.js", "function": "tell", "environment": {"TO": "ops"}}
    node.call("PUT", "/hooks/tell", {"on": "news", "js": script})
    node.call("POST", "/events", {"type": "news"})
    assert outputs(node, "tell", 1) == ["ops"]


@pytest.mark.parametrize("script", [{}, 7, {"type": "command", "cmd": "true"}, "a b"])
def test_a_hook_without_a_script_is_refused(node: NodeProcess, script: object) -> None:
    with pytest.raises(Refused, match=r"'\$\.js(\.\w+)?'"):
        node.call("PUT", "/hooks/bad", {"on": "news", "js": script})
