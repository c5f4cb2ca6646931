"""`jobd.register` on real nodes."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.cluster import cluster
from tests.integration.node_process import NodeProcess, Refused, until
from tests.integration.scripts.jobs import ended, fires, lines, output, outputs, submit
from tests.support.first_examples import ONLY_REGISTERS


def names(node: NodeProcess) -> set[str]:
    pages = [node.call("GET", path) for path in ("/schedules", "/triggers")]
    return {item["name"] for page in pages for item in page["items"]}


@pytest.mark.quick
def test_a_module_that_only_registers(node: NodeProcess) -> None:
    job = ended(node, ONLY_REGISTERS)
    assert job["state"] == "succeeded", job["detail"]
    assert "failure-monitor will fail: the code defines no function" in lines(node, job, "jobd")[1]
    assert "minute-ticker" not in names(node)
    trigger = node.call("GET", "/triggers/failure-monitor")
    assert trigger["event"]["types"] == ["jobd:job:failed", "order:created"]
    assert trigger["registered_by"] == job["id"]
    node.call("POST", "/events", {"type": "order:created"})
    assert "no function onFailure" in fires(node, "failure-monitor", 1)[0]["detail"]
    until(lambda: node.call("GET", "/triggers/failure-monitor")["refused"])  # its own failures
    node.call("DELETE", "/triggers/failure-monitor")
    assert output(node, "return jobd.deregister('failure-monitor')") is False


@pytest.mark.parametrize("export", ["", "export"])
def test_a_fire_does_not_register_while_it_loads(node: NodeProcess, export: str) -> None:
    name = f"tick{export}"
    code = f"""
        jobd.deregister("{name}");
        await jobd.register({{
          name: "{name}", entrypoint: "tick", cron: "* * * * * *", limit: 1, context: {{ n: 7 }}
        }});
        {export} function tick(ctx) {{ return [ctx.context.n, ctx.env.A] }}
    """
    job = ended(node, code, environment={"A": "b"})
    assert lines(node, job, "jobd") == []
    assert outputs(node, name, 1) == [[7, "b"]]
    schedule = node.call("GET", f"/schedules/{name}")
    assert (schedule["state"], schedule["registered_by"]) == ("finished", job["id"])


def test_the_called_function_may_register_and_deregister(node: NodeProcess) -> None:
    code = """
        jobd.register({ name: "first", function: "first", events: "go:1" });
        function first(ctx) {
          jobd.deregister("first");
          const context = ctx.input.event.data;
          jobd.register({ name: "second", function: "second", events: "go:2", context });
          context.n = 0; // too late
          jobd.emit("go:2");
        }
        const second = (ctx) => ctx.context;
    """
    ended(node, code)
    node.call("POST", "/events", {"type": "go:1", "data": {"n": 5}})
    assert outputs(node, "second", 1) == [{"n": 5}]
    assert "first" not in names(node)


def test_one_that_has_reached_its_limit_says_so(node: NodeProcess) -> None:
    code = "jobd.register({ name: 'one', function: 'f', events: 'one', limit: 1 }); function f() {}"
    for context in ("", "context: 2, "):  # new content starts over
        changed = code.replace("limit", f"{context}limit")
        assert lines(node, ended(node, changed), "jobd") == []
        node.call("POST", "/events", {"type": "one"})
        until(lambda: node.call("GET", "/triggers/one")["finished"])
        assert "[finished_registration]" in lines(node, ended(node, changed), "jobd")[0]


def test_it_is_deleted_after_its_ttl(node: NodeProcess) -> None:
    code = """
        await jobd.register({ name: "brief-a", function: "run", events: "no", ttl: "200ms" });
        await jobd.register({ name: "brief-b", function: "run", cron: "@yearly", ttl: "200ms" });
        return 1;
    """
    output(node, code)
    until(lambda: not names(node) & {"brief-a", "brief-b"})


def test_a_name_has_one_owner(node: NodeProcess) -> None:
    step = {"type": "command", "cmd": "true"}
    node.call("POST", "/jobs", step | {"name": "hand", "trigger": {"cron": "@yearly"}})
    code = """
        await jobd.register({ name: "own", function: "run", cron: "@yearly" });
        const spec = { name: "hand", function: "run", events: "no" };
        const tries = [jobd.register(spec), jobd.deregister("hand")];
        return Promise.all(tries.map((each) => each.catch((error) => error.name)));
    """
    assert output(node, code) == ["Conflict", "Conflict"]
    timed = step | {"trigger": {"cron": "@daily"}}
    others: list[tuple[str, str, dict[str, Any]]] = [
        ("PUT", "/schedules/own", timed),
        ("POST", "/jobs", step | {"trigger": {"event": "no"}}),
        ("PUT", "/pipelines/own", {"jobs": {"a": step}, "trigger": {"event": "no"}}),
    ]
    for method, path, body in others:
        with pytest.raises(Refused, match="own was registered by the JavaScript code"):
            node.call(method, path, body | {"name": "own"})
    node.call("DELETE", "/schedules/own")
    assert node.call("PUT", "/schedules/own", timed | {"name": "own"})["registered_by"] is None


def test_it_needs_both_run_and_write(node: NodeProcess) -> None:
    body = {"job": ended(node, "1")["id"], "function": "f", "events": "no"}
    for scope in ("run", "write"):
        token = node.call("POST", "/tokens", {"name": scope, "scopes": [scope]})["token"]
        with pytest.raises(Refused, match="403"):
            node.call("PUT", "/registrations/no", body, {"Authorization": f"Bearer {token}"})


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("spec", "error"),
    [
        (
            "name: 'a', entrypoint: 'f', stream: { topic: 't' }, limit: 1",
            "limit can only be used with",
        ),
        ("name: 'a', function: 'f'", "one of cron, events and"),
        ("name: 'a', function: 'f', cron: '@daily', events: 'e'", "one of cron, events and"),
        ("name: 'a', events: 'e'", "function is missing"),
        ("name: 'a', function: parseInt, events: 'e'", 'name instead of the function: "parseInt"'),
        ("name: 'a', function: 'f', cron: '61 * * * *'", "$.cron"),
        ("name: 'a', function: 'f', events: 'e', limit: 0", "$.limit"),
        ("name: 'a', function: 'f', events: [jobd.events.internal.NO]", "$.events[0]"),
        ("name: 'A b', function: 'f', events: 'e'", "not a valid name"),
        ("function: 'f', events: 'e'", "needs a name"),
    ],
)
def test_bad_input(node: NodeProcess, spec: str, error: str) -> None:
    assert error in ended(node, f"jobd.register({{ {spec} }})")["detail"]


def test_it_survives_the_loss_of_its_node_and_a_restart(tmp_path: Path) -> None:
    code = """
        jobd.register({ name: "echo", function: "echo", events: "ping" });
        const echo = (ctx) => ctx.input.event.data.n;
    """
    with cluster.running([tmp_path / f"n{number}" for number in (1, 2, 3)]) as three:
        first, second, third = three.nodes
        job = third.ended(submit(third, code, placement={"node": third.name}))
        assert job["state"] == "succeeded", job["detail"]
        third.end()
        first.call("POST", "/events", {"type": "ping", "data": {"n": 1}})
        assert outputs(first, "echo", 1) == [1]
        for node in (first, second):
            node.kill()
        for node in three.nodes:
            node.launch()
        three.await_ready()
        second.call("POST", "/events", {"type": "ping", "data": {"n": 2}})
        assert outputs(second, "echo", 2) == [1, 2]
