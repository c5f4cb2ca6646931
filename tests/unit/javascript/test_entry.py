"""A job whose code has no `run` or `main` does not report success in silence."""

import pytest

from tests.unit.javascript import released_scripts
from tests.unit.javascript.scripts import SkippingClock, ran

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


def test_a_late_call_of_an_entry_that_is_written_for_jobd_gets_a_warning():
    result = ran("export function main(ctx) { console.log('sent') }\nsetTimeout(() => main(), 1)")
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
    result = ran(f"""const watchdog = setTimeout(() => {{ throw Error("too late") }}, 2000);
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
    result = ran(code, input=3)
    assert (result.output, result.log) == (3, "")


@pytest.mark.parametrize("script", released_scripts.SCRIPTS)
def test_a_script_that_leaves_the_call_to_jobd_ends_as_released(script):
    result = ran(script, released_scripts.MODULES, clock=SkippingClock())
    printed = [line for line in result.log.splitlines() if not line.startswith("warning: ")]
    assert (result.end.how, result.output, printed) == ("done", 3, ["ran"])


@pytest.mark.parametrize(
    ("use", "end_s", "warns"),
    [
        ("const jobs = { run }", 2, False),
        ("setTimeout(run)", 2, False),
        ("new Set().add(run)", 6, True),
        ("setTimeout(run, 9000)", 10, True),
        ("new Set().add(run); (function tick() { calls || setTimeout(tick, 9000) })()", 9, True),
    ],
)
def test_an_interval_holds_up_the_entry_for_at_most_five_seconds(use, end_s, warns):
    code = f"""let calls = 0;
        const beat = setInterval(() => calls && clearInterval(beat), 2000);
        function run() {{ if (++calls > 1) throw Error("twice") }}
        {use}"""
    clock = SkippingClock()
    result = ran(code, clock=clock)
    assert (round(clock.now), result.end.how) == (end_s, "done")
    assert ("run() hasn't started" in result.log) == warns


@pytest.mark.parametrize(
    "start",
    [
        "connect(db).then(main)",
        "const connected = connect(db); connected.then(() => main())",
        "let connected; connected = connect(db); connected.then(main)",
        "let connected; connected = connect(db); (async () => main(await connected))()",
        "poll(db, main)",
        "connect(db); globalThis.setTimeout(main, 70_000)",
        "const when = (next) => db.isUp ? next() : setTimeout(when, 99, next);"
        "connect(db); when(main)",
        "const client = { open() { poll(db, () => this.onOpen()) } };"
        "client.onOpen = main; client.open()",
    ],
)
@pytest.mark.parametrize("is_imported", [False, True])
def test_code_that_receives_the_entry_may_poll_for_a_long_time(start, is_imported):
    library = """function poll(db, next, left = 60) {
          if (left > 0) setTimeout(poll, 1000, db, next, left - 1);
          else next(db.isUp = true);
        }
        const connect = (db) => new Promise((done) => poll(db, done));"""
    head = "import { poll, connect } from './db.js';" if is_imported else library
    code = f"{head} const db = {{}}; export function main() {{ console.log(db.isUp) }}\n{start}"
    result = ran(code, {"db.js": library + "export { poll, connect }"}, clock=SkippingClock())
    assert result.log.splitlines()[1:] == ["true"]


def test_the_statement_that_declares_the_entry_may_call_it_much_later():
    code = "const main = () => console.log('ran'), timer = setTimeout(main, 60_000)"
    assert ran(code, clock=SkippingClock()).log.splitlines()[1:] == ["ran"]


def test_a_loop_that_the_entry_cannot_stop_may_poll_for_a_long_time():
    code = """import { print } from "./print.js";
        const bus = new EventTarget();
        const sleep = () => new Promise((wake) => setTimeout(wake, 1000));
        const poll = (left) => left ? sleep().then(() => poll(left - 1)) : announce();
        const announce = () => bus.dispatchEvent(new Event("up"), console.log("up"));
        export async function main() { await sleep(); print("ran") }
        bus.addEventListener("up", main); poll(60)"""
    result = ran(code, {"print.js": "export const print = console.log"}, clock=SkippingClock())
    assert result.log.splitlines()[1:] == ["up", "ran"]


def test_a_background_loop_may_import_its_sleep():
    code = """import { sleep } from "./sleep.js";
        let left = 99;
        (async () => { while (left > 0) if (await sleep(), --left == 0) throw 1 })();
        export function run() { left = 0; return 3 }
        new Set().add(run)"""
    sleep = "export const sleep = () => new Promise((wake) => setTimeout(wake))"
    assert ran(code, {"sleep.js": sleep}).output == 3


@pytest.mark.parametrize(
    "start",
    [
        "if (false) NAME()",
        "if (false) NAME.call(null)",
        "(async () => { if ([].length < 5) return; await NAME() })()",
        "function start() { if (false) NAME() }\nsetTimeout(start, 9000)",
        "Promise.resolve([]).then((items) => items.forEach(() => NAME()))",
        "if (false) { console.log('typeof process'); NAME() }",
        "if (false) { /* addEventListener() */ NAME() }",
        "const module = 1; if (typeof module == 'string') NAME()",
    ],
)
@pytest.mark.parametrize("name", ["run", "main"])
def test_jobd_does_not_make_a_call_that_the_script_has_skipped(start, name):
    code = f"async function NAME() {{ console.log('ran') }}\n{start}".replace("NAME", name)
    result = ran(code, clock=SkippingClock())
    (line,) = result.log.splitlines()
    assert result.end.how == "done"
    assert line.startswith(f"warning: {name}() didn't run")
    assert line.endswith("[entry_skipped]")


def test_a_skipped_call_is_reported_although_a_timer_keeps_the_script_running():
    code = """const limit = setTimeout(() => console.log("late"), 9000);
        function main() { clearTimeout(limit) }
        if (false) main()"""
    warning, printed = ran(code, clock=SkippingClock()).log.splitlines()
    assert (warning.endswith("[entry_skipped]"), printed) == (True, "late")


def test_a_guard_that_exits_gets_no_warning():
    result = ran("function main() {}\n(async () => { await 0; process.exit(); main() })()")
    assert (result.end.how, result.log) == ("done", "")


@pytest.mark.parametrize(
    "retry", ["if (false) main()", "if (false) again()", "if (false) setTimeout(() => main())"]
)
def test_a_call_that_only_the_entry_leads_to_is_not_a_skipped_call(retry):
    code = f"""function main() {{ {retry}; return 3 }}
        function again() {{ main() }}
        new Set().add(main)"""
    assert ran(code).output == 3


@pytest.mark.parametrize("use", ["for (const row of []) await run(row)", "[].map(run)"])
def test_a_helper_named_run_never_gets_the_context_without_a_warning(use):
    code = f"""async function run(sql) {{ console.log(sql.input) }}
        async function main() {{ {use} }}
        main()"""
    warning, printed = ran(code, input=3).log.splitlines()
    assert "JobD calls it with the job's context" in warning
    assert (warning.endswith("[entry_guessed]"), printed) == (True, "3")


POLLS = """let tries = 0; const up = () => tries > 6;
    async function main() { console.log("up:", up()) }
    const poll = (next) => {
        const timer = setInterval(() => { tries++; if (up()) clearInterval(timer), next() }, 1000);
    };"""


def test_a_script_may_poll_for_a_long_time_before_its_direct_call():
    assert ran(POLLS + "poll(() => main())", clock=SkippingClock()).log == "up: true\n"


def test_the_warnings_about_an_early_call_say_what_has_happened():
    log = ran(POLLS + "poll(main)", clock=SkippingClock()).log
    assert "script ended" not in log
    assert "up: false\nwarning: main() runs a second time" in log


def test_a_module_without_exports_is_the_main_module():
    assert ran("if (import.meta.main) console.log('ran')").log == "ran\n"
