"""An actor that is a job, and the means to look at it."""

import os
import subprocess
import sys
import textwrap
import time

import actors
from actors.user.keeping.job_place import job_at


def make_worker(**options):
    @actors.remote(**options if "num_cpus" in options else {"description": "a job"} | options)
    class Worker:
        def __init__(self, start=0, reports=None):
            self.total = start + 0
            if reports is not None:
                reports.add.remote(100).get()

        def add(self, amount=1):
            self.total += amount
            return self.total

        @actors.method(scope="read")
        def variable(self, name):
            return os.environ.get(name)

        def add_to(self, other):
            return other.add.remote(self.total).get()

        def count(self, end):
            yield from range(end)

        def connect(self):
            raise ConnectionError(f"no server for me:{os.environ['PASSWORD']}")

        def exit(self):
            os._exit(0)

        def block(self):
            time.sleep(600)

    return Worker


def job_of(node, handle):
    return node.job(job_at(handle._address))


def run(folder, program, **variables):
    (folder / "main.py").write_text(textwrap.dedent(program))
    return subprocess.run(
        [sys.executable, "main.py"],
        cwd=folder,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        timeout=120,
    )
