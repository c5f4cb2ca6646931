"""What a script of a job finds, how it is started, and how it ends."""

from __future__ import annotations

import pytest

from actors.runners.javascript.messages import Alive, Ended
from tests.unit.javascript.scripts import ran

DONE = Ended("done")


@pytest.mark.parametrize(
    ("code", "output"),
    [
        ("export async function run(ctx) { return { got: ctx.input } }", {"got": 3}),
        ("function main(ctx) { ctx.setOutput({ node: ctx.job.nodeId }) }", {"node": "n1"}),
        ("const main = async (ctx) => ctx.input + 1", 4),
        ("const late = await Promise.resolve(7); function main() { return late }", 7),
        ("function main(ctx) { ctx.setOutput(1); return 2 }", 2),
        ("export const main = (ctx) => { ctx.setOutput(1); ctx.setOutput(null) }", None),
        ("let registers = 'only'", None),
    ],
)
def test_entry_and_output(code: str, output: object) -> None:
    result = ran(code, input=3, job={"nodeId": "n1"})
    assert (result.end, result.output) == (DONE, output)


def test_a_function_by_its_name() -> None:
    assert ran("function onTick() { return 1 }", function="onTick").output == 1
    assert ran("export const onTick = () => 2", function="onTick").output == 2
    missing = ran("export function run() {}\nfunction onTick() {}", function="onTick").end
    assert missing.error.startswith("TypeError: the module exports no function onTick; write")
    assert ran("1", function="onTick").end.error.startswith(
        "TypeError: the code defines no function on"
    )


def test_the_log() -> None:
    code = """function main(ctx) {
        ctx.log('Processing input:', ctx.input, 5n, undefined);
        ctx.log(new TypeError('no'));
    }"""
    log = ran(code, input={"a": [1]}).log
    assert log.startswith('Processing input: {"a":[1]} 5 undefined\nTypeError: no\n    at main (')


def test_heartbeat() -> None:
    assert Alive() in ran("function main(ctx) { ctx.heartbeat() }").sent


def test_modules_from_the_jobs_own_set() -> None:
    modules = {
        "lib/count.js": "export let n = 1; export const up = () => { n += 1 }",
        "lib/index.js": "export * from './count.js'; export * as all from '../main.js'",
        "rates.json": '{"eur": 1.1, "__proto__": 5}',
    }
    code = """
        import { n, up, all } from './lib';
        import rates from './rates.json' with { type: 'json' };
        up();
        const { up: again } = await import('./lib/count.js');
        again();
        export const run = () => [n, rates.eur, typeof all.run, import.meta.url];
    """
    assert ran(code, modules).output == [3, 1.1, "function", "main.js"]


@pytest.mark.parametrize(
    "specifier", ["./other.js", "/etc/passwd", "../../etc/passwd", "zod", "fs", "node:fs"]
)
def test_modules_come_from_nowhere_else(specifier: str) -> None:
    end = ran(f"import x from '{specifier}'").end
    problem, _, remedy = end.error.partition("; ")
    assert problem == f"ReferenceError: main.js imports {specifier}, which this job does not have"
    assert ("npm package" in remedy) == (specifier == "zod")
    assert ("--raw" in remedy) == specifier.endswith("fs")


def test_errors_name_module_and_line() -> None:
    modules = {"b.js": "export function check() {\n  throw new RangeError('too far')\n}"}
    end = ran("import { check } from './b.js'\n\nexport const run = () => check()", modules).end
    places = "    at check (b.js:2:13)\n    at run (main.js:3:26)"
    assert end == Ended("failed", f"RangeError: too far\n{places}")
    assert ran("let a;\nlet x = ;").end.error.endswith("\n    at main.js:2:9")


@pytest.mark.parametrize(
    ("code", "error"),
    [
        ("throw { code: 5 }", '{"code":5}'),
        ("export const run = () => { Promise.reject(new Error('lost')) }", "Error: lost"),
        ("await new Promise(() => {})", "the job is awaiting a promise that can never settle"),
        ("function main() { return () => 1 }", "TypeError: a function can't be an output"),
        ("function main() { return main }", "TypeError: a function can't be"),
    ],
)
def test_failures(code: str, error: str) -> None:
    end = ran(code).end
    assert (end.how, end.error[: len(error)]) == ("failed", error)


def test_memory() -> None:
    end = ran("const all = []; for (;;) all.push(new Uint8Array(1e6))").end
    assert end.how == "memory"


@pytest.mark.slow
def test_what_cannot_be_read_for_want_of_memory_is_no_silence() -> None:
    code = """function main(ctx) {
        const line = 'ü€'.repeat(5e6);
        for (let i = 0; i < 3; i++) ctx.log(line + i);
    }"""
    assert ran(code, memory_bytes=50_000_000).end.how == "memory"


def test_nothing_that_a_script_replaces_is_used() -> None:
    code = """
        Promise.prototype.then = Array.prototype.push = JSON.stringify = () => { throw 1 };
        function main(ctx) { ctx.log('well'); return { a: 1 } }
    """
    result = ran(code)
    assert (result.end, result.output, result.log) == (DONE, {"a": 1}, "well\n")


def test_all_of_jobd_can_be_imported() -> None:
    code = """
        import all, * as named from "jobd:api";
        export const run = () => Object.keys(jobd).filter((key) => named[key] !== all[key]);
    """
    assert ran(code).output == []
    assert "use jobd:api" in ran("import 'jobd:host'").end.error
