"""Follow a deploy while the cluster advances it."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from actors.errors import Conflict, JobdError, NotFound
from actors.model.notice import Notice
from jobd.client import Client, DeployView
from jobd.client.retry import REFUSALS, outlasting
from jobd.client.work_notices import notices_of
from jobd.files.sizes import some_of
from jobd.functions.call import failure_of
from jobd.notices import report_about

_FIRST_PAUSE_S: Final = 0.02
_LONGEST_PAUSE_S: Final = 1.0
_QUIET_S: Final = 10.0  # functions with other settings have checks of their own


def follow(client: Client, app: str, begun: DeployView, say: Callable[[str], None]) -> bool:
    """Wait for a deploy, and return whether its version is current. Raises JobFailed, Conflict."""
    deploy, job, pause_s, said_s = begun, None, _FIRST_PAUSE_S, -math.inf
    try:
        while deploy.state in ("checking", "storing"):
            if deploy.job not in (None, job) and time.monotonic() - said_s > _QUIET_S:
                step = "checking more functions" if job else "installing and importing the code"
                job, said_s = deploy.job, time.monotonic()
                say(f"{step} in job {job}")
            time.sleep(pause_s := min(pause_s * 1.2, _LONGEST_PAUSE_S))
            deploy = _latest(client, app, begun)
    except KeyboardInterrupt:
        with suppress(JobdError):
            if job := _latest(client, app, begun).job:
                client.cancel(job)
        raise
    for notice in notices_of(deploy):
        report_about(app, notice)
    for runs_on in deploy.runs_on:
        say(runs_on.message.removeprefix(f"{app} "))  # every line begins with the app's name
    if deploy.state == "waiting" and deploy.problem:
        notice = Notice(
            "no_fitting_node",
            f"version {deploy.version.version} waits, because {deploy.problem}",
            "The current version stays until you add a fitting node, or deploy with other "
            "requirements.",
        )
        report_about(app, notice)
        return False
    if deploy.state == "waiting":
        say(
            f"version {deploy.version.version} waits for its check, because no node that can run "
            f"{some_of(deploy.unchecked)} is awake. The current version stays until that check has "
            "passed. To skip it, deploy with --now or now=True."
        )
    elif deploy.job:
        failed = failure_of(client, client.get_job(deploy.job))
        failed.add_note(
            f"The app {app} was left as it is. See `jobctl job logs {failed.job_id}`. A check "
            "gets no GPU; to deploy without a check, add --now."
        )
        raise failed
    if deploy.problem:
        outcome = "is current, but" if deploy.state == "done" else "can't be checked:"
        raise Conflict(f"version {deploy.version.version} of {app} {outcome} {deploy.problem}")
    return deploy.state == "done"


def _latest(client: Client, app: str, begun: DeployView) -> DeployView:
    with suppress(NotFound), outlasting(unless=REFUSALS):
        if (latest := client.apps.get_deploy(app)).version.digest == begun.version.digest:
            return latest
    raise Conflict(
        f"another deploy, a rollback or a deletion of {app} has replaced this deploy",
        remedy=f"`jobctl app get {app}` shows the current version.",
    )
