"""Look at the stacks of other threads without crashing the process.

CPython 3.11 creates frame objects on demand, and may collect garbage while it does so. If a
finalizer then releases the GIL, the thread leaves that frame, and the process crashes. So the
collector has to wait until every frame of a stack has its object.
"""

from __future__ import annotations

import gc
import sys
import traceback
from collections.abc import Container
from types import FrameType


def frames_of(threads: Container[int]) -> dict[int, list[FrameType]]:
    """Return the frames of each thread that still runs, from the innermost frame outwards."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        return {
            thread: [frame for frame, _ in traceback.walk_stack(top)]
            for thread, top in sys._current_frames().items()
            if thread in threads
        }
    finally:
        if was_enabled:
            gc.enable()


def stack_of(thread: int) -> str:
    """Return a thread's stack as in a traceback, or "" if that thread has ended."""
    frames = frames_of([thread]).get(thread)
    return "".join(traceback.format_stack(frames[0])) if frames else ""
