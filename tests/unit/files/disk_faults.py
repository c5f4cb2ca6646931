"""Cut an action on the disk short, as a crash or a full disk would."""

import errno
import os
from itertools import count

import pytest

from actors.errors import ReadOnly


def go_on(*_):
    pass


class Killed(BaseException):
    """No change reaches the disk after this, not even from a `finally`."""


def is_cut_short(action, steps, fault):
    """Run an action, and let its changes to the disk fail after some steps."""
    done = count()

    def failing(call):
        def step(*args, **options):
            if next(done) >= steps:
                raise Killed if fault == "kill" else OSError(errno.ENOSPC, "No space left")
            return call(*args, **options)

        return step

    deletions = ("unlink", "rmdir", "chmod") if fault == "kill" else ()
    with pytest.MonkeyPatch.context() as patch:
        for name in ("mkdir", "rename", "replace", "link", "fsync", *deletions):
            patch.setattr(os, name, failing(getattr(os, name)))
        try:
            action()
        except (Killed, ReadOnly):
            return True
    return False
