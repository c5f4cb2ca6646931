"""A job supervisor of 0.9.0 starts the processes of Python jobs by this name."""

from __future__ import annotations

import runpy

if __name__ == "__main__":
    runpy.run_module("actors.runners.python", run_name="__main__", alter_sys=True)
