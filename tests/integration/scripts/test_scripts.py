"""Jobs of type `js` on a real node: what goes in, what comes out, and how they end."""

from __future__ import annotations

import json
import os
import signal
from pathlib import Path

import pytest

from tests.integration.node_process import NodeProcess, until
from tests.integration.scripts.jobs import ended, lines, submit
from tests.support.jobctl import Jobctl


@pytest.mark.quick
def test_a_module_runs_from_its_file(jobctl: Jobctl, tmp_path: Path) -> None:
    file = tmp_path / "process_data.js"
    file.write_text(
        "export async function run(ctx) {\n"
        "  ctx.log('Processing input:', ctx.input);\n"
        "  return { status: 'processed', by: ctx.job.name };\n"
        "}\n"
    )
    words = ["--module", str(file), "--input", '{"n": 7}', "--follow"]
    ran = jobctl("job", "create", "process-data", *words)
    assert (ran.code, ran.out) == (0, b'Processing input: {"n":7}\n')
    output = jobctl("job", "output", newest(jobctl))
    assert json.loads(output.out) == {"status": "processed", "by": "process-data"}


def test_a_spec_takes_its_module_along(jobctl: Jobctl, tmp_path: Path) -> None:
    (tmp_path / "process_data.js").write_text(
        "import { twice } from './twice.ts'; export const run = (ctx) => twice(ctx.input)"
    )
    (tmp_path / "twice.ts").write_text("export const twice = (n: number): number => 2 * n")
    (tmp_path / "job.yaml").write_text(
        "name: from-a-spec\ntype: javascript\nmodule: process_data.js\ninput: 21\n"
    )
    jobctl("job", "create", "-f", str(tmp_path / "job.yaml"), "--wait", code=0)
    assert jobctl("job", "output", "from-a-spec").out.strip() == b"42"


def test_a_stored_module(jobctl: Jobctl, tmp_path: Path) -> None:
    file = tmp_path / "stored.ts"
    file.write_text("export const run = (): number => 1\nlet x: = 2\n")
    refused = jobctl("module", "put", str(file))
    assert "stored.ts:2" in refused.err
    file.write_text("export const run = (): number => 1\n")
    jobctl("module", "put", str(file), code=0)
    words = ["-t", "js", "--module", "stored.ts", "--wait"]
    jobctl("job", "create", "of-a-module", *words, code=0)
    assert jobctl("job", "output", "of-a-module").out.strip() == b"1"
    missing = jobctl("job", "create", "of-none", "-t", "js", "--module", "none.js", "--wait")
    assert "there is no module none.js" in missing.err


def newest(jobctl: Jobctl) -> str:
    found = jobctl("job", "list", "--limit", "1", "-o", "name").text
    return found.strip().removeprefix("job/")


def test_an_error_says_where_it_was_thrown(node: NodeProcess) -> None:
    job = ended(node, "export const run = () => {\n  throw new TypeError('no')\n}")
    assert (job["state"], job["exit_code"]) == ("failed", 1)
    assert job["detail"] == "TypeError: no at run (m.js:2:13)"
    assert lines(node, job, "stderr") == ["TypeError: no", "    at run (m.js:2:13)"]


def test_what_a_script_gets(node: NodeProcess) -> None:
    code = "const main = (ctx) => [ctx.env.GREETING, ctx.labels.team, ctx.job.attempt]"
    job = ended(node, code, environment={"GREETING": "hello"}, labels={"team": "data"})
    assert node.call("GET", f"/jobs/{job['id']}/output") == ["hello", "data", 1]


@pytest.mark.parametrize(
    ("code", "reason", "detail"),
    [
        ("const main = () => { for (;;); }", "timeout", "timeout; it was at main (m.js:1:"),
        (
            "await new Promise(() => {})",
            "exit",
            "the job is awaiting a promise that can never settle",
        ),
        ("let all = []; for (;;) all.push(new Uint8Array(1e6))", "oom", "it needed more than"),
    ],
)
def test_what_never_ends_is_ended(node: NodeProcess, code: str, reason: str, detail: str) -> None:
    job = ended(node, code, timeout="500ms")
    assert (job["state"], job["reason"]) == ("failed", reason)
    assert job["detail"].startswith(detail) and " bytes of memory" not in job["detail"]
    assert ended(node, "function main() {}")["state"] == "succeeded"


def test_commands_leave_the_slots_of_scripts(node: NodeProcess) -> None:
    waiting = [node.submit(cmd="sleep", args=["60"]) for _ in range(3)]
    assert ended(node, "function main() {}")["state"] == "succeeded"
    for job in waiting:
        node.call("POST", f"/jobs/{job}/cancel")


def test_cancel(node: NodeProcess) -> None:
    job = submit(node, "function main(ctx) { ctx.log('begun'); for (;;); }")
    until(lambda: node.logs(job))
    node.call("POST", f"/jobs/{job}/cancel")
    assert node.ended(job)["state"] == "cancelled"


def test_a_worker_that_dies_fails_its_job_only(node: NodeProcess) -> None:
    job = submit(node, "function main(ctx) { ctx.log('begun'); for (;;); }")
    until(lambda: node.logs(job))
    supervisor = node.supervisor_pid(node.data / "scripts")
    children = Path(f"/proc/{supervisor}/task/{supervisor}/children").read_text().split()
    busiest = max(children, key=lambda pid: int(Path(f"/proc/{pid}/stat").read_text().split()[-39]))
    os.kill(int(busiest), signal.SIGKILL)
    ended_ = node.ended(job)
    assert (ended_["reason"], ended_["signal"]) == ("signal", 9)
    assert ended(node, "function main() {}")["state"] == "succeeded"


@pytest.mark.parametrize("call", ["depth(n - 1)", "[n - 1].map((m) => depth(m))[0]"])
def test_deep_recursion_works_and_endless_recursion_fails(node: NodeProcess, call: str) -> None:
    code = f"const depth = (n) => n && 1 + {call}; const run = (ctx) => ctx.log(depth(ctx.input))"
    assert lines(node, ended(node, code, input=10_000)) == ["10000"]
    job = ended(node, code, input=-1)
    assert (job["reason"], job["exit_code"]) == ("exit", 1)
    assert "RangeError: Maximum call stack size exceeded" in job["detail"]


def test_an_output_that_is_cut_inside_an_emoji(node: NodeProcess) -> None:
    job = ended(node, "const run = () => 'hi 😀'.slice(0, 4)")
    assert node.call("GET", f"/jobs/{job['id']}/output") == "hi \ufffd"


def test_a_confined_worker_knows_time_zones(node: NodeProcess) -> None:
    job = ended(node, "console.log(new Date(0).toLocaleString('en', { timeZone: 'Asia/Tokyo' }))")
    assert lines(node, job) == ["1/1/1970, 9:00:00 AM"]


@pytest.mark.parametrize(("value", "printed"), [(r"""'a,"ü"\n'""", 'a,"ü"\n'), ("[1]", "[1]")])
def test_a_returned_report_is_printed_as_it_is(node, jobctl, value, printed):
    spec = {"name": "report", "type": "js", "code": f"export const run = () => {value}"}
    job_id = node.call("POST", "/jobs", spec)["id"]
    jobctl("job", "wait", job_id, code=0)
    assert jobctl("job", "output", job_id, "--raw", code=0).out == printed.encode()
