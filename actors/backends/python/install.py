"""A job supervisor of 0.9.0 installs a job's dependencies by this name."""

from __future__ import annotations

import runpy

if __name__ == "__main__":
    runpy.run_module("actors.runners.python.install", run_name="__main__", alter_sys=True)
