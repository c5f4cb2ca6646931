"""Scripts that mention their entry but leave the call to JobD. Each printed `ran` in 0.6.0.

The stage `seeds` checks that with the release itself.
"""

_RUN = "function run() { STOP; console.log('ran'); return 3 }"
_LATE = "() => { throw Error('too late') }"
_STORES = [
    "const jobs = { run }",
    "const jobs = [run]",
    "const actions = { again: () => run() }",
    "export { run }; export const jobs = { run }",
]
_HANDS_ON = [
    "const jobs = { run }; Object.keys(jobs)",
    "new Map().set('job', run)",
    "globalThis.job = run",
    "const jobs = { run }, count = 1",
    "addEventListener('error', () => run())",
    "if (globalThis.isDirect) run().catch(console.error)",
]
# Each pair has top-level code, and the statement with which the entry stops that code.
_TIMERS = [
    (f"const beat = setInterval({_LATE}, 2000)", "clearInterval(beat)"),
    (f"const limit = setTimeout({_LATE}, 2000); const tidy = () => clearTimeout(limit)", "tidy()"),
    (f"const state = {{}}; state.limit = setTimeout({_LATE}, 2000)", "clearTimeout(state.limit)"),
]
_TIRES = "let left = 99; const tire = () => { if (--left == 0) throw Error('never stopped') };"
_LOOPS = [
    (
        "let left = 99;"
        "const tick = () => { if (--left == 0) throw 1; left > 0 && setTimeout(tick) }; tick()",
        "left = 0",
    ),
    (
        _TIRES + "let done; const sleep = () => new Promise((wake) => setTimeout(wake));"
        "(async () => { while (!done) tire(await sleep()) })()",
        "done = true",
    ),
    (
        _TIRES + "const halt = new AbortController();"
        "function poll(signal) { if (!signal.aborted) tire(setTimeout(poll, 0, signal)) }\n"
        "poll(halt.signal)",
        "halt.abort()",
    ),
    (
        _TIRES + "class Poller { tick() { tire(); this.done || setTimeout(() => this.tick()) } }\n"
        "const poller = new Poller(); poller.tick()",
        "poller.done = true",
    ),
    (
        _TIRES + "function beat() { let timer; const tick = () => tire(timer = setTimeout(tick));"
        "tick(); return { stop: () => clearTimeout(timer) } }\nconst { stop } = beat()",
        "stop()",
    ),
    (
        _TIRES + "const state = {}; const stop = () => { state.done = true };"
        "(function tick() { state.done || tire(setImmediate(tick)) })()",
        "stop()",
    ),
]
_HEARTBEAT = (
    "let timer; export const start = () => { timer = setTimeout(start, 1000) };"
    "export const stop = () => clearTimeout(timer);"
)
MODULES = {"beat.js": _HEARTBEAT, "beating.js": _HEARTBEAT + "start()"}
_IMPORTED_LOOPS = [
    ("import { start, stop } from './beat.js'; start()", "stop()"),
    ("import * as beat from './beat.js'; beat.start()", "beat.stop()"),
    ("import { stop } from './beating.js'", "stop()"),
]
# The loop and the code that hands the entry on share `config`.
_CONFIGURED = (
    "const config = { ms: 10 }; const jobs = []; const register = (...job) => jobs.push(job);"
    "let done; const tick = () => done || config.done || setTimeout(tick, config.ms); tick()"
)
_OTHER_ERRORS = [
    ("try { JSON.parse('') } catch {}", ""),
    ("function settings() { try { JSON.parse('') } catch {} }\nsettings()", "settings()"),
    ("await Promise.reject().catch(() => {})", ""),
]


def _script(use: str, start: str, stop: str) -> str:
    if start.startswith("import") and "export" not in use:
        use += "; export { run }"  # JobD sees only the exported functions of a module
    return f"{start};\n{_RUN.replace('STOP', stop)}\n{use}"


SCRIPTS = [
    *[
        _script(use, *other)
        for use in _STORES + _HANDS_ON
        for other in _TIMERS + _LOOPS + _IMPORTED_LOOPS + _OTHER_ERRORS
    ],
    *[
        _script(use, _CONFIGURED, stop)
        for use in ("register(run, config)", "config.job = run", "if (config.hook) register(run)")
        for stop in ("done = true", "config.done = true")
    ],
    _script("new Map().set(NAME, run)", f"const NAME = 'a'; {_LOOPS[0][0]}, NAME", _LOOPS[0][1]),
    _script("", "const again = setTimeout(() => run(console.log(1)), 2000)", "clearTimeout(again)"),
]
