"""The same small programs, written for each job type.

progress  redraws a line every 20 ms, forever
leak      fails with the variable PASSWORD in its error
sleep     writes `up`, and waits forever
tidy      does the same, and writes `bye` a moment after it's asked to stop
flaky     fails unless this is its second attempt
echo      returns its input
nap       writes `up`, and returns its input a second later
index     returns the index of its task
read      returns the contents of in/data.json
write     creates out.txt
listen    sends `hi` to a connection at the port $PORT
"""

from __future__ import annotations

import shlex
import sys

from wasmtime import wat2wasm

from tests.integration.containers.engines import IMAGE
from tests.integration.job_files.conftest import upload
from tests.integration.wasm import guests
from tests.integration.wasm.guests import JOBD, STDOUT, WORK, reading, writing

_LISTEN = (
    "import os, socket; server = socket.create_server(('', int(os.environ['PORT'])));"
    "print('up', flush=True); server.accept()[0].send(b'hi'); server.accept()"
)
SHELL = {
    "progress": r"while :; do printf '\r50%%'; sleep 0.02; done",
    "leak": 'echo "denied: $PASSWORD" >&2; exit 1',
    "sleep": "echo up; exec sleep 600",
    "tidy": "trap 'sleep 0.2; echo bye; exit' TERM; echo up; while :; do sleep 0.1; done",
    "flaky": "test $JOBD_ATTEMPT = 2",
    "echo": "cat $JOBD_INPUT > $JOBD_OUTPUT",
    "nap": "echo up; sleep 1; cat $JOBD_INPUT > $JOBD_OUTPUT",
    "index": "echo $JOBD_TASK_INDEX > $JOBD_OUTPUT",
    "read": "cat in/data.json > $JOBD_OUTPUT",
    "write": "printf made > out.txt",
    "listen": shlex.join((sys.executable, "-ISc", _LISTEN)),
}
BUSYBOX = SHELL | {"listen": "echo up; printf hi | nc -l -p $PORT; sleep 600"}
PYTHON = {
    "progress": r"while True: print('\r50%', end=''); time.sleep(0.02)",
    "leak": "raise PermissionError(os.environ['PASSWORD'])",
    "sleep": "print('up'); time.sleep(600)",
    "tidy": "signal.signal(signal.SIGTERM, lambda *_: given.update(stop=True)); print('up')\n"
    "    while not given: time.sleep(0.05)\n"
    "    time.sleep(0.2); print('bye')",
    "flaky": "assert os.environ['JOBD_ATTEMPT'] == '2'",
    "echo": "return given",
    "nap": "print('up'); time.sleep(1); return given",
    "index": "return int(os.environ['JOBD_TASK_INDEX'])",
    "read": "return json.load(open('in/data.json'))",
    "write": "with open('out.txt', 'w') as file: file.write('made')",
    "listen": _LISTEN,
}
JAVASCRIPT = {
    "progress": r"for (;;) { console.log('\r50%'); await sleep(20) }",
    "leak": "throw new Error(ctx.env.PASSWORD)",
    "sleep": "ctx.log('up'); await sleep(600_000)",
    "tidy": "await new Promise((go) => { ctx.signal.onabort = go; ctx.log('up') });"
    "await sleep(200); ctx.log('bye')",
    "flaky": "if (ctx.job.attempt !== 2) throw new Error('not yet')",
    "echo": "return ctx.input",
    "nap": "ctx.log('up'); for (const end = Date.now() + 1000; Date.now() < end; );"  # it is busy
    "return ctx.input",
    "index": "return Number(ctx.env.JOBD_TASK_INDEX)",
    "read": "return (await import('./in/data.json', { with: { type: 'json' } })).default",
    "write": "",
    "listen": "",
}

# `$variable` returns the address of the value that follows a text of at least 8 bytes in the
# environment, which it loads at 8192.
_FUNCTIONS = """
(func $sleep (param $ms i64)
  (i32.store (i32.const 80) (i32.const 1))
  (i64.store (i32.const 88) (i64.mul (local.get $ms) (i64.const 1000000)))
  (drop (call $poll_oneoff (i32.const 64) (i32.const 128) (i32.const 1) (i32.const 16))))
(func $copy_all (param $from i32) (param $to i32)
  (loop $next
    (call $copy (local.get $from) (local.get $to))
    (br_if $next (i32.load (i32.const 8)))))
(func $variable (param $text i32) (param $size i32) (result i32) (local $at i32)
  (call $check (call $environ_get (i32.const 4096) (i32.const 8192)))
  (loop $next
    (local.set $at (i32.add (local.get $at) (i32.const 1)))
    (br_if $next (i64.ne (i64.load offset=8184 (local.get $at))
      (i64.load (i32.sub (i32.add (local.get $text) (local.get $size)) (i32.const 8))))))
  (i32.add (local.get $at) (i32.const 8192)))
"""
_SAY = f"(call $write {STDOUT} {{0}})"
_SLEEP = f"{_SAY} (call $sleep (i64.const 600000))", "up"
_ECHO = f"(call $copy_all {reading(JOBD, 1)} {writing(JOBD, 2)})"
WASM = {  # the body, and its texts
    "progress": (f"(loop $again {_SAY} (call $sleep (i64.const 20)) (br $again))", "50%"),
    "leak": (
        "(call $write (i32.const 2) (call $variable {0}) (i32.const 64)) unreachable",
        "PASSWORD=",
    ),
    "sleep": _SLEEP,
    "tidy": _SLEEP,
    "flaky": (
        "(call $exit (i32.ne (i32.load8_u (call $variable {0})) (i32.const 50)))",
        "JOBD_ATTEMPT=",
    ),
    "echo": (_ECHO, "", "input.json", "output"),
    "nap": (f"{_SAY} (call $sleep (i64.const 1000)) {_ECHO}", "up", "input.json", "output"),
    "index": (
        f"(call $write {writing(JOBD, 1)} (call $variable {{0}}) (i32.const 1))",
        "TASK_INDEX=",
        "output",
    ),
    "read": (f"(call $copy_all {reading(WORK)} {writing(JOBD, 1)})", "in/data.json", "output"),
    "write": (f"(call $write {writing(WORK)} {{1}})", "out.txt", "made"),
    "listen": _SLEEP,
}


def spec_of(node, type_: str, program: str, files: dict[str, bytes]) -> dict:
    """Return the keys of a job that runs a program, and upload its files."""
    match type_:
        case "command":
            keys = {"shell": SHELL[program]}
        case "container":
            keys = {"image": IMAGE, "command": ["sh", "-c", BUSYBOX[program]]}
        case "python":
            code = f"import json, os, signal, time\ndef run(**given):\n    {PYTHON[program]}"
            keys = {"code": code, "function": "run"}
        case "js":
            sleep = "const sleep = (ms) => new Promise((go) => setTimeout(go, ms));"
            keys = {"code": f"{sleep} export async function run(ctx) {{ {JAVASCRIPT[program]} }}"}
        case "wasm":
            text = guests.program(*WASM[program], declarations=_FUNCTIONS)
            keys, files = {"module": "app.wasm"}, files | {"app.wasm": bytes(wat2wasm(text))}
    return {"type": type_, **keys} | ({"files": [upload(node, files)]} if files else {})
