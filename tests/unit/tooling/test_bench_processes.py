"""The benchmarks' view of processes survives a process that ends while it is being read."""

from __future__ import annotations

import os
import subprocess

from tests.bench.processes import cpu_s, tree


def test_a_process_that_has_ended_has_no_children_and_no_time():
    with subprocess.Popen(["true"]) as child:
        pass
    assert tree(child.pid) == [child.pid]
    assert cpu_s([child.pid]) == 0
    assert cpu_s([child.pid, os.getpid()]) > 0
