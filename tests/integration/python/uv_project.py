"""A project whose packages come from indexes on loopback, both in a shell and in a job."""

from __future__ import annotations

import json
import os
import subprocess
import sys

from actors.folders.uv_program import find_uv
from jobd.client import Client

_REPORT = """
import importlib.metadata, json, sys
found = {"python": "%d.%d" % sys.version_info[:2]}
for package in importlib.metadata.distributions():
    name = package.metadata["Name"]
    if package.read_text("INSTALLER") and name != "pip":
        found[name] = package.locate_file(name + "/__init__.py").read_text()[2:]
print(json.dumps(found))
"""


class UvProject:
    """`log`, `python` and `job` are those of its latest job."""

    def __init__(self, folder, root, url, node):
        self.folder, self.root, self.url, self.node = folder, root, url, node
        self.log = self.python = self.job = ""
        self.variables = {
            "UV_DEFAULT_INDEX": f"{url}/pypi",
            "HTTPS_PROXY": url,  # any request for the internet fails at our server
            "UV_HTTP_RETRIES": "0",
            "UV_PYTHON_DOWNLOADS": "never",
        }

    def filled(self, text):
        return text.replace("URL", self.url).replace("ROOT", str(self.root))

    def write(self, files):
        for name, text in files.items():
            (file := self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            file.write_text(self.filled(text))

    def in_shell(self, arguments, project="."):
        """Return the packages that uv installs into a new environment."""
        environment = self.folder.parent / "shell"
        variables = os.environ | self.variables
        variables |= dict.fromkeys(("VIRTUAL_ENV", "UV_PROJECT_ENVIRONMENT"), str(environment))
        for words in ["venv", "--python", sys.executable, environment], arguments.split():
            subprocess.run(
                [find_uv(), *words], cwd=self.folder / project, env=variables, check=True
            )
        return self._packages(subprocess.check_output([environment / "bin/python", "-Ic", _REPORT]))

    def in_job(self, environment=None, project=".", **keys):
        """Return the packages of a new job."""
        spec = {"type": "command", "cmd": "python", "args": ["-c", _REPORT]}
        if keys.get("type") == "python":
            spec = {"code": _REPORT}
        spec |= {"name": "a", "project": str(self.folder / project), **keys}
        with Client() as client:
            job = client.submit(spec | {"environment": self.variables | (environment or {})})
        return self._packages_of(job.id)

    def resumed(self):
        """Return the packages of a job that resumes the latest job with today's project."""
        with Client() as client:
            job = client.retry(self.job, resume=True, changes={"project": str(self.folder)})
        return self._packages_of(job.id)

    def _packages_of(self, job):
        ended, lines = self.node.ended(job), self.node.logs(job)
        self.job, self.log = job, "\n".join(line.get("text", "") for line in lines)
        assert ended["state"] == "succeeded", f"{ended.get('detail')}\n{self.log}"
        return self._packages(next((e["text"] for e in lines if e["stream"] == "stdout"), "{}"))

    def _packages(self, report):
        packages = json.loads(report)
        self.python = packages.pop("python", "")
        return packages
