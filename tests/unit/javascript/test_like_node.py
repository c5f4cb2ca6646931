"""A script has the same output and exit code as in Node.js, apart from the listed differences."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from actors.runners.javascript.messages import Log
from tests.support.parts import need
from tests.unit.javascript.scripts import ran

REFERENCE = Path(__file__).parents[3] / "docs/reference/javascript.md"
HELPERS = """
const { log } = console;
const pause = () => new Promise((done) => setTimeout(done, 1));
const refuse = async () => { await pause(); throw Error("refused") };
async function withRetry(work) { for (;;) try { return await work() } catch { await pause() } }
let calls = 0;
"""
WORKS = "async function main() { log(++calls); await pause(); return 7 }\n"
FAILS_ONCE = "async function main() { log(++calls); if (calls == 1) throw Error('no'); return 7 }\n"
RETRIES = "for (;;) try { await main(); break } catch { await pause() }"
ON_EXIT = "process.on('exit', (code) => log('exit', code));"

CALLS = [
    "main()",
    "void main()",
    "await main()",
    "main?.()",
    "main.call(null)",
    "withRetry(main)",
    "withRetry(() => main())",
    "pause().then(main)",
    "pause().then(() => main())",
    "const done = pause().then(() => withRetry(main))",
    "Promise.resolve().then(main, console.error)",
    "(async () => { await pause(); await main() })()",
    "(async () => { await refuse().catch(() => {}); await main() })()",
    "async function start() { await pause(); await main() }\nstart()",
    "const go = () => main(); const start = () => pause().then(go); start()",
    "class App { async start() { await pause(); return main() } }\nnew App().start()",
    "const commands = { main }; pause().then(() => commands['main']())",
    "const start = main; setTimeout(start)",
    "(async () => { for (const step of [pause, main]) await step() })()",
    "setTimeout(main, 1)",
    "setTimeout(() => main(), 1)",
    "setTimeout(main.bind(null))",
    "setImmediate(main)",
    "queueMicrotask(main)",
    "process.nextTick(main)",
    "const poll = setInterval(() => { clearInterval(poll); main() }, 1)",
    "const beat = setInterval(() => {}, 1); withRetry(main).finally(() => clearInterval(beat))",
    "setTimeout(() => process.exit(9), 60000).unref(); pause().then(() => main())",
    "process.on('SIGINT', () => process.exit(130)); main()",
    "(async () => { while (!calls) await pause() })(); pause().then(pause).then(main)",
    "(async () => { while (!calls) { await pause(); await main() } })()",
    "const later = (work) => calls || setTimeout(work, 1); later(main)",
    "const first = pause(calls); const second = first.then(); second.then(main)",
    "let go; new Promise((done) => go = done).then(main); setTimeout(() => go(calls), 1)",
    "const steps = []; steps.push(main); setTimeout(() => steps[calls](), 1)",
    "const steps = []; const add = (step) => steps.push(step); add(main); const same = steps;"
    "setTimeout(() => same[calls](), 1)",
    "let ready; const first = pause(calls); ready = first; ready.then(main)",
    "globalThis.job = main; setTimeout(() => job(calls), 1)",
    "main(process.argv.slice(2))",
    "main().then(() => process.exit(0)).catch(() => process.exit(1))",
    "if (require.main === module) main()",
    "module.exports = { main }; if (!module.parent) main()",
    "if (typeof require !== 'undefined' && require.main === module) main()",
    "const isMain = typeof module == 'object' && !module.parent; if (isMain) { main() }",
    "export { main }; pause().then(() => main())",
    "export { main }; if (import.meta.url === `file://${process.argv[1]}`) await main()",
    "const options = {}, started = pause().then(() => main())",
    "var start = function () { main() }; var start; setTimeout(start)",
]
AFTER_A_FAILURE = [  # each with the exit code and the output that Node.js gives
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
    ("withRetry(main)", 0, "1 2"),
    ("main().catch(main)", 0, "1 2"),
    ("main().catch(() => setTimeout(main, 1))", 0, "1 2"),
    ("Promise.allSettled([main(), main()])", 0, "1 2"),
    ("try { await main() } finally { await pause(); log('tidy') }", 1, "1 tidy"),
    ("setTimeout(() => log('late'), 60000); main()", 1, "1"),
    ("refuse().then(() => main()).catch(() => log('unready'))", 0, "unready"),
    ("refuse().then(main, () => log('unready'))", 0, "unready"),
    ("try { await refuse(); await main() } catch { log('unready') }", 0, "unready"),
    ("async function go(work) { try { await refuse(); work() } catch {} }\ngo(main)", 0, ""),
    ("async function go() { try { await refuse() } catch { return } main() }\ngo()", 0, ""),
    ("async function go() { await refuse(); main() }\ngo().catch(() => {})", 0, ""),
    ("const done = refuse().then(main); done.catch(() => {})", 0, ""),
    ("if (process.env.NO_SUCH_KEY) main(); else process.exitCode = 2", 2, ""),
    (ON_EXIT + "main()", 1, "1 exit 1"),
    (ON_EXIT + "await main()", 1, "1 exit 1"),
    (ON_EXIT + "withRetry(main)", 0, "1 2 exit 0"),
    (ON_EXIT + "main().catch(() => process.exit(4))", 4, "1 exit 4"),
    ("process.on('unhandledRejection', (error) => log(error.message)); main()", 0, "1 no"),
    ("process.on('unhandledRejection', () => process.exit(5)); main()", 5, "1"),
    ("process.on('uncaughtException', (error) => log(error.message)); main()", 0, "1 no"),
    ("process.on('uncaughtException', (error) => log(error.message)); await main()", 0, "1 no"),
    ("process.on('unhandledRejection', () => {}); await main()", 1, "1"),
    (
        ON_EXIT + "process.on('unhandledRejection', (error) => { throw error }); main()",
        1,
        "1 exit 1",
    ),
]
SCRIPTS = [
    *[(WORKS + call, 0, "1") for call in CALLS],
    *[(FAILS_ONCE + ending, code, printed) for ending, code, printed in AFTER_A_FAILURE],
    (WORKS + "if (import.meta.url === `file://${process.argv[1]}`) main()", 0, "1"),
    (
        "const run = (text) => log(text); const main = () => pause().then(() => run('a')); main()",
        0,
        "a",
    ),
    (WORKS + "if (false) main()", 0, ""),
    (WORKS + "log('idle'); if (false) withRetry(main)", 0, "idle"),
    ("function run(sql) { log(++calls) }\nfor (const row of []) run(row)", 0, ""),
    ("export function run(ctx) { log(++calls) }\nsetTimeout(() => run())", 0, "1"),
    (
        "const poll = setInterval(() => main(log('ready')), 500);"
        "function main() { clearInterval(poll); log(++calls) }",
        0,
        "ready 1",
    ),
    (WORKS + "(async () => { await pause(); if (!calls) return; await main() })()", 0, ""),
    ("function main() { log(++calls); if (calls < 3) setTimeout(main, 1) }\nmain()", 0, "1 2 3"),
    (
        "const beat = setInterval(() => {}, 1); pause().then(() => log('a')).then(main);"
        "function main() { log(++calls); clearInterval(beat) }",
        0,
        "a 1",
    ),
    ("function main() { const client = {}; return client.self = client }\nmain()", 0, ""),
    ("let run = 0; run++; ++run; run += 1; [run] = [run]; for (run of [run]) log(run)", 0, "3"),
    ("main: for (;;) { log('a'); break main }", 0, "a"),
    ("try { process.exit(0) } catch { process.exit(1) } finally { log('tidy') }", 0, ""),
    ("setTimeout(() => { throw Error('no') })", 1, ""),
    ("process.on('uncaughtException', () => log('a')); setTimeout(() => { throw 1 })", 0, "a"),
    ("process.on('uncaughtException', () => log('a')); queueMicrotask(() => { throw 1 })", 0, "a"),
    ("process.on('uncaughtException', () => log('a')); export {}; throw Error('no')", 0, "a"),
    ("process.on('exit', () => { process.exitCode = 6 })", 6, ""),
    ("process.on('exit', () => { log('a'); setTimeout(() => log('late')) })", 0, "a"),
    ("process.on('exit', log); process.off('exit', log); log('a')", 0, "a"),
    (ON_EXIT + "process.once('beforeExit', () => pause().then(() => log('a')))", 0, "a exit 0"),
    ("process.on('beforeExit', () => { log(++calls); if (calls < 2) pause() })", 0, "1 2"),
    ("process.stdout.write('a'); process.stdout.write('b\\n', () => process.exit(3))", 3, "ab"),
]
DIFFERENCES = {  # by the example in the reference: the script, and its ends in Node.js and in JobD
    "function main() {…}": (WORKS, (0, ""), (0, "1")),
    "export function main() {…}": (
        f"export {WORKS} refuse().then(main).catch(() => {{}})",
        (0, ""),
        (1, ""),
    ),
    "await new Promise(() => {})": (
        "async function main() { await new Promise(() => {}) }\nmain()",
        (0, ""),
        (1, ""),
    ),
    "setTimeout(resolve, 500).unref()": (
        "const main = () => new Promise((done) => setTimeout(done, 500, 1).unref()).then(log);"
        "main()",
        (0, ""),
        (0, "1"),
    ),
    "console.log({ a: 1 })": ("log({ a: 1 })", (0, "{ a: 1 }"), (0, '{"a":1}')),
}


def end_in_jobd(script):
    result = ran(HELPERS + script)
    stdout = b"".join(
        sent.text for sent in result.sent if isinstance(sent, Log) and sent.stream == 1
    )
    return 0 if result.end.how == "done" else result.end.code, " ".join(stdout.decode().split())


def end_in_node(script, folder):
    file = folder / ("script.cjs" if "module" in script else "script.mjs")
    file.write_text(HELPERS + script)
    command = [shutil.which("node"), file.resolve()]
    ended = subprocess.run(command, env={}, capture_output=True, text=True, timeout=30)
    return ended.returncode, " ".join(ended.stdout.split())


@pytest.mark.parametrize(("script", "code", "printed"), SCRIPTS)
def test_a_script_ends_as_in_node(script, code, printed):
    assert end_in_jobd(script) == (code, printed)


@pytest.mark.slow
def test_node_ends_these_scripts_as_expected(tmp_path):
    need("npm", shutil.which("node") is not None, "Node.js is not installed")
    expected = {script: (code, printed) for script, code, printed in SCRIPTS}
    expected |= {script: in_node for script, in_node, _ in DIFFERENCES.values()}
    assert {script: end_in_node(script, tmp_path) for script in expected} == expected


def test_the_first_call_that_succeeds_gives_the_output():
    scripts = [WORKS + call for call in CALLS]
    scripts += [FAILS_ONCE + ending for ending, _, printed in AFTER_A_FAILURE if "2" in printed]
    assert [script for script in scripts if ran(HELPERS + script).output != 7] == []


def test_the_reference_lists_the_differences():
    section = REFERENCE.read_text().split("### Differences from Node.js")[1].split("\n#")[0]
    assert re.findall(r"(?m)^\| `(.+?)`", section) == list(DIFFERENCES)
    for script, _, in_jobd in DIFFERENCES.values():
        assert end_in_jobd(script) == in_jobd, script
