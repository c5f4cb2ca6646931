"""Store the logs and large outputs that a worker copies to a voter, on both of their disks.

    <data>/copies/
        outbox.sqlite                        on a worker: the originals that no voter has yet
        incoming/<job>.<t>.<n>.<log|digest>/ on a voter: the parts of an incomplete copy

Complete copies join the voter's own logs and outputs, and so share their bounds, their expiry and
their deletion. `actors/core/disk/voter_copies.py` has the rules. Only the thread that owns the
node's job logs may use these classes.
"""

from actors.backends.voter_copies.inbox import DiskInbox
from actors.backends.voter_copies.outbox import DiskOutbox

__all__ = ["DiskInbox", "DiskOutbox"]
