"""Let a test meet the permissions that don't stop root."""

from __future__ import annotations

import os
from contextlib import contextmanager

NOBODY = 65534


@contextmanager
def without_root():
    """Act as `nobody` during a block, unless the tests already run as an ordinary user."""
    before = os.getresuid()
    if before[1] == 0:
        os.setresuid(NOBODY, NOBODY, 0)
    try:
        yield
    finally:
        os.setresuid(*before)
