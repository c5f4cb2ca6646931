"""The global scope of a job: the names of the WinterTC minimum, events, and uncaught errors."""

import pytest

from tests.unit.javascript.scripts import ran, value

MINIMUM = """
AbortController AbortSignal Blob ByteLengthQueuingStrategy CompressionStream CountQueuingStrategy
Crypto CryptoKey CustomEvent DecompressionStream DOMException ErrorEvent Event EventTarget File
FormData Headers MessageChannel MessageEvent MessagePort Performance PromiseRejectionEvent
ReadableByteStreamController ReadableStream ReadableStreamBYOBReader ReadableStreamBYOBRequest
ReadableStreamDefaultController ReadableStreamDefaultReader Request Response SubtleCrypto
TextDecoder TextDecoderStream TextEncoder TextEncoderStream TransformStream
TransformStreamDefaultController URL URLPattern URLSearchParams WritableStream
WritableStreamDefaultController WritableStreamDefaultWriter atob btoa clearTimeout clearInterval
console crypto fetch navigator onerror onunhandledrejection onrejectionhandled performance
queueMicrotask reportError self setTimeout setInterval structuredClone
"""
FORGIVING = """const seen = [];
for (const type of ['error', 'unhandledrejection']) addEventListener(type, (event) => {
    seen.push(`${type} ${event.error ?? event.reason}`);
    event.preventDefault();
});
const tick = () => new Promise((resolve) => setTimeout(resolve));
"""


def test_every_name_of_the_minimum_exists_and_every_class_has_its_tag():
    names = MINIMUM.split()
    assert value(f"{names}.filter((name) => globalThis[name] === undefined)") == []
    classes = [name for name in names if name[0].isupper()]
    tags = value(f"{classes}.map((name) => globalThis[name].prototype[Symbol.toStringTag])")
    assert tags == classes
    assert value("[self === globalThis, navigator.userAgent]") == [True, "JobD"]


def test_a_script_can_declare_these_names_itself():
    code = """var self = 1; const navigator = 2; function reportError() { return 3 }
        const run = () => [self, navigator, reportError(), typeof addEventListener]"""
    assert ran(code).output == [1, 2, 3, "function"]


def test_url_patterns():
    pattern = "new URLPattern({ pathname: '/books/:id(\\\\d+)' })"
    assert value(f"{pattern}.exec('https://a.example/books/12').pathname.groups") == {"id": "12"}
    assert value(f"{pattern}.test('https://a.example/books/x')") is False


def test_the_time_origin_is_the_start_of_the_job():
    assert value("Math.abs(performance.timeOrigin + performance.now() - Date.now())") < 10_000


def test_messages_are_copied_and_wait_until_their_port_starts():
    code = """export const run = (ctx) => {
        const { port1, port2 } = new MessageChannel();
        const [sent, bytes] = [{ n: 1 }, new ArrayBuffer(2)];
        port1.postMessage(sent);
        sent.n = 2;
        port1.postMessage(bytes, [bytes]);
        port2.addEventListener('message', ({ data }) => ctx.log(data.n ?? data.byteLength));
        setTimeout(() => { ctx.log('start', bytes.detached); port2.onmessage = () => {} }, 1);
    }"""
    result = ran(code)
    assert (result.end.how, result.log) == ("done", "start true\n1\n2\n")


def test_a_listener_can_keep_uncaught_errors_from_failing_the_job():
    code = """export const run = async () => {
        setTimeout(() => { throw 'timer' });
        queueMicrotask(() => { throw 'microtask' });
        Promise.reject('promise');
        await tick();
        const target = new EventTarget();
        target.addEventListener('a', () => { throw 'listener' });
        target.addEventListener('a', () => seen.push('next'));
        target.dispatchEvent(new Event('a'));
        return seen;
    }"""
    assert ran(FORGIVING + code).output == [
        "error microtask", "unhandledrejection promise", "error timer", "next", "error listener",
    ]  # fmt: skip


@pytest.mark.parametrize(
    "code",
    [
        f"{FORGIVING} throw new Error('no')",
        f"{FORGIVING} export const run = async () => {{ throw new Error('no') }}",
        f"{FORGIVING} await tick(); throw new Error('no'); export {{}}",
        "addEventListener('unhandledrejection', () => {}); Promise.reject(new Error('no'))",
        "onerror = () => {}; setTimeout(() => { throw new Error('no') })",
        "onerror = () => { throw new Error('no') }; setTimeout(() => { throw 1 })",
    ],
)
def test_other_errors_still_fail_the_job(code):
    assert ran(code).end.error.startswith("Error: no\n")


def test_handlers_get_the_place_of_an_error_and_a_late_catch():
    code = """onerror = (...details) => (console.log(...details.slice(0, 3)), true);
        onunhandledrejection = () => false;
        onrejectionhandled = ({ promise, reason }) => console.log(promise === late, reason);
        setTimeout(() => { throw new RangeError('no') });
        const late = Promise.reject('late');
        setTimeout(() => late.catch(() => {}), 1)"""
    result = ran(code)
    assert (result.end.how, result.log) == (
        "done",
        "Uncaught RangeError: no main.js 4\ntrue late\n",
    )


def test_report_error_logs_and_continues():
    result = ran("reportError(new Error('no'))")
    assert (result.end.how, result.log.splitlines()[0]) == ("done", "Uncaught Error: no")


def test_a_plain_handler_is_still_called_once_with_a_warning():
    code = """export const run = () => {
        const seen = [];
        const target = new (class extends EventTarget { ona() { seen.push('method') } })();
        target.dispatchEvent(new Event('a'));
        const controller = new AbortController();
        controller.signal.onabort = () => seen.push('abort');
        controller.abort();
        return seen;
    }"""
    result = ran(code)
    assert result.output == ["method", "abort"]
    assert ("calls ona," in result.log, "onabort" in result.log) == (True, False)


def test_listeners_follow_the_standard():
    code = """{
        const seen = [];
        const target = new EventTarget();
        const removed = () => seen.push('removed');
        target.addEventListener('a', () => target.removeEventListener('a', removed));
        target.addEventListener('a', removed);
        target.addEventListener('a', (event) => event.preventDefault(), { passive: true });
        target.addEventListener('a', (event) => seen.push(event.eventPhase), { once: true });
        target.addEventListener('a', () => seen.push('capture'), true);
        const event = new Event('a', { cancelable: true });
        const results = [target.dispatchEvent(event), target.dispatchEvent(event)];
        return [...results, event.currentTarget, seen];
    }"""
    assert value(code) == [True, True, None, ["capture", 2, "capture"]]


@pytest.mark.parametrize(("status", "how"), [("", "done"), ("0", "done"), ("3", "failed")])
def test_a_script_for_node_reads_its_variables_and_exits(status, how):
    code = f"""
        const {{ TASK = 0 }} = process.env
        setInterval(() => {{}}, 1000)
        console.log(TASK)
        try {{ process.exit({status}) }} catch {{ console.log("after"); for (;;); }}
    """
    result = ran(code, env={"TASK": "5"})
    assert (result.end.how, result.log) == (how, "5\n")
    assert how == "done" or result.end.code == 3


@pytest.mark.parametrize(
    "read",
    [
        "typeof process === 'undefined' ? 'default' : process.env.A",
        "globalThis.process?.env.A",
        "(({ env }) => env.A)(process)",
        "((root) => root['process']?.env.A)(globalThis)",
        "process.versions.node ?? process.version + process.env.A",
    ],
)
def test_code_finds_process_however_it_asks(read):
    assert ran(f"const run = () => {read}", env={"A": "a"}).output == "a"


def test_another_module_that_tests_for_process_does_not_hide_it():
    modules = {"host.ts": "export const isNode = typeof process === 'object'"}
    code = "import './host.ts'; console.log(process.env.A)"
    assert ran(code, modules, env={"A": "a"}).log == "a\n"


@pytest.mark.parametrize("own", ["function process() { return 1 }", "const process = () => 1"])
def test_a_script_may_have_its_own_process(own):
    assert ran(f"{own}\nconst run = () => process()").output == 1
