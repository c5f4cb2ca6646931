"""Whether a script calls its own entry, so that JobD must not call the entry a second time."""

from actors.core.typescript.uses import watched
from tests.unit.tables import cases

MAIN = "function main() {}\n"


def seen(source):
    return watched(source, ["main"], "H")


@cases({
    "no use": ("", False, False, False),
    "a call": ("main();", True, False, True),
    "a call through a helper": ("function go() { main(); }\ngo();", True, True, True),
    "a helper that nobody calls": ("function go() { main(); }", False, False, False),
    "handed on": ("setTimeout(main, 1);", True, False, False),
    "another function's call": ("function other() {}\nother();", False, False, False),
    "its type": ("console.log(typeof main);", False, False, False),
    "a property": ("console.log(main.name);", False, False, False),
    "a constructor": ("new main();", False, False, False),
    "the host chooses": ("if (typeof module !== 'undefined') main();", True, False, False),
    "by a flag": ("if (globalThis.RUN) main();", True, False, False),
    "or by an event": ("addEventListener('load', () => main());", True, True, False),
    "the script chooses": ("if (Math.random()) main();", True, False, True),
    "a test of a property": ("if (typeof process.env) main();", True, False, True),
    "a flag as an argument": ("main(globalThis.RUN);", True, False, True),
    "a global as an argument": ("main(process);", True, False, True),
    "code that only the engine judges": ("main(); (", False, False, False),
})  # fmt: skip
def test_how_top_level_code_uses_the_entry(code, is_used, is_later, is_called):
    found = seen(MAIN + code)
    assert (bool(found.used), bool(found.used_later)) == (is_used, is_later)
    assert bool(found.called) is is_called


@cases({
    "a use": (MAIN + "main();", "H.use(main)();", True),
    "a shorthand": (MAIN + "run({main});", "{main: H.use(main)}", True),
    "import.meta": (MAIN + "log(import.meta);", "H.meta(import.meta)", True),
    "a catch around the call": (MAIN + "try { main(); } catch {}", "H.caught()", True),
    "a catch elsewhere": (MAIN + "try { load(); } catch {}\nmain();", "H.caught()", False),
    "a module with exports": (f"export {MAIN}try {{ main(); }} catch {{}}", "H.caught()", False),
    "a timer that the entry stops": (
        "let t = {};\nfunction main() { clearInterval(t.id); }\nmain();", "H.clears(t?.id)", True
    ),
    "a local timer": ("function main(t) { clearInterval(t); }\nmain();", "H.clears", False),
    "a variable that is no timer": (
        "let t;\nfunction main() { log(t); }\nmain();", "H.clears", False
    ),
})  # fmt: skip
def test_what_the_rewritten_code_reports(source, words, is_reported):
    assert (words in seen(source).source) is is_reported


@cases({
    "a handler on the call": ("main().catch(log);", True),
    "a handler elsewhere": ("load().catch(log);\nmain();", False),
})  # fmt: skip
def test_whether_a_script_handles_its_entrys_rejection(code, expected):
    assert seen(MAIN + code).handles_rejections is expected
