"""A node of 0.9.0 starts its job supervisors by this name, and names their runners in it."""

from __future__ import annotations

import runpy
import sys

from actors.backends.old_entry_points import new_name

if __name__ == "__main__":
    if "--runner" in sys.argv:
        at = sys.argv.index("--runner") + 1
        sys.argv[at] = new_name(sys.argv[at])
    runpy.run_module("actors.runners.job_supervisor", run_name="__main__", alter_sys=True)
