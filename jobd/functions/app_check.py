"""Check a new version from the client, because a cluster with nodes of 0.5.0 can't do that."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable
from typing import Any, Final

from actors.core.python.app_check import check_of, unchecked_version, warnings_in
from actors.core.python.variables import DEPLOYER_PYTHON
from jobd.client import Client
from jobd.client.json_value import json_of
from jobd.functions.call import Call
from jobd.functions.failure import JobFailed
from jobd.notices import report_about

OWN_PYTHON: Final = f"{sys.version_info.major}.{sys.version_info.minor}"
_OF_PLACEMENT: Final = ("name", "type", "resources", "isolated", "placement")
_ABSENT: Final = {"node_away", "no_node", "executor"}


def check_app(
    client: Client,
    app: str,
    specs: Iterable[dict[str, Any]],
    trial: str,
    say: Callable[[str], None],
) -> bool:
    """Return whether nodes have imported every module. Raises JobFailed if a node couldn't."""
    checks: dict[bytes, dict[str, Any]] = {}
    unchecked = set()
    for spec in specs:
        if isinstance(place := _placement(client, spec), str):
            unchecked.add(place)
        else:
            check = check_of(app, spec, trial, OWN_PYTHON) | {"placement": place}
            checks[json_of(check)] = check
    for cause in sorted(unchecked):
        report_about(app, unchecked_version(f"no fitting node is awake: {cause}"))
    for check in checks.values():  # in turn, so that an installation takes only one slot
        call: Call[Any] = Call(client.submit(check), client)
        say(f"installing and importing the code in job {call.id}")
        try:
            output = call.result()
        except JobFailed as failed:
            raise explained(app, failed) from None
        except KeyboardInterrupt:
            call.cancel()
            raise
        for notice in warnings_in(output, check["environment"].get(DEPLOYER_PYTHON, "")):
            report_about(app, notice)
    return not unchecked


def explained(app: str, failed: JobFailed) -> JobFailed:
    """Return the failure of a check with a note on what to do."""
    failed.add_note(
        f"The app {app} was left as it is. See `jobctl job logs {failed.job_id}`. A check "
        "gets no GPU; to deploy without a check, add --now."
    )
    return failed


def _placement(client: Client, spec: dict[str, Any]) -> dict[str, Any] | str:
    """Return where to check a function, or why no place could run it now."""
    needs = {key: spec[key] for key in _OF_PLACEMENT if key in spec}
    plan, placement = client.plan(needs | {"code": "pass"}), dict(spec.get("placement") or {})
    for reason in plan.reasons:
        if reason["code"] in _ABSENT or ("pool" in reason and not plan.fits):
            return str(reason["message"])
    if placement.get("pool") or "gpu" not in plan.spec:
        return placement
    fitting = (n for n in plan.nodes if not any(each["permanent"] for each in n["reasons"]))
    return placement | {"node": next(fitting)["name"]}
