"""The common failures, crossed with the types of jobs and the ways to send files.

Each function yields cases. A case without steps must print no line to run, since none would work.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import partial
from itertools import product
from typing import Any, NamedTuple

from tests.integration.advice.reader import Reader, Step, command, edit, flags, setting

_WASM = '(module (memory (export "memory") {}) (func (export "_start")))'
_ONCE = "test -e saved || { touch saved && sleep 60; }"
_IGNORING_DATA = "echo data/ > .gitignore"
FILES = {
    "requirements.txt": "greeting\n",
    "words.txt": "hello\n",
    "data/a.txt": "hello\n",
    "hello.sh": "echo hello\n",
    "start.sh": "#!/bin/sh\n",
    "hello.py": "import helper\ndef greet(): pass\n",
    "helper.py": "",
    "configured.py": "import helper\nopen('words.txt')\nopen('data/a.txt')\n",
    "computed.py": "open('data/' + 'a.txt')\n",
    "read.sh": "cat words.txt\n",
    "plain.py": "def greet(): pass\n",
    "greet.py": "import greeting\ndef greet(): pass\n",
    "crash.py": "import os\nif not os.path.exists('saved'):\n    open('saved', 'w')\n    1 / 0\n",
    "hello.js": "console.log('hello')\n",
    "own.js": "console.log(typeof jobd.register)\n",
    "hello.ts": "console.log('hello' as string)\n",
    "go.js": "export function go() {}\n",
    "hello.wat": _WASM.format(1),
    "large.wat": _WASM.format(200),
}
DATASET = "--dataset words"
RUN = command("jobctl run ")


class Case(NamedTuple):
    """A line that fails or gives a warning. `spec` is the content of job.yaml."""

    line: str
    steps: tuple[Step, ...] = ()
    spec: dict[str, Any] | None = None
    warning: str = ""

    def check(self, reader: Reader) -> None:
        lines = [f"{key}: {json.dumps(value)}" for key, value in (self.spec or {}).items()]
        reader.write(FILES | ({"job.yaml": "\n".join(lines)} if lines else {}))
        if self.steps:
            reader.follow(self.line, *self.steps, warning=self.warning)
        else:
            screen = reader.type(self.line)
            assert screen.status and "jobctl run" not in " ".join(screen.printed), screen

    def __str__(self) -> str:
        return " ".join([*self.line.split()[1:], *map(str, (self.spec or {}).values())])


def run(words: str, *steps: Step, warning: str = "") -> Case:
    return Case(" ".join(["jobctl run", *words.split()]), steps, warning=warning)


def from_file(keys: dict[str, Any], *steps: Step, words: str = "") -> Case:
    return Case(f"jobctl run -f job.yaml {words}", steps, {"name": "greet"} | keys)


def saved(name: str, keys: dict[str, Any], *steps: Step) -> Case:
    line = f"jobctl apply --adopt -f job.yaml && jobctl start {name} --follow"
    return Case(line, steps, {"name": name, "trigger": "manual"} | keys)


def function(module: str) -> dict[str, Any]:
    return {"type": "python", "module": module, "function": "greet"}


def missing_files() -> Iterator[Case]:
    programs = "-- sh hello.sh", "'sh hello.sh && true'", "-- python3 hello.py"
    for way, program in product(("", "--send words.txt", DATASET), programs):
        yield run(f"{way} {program}", RUN)
    for way in ("", "--send configured.py --send helper.py"):
        yield run(f"{way} -- python3 configured.py", RUN)
    yield run("--send computed.py -- python3 computed.py", RUN)
    yield run("-- sh read.sh", RUN, RUN)
    for way in ("--send .", "--project .", "--workspace ."):
        yield Case(f"{_IGNORING_DATA} && jobctl run {way} -- python3 computed.py", (RUN,))
    line = f"{_IGNORING_DATA} && jobctl run -f job.yaml"
    keys = {"name": "greet", "shell": "python3 computed.py", "files": ["."]}
    yield Case(line, (edit("Add data to", '["."', '[".", "data"'),), keys)
    with_script = {"shell": "sh read.sh", "files": ["read.sh"]}
    yield from_file(with_script, edit("Add words.txt to", '["read.sh"', '["words.txt", "read.sh"'))
    for make in (from_file, partial(saved, "unsent")):
        yield make({"shell": "sh hello.sh"}, setting("files:"))
        with_files = {"shell": "cat hello.sh words.txt", "files": ["hello.sh"]}
        yield make(with_files, edit("Add words.txt to", '["hello.sh"', '["words.txt", "hello.sh"'))
    yield run("-t python hello.py", edit("in `files`", "-t", "--send helper.py -t"))
    yield from_file(function("plain") | {"files": ["plain.py"]}, _replacing("module: "))


def missing_programs() -> Iterator[Case]:
    ways = "", "--send .", "--project .", "--workspace ."
    for way, script in product(ways, ("hello.sh", "hello.py")):
        yield run(f"{way} {script}", RUN)
    yield run("--project data hello.py")
    for make in (from_file, partial(saved, "bare")):
        yield make({"cmd": "start.sh"}, _replacing("cmd: "))
    yield from_file({"cmd": "hello.sh"}, _as_script)
    for way in ways[::2]:
        yield run(f"{way} -- 'echo hello | cat'", RUN)
    yield run("-d -- 'echo hello | cat'", RUN, warning="line_in_cmd")
    for script in ("own.js", "hello.ts", "hello.wat"):
        yield run(script, RUN)
        yield run(f"--project . {script}")
    for words in ("--get out own.js", "own.js argument"):
        yield run(words)
    yield from_file({"type": "js", "module": "go.js"}, setting("function:"))
    yield Case("jobctl run job.yaml", (RUN,), {"name": "greet", "shell": "true"})
    line = "jobctl apply --adopt -f job.yaml && jobctl run greeter"
    yield Case(line, (command("jobctl start"),), saved("greeter", {"shell": "true"}).spec)


def missing_packages() -> Iterator[Case]:
    for way in ("", "--send greet.py", "--send .", f"--send . {DATASET}"):
        yield run(f"{way} -- python3 greet.py", RUN)
    yield run("--send . 'python3 greet.py && true'", RUN)
    for files in (["greet.py"], ["."]):
        yield from_file({"shell": "python3 greet.py", "files": files}, RUN)
    for way in ("", "--send ."):
        yield run(f"{way} -t python greet.py", edit("set `project`", "-t", "--project . -t"))
    for keys in ("project: .", "dependencies: [greeting]"):
        step = edit(f"`{keys.partition(':')[0]}`", "type:", f"{keys}\ntype:")
        yield from_file(function("greet.py"), step)
    yield saved("unpacked", function("greet.py"), edit("`project`", "type:", "project: .\ntype:"))


def interruptions() -> Iterator[Case]:
    for way in ("", "--send words.txt", "--project .", f"{DATASET} --get saved"):
        yield run(f"--resumable {way} 'test -e saved || ! touch saved'", RUN)
    yield run("--resumable -t python crash.py", RUN)
    yield run(f"--resumable --timeout 2s '{_ONCE}'", RUN)
    yield from_file({"shell": _ONCE, "timeout": "2s", "checkpoint": {"folder": True}}, RUN)
    resumable = {"type": "python", "module": "crash.py", "checkpoint": {"folder": True}}
    yield saved("crashing", resumable, RUN)
    yield run("--memory 4MiB -t wasm large.wat", edit("raise `resources.memory`", "4MiB", "64MiB"))


def missing_artifacts() -> Iterator[Case]:
    for way in ("", "--project .", "--workspace ."):
        line = f"{way} --get modle -- touch model"
        yield run(line, command("jobctl job files"))
    first = "jobctl run -d --name slow --get model 'sleep 2 && touch model'"
    second = "jobctl run --from-job slow -- cat model"
    yield Case(f"{first} && {second}", (_before("jobctl wait", second),))


def refusals() -> Iterator[Case]:
    to_project = edit("(--project) instead", "--workspace", "--project")
    for words in ("-t python greet.py", "--tasks 2 true", "--cache 1h true"):
        yield run(f"--workspace . {words}", to_project)
    yield run("--workspace . -d --name yearly --cron '0 2 29 2 *' true", to_project)
    in_spec = edit("use `project`", "workspace", "project")
    yield from_file(function("greet.py") | {"workspace": "."}, in_spec)
    yield saved("lasting", {"shell": "true", "workspace": "."}, in_spec)
    for program in ("-t js hello.js", "-t wasm hello.wat"):
        yield run(f"--workspace . {program}", edit("remove `workspace`", "--workspace .", ""))
    for way in ("--send .", "--project .", "--workspace ."):
        yield run(f"{way} --cwd /tmp true", edit("eave out cwd", "--cwd /tmp", ""))
    sweep = "--sweep n=1,2 --wait"
    yield run(f"--workspace . {sweep} -- echo {{n}}", RUN)
    yield from_file({"shell": "echo {n}", "workspace": "."}, RUN, words=sweep)
    yield run(f"--workspace . {sweep} -t python greet.py {{n}}", RUN)
    yield run(f"--workspace . {sweep} -t wasm hello.wat {{n}}")
    dataset = {"type": "wasm", "module": "hello.wat", "files": [{"dataset": "words"}]}
    yield from_file(dataset, edit("`copy: true`", '"words"', '"words", copy: true'))
    yield run("--project . --extra gpu true", edit("leave them out", "--extra gpu", ""))
    yield run("--name once --cron '0 2 29 2 *' true", flags("--set"))
    yield run("-f hello.sh -- sh hello.sh", flags("--send", instead_of="-f hello.sh"))
    yield from_file({"shell": "true"}, RUN, words="-- true")
    yield from_file({"jobs": {"a": {"shell": "true"}}}, command("jobctl apply"))
    yield run("--secret KEY=api-key true", _with_input("jobctl secret put"))


def no_fitting_node() -> Iterator[Case]:
    line = "jobctl run --workspace . true && jobctl run --workspace . --gpu 1 true"
    yield Case(line, (edit("change the request", "--gpu 1", ""),))
    for way in ("", "--send words.txt", "--project .", DATASET):
        step = edit("change the request", "--gpu 1", "")
        yield run(f"-d {way} --gpu 1 true", step, warning="no_fitting_node")
    for flag in ("--memory 100T", "--cpu 1000"):
        yield run(
            f"-d {flag} true", edit("change the request", flag, ""), warning="no_fitting_node"
        )


def _replacing(start: str) -> Step:
    """Put the printed setting in the place of the spec's line with that key."""

    def step(reader, screen):
        file = reader.folder / "job.yaml"
        kept = [line for line in file.read_text().splitlines() if not line.startswith(start)]
        file.write_text("\n".join(kept))
        return setting(start)(reader, screen)

    return step


def _as_script(reader, screen):
    assert "an executable script that begins with #!" in screen.text, screen
    reader.write({"hello.sh": f"#!/bin/sh\n{FILES['hello.sh']}"})
    return _replacing("cmd: ")(reader, screen)


def _before(start: str, line: str) -> Step:
    return lambda reader, screen: reader.type(f"{screen.advice(start)} {line}")


def _with_input(start: str) -> Step:
    return lambda reader, screen: reader.type(f"printf x | {screen.advice(start)} && {screen.line}")
