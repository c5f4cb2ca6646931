"""Make a real node unpack a dataset again, and hold it up halfway."""

import os
from contextlib import contextmanager


@contextmanager
def stalled_unpacking(node, chunk):
    """Outdate the node's trees, and put a pipe in place of a chunk's file until the block ends."""
    for tree in node.data.glob("trees/*/files"):
        tree.touch()
    aside = chunk.rename(node.data / "aside")
    os.mkfifo(chunk)
    yield
    with chunk.open("wb") as pipe:
        pipe.write(aside.replace(chunk).read_bytes())


def waits_of(node, job_id):
    """Return the messages that explain a job's wait for a dataset."""
    reasons = node.call("GET", f"/jobs/{job_id}/explain")["reasons"]
    return [each["message"] for each in reasons if each["code"] == "unpacking"]
