"""A job whose code has no `run` or `main` does not report success in silence."""

import pytest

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
    ],
)
def test_code_that_only_looks_like_a_call_of_the_entry_changes_nothing(other):
    result = ran(f"function main(ctx) {{ return ctx.input }};\n{other}", input=3)
    assert (result.output, result.log) == (3, "")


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
    assert result.log.splitlines() == ["true"]


def test_the_statement_that_declares_the_entry_may_call_it_much_later():
    code = "const main = () => console.log('ran'), timer = setTimeout(main, 60_000)"
    assert ran(code, clock=SkippingClock()).log.splitlines() == ["ran"]


def test_a_loop_that_the_entry_cannot_stop_may_poll_for_a_long_time():
    code = """import { print } from "./print.js";
        const bus = new EventTarget();
        const sleep = () => new Promise((wake) => setTimeout(wake, 1000));
        const poll = (left) => left ? sleep().then(() => poll(left - 1)) : announce();
        const announce = () => bus.dispatchEvent(new Event("up"), console.log("up"));
        export async function main() { await sleep(); print("ran") }
        bus.addEventListener("up", main); poll(60)"""
    result = ran(code, {"print.js": "export const print = console.log"}, clock=SkippingClock())
    assert result.log.splitlines() == ["up", "ran"]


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
    printed, warning = ran(code, clock=SkippingClock()).log.splitlines()
    assert (warning.endswith("[entry_skipped]"), printed) == (True, "late")


def test_a_guard_that_exits_gets_no_warning():
    result = ran("function main() {}\n(async () => { await 0; process.exit(); main() })()")
    assert (result.end.how, result.log) == ("done", "")


POLLS = """let tries = 0; const up = () => tries > 6;
    async function main() { console.log("up:", up()) }
    const poll = (next) => {
        const timer = setInterval(() => { tries++; if (up()) clearInterval(timer), next() }, 1000);
    };"""


@pytest.mark.parametrize("start", ["poll(() => main())", "poll(main)"])
def test_a_script_may_poll_for_a_long_time_before_its_call(start):
    assert ran(POLLS + start, clock=SkippingClock()).log == "up: true\n"


def test_a_module_without_exports_is_the_main_module():
    assert ran("if (import.meta.main) console.log('ran')").log == "ran\n"


RUN = "function run(given) { console.log('called'); return given?.input }"
REFERENCES = [
    "if (false) withRetry(run)",
    "if (globalThis.isDirect) run()",
    "if (typeof module !== 'undefined') module.exports = { run }",
    "const handlers = { run }",
    "function query() { run('select 1') }",
    "addEventListener('error', () => run())",
]


@pytest.mark.parametrize("reference", REFERENCES)
@pytest.mark.parametrize("start", ["", "export ", "console.log('began'); export "])
def test_a_job_fails_if_it_leaves_unclear_whether_jobd_should_call_its_entry(start, reference):
    code = f"{start}{RUN}\n{reference}"
    result = ran(code)
    assert (result.end.how, "called" in result.log) == ("failed", False)
    assert "`function: run`" in result.end.error
    assert ran(code, function="run", input=3).output == 3


@pytest.mark.parametrize("reference", REFERENCES)
def test_a_plain_script_that_has_worked_without_its_entry_ends_as_in_node(reference):
    result = ran(f"{RUN}\nconsole.log('began');\n{reference}")
    printed, warning = result.log.splitlines()
    assert (result.end.how, printed, warning.endswith("[entry_skipped]")) == ("done", "began", True)


@pytest.mark.parametrize("export", ["", "export "])
@pytest.mark.parametrize(
    "rest",
    [
        "async function main() { for (const row of []) await run(row) }\nmain()",
        "function main() { [].map(run) }\nsetTimeout(main)",
        "function tick() { run() }\njobd.register({ name: 'a', function: 'tick', cron: '@daily' })",
    ],
)
def test_a_helper_named_run_is_left_alone(export, rest):
    result = ran(f"{export}{RUN}\n{export}{rest}", answer=lambda call: {"value": {}}, job=JOB)
    assert (result.end.how, result.log) == ("done", "")


@pytest.mark.parametrize(
    "code",
    [
        f"export {RUN}\nsetTimeout(() => run({{ input: 3 }}), 1)",
        "const main = (given) => (console.log('called'), 3);"
        "export const run = main; setTimeout(main)",
    ],
)
def test_a_late_call_is_the_only_call(code):
    result = ran(code)
    assert (result.log, result.output) == ("called\n", 3)


@pytest.mark.parametrize(
    "code",
    [
        f"{RUN}\nrun.description = 'a job'",
        f"{RUN}\nexport {{ run }}; export default run",
        f"{RUN}\nexport {{ run }}; export default {{ run }}",
        f"export {RUN}\nif (import.meta.main) {{ console.log('trial'); run() }}",
        f"export {RUN}\nconst trial = () => run();\nif (import.meta.main) await trial()",
        f"{RUN.replace('run', 'main')}\nexport const run = main",
        f"{RUN.replace('return', 'if (false) again(); return')}\nfunction again() {{ run() }}",
    ],
)
def test_jobd_calls_an_entry_that_only_it_can_start(code):
    result = ran(code, input=3)
    assert (result.log, result.output) == ("called\n", 3)


@pytest.mark.parametrize("export", ["", "export "])
@pytest.mark.parametrize("first", ["", "run('first');"])
def test_jobd_calls_main_if_run_is_its_helper(export, first):
    code = f"""{export}function run(text) {{ console.log(text); return 0 }}
        {first} {export}function main(ctx) {{ run("select"); return ctx.input }}"""
    result = ran(code, input=3)
    assert (result.log, result.output) == ("first\n" * bool(first) + "select\n", 3)


@pytest.mark.parametrize("start", ["", "run()"])
def test_main_may_be_a_helper_of_run(start):
    result = ran(f"function main() {{ console.log('once') }}\nfunction run() {{ main() }}\n{start}")
    assert (result.end.how, result.log) == ("done", "once\n")


@pytest.mark.parametrize(
    ("code", "given"),
    [
        ("function run() { return 1 } function main() { return 2 }", {}),
        ("function run() { main(); return 1 } function main() { return 2 } run()", {}),
        (
            "function run() { return 1 } function main() { return run() + 1 }",
            {"callsUnclearEntry": True},
        ),
    ],
    ids=["neither is used", "both are used", "unclear_entry is ignored"],
)
def test_otherwise_run_comes_before_main(code, given):
    assert ran(code, **given).output == 1
