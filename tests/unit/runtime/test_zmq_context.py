"""Contexts that nobody ends."""

from __future__ import annotations

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

FORGETS = """
import zmq
from actors.runtime.transport.zmq_context import ZmqContext

def forget():
    ZmqContext().socket(zmq.DEALER).close(0)

for _ in range(20):
    forget()
"""


def test_a_program_that_ends_at_once_ends_whole() -> None:
    """Python's debug allocators show what a thread does that outlives the interpreter."""
    command = [sys.executable, "-X", "dev", "-c", FORGETS]
    programs = [subprocess.Popen(command) for _ in range(6)]
    assert [program.wait(90) for program in programs] == [0] * 6
