"""A program of each kind that writes some files, says so, and then succeeds or fails.

`files` maps each path to a word, which the file repeats. Each function returns the words that
follow `jobctl run`.
"""

import json
from pathlib import Path
from posixpath import dirname

from wasmtime import wat2wasm

from tests.integration.containers.engines import IMAGE
from tests.integration.wasm import guests

MINUTE_S = 2  # the nodes count this as a minute
DONE = "all is written"
_LINES = 4000
_PAUSE_S = MINUTE_S + 1  # a busy job supervisor notes a start only after the program has begun
_CREATE_OR_TRUNCATE = "(i32.const 9)"
_TAG = "Signature: 8a477f597d28d172789f06886806bc55"
_TRAIN = f"""
import json, os, pathlib, sys

def train(files, has_cache, fails):
    if has_cache:
        os.makedirs("models/models--base/blobs", exist_ok=True)
        pathlib.Path("models/models--base/blobs/0").write_text("base")
        pathlib.Path("models/CACHEDIR.TAG").write_text({_TAG!r})
    for path, word in files.items():
        os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
        pathlib.Path(path).write_text(f"{{word}}\\n" * {_LINES})
    print({DONE!r}, flush=True)
    assert not fails

if __name__ == "__main__":
    train(**json.loads(sys.argv[1]))
"""
_REPORT = f"""
export function run(ctx) {{
  ctx.log({DONE!r});
  if (ctx.input.fails) throw new Error("failed");
  return `${{ctx.input.word}}\\n`.repeat({_LINES * 10});
}}
"""
PROJECT = {
    "src/train.py": _TRAIN,
    "report.js": _REPORT,
    "requirements.txt": "",
    "volume/README": "",
    ".gitignore": "out/\nruns/\n*.wasm\n",
}


def contents(kind, word):
    if kind == "wasm":
        return word.encode()
    if kind == "js":
        return json.dumps(f"{word}\n" * _LINES * 10).encode()
    return f"{word}\n".encode() * _LINES


def _has_cache(files):
    """Return whether the program gives Hugging Face its output folder as `cache_dir`."""
    return any(path.startswith("models/") for path in files)


def _shell(files, fails):
    lines = ["set -e"]
    if _has_cache(files):
        lines += ["mkdir -p models/models--base/blobs", "echo base > models/models--base/blobs/0"]
        lines += [f"echo {_TAG} > models/CACHEDIR.TAG"]
    for path, word in files.items():
        lines += [f"mkdir -p {dirname(path) or '.'}", f"yes {word} | head -n {_LINES} > {path}"]
    return "--", "sh", "-c", "; ".join([*lines, f"echo {DONE}", f"exit {3 if fails else 0}"])


def _input(files, fails):
    return json.dumps({"files": files, "has_cache": _has_cache(files), "fails": fails})


def _function(files, fails):
    return "--type=python", "--set=function=train", "--input", _input(files, fails), "src/train.py"


def _wasm(files, fails, is_costly):
    writes = [
        f"(call $write (call $open {guests.WORK} {{{n}}} {_CREATE_OR_TRUNCATE}) {{{n + 1}}})"
        for n in range(1, 2 * len(files), 2)
    ]
    pause_ns = _PAUSE_S * 10**9 if is_costly else 0
    body = f"""{" ".join(writes)} (call $write {guests.STDOUT} {{0}})
    (i32.store (i32.const 80) (i32.const 1)) (i64.store (i32.const 88) (i64.const {pause_ns}))
    (drop (call $poll_oneoff (i32.const 64) (i32.const 128) (i32.const 1) (i32.const 16)))
    (call $exit (i32.const {3 if fails else 0}))"""
    texts = (text for file in files.items() for text in file)
    Path("train.wasm").write_bytes(wat2wasm(guests.program(body, DONE, *texts)))
    return "--type=wasm", "train.wasm"


def words_of(kind, files, fails, is_costly):
    match kind:
        case "command":
            return _shell(files, fails)
        case "workspace":
            return "--workspace=.", *_shell(files, fails)
        case "container":
            return f"--image={IMAGE}", *_shell(files, fails)
        case "volume":
            return f"--image={IMAGE}", "--volume=./volume:/volume", *_shell(files, fails)
        case "script":
            return "--type=python", "src/train.py", _input(files, fails)
        case "function":
            return _function(files, fails)
        case "worker":
            return "--set=reuse=true", *_function(files, fails)
        case "js":
            given = json.dumps({"word": files["output"], "fails": fails})
            return "--type=js", "--module=report.js", "--input", given
        case "wasm":
            return _wasm(files, fails, is_costly)
