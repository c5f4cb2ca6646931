"""Timers are numbers, as in browsers, and can be kept from holding up a job, as in Node.js."""

import time

import pytest

from actors.runners.javascript.messages import Run
from actors.runners.javascript.script import Script
from tests.unit.javascript.scripts import MEMORY, ran


def stopped(code):
    """Run the timers that are due, stop the job, and return where it was."""
    script = Script(lambda _: None, time.monotonic, MEMORY)
    end = script.begin(Run("m.js", {"m.js": code}, b'{"function": null}'))
    for _ in range(3):
        end = end or script.on_time()
    assert end is None
    script.stop()
    end = script.stopped()
    script.close()
    return end.error


@pytest.mark.parametrize(
    "code",
    [
        "setInterval(() => {}, 250).unref()",
        "setTimeout(() => { throw 1 }, 1e9).unref().ref().unref().unref()",
        "setImmediate(() => { throw 1 }).unref()",
        "await new Promise((done) => { let n = 0; setInterval(() => ++n > 2 && done()).unref() })",
        "await new Promise((done) => { const t = setInterval(() => done(t.unref())) })",
    ],
)
def test_an_unreferenced_timer_does_not_hold_up_a_job(code):
    assert ran(f"export const run = async () => {{ {code}; return 1 }}").output == 1


def test_referenced_timers_still_run():
    code = """export const run = async (ctx) => {
        const [fired, cleared] = [setTimeout(() => {}), setTimeout(() => {})];
        clearTimeout(cleared);
        await new Promise((done) => setTimeout(done, 1));
        fired.unref(), cleared.unref();
        const timer = setTimeout(() => ctx.log("late"), 5);
        return [timer.hasRef(), timer.unref().hasRef(), timer.ref().hasRef()];
    }"""
    assert ran(code)[1:3] == ([True, False, True], "late\n")


def test_a_timer_is_a_number_and_other_numbers_are_not_timers():
    code = """export const run = () => {
        const start = () => setInterval(() => { throw 1 });
        const [a, b, c] = [start(), start(), start()];
        clearInterval(JSON.parse(JSON.stringify(a)));
        clearTimeout(String(b));
        const facts = [typeof a, Number.isInteger(a), 0 < a && a < b, a.unref() === a];
        for (let id = 0; id <= c; id += 1) clearInterval(id);
        return [...facts, [0, 1, 2, 3, c + 1, a + 0.5].some((n) => n.ref || n.unref)];
    }"""
    assert ran(code).output == ["number", True, True, True, False]


@pytest.mark.parametrize(
    ("code", "place", "remedy"),
    [
        ("setInterval(() => {})", "an interval at run (m.js:2:", "unref()"),
        ("setTimeout(() => {}, 1e9)", "a timer at run (m.js:2:", "unref()"),
        ("await new Promise((f) => setTimeout(f, 1e9))", "a timer at <anonymous> (m.js:2:", ""),
        ("setTimeout(() => {}, 1e9); await jobd.jobs.get('a')", "the call get_job", ""),
        ("await fetch('http://127.0.0.1:1/')", "the call http at run (m.js:2:", ""),
    ],
)
def test_a_job_that_is_stopped_says_what_it_was_waiting_for(code, place, remedy):
    text = stopped(
        f"export async function run() {{ setInterval(() => {{}}, 1e9).unref?.();\n{code} }}"
    )
    assert text.startswith(f"waiting for {place}")
    assert ("had returned" in text, remedy in text) == (bool(remedy), True)
