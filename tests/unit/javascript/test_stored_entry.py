"""A job that ignores `unclear_entry`, as stored work does, gets the calls that it got in 0.9.0."""

from functools import partial

import pytest

from tests.unit.javascript import released_scripts
from tests.unit.javascript.scripts import SkippingClock, ran

stored = partial(ran, callsUnclearEntry=True)


def test_a_late_call_of_an_entry_that_is_written_for_jobd_gets_a_warning():
    result = stored(
        "export function main(ctx) { console.log('sent') }\nsetTimeout(() => main(), 1)"
    )
    assert result.log.startswith("sent\nwarning: main() runs a second time")


@pytest.mark.parametrize(
    "other",
    [
        "function again() { return run() }",
        "const again = async (ms) => setTimeout(run, ms)",
        "run.description = 'a job'",
        "if (typeof module !== 'undefined') module.exports = { run }",
        "export { run }; export default run",
        "export { run }; export default { run }",
        "export { run }; if (import.meta.main) { console.log('trial'); run() }",
    ],
)
@pytest.mark.parametrize("parameter", ["", "ctx"])
def test_an_entry_that_the_script_does_not_call_can_clear_a_top_level_timer(other, parameter):
    result = stored(f"""const watchdog = setTimeout(() => {{ throw Error("too late") }}, 2000);
        function run({parameter}) {{ clearTimeout(watchdog); return 3 }}
        {other}""")
    assert result.output == 3
    assert "trial" not in result.log


@pytest.mark.parametrize(
    "code",
    [
        "function run(given) { return given.input }\nconst handlers = { run }",
        """const watchdog = setTimeout(() => { throw Error("too late") }, 2000);
        const actions = { again: (ctx) => run(ctx) };
        function run(ctx) { clearTimeout(watchdog); return ctx.input }""",
        "const main = (ctx) => ctx.input; export const run = main",
    ],
)
def test_an_entry_that_the_script_only_stores_gets_its_context(code):
    result = stored(code, input=3)
    assert (result.output, result.log) == (3, "")


@pytest.mark.parametrize("script", released_scripts.SCRIPTS)
def test_a_script_that_leaves_the_call_to_jobd_ends_as_released(script):
    result = stored(script, released_scripts.MODULES, clock=SkippingClock())
    printed = [line for line in result.log.splitlines() if not line.startswith("warning: ")]
    assert (result.end.how, result.output, printed) == ("done", 3, ["ran"])


@pytest.mark.parametrize(
    ("use", "end_s"),
    [
        ("const jobs = { run }", 2),
        ("setTimeout(run)", 2),
        ("new Set().add(run)", 6),
        ("setTimeout(run, 9000)", 10),
        ("new Set().add(run); (function tick() { calls || setTimeout(tick, 9000) })()", 9),
    ],
)
def test_an_interval_holds_up_the_entry_for_at_most_five_seconds(use, end_s):
    code = f"""let calls = 0;
        const beat = setInterval(() => calls && clearInterval(beat), 2000);
        function run() {{ if (++calls > 1) throw Error("twice") }}
        {use}"""
    clock = SkippingClock()
    result = stored(code, clock=clock)
    assert (round(clock.now), result.end.how) == (end_s, "done")
    assert result.log == ""


def test_a_background_loop_may_import_its_sleep():
    code = """import { sleep } from "./sleep.js";
        let left = 99;
        (async () => { while (left > 0) if (await sleep(), --left == 0) throw 1 })();
        export function run() { left = 0; return 3 }
        new Set().add(run)"""
    sleep = "export const sleep = () => new Promise((wake) => setTimeout(wake))"
    assert stored(code, {"sleep.js": sleep}).output == 3


@pytest.mark.parametrize(
    "retry", ["if (false) main()", "if (false) again()", "if (false) setTimeout(() => main())"]
)
def test_a_call_that_only_the_entry_leads_to_is_not_a_skipped_call(retry):
    code = f"""function main() {{ {retry}; return 3 }}
        function again() {{ main() }}
        new Set().add(main)"""
    assert stored(code).output == 3


@pytest.mark.parametrize("start", ["main()", "setTimeout(main, 60_000)", "if (false) main()"])
def test_a_script_still_decides_about_its_own_call(start):
    result = stored(f"function main() {{ console.log('called') }}\n{start}", clock=SkippingClock())
    assert result.log.count("called\n") == ("false" not in start)
