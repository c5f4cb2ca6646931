"""Decide which jobs a name means: those of your folder, without steps, and whole sweeps."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from actors import limits
from actors.model.labels import SWEEP, SWEEP_ID, SWEPT, swept_values
from jobd.client.definition_names import visible_definitions
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, all_items

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, JobPageJson


SCRIPT_SUFFIXES: Final = ("py", "sh", "js", "cjs", "mjs", "ts", "cts", "mts", "rb", "pl", "jl", "R")
_PAGE: Final = 200
_DEFINED_CAUSES: Final = ("schedule", "backfill", "event", "webhook", "hook", "request")


class Named(NamedTuple):
    """The jobs that a name means, and the `others` of that name. Both begin with the newest."""

    jobs: list[JobJson]
    others: list[JobJson]
    is_partial: bool  # whether the history's jobs are missing

    @property
    def names(self) -> list[str]:
        """The jobs' own names, which for `train` may be `train.py` and `train.sh`."""
        return sorted({job["name"] for job in self.jobs})

    def sent_from(self, job: JobJson) -> str:
        """Return the folder from which you have sent a job of the name, or an empty text."""
        return sent_from(job, [*self.jobs, *self.others])

    def other_project(self, job: JobJson) -> str:
        """Return a job's folder, unless the job belongs to the current folder or one above it."""
        senders = _senders(job, [*self.jobs, *self.others])
        return "" if _nearest(senders, real_paths((".",))) else self.sent_from(job)


def filters_for(name: str) -> dict[str, Any]:
    """Return the filters that find the jobs with a name, or with a display name."""
    plain, *values = re.split(r"(?<=.) (?=[\w.-]+=)", name)
    return {"name": plain, "label": [SWEPT + each for each in values] or None}


def folder_of(job: JobJson) -> str:
    """Return the folder from which a job's files come, or an empty text."""
    return origin["folder"] if (origin := job.get("origin")) else ""


def sent_from(job: JobJson, namesakes: Sequence[JobJson] = ()) -> str:
    """Return the folder from which you have sent a job. A definition's jobs have none.

    Nor have their retries, whose originals must be among the `namesakes`.
    """
    original = _original(job, namesakes)
    if original is None:
        return folder_of(job)
    cause = original.get("cause")
    if original.get("batch"):  # a consumer's job has this instead of a cause
        return ""
    return "" if cause and cause["id"] and cause["kind"] in _DEFINED_CAUSES else folder_of(job)


def _original(job: JobJson, namesakes: Sequence[JobJson]) -> JobJson | None:
    """Return the first job of a chain of retries, or None if it isn't a namesake."""
    found: JobJson | None = job
    while found and (cause := found.get("cause")) and cause["kind"] == "retry":
        found = next((other for other in namesakes if other["id"] == cause["id"]), None)
    return found


def jobs_named(
    name: str, places: Sequence[str | Path] = (".",), *, whole: bool = False, scripts: bool = True
) -> Flow[Named]:
    """Return the jobs that a name means in some folders.

    With `scripts`, `train` may mean `train.py`. Unless you ask for the `whole` list, it may end
    after the newest job, because a longer page has to wait for the history.
    """
    folders = real_paths(places)
    page = yield from _page_of(name, folders, whole=whole, scripts=scripts)
    found = yield from _without_displaced_steps(page["items"], name)
    jobs = _prefer_exact_name(_prefer_nearest(found, folders), name)
    ids = {job["id"] for job in jobs}
    others = [job for job in page["items"] if job["id"] not in ids]
    return Named(jobs, others, bool(page.get("partial")))


def _page_of(name: str, folders: list[str], *, whole: bool, scripts: bool) -> Flow[JobPageJson]:
    """List the jobs that may have a name. The newest is enough if no other job could beat it."""
    filters = filters_for(name)
    plain = filters["name"]
    script_names = [f"{plain}.{suffix.lower()}" for suffix in SCRIPT_SUFFIXES] if scripts else []
    listed = Ops.list_jobs(name=[plain, *script_names], label=filters["label"])
    if not whole:
        first: JobPageJson = yield listed.with_query(limit=1)
        if all(job["name"] == plain and sent_from(job) in ("", *folders) for job in first["items"]):
            return first
    page: JobPageJson = yield listed.with_query(limit=limits.LIST_ITEMS)
    return page


def _without_displaced_steps(found: list[JobJson], name: str) -> Flow[list[JobJson]]:
    """Return a definition's own jobs instead, if steps have its name too."""
    exact = _with_exact_name(found, name)
    own = yield from without_namesake_steps(exact, name)
    return own if own and own != exact else found


def _prefer_nearest(jobs: list[JobJson], folders: list[str]) -> list[JobJson]:
    """Leave out the jobs of other folders, if any job comes from these folders or from above."""
    senders = {job["id"]: _senders(job, jobs) for job in jobs}
    nearest = _nearest(set().union(*senders.values()), folders)
    if not nearest:
        return jobs
    return [job for job in jobs if senders[job["id"]] & {"", *nearest}]


def _senders(job: JobJson, namesakes: Sequence[JobJson]) -> set[str]:
    """Return the folder of a job's files, and the folder in which you have submitted the job."""
    if not (folder := sent_from(job, namesakes)) or not job["origin"]:
        return {""}
    return {folder, job["origin"].get("submitted_in") or folder}


def _prefer_exact_name(jobs: list[JobJson], name: str) -> list[JobJson]:
    """Leave out `train.py`, if any job is named `train`."""
    return _with_exact_name(jobs, name) or jobs


def _with_exact_name(jobs: list[JobJson], name: str) -> list[JobJson]:
    plain = filters_for(name)["name"]
    return [job for job in jobs if job["name"] == plain]


def real_paths(places: Sequence[str | Path]) -> list[str]:
    """Return folders as a job's origin names them. A deleted current folder has no path."""
    try:
        return [os.path.realpath(place) for place in places]
    except FileNotFoundError:
        return []


def _nearest(senders: set[str], folders: list[str]) -> set[str]:
    """Return the folders that have sent jobs, or else the nearest such folder above them."""
    above = (str(parent) for folder in folders for parent in Path(folder).parents)
    parent = next((each for each in above if each in senders), None)
    return senders.intersection(folders) or ({parent} if parent else set())


def sweep_label(job: JobJson) -> str:
    """Return the label that all jobs of a job's sweep have, as NAME=VALUE, or "" for no sweep."""
    labels = job.get("labels", {})
    if not (swept_values(labels) or SWEEP_ID in labels):
        return ""
    if labels.get(SWEEP_ID) not in (None, labels.get(SWEEP)):
        return f"{SWEEP_ID}={labels[SWEEP_ID]}"
    return f"{SWEEP}={labels[SWEEP]}" if SWEEP in labels else ""


def sweep_filter(job: JobJson, name: str) -> list[str]:
    """Return the labels that select the jobs of a job's sweep that fit a name."""
    return [sweep_label(job), *(filters_for(name)["label"] or ())]


def jobs_of_sweep(job: JobJson, name: str) -> Flow[list[JobJson]]:
    """Return the jobs of a job's sweep that fit a name, oldest first.

    A retry replaces its job, unless that has succeeded and the retry may have tried other values.
    """
    label = sweep_label(job)
    listed = Ops.list_jobs(name=job["name"], label=sweep_filter(job, name), limit=limits.LIST_ITEMS)
    jobs = [each for each in (yield from all_items(listed)) if sweep_label(each) == label]
    names = {name for each in jobs for name in swept_values(each["labels"])}
    with_all_values = [each for each in jobs if swept_values(each["labels"]).keys() == names]
    unsuccessful = {each["id"] for each in jobs if each["state"] != "succeeded"}
    replaced = _repeated_by(with_all_values) | (_repeated_by(jobs) & unsuccessful)
    return [each for each in reversed(jobs) if each["id"] not in replaced]


def _repeated_by(jobs: list[JobJson]) -> set[str | None]:
    return {job["retry_of"] for job in jobs}


def without_retried(jobs: list[JobJson]) -> list[JobJson]:
    """Leave out the jobs that others among them have repeated or resumed."""
    retried = _repeated_by(jobs)
    return [job for job in jobs if job["id"] not in retried]


def without_namesake_steps(
    found: list[JobJson], name: str, states: tuple[str, ...] | None = None
) -> Flow[list[JobJson]]:
    """Return the newest jobs of a name, given the first jobs that a search for it has found.

    Steps are left out if a schedule or a trigger starts jobs of that name.
    """
    if not any(job.get("run") for job in found):
        return found
    definitions = yield from visible_definitions(name)
    starter = next((saved.view for saved in definitions if saved.starts == "job"), None)
    if starter is None:
        return found
    own: list[JobJson] = []
    cursor, since = None, starter["created_at"]
    while True:
        page: JobPageJson = yield Ops.list_jobs(
            name=name, state=states, since=since, limit=_PAGE, cursor=cursor
        )
        own += [job for job in page["items"] if not job.get("run")]
        if len(own) >= len(found) or not (cursor := page["next_cursor"]):
            return own[: len(found)]
