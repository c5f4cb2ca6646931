"""What scripts ask of the cluster, on a real node."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.integration.node_process import NodeProcess, running, until
from tests.integration.scripts.jobs import ended, output, submit


def test_a_child_job(node: NodeProcess) -> None:
    """It is submitted, waited for, looked at; and it knows where it comes from."""
    code = """
        const id = await jobd.jobs.submit({ name: "child", type: "command", shell: "exit 3" });
        const { state, exit_code } = await jobd.jobs.wait(id);
        return { id, state, exit_code, name: (await jobd.jobs.get(id)).name, by: ctx.job.id };
    """
    found = output(node, code)
    child = found.pop("id")
    parent = found.pop("by")
    assert found == {"state": "failed", "exit_code": 3, "name": "child"}
    why = node.call("GET", f"/jobs/{child}/why")
    assert parent in json.dumps(why)


def test_a_child_is_cancelled_while_it_is_waited_for(node: NodeProcess) -> None:
    code = """
        const id = await jobd.jobs.submit({ name: "long", type: "command", shell: "sleep 60" });
        const end = jobd.jobs.wait(id);
        await jobd.jobs.cancel(id, "enough");
        return (await end).state;
    """
    assert output(node, code) == "cancelled"


def test_the_cluster(node: NodeProcess) -> None:
    code = """
        const nodes = await jobd.cluster.nodes();
        return [nodes.length, (await jobd.cluster.self()).id === nodes[0].id];
    """
    assert output(node, code) == [1, True]


def test_an_event_has_the_job_for_its_cause(node: NodeProcess) -> None:
    job = ended(node, "export const run = () => jobd.emit('order:created', { total: 12 })")
    (event,) = node.call("GET", "/events?types=order:created")["items"]
    assert event["id"] == node.call("GET", f"/jobs/{job['id']}/output")
    assert event["data"] == {"total": 12}
    assert event["cause"]["id"] == job["id"]


def test_the_store(node: NodeProcess) -> None:
    code = """
        const { store } = jobd;
        const missing = await store.get("app/a");
        store.put("app/a", 1); // in order, also without `await`
        store.put("app/a", { n: 2 });
        await store.put("app/b", "text");
        const kept = await store.get("app/a");
        const swaps = [
            await store.cas("app/a", { n: 1 }, 3), await store.cas("app/a", kept, 3),
            await store.cas("app/c", null, 4), await store.cas("app/c", null, 5),
        ];
        await store.delete("app/b");
        await store.delete("app/b");
        return [missing, kept, swaps, await store.list("app/"), await store.get("app/c")];
    """
    swaps = [False, True, True, False]
    assert output(node, code) == [None, {"n": 2}, swaps, ["app/a", "app/c"], 4]


@pytest.mark.parametrize(
    ("code", "error"),
    [
        ("jobd.jobs.submit({ type: 'command' })", "InvalidSpec"),
        (
            "jobd.jobs.submit(undefined)",
            "TypeError: a value of type undefined can't be converted to JSON",
        ),
        ("jobd.jobs.get('no')", "NotFound"),
        ("jobd.store.get('no')", "TypeError: a key must have the form NAMESPACE/KEY, not no"),
        ("jobd.emit('jobd:job:failed')", "InvalidInput: event types that begin with jobd:"),
    ],
)
def test_bad_input(node: NodeProcess, code: str, error: str) -> None:
    job = ended(node, f"export const run = () => {code}")
    assert job["state"] == "failed"
    assert job["detail"].startswith(error)


def test_calls_wait_for_the_node_and_are_made_once(tmp_path: Path) -> None:
    """The node is killed, then stopped, while a script submits: no job is lost or doubled."""
    code = """
        const ids = [];
        for (let i = 0; i < 120; i += 1)
          ids.push(await jobd.jobs.submit({ name: `child-${i}`, type: "command", shell: "exit" }));
        return ids;
    """
    with running(tmp_path / "data", "--slots=1") as node:
        parent = submit(node, f"export const run = async () => {{ {code} }}")

        def children() -> list[dict[str, Any]]:
            found = node.call("GET", "/jobs?limit=500")["items"]
            return [job for job in found if job["name"].startswith("child-")]

        until(lambda: len(children()) > 10)
        node.kill()
        node.start()
        until(lambda: len(children()) > 60)
        node.stop()
        node.start()
        job = node.ended(parent)
        assert job["state"] == "succeeded", job["detail"]
        made = node.call("GET", f"/jobs/{parent}/output")
        assert sorted(made) == sorted(child["id"] for child in children())
        assert len(set(made)) == 120


def test_it_may_what_its_token_may_now(node: NodeProcess) -> None:
    code = """
        const tried = (work) => work().then(() => 'ok', (error) => error.name);
        const put = () => jobd.store.put('app/x', 1);
        const found = [await tried(put), await tried(jobd.cluster.nodes)];
        ctx.log('ready');
        for (;;) {
            const now = await tried(jobd.cluster.nodes);
            if (now !== 'ok') return [...found, now];
        }
    """
    made = node.call("POST", "/tokens", {"name": "some", "scopes": ["run", "read"]})
    admin, node.token = node.token, made["token"]
    try:
        parent = submit(node, f"export const run = async (ctx) => {{ {code} }}")
        until(lambda: node.logs(parent))
    finally:
        node.token = admin
    node.call("DELETE", f"/tokens/{made['id']}")
    assert node.ended(parent)["state"] == "succeeded"
    found = node.call("GET", f"/jobs/{parent}/output")
    assert found == ["Forbidden", "ok", "Unauthenticated"]


def test_scripts_that_ask_for_ever_end_in_time(node: NodeProcess) -> None:
    later = "{ name: 'late', type: 'command', shell: 'exit', trigger: { delay: '1h' } }"
    codes = [
        f"for (;;) await jobd.jobs.submit({later})",
        f"for (;;) jobd.jobs.submit({later})",
        "for (;;) jobd.jobs.wait(ctx.job.id)",
        "await Promise.all(Array.from({ length: 9000 }, () => jobd.jobs.wait(ctx.job.id)))",
        "for (;;) jobd.emit('much', { text: 'x'.repeat(100000) })",
    ]
    made = node.call("POST", "/tokens", {"name": "hostile", "scopes": ["run", "write", "read"]})
    admin, node.token = node.token, made["token"]
    try:
        hostile = [
            submit(node, f"export const run = async (ctx) => {{ {code} }}", timeout="1s")
            for code in codes
        ]
    finally:
        node.token = admin
    for job_id in hostile:
        job = node.ended(job_id)  # by its timeout, or sooner: an error says that it asks too much
        assert (job["state"], job["attempt"]) == ("failed", 1)
        assert job["reason"] in ("timeout", "oom", "exit"), job["detail"]
    assert output(node, "return (await jobd.cluster.nodes()).length") == 1
