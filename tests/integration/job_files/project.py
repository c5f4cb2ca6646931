"""A small project on a laptop, which `jobctl` runs on a node."""

from __future__ import annotations

import shlex

from tests.integration.gpu.downloads import REACH
from tests.support.jobctl import Jobctl


class Project:
    def __init__(self, node, top):
        self.node, self.folder = node, top / "project"
        self.write({"requirements.txt": "", "helper.py": "", "data/a": ""})
        variables = REACH | {"UV_PYTHON_DOWNLOADS": "never", "SETTINGS": top / "settings"}
        self._flags = shlex.join(f"--env={name}={value}" for name, value in variables.items())

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def jobctl(self, line, code=0):
        return Jobctl(self.node.data, self.folder)(*shlex.split(line), code=code)

    def run(self, line, code=0):
        return self.jobctl(f"run --project . {self._flags} {line}", code)

    def newest_job(self):
        return self.node.call("GET", "/jobs?limit=1")["items"][0]["id"]
