"""The first code in the interpreter of a Python job. Its argument names the job's description."""

from __future__ import annotations

import json
import sys

from actors.runners.python import hold_environment
from actors.runners.python.job_module import JobModule
from actors.runners.python.running import run

if __name__ == "__main__":
    hold_environment()
    with open(sys.argv[1], "rb") as _file:  # noqa: PTH123 - pathlib is slow to import
        _job, _secrets, _packages = json.load(_file)
    sys.path.append(_packages)  # the worker's own packages come first
    run(JobModule(_job["module"], _job["code"]), (_job["function"], _job["args"], _secrets))
