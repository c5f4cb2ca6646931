"""Decide which job or run a definition's name means, when other jobs may have the same name.

The definition's own work beats steps and older jobs. A newer job that was submitted by itself keeps
the name. Whenever the name also fits other work, a note says which work was chosen.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from actors import limits
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import NOT_FOUND, Failure
from jobd.cli.base.job_lookup import (
    CANCEL,
    NEWEST,
    RETRY,
    WHOLE_SWEEP,
    Need,
    confirm_change,
    surprise_in,
)
from jobd.cli.base.namesakes import how_to_stop, mention_definition
from jobd.cli.base.output import note
from jobd.cli.base.remarks import is_watched
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.base.session import LISTED, STATES, Session, Target, only_of
from jobd.cli.verbs.definitions import ambiguous
from jobd.cli.verbs.started import Started, created_at, listed_work
from jobd.client.definition_names import Definition, joined_with_trigger
from jobd.client.job_names import Named, jobs_named, without_retried

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, RunJson


# Whether a verb acts on finished work. The other verbs only read, and take work in any state.
ENDED: Final = {"cancel": False, "retry": True}


def need_of(verb: str) -> Need:
    """Return what a verb needs of a job's name."""
    return {"wait": WHOLE_SWEEP, "retry": RETRY, "cancel": CANCEL}.get(verb, NEWEST)


def retries_own_job(definition: Definition) -> bool:
    """Return whether `retry NAME` prefers a definition's job even to a newer job of that name."""
    return definition.kind == "schedule" or bool(definition.view.get("manual"))


def note_repeated(name: str, chosen: str) -> None:
    """Say which work `retry NAME` repeats. A terminal gets that in the new work's start line."""
    if not is_watched():
        note(f"jobctl: {name} means {chosen}")


class _Candidate(NamedTuple):
    definition: Definition
    started: Started
    newest: JobJson | RunJson


class NamedWork:
    """The meaning of a name in one of the verbs `get`, `logs`, `wait`, `retry` and `cancel`."""

    def __init__(self, session: Session, verb: str, definitions: list[Definition]) -> None:
        self._session = session
        self._verb = verb
        self._ended = ENDED.get(verb)
        self._client = session.client if self._ended is None else session.current
        self._definitions = joined_with_trigger(definitions)
        self._name = definitions[0].name

    def target(self, *, resume: bool) -> Target:
        """Return the job or the run, or for `get` a definition that hasn't run. Raises Failure."""
        candidate = self._candidate()
        if candidate is None:
            return self._without_work()
        if job := self._newer_job(candidate):
            return self._separate_job(job, candidate.definition)
        definition, started, newest = candidate
        if self._ended is False and definition.kind != "pipeline":
            mention_definition(definition.kind, definition.view)
        if self._ended is not None:
            # If no work is in the right state, the node reports the state of the newest.
            newest = started.chosen(ended=self._ended, resume=resume) or newest
        target = Target(started.kind, newest["id"], definition=definition.id)
        self._note_choice(target, candidate)
        return target

    def _candidate(self) -> _Candidate | None:
        """Return the definition whose work is meant, or None if none has run. Raises Failure."""
        candidates = []
        for definition in self._definitions:
            if not definition.starts:
                continue
            started = Started(self._client, definition.kind, definition.view)
            if newest := started.newest():
                candidates.append(_Candidate(definition, started, newest))
        if len(candidates) > 1 and self._ended is not None:
            affected = [found for found in candidates if found.started.newest(ended=self._ended)]
            if len(affected) > 1:
                raise ambiguous(self._definitions)
            candidates = affected or candidates
        return max(candidates, key=lambda found: created_at(found.newest), default=None)

    def _without_work(self) -> Target:
        definition = self._definitions[0]
        # `get` can show the definition itself, so only a job that is newer keeps the name.
        since = definition.view.get("created_at") if self._verb == "get" else None
        jobs = self._separate_jobs(after=(since or "", ""))
        if job := self._only(jobs) or self._newest(jobs):
            return self._separate_job(job, definition)
        if self._verb != "get":
            raise self._has_not_run(definition)
        if len(self._definitions) > 1:
            self._note(definition.id, self._definitions[1].id)
        return Target(definition.kind, self._name)

    def _has_not_run(self, definition: Definition) -> Failure:
        remedy = f"`jobctl get {self._name}` shows it."
        if self._ended is False:
            remedy = how_to_stop(definition)
        elif definition.starts and not definition.view.get("serve"):
            remedy = f"`jobctl start {self._name}` starts it, and {remedy}"
        if next(listed_work(self._client, "job", name=self._name), None):
            remedy += f" For the step of that name, write job/{self._name}."
        work = "run" if definition.starts == "pipeline" else "job"
        cause = f"the {definition.kind} {self._name} has no {work}"
        return Failure(cause, remedy=remedy, exit_code=NOT_FOUND)

    def _newer_job(self, candidate: _Candidate) -> JobJson | None:
        """Return the job that takes the name from a definition's work, if any. Raises Failure."""
        definition, started, newest = candidate
        if self._ended and retries_own_job(definition) and started.newest(ended=True):
            return None
        jobs = self._separate_jobs(after=(created_at(newest), newest["id"]))
        job = self._only(jobs)
        if job and self._ended is False and started.kind == "job":
            own = cast("Iterator[JobJson]", started.newest_first(ended=False))
            return self._only([job, *islice(own, LISTED)])
        if jobs and not job and not started.newest(ended=self._ended):
            return self._newest(jobs)  # nothing is in the right state, which the node will report
        return job

    def _separate_jobs(self, after: tuple[str, str]) -> list[JobJson]:
        """Return the jobs after a time and an id that aren't steps, newest first."""
        jobs = []
        for job in islice(listed_work(self._client, "job", name=self._name), limits.LIST_ITEMS):
            if (created_at(job), job["id"]) <= after:
                break
            if not job["run"]:
                jobs.append(job)
        return jobs

    def _newest(self, jobs: list[JobJson]) -> JobJson | None:
        """Return the newest of these jobs that the name can mean in the current folder."""
        others = {job["id"] for job in self._named.others} if jobs else set()
        return next((job for job in jobs if job["id"] not in others), None)

    @cached_property
    def _named(self) -> Named:
        return self._client.run(jobs_named(self._name, whole=True, scripts=False))

    def _only(self, jobs: list[JobJson]) -> JobJson | None:
        """Return the newest job to read, or the only job to change. Raises Failure."""
        if self._ended is None:
            return self._newest(jobs)
        states = STATES["job", self._ended]
        fitting = without_retried([job for job in jobs if job["state"] in states])
        what = f"are named {self._name!r}"
        only = only_of(self._client, "job", fitting[:LISTED], self._ended, what)
        return only and self._newest([only])

    def _separate_job(self, job: JobJson, definition: Definition) -> Target:
        need = need_of(self._verb)
        confirm_change(self._session, self._name, need, self._named, job)
        surprise = surprise_in(self._name, self._named, job, need)
        self._note(f"job/{job['id']}", definition.id, surprise)
        return Target("job", self._session.remember(job), definition=definition.id)

    def _note_choice(self, target: Target, candidate: _Candidate) -> None:
        chosen = f"{target.kind}/{target.name}"
        if other := self._other_meaning(candidate):
            self._note(chosen, other)
        elif self._ended:
            note_repeated(self._name, chosen)

    def _other_meaning(self, candidate: _Candidate) -> str:
        """Return another definition or a job that the name fits too, or ""."""
        for definition in self._definitions:
            if definition.starts and definition.id != candidate.definition.id:
                return definition.id
        states = STATES.get(("job", self._ended))
        job = next(listed_work(self._client, "job", name=self._name, state=states), None)
        if job is None or (candidate.started.kind == "job" and candidate.started.is_own(job)):
            return ""
        return f"job/{job['id']}"

    def _note(self, chosen: str, other: str, surprise: str = "") -> None:
        other = hinted_id(self._client, other)
        note(
            f"jobctl: {self._name} means {shown_id(chosen)} {surprise}".rstrip(),
            f"  For the {other.partition('/')[0]} of the same name: jobctl {self._verb} {other}",
        )
