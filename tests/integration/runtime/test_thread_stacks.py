"""The watchdog and reused workers look at the stacks of threads that keep running."""

from __future__ import annotations

import subprocess
import sys

import pytest

STACKS_BESIDE_FINALIZERS = """
import gc, threading
from actors.runners.python.remains import _runs_own_code
from actors.system.thread_stacks import stack_of

def descend(depth):
    if depth:
        return descend(depth - 1)
    is_deep.set()
    may_return.wait()

def let_it_return(*_):  # as a finalizer does if it releases the GIL
    may_return.set()
    thread.join()

for allocations in range(50, 60):
    is_deep, may_return = threading.Event(), threading.Event()
    thread = threading.Thread(target=descend, args=(900,))
    thread.start()
    is_deep.wait()
    gc.collect()
    gc.set_threshold(allocations)
    gc.callbacks.append(let_it_return)
    assert {look}
    gc.callbacks.clear()
    let_it_return()
"""


@pytest.mark.parametrize(
    "look", ['"descend" in stack_of(thread.ident)', "_runs_own_code(thread)"], ids=["log", "worker"]
)
def test_a_collection_during_a_look_at_the_stack_crashes_nothing(look: str) -> None:
    program = STACKS_BESIDE_FINALIZERS.format(look=look)
    subprocess.run([sys.executable, "-c", program], check=True, timeout=100)
