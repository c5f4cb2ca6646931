"""Stay with a backfill until all of its jobs or runs have ended."""

from __future__ import annotations

import time
from typing import Any, Final

from jobd.cli.base.client import Client
from jobd.cli.base.output import note
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.starting import stay_with_job
from jobd.cli.pipelines.run_follow import report_run_end, wait_for_run
from jobd.cli.verbs.started import Started
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation
from jobd.client.retry import outlasting

_POLL_S: Final = 0.5
_MARGIN_S: Final = 5  # for the time that a request takes


def see_backfill_end(client: Client, name: str, request: Operation[Any], *, follow: bool) -> int:
    """Start a backfill, and return the exit code of its first job or run that didn't succeed.

    Work doesn't name its backfill, so that of a simultaneous backfill of the schedule counts too.
    """
    outlive_output()
    started = Started.by(client, "schedule", name)
    begun_s = time.monotonic()
    codes = {each["id"]: 0 for each in started.newest_first(since=f"{2 * _MARGIN_S}s")}
    backfill_id = client.call(request)["id"]
    with outlasting():
        while True:
            backfills = client.call(Ops.get_schedule(name))["backfills"]
            newer = started.newest_first(since=f"{time.monotonic() - begun_s + _MARGIN_S:.0f}s")
            for item in sorted(newer, key=lambda each: each["cause"]["id"]):
                if item["cause"]["kind"] == "backfill" and item["id"] not in codes:
                    codes[item["id"]] = _see_end(client, started.kind, item, follow=follow)
            if all(each["id"] != backfill_id for each in backfills):
                return next(filter(None, codes.values()), 0)
            time.sleep(_POLL_S)


def _see_end(client: Client, kind: str, item: dict[str, Any], *, follow: bool) -> int:
    if follow:
        note(f"==> {item['cause']['id']} ({kind}/{item['id']}) <==")
    if kind == "job":
        return stay_with_job(client, item["id"], follow=follow)
    return report_run_end(wait_for_run(client, item["id"]))
