"""What happens once: each write of a script, and the work of `jobd.once`."""

from __future__ import annotations

import signal
from pathlib import Path

from tests.integration.node_process import NodeProcess
from tests.integration.scripts.jobs import ended, output, submit


def test_writes_whose_answers_are_lost_with_the_node(tmp_path: Path) -> None:
    """The node dies after every write that it carries out, so it would after a repeated one."""
    code = """const run = async () => {
        await jobd.store.put("app/a", 1);
        const swapped = await jobd.store.cas("app/a", 1, 2);
        await jobd.store.delete("app/a");
        const child = { name: "child", type: "command", cmd: "true" };
        const { state } = await jobd.broadcast({ ...child, name: "everywhere" });
        return [swapped, state, await jobd.emit("done"), await jobd.jobs.submit(child)];
    }"""
    node = NodeProcess(tmp_path / "data")
    node.program = ("-m", "tests.integration.scripts.dying_node")
    try:
        parent = submit(node.start(), code)
        for restart in (*[node.launch] * 5, node.start):
            assert node.exit_code() == -signal.SIGKILL
            restart()
        assert node.ended(parent)["state"] == "succeeded"
        (event,) = node.call("GET", "/events?types=done")["items"]
        (child,) = node.call("GET", "/jobs?name=child")["items"]
        answers = node.call("GET", f"/jobs/{parent}/output")
        assert answers == [True, "succeeded", event["id"], child["id"]]
    finally:
        node.end()


def test_a_retry_gets_the_result_of_the_first_attempt(node: NodeProcess) -> None:
    code = """
        const first = await jobd.once("retry", () => ctx.job.attempt);
        if (ctx.job.attempt === 1) throw new Error("again");
        return [first, ctx.job.attempt];
    """
    assert output(node, code, retry={"max_attempts": 2, "delay": "1ms"}) == [1, 2]


def test_of_many_at_once_one_does_the_work(node: NodeProcess) -> None:
    code = """
        const work = () => new Promise((done) => setTimeout(done, 300, crypto.randomUUID()));
        const run = () => Promise.all([jobd.once("race", work), jobd.once("race", work)]);
    """
    jobs = [node.ended(each) for each in [submit(node, code) for _ in range(3)]]
    assert (
        len({each for job in jobs for each in node.call("GET", f"/jobs/{job['id']}/output")}) == 1
    )


def test_work_that_throws_or_is_cut_short_is_done_again(node: NodeProcess) -> None:
    dies = "jobd.once('cut', () => new Promise(() => {}))"
    assert ended(node, dies)["id"] == node.call("GET", "/kv/once/cut")["job"]
    code = """
        const failure = await jobd.once("cut", () => { throw "no" }).catch((error) => error);
        return [failure, await jobd.once("cut", () => 2), await jobd.once("cut", () => 3)];
    """
    assert output(node, code) == ["no", 2, 2]


def test_work_whose_result_is_too_large_still_counts_as_done(node: NodeProcess) -> None:
    code = """
        const failure = await jobd.once("large", () => "x".repeat(70000)).catch((e) => e.name);
        return [failure, typeof (await jobd.once("large", () => 1))];
    """
    assert output(node, code) == ["TooLarge", "undefined"]
