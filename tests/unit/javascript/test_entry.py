"""A job whose code has no `run` or `main` does not report success in silence."""

import shutil
import subprocess

import pytest

from tests.support.parts import need
from tests.unit.javascript.scripts import ran

JOB = {"id": "j"}


@pytest.mark.parametrize(
    ("code", "remedy"),
    [
        ("export default function () { console.log('ran') }", "`function: default`"),
        ("export default async (ctx) => 1", "`function: default`"),
        ("export function handler() { console.log('ran') }", "`function: handler`"),
        ("export const limit = 5; export const onTick = () => 1", "`function: onTick`"),
        ("export default { run() { console.log('ran') } }", "Export a function named `run`."),
    ],
)
def test_a_module_that_only_exports_other_functions_fails(code, remedy):
    result = ran(code)
    assert (result.end.how, result.log) == ("failed", "")
    assert result.end.error.startswith("nothing ran: ")
    assert remedy in result.end.error


def test_the_default_export_runs_when_the_job_names_it():
    assert ran("export default () => 7", function="default").output == 7


@pytest.mark.parametrize("code", ["export function* run() {}", "async function* main() {}"])
def test_a_generator_fails_because_calling_it_runs_nothing(code):
    assert "is a generator" in ran(code).end.error


def test_a_module_that_works_at_its_top_level_succeeds_with_a_warning():
    result = ran("export default function work() { console.log('ran') }\nwork()")
    assert result.end.how == "done"
    assert result.log.startswith("ran\nwarning: only the top-level code ran: ")


@pytest.mark.parametrize(
    "code",
    [
        "function handler() { console.log('ran') }",
        "const handler = () => console.log('ran')",
        "import 'jobd:api'; function run() { console.log('ran') }",
        "export const run = 5",
        "if (1 + 1 !== 2) throw new Error('no')",
    ],
)
def test_code_without_any_effect_succeeds_with_a_warning(code):
    result = ran(code)
    assert result.end.how == "done"
    assert result.log.startswith("warning: this job had no effect: ")


@pytest.mark.parametrize(
    "code",
    [
        "function helper() { return 1 }\nawait jobd.store.put('a/b', helper())",
        "import { emit } from 'jobd:api'; emit('a:b')",
        "jobd.register({ name: 'a', function: 'tick', cron: '@daily' }); function tick() {}",
        """export function tick() {}
        (async () => {
            for (let i = 0; i < 20; i++) await null;
            jobd.register({ name: 'a', function: 'tick', cron: '@daily' });
        })()""",
    ],
)
def test_top_level_scripts_and_registrations_succeed_without_a_warning(code):
    result = ran(code, answer=lambda call: {"value": {}}, job=JOB)
    assert (result.end.how, result.log) == ("done", "")


def test_a_warning_about_the_input_does_not_count_as_work():
    result = ran("export function handler() {}", input=2**64 + 1)
    assert "is too large" in result.log
    assert "nothing ran" in result.end.error


@pytest.mark.parametrize(
    "code",
    [
        "async function main() { BODY }\nmain().catch((e) => { console.error(e); throw e; });",
        "'use strict'; function run() { BODY }\nif (true) {\n  run ()\n}",
        "const main = async () => { await new Promise((f) => setTimeout(f)); BODY }\nvoid main()",
        "export const main = async () => { BODY }\ntry { await main() } finally {}",
        "function main(n) { if (n) { main(n - 1); return 7 } console.log('sent') }\nmain(2)",
    ],
)
@pytest.mark.parametrize("name", ["bill.js", "bill.ts"])
def test_a_script_that_calls_its_entry_runs_once_and_gives_the_output(code, name):
    result = ran(code.replace("BODY", "console.log('sent'); return 7"), name=name)
    assert (result.end.how, result.log, result.output) == ("done", "sent\n", 7)


FAILS_ONCE = """
let calls = 0;
const pause = () => new Promise((done) => setTimeout(done, 1));
async function main() { console.log(++calls); if (calls === 1) throw Error("no"); return 7 }
"""
RETRIES = "for (;;) try { await main(); break } catch { await pause() }"
ENDINGS = [  # each with the exit code and the output that Node.js gives
    ("main()", 1, "1"),
    ("await main()", 1, "1"),
    ("main().finally(() => console.log('tidy'))", 1, "1 tidy"),
    ("main().catch(() => {})", 0, "1"),
    ("main().catch(() => { process.exitCode = 3 })", 3, "1"),
    ("main().catch(() => { process.exitCode = '3'; process.exit() })", 3, "1"),
    ("main().catch(() => { process.exitCode = 3; process.exit(0) })", 0, "1"),
    ("process.exitCode = 3; main().catch(() => { process.exitCode = undefined })", 0, "1"),
    ("main().catch(() => { process.exitCode = 'ENOENT' })", 1, "1"),
    ("main().catch(async () => { await pause(); console.log('a'); process.exit(2) })", 2, "1 a"),
    ("main().catch(async () => { await pause(); process.exitCode = 2 })", 2, "1"),
    (RETRIES, 0, "1 2"),
    (f"(async () => {{ {RETRIES} }})()", 0, "1 2"),
    ("calls = 1; pause().then(main)", 0, "2"),
    ("calls = 1; Promise.resolve().then(main, console.error)", 0, "2"),
    ("calls = 1; setTimeout(main, 1)", 0, "2"),
    ("pause().then(main)", 1, "1"),
    ("Promise.reject().then(main).catch(() => console.log('unready'))", 0, "unready"),
]


@pytest.mark.parametrize(("ending", "code", "printed"), ENDINGS)
def test_a_script_that_calls_its_entry_handles_its_own_errors(ending, code, printed):
    result = ran(FAILS_ONCE + ending)
    assert result.log.split() == printed.split()
    assert (0 if result.end.how == "done" else result.end.code) == code
    if printed.endswith("2"):
        assert result.output == 7


@pytest.mark.slow
def test_node_ends_these_scripts_in_the_same_way():
    need("npm", shutil.which("node") is not None, "Node.js is not installed")
    for ending, code, printed in ENDINGS:
        command = ["node", "--input-type=module", "--eval", FAILS_ONCE + ending]
        ended = subprocess.run(command, capture_output=True, text=True)
        assert (ended.returncode, ended.stdout.split()) == (code, printed.split()), ending


def test_the_exit_code_also_counts_if_jobd_calls_the_entry():
    end = ran("export function run() { process.exitCode = 4 }").end
    assert (end.how, end.code, end.error) == ("failed", 4, "the job set process.exitCode to 4")


def test_a_function_that_the_job_names_is_always_called():
    assert (
        ran("function main() { console.log('ran') }\nmain()", function="main").log == "ran\nran\n"
    )


@pytest.mark.parametrize(
    "other",
    [
        "const text = `\nmain()\n`; if (text.length !== 8) throw text",
        "({ main() {} }).main()",
        "{ const main = () => 1; main() }",
        "function later() { main() }",
    ],
)
def test_code_that_only_looks_like_a_call_of_the_entry_changes_nothing(other):
    result = ran(f"function main(ctx) {{ return ctx.input }};\n{other}", input=3)
    assert (result.output, result.log) == (3, "")


def test_a_call_of_the_entry_after_the_top_level_has_ended_gets_a_warning():
    result = ran("function main() { console.log('sent') }\nsetTimeout(() => main(), 1)")
    assert result.log.startswith("sent\nwarning: main() runs a second time")
