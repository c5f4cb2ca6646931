"""The state that commands share: the API client, and the resolution of job and run names.

Several jobs can have the same name, and all runs of a pipeline share its name. Commands that read
take the newest match (`job_id`, `run_id`). Commands that change or stop something require a unique
match (`one_job`, `one_run`).
"""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import cached_property, partial
from typing import Any, Final

import click
from click.core import ParameterSource

from actors.errors import Forbidden, JobdError
from actors.model.ids import is_id, is_short_id
from jobd.cli.base.client import Client
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure, of_error
from jobd.cli.base.job_text import display_name, filters_for, short_sentence
from jobd.cli.base.namesakes import missing_job_remedy, other_kind_remedy, peek
from jobd.cli.base.output import age, items_of, note
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.job_names import without_namesake_steps
from jobd.client.short_ids import id_with_end, id_with_part
from jobd.discovery.choice import Given, discover

_LISTED: Final = 10  # of those that a name may mean
_STATES: Final[dict[tuple[str, bool | None], tuple[str, ...]]] = {  # (noun, whether it has ended)
    ("job", False): ("scheduled", "waiting", "pending", "running"),
    ("job", True): ("succeeded", "failed", "cancelled", "expired"),
    ("run", False): ("pending", "running"),
    ("run", True): ("succeeded", "succeeded_with_warnings", "failed", "cancelled"),
}


class Session:
    """One run of jobctl. It looks for the node when a command first needs it."""

    def __init__(self, given: Given) -> None:
        self.given = given
        self.data = given.data
        self.is_dry_run = False  # whether the command must leave the cluster as it is
        self.needs_quorum = True  # or else a node that is cut off may resolve names
        self.listed: dict[str, dict[str, Any]] = {}  # by id, as they were when found by name

    @cached_property
    def client(self) -> Client:
        """The node's API."""
        client = Client(lambda: discover(self.given, os.environ))
        client.warn_of_unused_url_parts()
        return client

    @cached_property
    def current(self) -> Client:
        """The API, after its node has caught up. Use it for reads on which a change is based."""
        call = self.client.call if self.needs_quorum else self.client.call_unless_cut_off
        call(Ops.get_status(consistency="linearizable"))
        return self.client

    @cached_property
    def _node_names(self) -> dict[str, str]:
        try:
            return {
                node["id"]: node["name"] for node in self.client.call(Ops.list_nodes())["items"]
            }
        except Forbidden:  # a narrow token sees only the ids
            return {}

    def node_name(self, node: str | None) -> str:
        """Return a node's name for a table, or its id if it has left the cluster."""
        return (self._node_names.get(node) or node) if node else ""

    def job_id(self, reference: str) -> str:
        """Resolve an id, a part of an id or a name to a job's id. A name means the newest job.

        RUN/STEP is the job of a step, and RUN/STEP/0 the job of a map's first item.
        """
        if "/" in reference:
            return self._job_of_step(reference, self.run_id)
        if is_id(reference):
            return reference
        if not reference:  # an unset variable of a script; as a filter it would be any job
            raise Failure("the job's id or name is empty", exit_code=USAGE)
        named = items_of(self.client.call(Ops.list_jobs(limit=1, **filters_for(reference))), "job")
        if named:
            named = self.client.run(without_namesake_steps(named, reference)) or named
            return self._remember(named[0])
        if found := self.client.run(id_with_part("job", reference)):
            return found
        raise Failure(
            f"no job has the id or the name {reference!r}",
            remedy=missing_job_remedy(self.client, reference),
            exit_code=NOT_FOUND,
        )

    def one_job(self, reference: str, *, ended: bool | None = None, resume: bool = False) -> str:
        """Resolve a reference to exactly one job, for a command that changes the job.

        `ended` restricts a name to finished or to unfinished jobs. If several jobs match, they are
        listed and Failure is raised. If none matches, the result is the newest job of that name, so
        that the node can report its state. For a `resume`, older jobs that have succeeded or have
        no checkpoint don't count.
        """
        if "/" in reference:
            return self._job_of_step(reference, partial(self.one_run, ended=ended))
        if is_id(reference) or not reference:
            return self.job_id(reference)
        return self._only("job", reference, ended, resume=resume) or self.job_id(reference)

    def one_run(self, reference: str, *, ended: bool | None = None) -> str:
        """Resolve a reference to exactly one run, as `one_job` does for jobs."""
        if is_id(reference) or not reference:
            return self.run_id(reference)
        return self._only("run", reference, ended) or self.run_id(reference)

    def run_id(self, reference: str) -> str:
        """Resolve an id, a part of an id or a pipeline's name (its newest run) to a run's id."""
        if is_id(reference):
            return reference
        if not reference:
            raise Failure("the run's id is empty", exit_code=USAGE)
        named = items_of(self.client.call(Ops.list_runs(pipeline=reference, limit=1)), "run")
        if named:
            return str(named[0]["id"])
        if found := self.client.run(id_with_part("run", reference)):
            return found
        remedy = "`jobctl runs list` lists the runs."
        raise Failure(f"no run matches {reference!r}", remedy=remedy, exit_code=NOT_FOUND)

    def mention_task(self, job_id: str) -> None:
        """Say that a command uses only the first of several tasks, unless --task was given."""
        if click.get_current_context().get_parameter_source("task") != ParameterSource.DEFAULT:
            return
        job = self.listed.get(job_id) or peek(self.client, "job", job_id)
        if job and job["tasks"] > 1:
            note(f"jobctl: using task 0 of the job's {job['tasks']} tasks; --task chooses another")

    def _remember(self, item: dict[str, Any]) -> str:
        self.listed[item["id"]] = item
        return str(item["id"])

    def _is_settled(self, job: dict[str, Any]) -> bool:
        if job["state"] == "succeeded":
            return True
        return not self.current.call(Ops.get_job(job["id"])).get("checkpoints")

    def _only(
        self, noun: str, name: str, ended: bool | None, *, resume: bool = False
    ) -> str | None:
        states = _STATES.get((noun, ended))
        named = filters_for(name) if noun == "job" else {"pipeline": name}
        listed = endpoint_named(f"list_{noun}s")(state=states, limit=_LISTED, **named)
        page = self.current.call(listed)
        found = page["items"]
        # The page after a partial one waits for the history, which may have a second match.
        while len(found) < 2 and page["next_cursor"]:
            page = self.current.call(listed.with_query(cursor=page["next_cursor"]))
            found += page["items"]
        if noun == "job":
            found = self.client.run(without_namesake_steps(found, name, states))
        if resume:
            found[1:] = [job for job in found[1:] if not self._is_settled(job)]
        if len(found) < 2:
            return self._remember(found[0]) if found else None
        for item in found:
            since = age(item.get("submitted_at") or item["created_at"])
            how = (
                f"{display_name(item)}  {short_sentence(item)}" if noun == "job" else item["state"]
            )
            note(f"{noun}/{item['id']}  {how}  {since}")
        count = f"{_LISTED} or more" if len(found) >= _LISTED else len(found)
        which = {None: "", False: " that have not finished", True: " that have finished"}[ended]
        raise Failure(
            f"{count} {noun}s{which} are named {name!r}; nothing was changed",
            remedy="Use an id instead of the name.",
            exit_code=USAGE,
        )

    def _job_of_step(self, reference: str, find_run: Callable[[str], str]) -> str:
        run, _, step = reference.removeprefix("run/").partition("/")
        if not step:
            raise Failure(
                f"{run} is a run, not a job",
                remedy=(
                    f"`jobctl runs get {run}` shows its steps. Refer to a step's job as {run}/STEP."
                ),
                exit_code=USAGE,
            )
        try:
            run_id = where = find_run(run)
        except JobdError as failure:
            if of_error(failure) == NOT_FOUND and (remedy := other_kind_remedy(run, step)):
                cause = f"{reference!r} is not a job or a step of a run"
                raise Failure(cause, remedy=remedy, exit_code=NOT_FOUND) from None
            raise
        why = ""
        done: dict[str, str] = {}
        while where:
            detail = self.client.call(Ops.get_run(where))
            named = (each for each in detail["graph"] if each["name"] == step.partition("/")[0])
            if (found := next(named, None)) is None:
                break
            if found["name"] == step and found["job"]:
                return str(found["job"])
            place = found["reused"] or where
            jobs = self.client.call(Ops.list_jobs(run=place, step=step, limit=1, **done))["items"]
            if jobs:
                return str(jobs[0]["id"])
            if found["name"] == step:
                why = f": the step is {found['state']}"
                why += f", {found['detail']}" if found["detail"] else ""
            # An item that had succeeded is none of the run that runs the others again.
            where = "" if found["name"] == step else detail["parent_run"] or ""
            done = {"state": "succeeded"}
        raise Failure(
            f"run {run_id} has no job for step {step!r}{why}",
            remedy=f"`jobctl job list --run {run_id}` lists the run's jobs.",
            exit_code=NOT_FOUND,
        )


def without_short_id(session: Session, reference: str | None) -> str | None:
    """Replace a short id by the full id, for a request that also accepts a node's name."""
    if reference and is_short_id(reference):
        return session.client.run(id_with_end("node", reference)) or reference
    return reference


pass_session = click.make_pass_decorator(Session)
