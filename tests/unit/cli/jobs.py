"""Find the jobs that jobctl has submitted, and play the node that runs them."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from jobd.client.endpoints import Ops
from tests.support.forking.commands import forked
from tests.support.jobctl import MODULE, Jobctl
from tests.unit.http.facade import Facade


def forked_jobctl(served: Facade) -> Jobctl:
    """Return a jobctl that is forked even in the background. Signals reach the fork."""
    environment = os.environ | {"JOBD_URL": served.url, "JOBD_TOKEN": served.token}
    return Jobctl(environment, program=forked(MODULE, environment))


def newest(served: Facade) -> str:
    job_id = served.api("GET", "/jobs?limit=1").json["items"][0]["id"]
    assert isinstance(job_id, str)
    return job_id


def spec_of(served: Facade, job_id: str) -> dict[str, Any]:
    spec = served.api("GET", f"/jobs/{job_id}").json["spec"]
    assert isinstance(spec, dict)
    return spec


@contextmanager
def worker(served: Facade, work: Callable[[str], None]) -> Iterator[None]:
    """Play the node for the next job that comes."""

    def play() -> None:
        deadline = time.monotonic() + 60
        seen = None
        while time.monotonic() < deadline:
            if seen != (revision := served.node.state.revision):
                seen = revision
                if pending := served.api("GET", "/jobs?state=pending").json["items"]:
                    work(pending[0]["id"])
                    return
            time.sleep(0.01)

    thread = threading.Thread(target=play)
    thread.start()
    yield
    thread.join()


def succeed(client, copy, **_):
    """Stand in for `follow_log`, because no node here can run a container."""
    return client.call(Ops.get_job(copy.job_id)) | {"state": "succeeded"}
