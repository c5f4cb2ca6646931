"""The holder plans the stop of the processes that a sidecar has listed."""

import re
import subprocess
import sys
from pathlib import Path

from actors.runners.job_supervisor.pools.kubernetes.signals import plan_for

TERM = 1 << 14


def planned(*rows):
    """Return the tenths of a second after which each process gets TERM. The first has id 7."""
    lines = [
        f"::{pid} ({name}) S {parent} {'0 ' * 29}{caught}" for pid, parent, name, caught in rows
    ]
    script = plan_for("\n".join(["7", *lines]).encode(), 15, 60)
    turns = re.findall(r"turn '([\d ]+)' (\d+)", script)
    return {int(pid): int(tenths) for pids, tenths in turns for pid in pids.split()}


def test_a_wrapper_waits_for_its_program_and_the_hook_is_left_alone():
    job = (7, 0, "make", TERM), (8, 7, "python", TERM), (9, 1, "orphan", TERM)
    assert planned(*job, (20, 0, "sh", 0), (21, 20, "sleep", 0)) == {7: 600, 8: 1, 9: 1}


def test_the_program_of_a_shell_with_a_trap_gets_the_signal_at_once():
    assert planned((7, 0, "sh", TERM), (8, 7, "sleep", 0)) == {7: 0, 8: 0}


def test_after_ctrl_c_the_script_sends_int_to_a_program_that_handles_only_that():
    code = "import time\ntry: print(flush=True); time.sleep(600)\nfinally: print('saved')"
    with subprocess.Popen(
        ["env", "--default-signal", sys.executable, "-c", code], stdout=subprocess.PIPE
    ) as program:
        program.stdout.readline()
        listing = b"%d\n::" % program.pid + Path(f"/proc/{program.pid}/stat").read_bytes()
        subprocess.run(["sh", "-c", plan_for(listing, 15, 60, is_ctrl_c=True)], check=True)
        assert program.stdout.read() == b"saved\n"


def test_there_is_no_plan_before_the_stop_or_without_a_handler():
    assert plan_for(b"", 15, 60) is None
    assert planned((7, 0, "sleep", 0)) == {}
