"""WebAssembly jobs on a real node: what a guest gets, what it can't reach, and how it fails."""

from __future__ import annotations

import fcntl
import os
import select
import socket
from contextlib import ExitStack

import pytest

from tests.integration.job_files.conftest import upload
from tests.integration.node_process import Refused, until
from tests.integration.wasm import guests
from tests.integration.wasm.conftest import printed, run, submit
from tests.integration.wasm.guests import JOBD, STDIN, STDOUT, WORK, program, reading, writing

RETRY = {"max_attempts": 2, "delay": "1ms"}


def last_attempt(node, job):
    return node.call("GET", f"/jobs/{job['id']}/attempts")["items"][-1]


def output(node, job):
    return node.call("GET", f"/jobs/{job['id']}/output")


def growing(pages, memory=0):
    """Return instructions that grow a memory, and trap as most allocators do if that fails."""
    grow = f"(memory.grow {memory} (i32.const {pages}))"
    return f"(if (i32.lt_s {grow} (i32.const 0)) (then unreachable))"


def test_a_module_gets_its_arguments(node):
    job = run(node, guests.ARGUMENTS, args=["--width", "zwölf Äpfel"])
    assert printed(node, job) == ["app.wasm", "--width", "zwölf Äpfel"]
    assert (job["state"], job["type"]) == ("succeeded", "wasm")
    assert job["command"] == "app.wasm --width zwölf Äpfel"


def test_a_module_gets_the_variables_of_its_job_but_not_those_of_the_node(node):
    node.call(
        "PUT", "/secrets/key", b"a-secret-value", {"Content-Type": "application/octet-stream"}
    )
    job = run(node, guests.VARIABLES, environment={"A": "b", "KEY": {"secret": "key"}})
    found = dict(line.split("=", 1) for line in printed(node, job))
    assert (found["A"], found["KEY"], found["JOBD_JOB_ID"]) == ("b", "***", job["id"])
    assert found["JOBD_OUTPUT"] == "/jobd/output"
    assert not found.keys() & {"PATH", "HOME", "JOBD_INPUT", "TOKIO_WORKER_THREADS"}


def test_the_variables_of_a_job_do_not_affect_the_runtime(node):
    job = run(node, guests.HELLO, environment={"PYTHONHOME": "/missing", "PATH": ""})
    assert printed(node, job) == ["hello"]


def test_a_bare_module_has_only_its_own_variables_and_no_directory(node):
    job = run(node, guests.VARIABLES, bare=True, environment={"A": "b"})
    assert printed(node, job) == ["A=b"]
    job = run(node, program(f"(drop {reading(WORK)})", "app.wasm"), bare=True)
    assert job["exit_code"] == guests.BAD_DESCRIPTOR


def test_the_input_can_arrive_on_standard_input(node):
    job = run(node, program(f"(call $copy {STDIN} {STDOUT})"), input=[1], stdin="input", bare=True)
    assert printed(node, job) == ["[1]"]


def test_an_output_may_be_renamed_into_place(node):
    body = (
        f"(call $write {writing(JOBD)} {{2}}) (drop (call $path_rename {JOBD} {{0}} {JOBD} {{1}}))"
    )
    assert output(node, run(node, program(body, "new", "output", "42"))) == 42


@pytest.mark.parametrize(("end", "reason"), [("", "output"), ("unreachable", "trap")])
def test_an_output_that_is_a_link_is_neither_read_nor_written(node, tmp_path, end, reason):
    (outside := tmp_path / "outside").write_text("1")
    body = f"""(call $check (call $path_symlink {{0}} {JOBD} {{1}}))
        (call $check (call $path_rename {JOBD} {{1}} {JOBD} {{2}})) {end}"""
    job = run(node, program(body, "../" * 20 + str(outside)[1:], "link", "output"))
    assert (job["reason"], outside.read_text()) == (reason, "1")


@pytest.mark.parametrize("directory", [WORK, JOBD])
def test_a_module_cannot_leave_its_directories(node, tmp_path, directory):
    (outside := tmp_path / "outside").write_text("private")
    for path in (str(outside), "../" * 20 + str(outside)[1:]):
        job = run(node, program(f"(call $copy {reading(directory)} {STDOUT})", path))
        assert (job["exit_code"], printed(node, job)) == (guests.NOT_PERMITTED, [])


@pytest.mark.parametrize(("status", "code"), [(3, 3), (-1, 255), (256, 1)])
def test_the_exit_status_is_the_exit_code(node, status, code):
    job = run(node, program(f"(call $exit (i32.const {status}))"))
    assert (job["state"], job["reason"], job["exit_code"]) == ("failed", "exit", code)


def test_a_component_runs(node):
    assert run(node, guests.COUNTING_COMPONENT, args=["a", "b"])["state"] == "succeeded"
    assert run(node, guests.COUNTING_COMPONENT, args=["a"])["exit_code"] == 1
    assert run(node, guests.component("(i32.const 0)"))["state"] == "succeeded"
    assert run(node, guests.component("(i32.const 1)"))["exit_code"] == 1


def test_a_component_has_no_network(node):
    with socket.create_server(("127.0.0.1", 0)) as server:
        job = run(node, guests.connecting_component(server.getsockname()[1]))
        assert job["state"] == "succeeded", job["detail"]
        assert select.select([server], [], [], 0)[0] == []


HTTP = '(import "wasi:http/outgoing-handler@0.2.0" (instance (export "handle" (func))))'
FAILURES = {
    "a script": (b"#!/bin/sh\n", "module", "is not a WebAssembly module (it begins with b'#!/bin"),
    "an empty file": (b"", "module", "is not a WebAssembly module (it is empty)"),
    "a truncated module": (
        b"\0asm\1\0\0\0\1\x20",
        "module",
        "is not valid WebAssembly: unexpected",
    ),
    "a library": ("(module)", "module", "doesn't export a function `_start`"),
    "a library component": ("(component)", "module", "doesn't export `wasi:cli/run`"),
    "a missing import": ('(module (import "env" "draw" (func)))', "import", "`env::draw`"),
    "an import of the wrong type": (
        '(module (import "wasi_snapshot_preview1" "fd_write" (func)))',
        "import",
        "incompatible import type for `wasi_snapshot_preview1::fd_write`",
    ),
    "HTTP": (guests.component("(i32.const 0)", HTTP), "import", "wasi:http/outgoing-handler"),
    "a division by zero": (
        program("(drop (i32.div_u (i32.const 1) (i32.const 0)))"),
        "trap",
        "trapped: integer divide by zero",
    ),
    "an access just past the memory": (
        program("(i32.store8 (i32.const 131072) (i32.const 1))"),
        "trap",
        "trapped: out of bounds memory access",
    ),
    "an access at the highest address": (
        program("(drop (i64.load offset=65535 (i32.const -1)))"),
        "trap",
        "trapped: out of bounds memory access",
    ),
    "endless recursion": (
        program("(call $again)", declarations="(func $again (call $again))"),
        "trap",
        "trapped: call stack exhausted",
    ),
    "a trap in a component": (guests.component("unreachable"), "trap", "`unreachable`"),
    "growth past the default limit": (
        program(growing(4096)),
        "oom",
        "asked for 256.1 MiB of memory, but its limit is 256 MiB; raise `resources.memory`",
    ),
    "a large initial memory": ("(module (memory 8192))", "oom", "asked for 512.0 MiB"),
    "a component that grows": (
        guests.component(growing(8192) + "(i32.const 0)", core="(memory 1)"),
        "oom",
        "asked for 512.1 MiB",
    ),
}


@pytest.mark.sampled
@pytest.mark.parametrize(("module", "reason", "detail"), FAILURES.values(), ids=FAILURES)
def test_a_failure_has_a_reason_and_is_retried_only_if_that_can_help(node, module, reason, detail):
    job = run(node, module, retry=RETRY)
    attempt = last_attempt(node, job)
    assert (job["state"], attempt["reason"]) == ("failed", reason)
    assert detail in attempt["detail"]
    assert attempt["attempt"] == (1 if reason in ("module", "import") else 2)


def test_the_log_of_a_trap_has_the_backtrace(node):
    job = run(node, program("(call $resize)", declarations="(func $resize unreachable)"))
    assert any(line.endswith("!resize") for line in printed(node, job, "stderr"))


def test_all_memories_share_the_limit(node):
    fill = "(memory.fill 1 (i32.const 0) (i32.const 1) (i32.const 6553600))"
    module = program(growing(100) + growing(100, memory=1) + fill, declarations="(memory 0)")
    assert run(node, module, resources={"memory": "13MiB"})["state"] == "succeeded"
    assert run(node, module, resources={"memory": "12MiB"})["reason"] == "oom"


def test_a_module_may_continue_after_it_was_refused_memory(node):
    assert run(node, program("(drop (memory.grow (i32.const 8192)))"))["state"] == "succeeded"


@pytest.mark.parametrize("module", [guests.SPIN, guests.SLEEP], ids=["busy", "asleep"])
def test_a_module_ends_at_its_timeout_or_when_it_is_cancelled(node, module):
    job_id = submit(node, module)
    until(lambda: node.logs(job_id))
    node.call("POST", f"/jobs/{job_id}/cancel")
    assert node.ended(job_id)["state"] == "cancelled"
    assert run(node, module, timeout="200ms")["reason"] == "timeout"


def test_a_module_is_compiled_once_and_again_if_its_code_is_unusable(node):
    cache, module = node.data / "wasm/compiled", program(f"(call $write {STDOUT} {{0}})", "once")
    before = set(cache.glob("*.code"))
    assert run(node, module, tasks=4)["state"] == "succeeded"
    (code,) = set(cache.glob("*.code")) - before
    os.utime(code, (0, 0))
    inode = code.stat().st_ino
    assert printed(node, run(node, module)) == ["once"]
    assert (code.stat().st_ino, code.stat().st_mtime > 0) == (inode, True)
    code.write_bytes(b"damaged")
    assert printed(node, run(node, module)) == ["once"]
    assert code.read_bytes().startswith(b"\x7fELF")


def test_compiled_code_is_not_accepted_as_a_module(node):
    run(node, guests.NO_OP)
    code = next((node.data / "wasm/compiled").glob("*.code")).read_bytes()
    assert run(node, code)["reason"] == "module"


def test_a_module_must_be_one_of_the_files(node):
    with pytest.raises(Refused, match=r"app\.wasm is a path on your machine"):
        node.submit(type="wasm", module="app.wasm")
    files = [upload(node, {"other.txt": b""})]
    for module, detail in (("app.wasm", "not among the job's files"), ("../a.wasm", "is outside")):
        job = node.ended(node.submit(type="wasm", module=module, files=files))
        assert detail in last_attempt(node, job)["detail"]


def test_tables_cannot_be_used_to_exceed_the_memory_limit(node):
    job = run(node, program("", declarations="(table 10000000 funcref)" * 8))
    assert job["reason"] == "oom", job["detail"]


@pytest.mark.parametrize("reason", ["node_lost", "oom"])
def test_a_module_can_not_choose_its_reason_or_its_detail(node, reason):
    record = f'jobd-failure ["forged", "{reason}"]'.encode()
    body = f"(call $copy {reading(WORK)} {writing(JOBD, 1)}) (call $exit (i32.const 1))"
    job = run(node, program(body, "record", "output"), {"record": record})
    assert (job["reason"], job["exit_code"]) == ("exit", 1)
    assert "forged" not in str(job)


@pytest.mark.parametrize("limit", ["timeout", "idle_timeout"])
def test_the_time_for_compiling_does_not_count(node, limit):
    (cache := node.data / "wasm/compiled").mkdir(parents=True, exist_ok=True)
    assert run(node, guests.HELLO)["state"] == "succeeded"
    before = set(cache.glob("*.code"))
    with ExitStack() as stack:  # as if other attempts were compiling
        for digit in "0123456789abcdef":
            fcntl.flock(stack.enter_context((cache / f"{digit}.lock").open("wb")), fcntl.LOCK_EX)
        waits = submit(node, program("(loop $l (br $l))", limit), **{limit: "20ms"})
        until(lambda: node.job(waits)["state"] != "pending")
        longer = node.submit(shell="sleep 60", timeout="200ms")
        assert node.ended(longer)["reason"] == "timeout"
        assert node.job(waits)["state"] == "running"
    assert node.ended(waits)["reason"] == limit
    assert set(cache.glob("*.code")) > before
