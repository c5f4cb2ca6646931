"""Decide what to say about a finished pipeline run or broadcast."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.words import dim, joined, short, words
from jobd.cli.base.ending import (
    Advice,
    Ending,
    retry_choices,
    shown_id,
    would_fail_again,
    write_ending,
)
from jobd.cli.base.failure import CANCELLED, FAILED, OUT_OF_TIME
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.jobs.job_ending import duration_words, log_excerpt
from jobd.client.endpoints import Ops
from jobd.client.retry import without_waiting
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import BroadcastDetailJson, RunDetailJson, StepJson

_SUCCEEDED: Final = ("succeeded", "succeeded_with_warnings")


def end_run(client: Client, ended: RunDetailJson) -> int:
    """Print the ending of a run, and return its exit code."""
    id_ = ended["id"]
    ending = _ending("run", ended["pipeline"], id_, ended)
    if ended["state"] == "failed" and _failed_step(ended):
        with suppress(JobdError), without_waiting():  # the exit code matters more
            excerpt, hint = _explanation(client, ended, ended["pipeline"])
            ending = ending._replace(excerpt=excerpt, facts=[hint])
        # After the edit that a hint asks for, the run will be outdated.
        run = {**ended, "outdated": True} if any(ending.facts) else ended
        if not would_fail_again(run):
            choices = retry_choices(run, hinted_id(client, id_), "To run the failed steps again")
            first, *others = (Advice(f"{purpose}:", command) for purpose, command in choices)
            ending = ending._replace(step=first, other_steps=others)
    write_ending(ending)
    return _exit_code(ended)


def end_broadcast(ended: BroadcastDetailJson) -> int:
    """Print the ending of a broadcast, and return its exit code."""
    write_ending(_ending("broadcast", ended["name"], ended["group_id"], ended))
    return _exit_code(ended)


def _ending(noun: str, name: str, id_: str, ended: RunDetailJson | BroadcastDetailJson) -> Ending:
    state = ended["state"]
    headline = joined(f"{name} ({short(id_)})", words(state), duration_words(ended), by=" ")
    warnings = shown_notices(ended)
    if state in _SUCCEEDED:
        return Ending(state, headline, "", warnings=warnings)
    cause = ended["detail"] or ended["reason"]
    return Ending(
        state, joined(headline, cause, by=": "), f"{noun} {id_} {state}: {cause}", warnings=warnings
    )


def _exit_code(ended: RunDetailJson | BroadcastDetailJson) -> int:
    if ended["state"] in _SUCCEEDED:
        return 0
    if ended["state"] == "cancelled":
        return CANCELLED
    return OUT_OF_TIME if ended["reason"] == "timeout" else FAILED


def _failed_step(run: RunDetailJson) -> StepJson | None:
    """Return the step that has failed first. Later failures may be its consequences."""
    steps = run.get("graph", ())
    failed = [step for step in steps if step["state"] == "failed" and not step["continued"]]
    return min(failed, key=lambda step: step["finished_at"] or "", default=None)


def _explanation(client: Client, run: RunDetailJson, path: str) -> tuple[list[str], str]:
    """Return the end of the failed step's log and a hint, even from a sub-pipeline or a map."""
    from jobd.cli.jobs.advice.missing_artifact import missing_artifact_hint

    if (step := _failed_step(run)) is None:
        return [], ""
    if step["kind"] == "pipeline":
        for child in client.call(Ops.list_runs(of_run=run["id"], state=["failed"]))["items"]:
            if child["of_step"] == step["name"]:
                inner = client.call(Ops.get_run(child["id"]))
                return _explanation(client, inner, f"{path}/{step['name']}")
    for job in client.call(Ops.list_jobs(run=run["id"], state=["failed"]))["items"]:
        if (job["step"] or "").partition("/")[0] == step["name"]:
            detail = client.call(Ops.get_job(job["id"]))
            if not (lines := log_excerpt(client, detail)):
                break
            title = f"The last lines of {path}/{job['step']} ({shown_id(job['id'])}):"
            hint = missing_artifact_hint(client, run, detail, "\n".join(lines))
            return [dim(title, err=True), *lines], hint
    return [], ""
