"""Point `deploy` and `get_server` in this process at a node."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress

import pytest

from tests.integration.node_process import NodeProcess, Refused


@contextmanager
def as_default(node: NodeProcess) -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("JOBD_DATA", str(node.data))
        try:
            yield
        finally:
            stop_jobs(node)


def stop_jobs(node: NodeProcess, query: str = "") -> None:
    """End the running jobs, because a server would outlive its node."""
    for job in node.call("GET", f"/jobs?state=running{query}")["items"]:
        with suppress(Refused):  # it has just ended
            node.call("POST", f"/jobs/{job['id']}/cancel")
        node.ended(job["id"])
