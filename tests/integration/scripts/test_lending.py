"""On a node with one worker, scripts that wait for scripts still end."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from actors import limits
from tests.integration.node_process import NodeProcess, running, until
from tests.integration.scripts.jobs import ended, output, submit

NESTED = """
export async function run({ input: depth }) {
  if (depth === 0) return;
  const id = await jobd.jobs.submit({ name: "n", type: "js", module: "n.js", input: depth - 1 });
  if ((await jobd.jobs.wait(id)).state !== "succeeded") throw new Error("the child has failed");
}
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    data, one = tmp_path_factory.mktemp("node") / "data", {"JOBD_CFG_EXECUTION__JS__WORKERS": "1"}
    with running(data, "--slots=1", environment=one) as node:
        node.call("PUT", "/modules/n.js", {"code": NESTED})
        yield node


@pytest.mark.sampled
@pytest.mark.parametrize(("parents", "depth"), [(1, 1), (1, 7), (20, 2)])
def test_parents_end(node: NodeProcess, parents: int, depth: int) -> None:
    spec = {"name": "parent", "type": "js", "module": "n.js", "input": depth}
    for job in node.call("POST", "/jobs/batch", {"jobs": [spec] * parents})["items"]:
        assert node.ended(job["id"])["state"] == "succeeded"


def test_a_script_that_keeps_asking_for_its_child_lends_its_slot(node: NodeProcess) -> None:
    code = """
    const id = await jobd.jobs.submit({ name: "n", type: "js", module: "n.js", input: 0 });
    while ((await jobd.jobs.get(id)).state !== "succeeded")
      await new Promise((resolve) => setTimeout(resolve, 100));
    """
    assert node.ended(submit(node, code))["state"] == "succeeded"


def test_a_script_fails_instead_of_waiting_for_its_own_key(node: NodeProcess) -> None:
    code = """
    const child = { name: "n", type: "js", module: "n.js", input: 0 };
    await jobd.jobs.wait(await jobd.jobs.submit({ ...child, concurrency: { key: "db", max: 1 } }));
    """
    failed = node.ended(submit(node, code, concurrency={"key": "db", "max": 1}))
    assert "; use two keys" in failed["detail"]


def test_other_scripts_borrow_within_the_bound_also_after_a_restart(node: NodeProcess) -> None:
    later = node.submit(cmd="true", trigger={"delay": "1h"})
    code = f"jobd.log('waits'); await jobd.jobs.wait('{later}')"
    first = submit(node, code)
    until(lambda: node.logs(first))
    node.kill()
    node.start()
    assert ended(node, "1")["state"] == "succeeded"
    borrowers = [submit(node, code) for _ in range(limits.SCRIPT_LOANS)]
    until(lambda: all(node.logs(each) for each in borrowers))
    last = submit(node, code)
    assert node.call("GET", f"/jobs/{last}?wait=300ms&until=running")["state"] == "pending"
    node.call("POST", f"/jobs/{later}/cancel", {})
    assert {node.ended(each)["state"] for each in (first, *borrowers, last)} == {"succeeded"}


def test_a_script_waits_for_a_broadcast_and_for_its_reducer(node: NodeProcess) -> None:
    code = """
        const { state, result, ok } = await jobd.broadcast({
          name: "count", type: "js", code: "const run = () => 21",
          reduce: { strategy: "js", code: "const run = () => 'reduced'" },
        });
        return [state, result, ok[0].output];
    """
    assert output(node, code) == ["succeeded", "reduced", 21]
