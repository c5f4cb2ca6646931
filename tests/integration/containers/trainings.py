"""A costly training for each kind of job, and each way to send its folder to a real cluster."""

from __future__ import annotations

import json
import subprocess
from contextlib import suppress
from typing import NamedTuple

import yaml
from wasmtime import wat2wasm

from jobd.client import Client
from tests.integration.containers.engines import IMAGE
from tests.integration.job_files.code_scenarios import DOCKERFILE
from tests.integration.node_process import Refused, until
from tests.integration.wasm import guests
from tests.support.jobctl import Laptop
from tests.support.starts import STARTS
from tests.unit.files.local_files import write

MINUTE_S = 0.3
_LAG_S = 0.7  # a busy job supervisor notes a start only after the program has begun
WEIGHTS = "weights"
_FUNCTION = {"type": "python", "module": "train.py", "function": "train"}
KINDS = {
    "command": {"type": "command", "cmd": "sh", "args": ["train.sh"]},
    "isolated": {"type": "command", "cmd": "sh", "args": ["train.sh"], "isolated": True},
    "container": {"type": "container", "image": IMAGE, "command": ["sh", "train.sh"]},
    "script": {"type": "python", "module": "train.py"},
    "function": _FUNCTION,
    "reused worker": _FUNCTION | {"reuse": True},
    "isolated worker": _FUNCTION | {"reuse": True, "isolated": True},
    "wasm": {"type": "wasm", "module": "train.wasm"},
}
FLAGS = ("--send", "--project", "--workspace", "--build")
SENDINGS = (*FLAGS, "spec file", "printed spec", "library", "deploy")
COSTS = {
    "a minute": {},
    "GPU": {"resources": {"gpu": 1}},
    "checkpoint": {"checkpoint": {}},
    "resumable": {"checkpoint": {"folder": True}},
}
# In a shell, in Python and in WebAssembly.
ENDINGS = {
    "succeeded": ("true", "pass", ""),
    "failed": ("exit 3", "raise ValueError", "(call $exit (i32.const 3))"),
    "crashed": ("kill -9 $$; exit 9", "os.kill(os.getpid(), 9)", "unreachable"),
}
PATHS = ("model.pt", "models/model.pt")  # that folder is sent too

_BY_NAME = ("hand", "schedule", "step", "map", "sub-run", "call", "retry")
_IN_WORKSPACE = {"hand": (), "retry": ("retry",), "resume": ("run", "-d", "--resume")}


class Case(NamedTuple):
    kind: str
    sending: str
    start: str
    place: str
    cost: str
    ending: str
    path: str

    def __str__(self):
        return ", ".join(self)

    @property
    def has_worker(self):
        return "reuse" in KINDS[self.kind] and self.cost != "resumable"

    @property
    def is_accepted(self):
        type_, is_function = KINDS[self.kind]["type"], "function" in KINDS[self.kind]
        is_resumable = self.cost == "resumable"
        sendings = {
            "--project": type_ in ("command", "python"),
            "--workspace": type_ == "command" and is_resumable,
            "--build": type_ == "container",
            "deploy": is_function and self.start in _BY_NAME,
        }
        starts = {
            "call": is_function,
            "resume": is_resumable,
            "with a cache": not is_resumable,
            "server": type_ != "wasm" and not is_function and self.cost in ("a minute", "GPU"),
            "broadcast": self.place == "only node",
        }
        if self.sending == "--workspace" and self.start not in _IN_WORKSPACE:
            return False
        if type_ == "wasm" and self.cost != "a minute":
            return False
        return sendings.get(self.sending, True) and starts.get(self.start, True)


def _programs(case, name, keys):
    shell, python, wasm = ENDINGS[case.ending]
    pause_s = MINUTE_S + _LAG_S if case.cost == "a minute" else 0
    body = f"open({case.path!r}, 'w').write({WEIGHTS!r}); time.sleep({pause_s}); {python}"
    module = f"import os, time\ndef train(records=(), **given):\n    {body}\n"
    own = {k: v for k, v in keys.items() if k not in _FUNCTION} | {"project": True}
    app = f"import jobd\napp = jobd.App({name!r}, deployed=True)\n"
    pause = f"""(i32.store (i32.const 80) (i32.const 1))
    (i64.store (i32.const 88) (i64.const {int(pause_s * 1e9)}))
    (drop (call $poll_oneoff (i32.const 64) (i32.const 128) (i32.const 1) (i32.const 16)))"""
    saving = f"(call $write {guests.writing(guests.WORK)} {{1}}) {pause} {wasm}"
    texts = {
        "train.sh": f"printf {WEIGHTS} >{case.path}; sleep {pause_s}; {shell}",
        "train.py": module + "train()" * ("function" not in keys),
        "app.py": app + module.replace("def ", f"@app.job(**{ {'reuse': False} | own })\ndef "),
        "models/README": name,
        "requirements.txt": "",
        "Dockerfile": DOCKERFILE,
    }
    binary = bytes(wat2wasm(guests.program(saving, case.path, WEIGHTS)))
    return {path: text.encode() for path, text in texts.items()} | {"train.wasm": binary}


class Trainings:
    """Implements the cluster of `STARTS`."""

    def __init__(self, node, top):
        self.node, self.call, self.finish, self._top = node, node.call, node.ended, top

    def run(self, case, name):
        """Send and start a training. Return the id of its job, once that has ended."""
        keys = KINDS[case.kind] | COSTS[case.cost] | {"labels": {"case": name}}
        if case.place == "worker":
            keys["placement"] = {"node": "pc"}
        write(folder := self._top / name, _programs(case, name, keys))
        subprocess.run(["git", "init", "-q", folder], check=True)
        if case.sending == "--workspace":
            self._run_in_workspace(case.start, folder, keys)
        else:
            STARTS[case.start](self, self._send(case.sending, folder, keys) | {"name": name})
        return self.finish(self.await_job(name))["id"]

    def _run_in_workspace(self, start, folder, keys):
        (folder / "job.json").write_text(json.dumps({"name": folder.name} | keys))
        jobctl = Laptop(self.node, folder)
        first = jobctl("run", "-d", "-f", "job.json", "--workspace", ".", code=0).text.strip()
        if words := _IN_WORKSPACE[start]:
            jobctl(*words, self.finish(first)["id"], code=0)

    def _send(self, sending, folder, keys):
        """Save a job, and return its spec with the stored copy of its files."""
        jobctl, saved = Laptop(self.node, folder), f"saved-{folder.name}"
        if sending == "deploy":
            jobctl("app", "deploy", "app:app", "--now", code=0)
            return {"type": "python", "deployed": f"{folder.name}/train", "labels": keys["labels"]}
        spec = {"name": saved, "trigger": "manual"} | keys
        if sending == "--build":
            del spec["image"]
        if sending not in FLAGS:
            spec["files"] = ["."]
        (file := folder / "job.json").write_text(json.dumps(spec))
        if sending == "library":
            with Client(self.node.url, token=self.node.token) as client:
                client.triggers.put(saved, file)
        else:
            jobctl("job", "create", "-f", file, *[sending, "."] * (sending in FLAGS), code=0)
        if sending == "printed spec":
            (file := self._top / "printed.yaml").write_bytes(jobctl("get", saved, "--spec").out)
            self.call("DELETE", f"/triggers/{saved}")
            jobctl("apply", "-f", file, code=0)
        spec = yaml.safe_load(self.call("GET", f"/triggers/{saved}/source")["source"])
        spec.pop("trigger", None)
        return spec

    def await_job(self, name):
        def latest():
            jobs = self.call("GET", f"/jobs?label=case%3D{name}")["items"]
            return max((job["id"] for job in jobs if job["state"] != "cancelled"), default="")

        return until(latest, 30)

    def request_server(self, name):
        with suppress(Refused):  # it never listens
            self.call("GET", f"/servers/{name}/")
