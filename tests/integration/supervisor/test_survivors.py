"""A search of the whole machine finds all descendants, however their threads have fared."""

from __future__ import annotations

import subprocess
import sys

from actors.runners.job_supervisor.process_tree import kill_all, read_stat, survivors
from tests.integration.node_process import until

# It looks like a zombie, although its second thread still runs.
WITHOUT_MAIN_THREAD = """
import ctypes, threading, time
threading.Thread(target=time.sleep, args=(60,)).start()
ctypes.CDLL(None).pthread_exit(0)
"""
PARENT = f"""
import subprocess, sys, threading
def start(*argv):
    child = subprocess.Popen(argv, start_new_session=True)
    print(child.pid, flush=True)
    return child
start(sys.executable, "-c", {WITHOUT_MAIN_THREAD!r})
threading.Thread(target=lambda: start("sleep", "60").wait()).start()
"""


def test_survivors_include_a_threads_child_and_a_child_without_a_main_thread():
    argv = [sys.executable, "-c", PARENT]
    with subprocess.Popen(argv, stdout=subprocess.PIPE, start_new_session=True) as parent:
        pids = [parent.pid, int(parent.stdout.readline()), int(parent.stdout.readline())]
        try:
            until(lambda: read_stat(pids[1]).state == "Z")
            assert survivors(lambda _, status: status.session == parent.pid) == sorted(pids)
        finally:
            kill_all(pids)
