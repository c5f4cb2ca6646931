"""A number is inserted into text as it was written, wherever it comes from."""

from __future__ import annotations

import pytest

from actors.core.text.written_numbers import decode_written
from tests.unit.pipelines.shop import Shop
from tests.unit.pipelines.world import JOB, World, after

NUMBERS = ["1.10", "1234e56", "1e-05", "0.00001", "2.0", "-0.50", "1E3"]
JSON = {"Content-Type": "application/json"}
USES_ORDER = {"b": JOB | {"args": ["v${inputs.order}"]}}


@pytest.mark.parametrize("number", [*NUMBERS, "123e4567"])
def test_from_an_output(number: str) -> None:
    part = "${steps.a.output.n[0]}"
    args = [part, f"v{part}", "in ${steps.a.output}"]
    spec = after(f'{{"n":[{number},1.1]}}', args=args, environment={"V": part}).spec_of("b")
    assert spec.argv[1:] == (number, f"v{number}", f'in {{"n": [{number}, 1.1]}}')
    assert spec.environment == {"V": number}


def test_an_item_keeps_its_text_and_an_input_gets_a_number() -> None:
    world = after("[3.1, 3.10]", map={"over": "${steps.a.output}"}, args=["py${item}"])
    specs = [world.spec_of("b", index) for index in range(2)]
    assert [(spec.argv[1], spec.input) for spec in specs] == [("py3.1", 3.1), ("py3.10", 3.1)]


@pytest.mark.parametrize("padding", [0, 40_000])
def test_through_a_sub_run_and_a_rerun(padding: int) -> None:
    schema = {"properties": {"v": {"type": "number"}, "pad": {}}}
    both = {"v": "${inputs.v}", "pad": "${inputs.pad}"}
    jobs = {
        "a": {"pipeline": "child", "input": both},
        "b": JOB | {"args": ["v${steps.a.output.v}"]},
    }
    given = decode_written(f'{{"v": 1.10, "pad": "{"x" * padding}"}}')
    world = World(jobs, inputs=schema, given=given)
    world.define("child", {"x": JOB | {"if": "false"}}, inputs=schema, outputs=both)
    for latest in (False, True, None):
        world.go_on()
        parent, world.run_id = world.run_id, world.step("a").run
        world.go_on()
        world.run_id = parent
        world.go_on()
        assert world.spec_of("b").argv[1] == "v1.10"
        world.play()
        if latest is not None:
            world.run_again("start", latest=latest)


def argument(served, run_id: str) -> str:
    served.pass_time(0)
    shop = Shop(served)
    return served.call("GET", f"/jobs/{shop.step(run_id)['job']}")["spec"]["argv"][1]


def test_from_a_request_and_a_webhook(node) -> None:
    Shop(node).define(
        USES_ORDER, schedule="@yearly", inputs={"properties": {"order": {"default": 0}}}
    )
    started = node.api(
        "POST", "/pipelines/p/trigger", b'{"inputs": {"order": 1.10}}', headers=JSON
    ).json
    assert argument(node, started["run_id"]) == "v1.10"
    fired = node.api(
        "POST", "/schedules/p/fire", b'{"input": {"order": 1234e56}}', headers=JSON
    ).json
    assert argument(node, fired["id"]) == "v1234e56"
    hooked = {"b": JOB | {"args": ["v${inputs.webhook.body.version}"]}}
    trigger = {"webhook": {"path": "release", "auth": {"scheme": "none"}}}
    Shop(node).define(hooked, "q", trigger=trigger, inputs={"properties": {"webhook": {}}})
    node.api("POST", "/webhooks/release", b'{"version": 2.50}')
    (run,) = node.call("GET", "/runs?pipeline=q")["items"]
    assert argument(node, run["id"]) == "v2.50"
