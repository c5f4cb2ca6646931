"""Look up the job that a reference means, for every command, and say which job that is.

`jobd.client.job_names` decides which jobs a name means. A command's `Need` chooses among them.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from operator import itemgetter
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from actors.model.ids import is_id
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure
from jobd.cli.base.job_name import has_derived_name
from jobd.cli.base.job_results import check_artifacts, check_no_better_job, has_results
from jobd.cli.base.job_text import display_name
from jobd.cli.base.namesakes import missing_job_remedy, peek
from jobd.cli.base.output import note, warn
from jobd.cli.base.questions import confirm_or_refuse
from jobd.cli.base.remarks import is_watched, remark
from jobd.cli.base.resumed_job import jobs_to_resume, warn_of_unfinished
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.base.session import LISTED, STATES, Session, only_of
from jobd.client.job_names import (
    Named,
    filters_for,
    folder_of,
    jobs_named,
    jobs_of_sweep,
    real_paths,
    sent_from,
    sweep_label,
)
from jobd.client.lost_data import missing_history
from jobd.client.short_ids import id_with_part

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson


class Need(NamedTuple):
    """What a command needs of a name."""

    refuses: bool = False  # if the name fits several jobs
    ended: bool | None = None  # whether it acts only on finished or only on unfinished jobs
    skips_empty: bool = False  # finished jobs without results
    usage: str = ""  # how to give it a job whose artifacts it reads
    takes_sweep: bool = False
    may_be_run: bool = False  # whether the command takes a run if no job has the name
    verb: str = ""  # the command's action, if the command asks before taking another project's job

    @property
    def uses_results(self) -> bool:
        """Whether the wrong job would give you, or keep, the wrong files."""
        return self.skips_empty or bool(self.usage)


NEWEST: Final = Need()
WHOLE_SWEEP: Final = Need(takes_sweep=True)
UNFINISHED: Final = Need(refuses=True, ended=False)
CANCEL: Final = Need(refuses=True, ended=False, verb="cancel")
RETRY: Final = Need(refuses=True, ended=True, verb="retry")
DELETE: Final = Need(refuses=True, verb="delete")
KEEP: Final = Need(skips_empty=True)
RESUME: Final = Need(ended=True, skips_empty=True)
DOWNLOAD: Final = Need(usage="jobctl job download")
FROM_JOB: Final = Need(usage="--from-job")
FOR_DATASET: Final = Need(usage="--job")


def look_up(
    session: Session, reference: str, need: Need = NEWEST, places: Sequence[str | Path] = (".",)
) -> str:
    """Return the id of the job that an id, a part of an id, a step's path or a name means.

    A name prefers the jobs that were sent from `places`. If no job is in the state that the command
    needs, the result is the newest, so that the node can report its state. Raises Failure.
    """
    if "/" in reference:
        find_run = session.one_run if need.refuses and not need.ended else session.run_id
        return session.id_at("job", reference, partial(find_run, ended=need.ended))
    if is_id(reference):
        return reference
    if not reference:  # an unset variable of a script; as a filter it would be any job
        raise Failure("the job's id or name is empty", exit_code=USAGE)
    named = _named(session, reference, need, places)
    if not named.jobs:
        if found := session.client.run(id_with_part("job", reference)):
            return found
        raise Failure(
            f"no job has the id or the name {reference!r}",
            remedy=missing_job_remedy(session.client, reference),
            exit_code=NOT_FOUND,
        )
    job = _chosen(session, reference, need, places, named)
    confirm_change(session, reference, need, named, job)
    _say_choice(session, reference, need, places, named, job)
    if need.usage:
        check_artifacts(session.client, named.jobs, need.usage, may_run=need != FROM_JOB)
    if need == KEEP and job["state"] in STATES["job", True]:
        check_no_better_job(session.client, job, named.jobs, "jobctl job keep")
    if need == RESUME:
        if not is_watched():  # a terminal gets this in the new job's first line
            note(f"jobctl: resuming job {job['id']}")
        warn_of_unfinished(session.client, named.jobs, job)
    return session.remember(job)


def doubtful_folder(need: Need, named: Named, job: JobJson) -> str:
    """Return the folder of a job that a command must not take by its name unasked, or "".

    You can cancel or delete a job from anywhere by a name that you have chosen.
    """
    if need.verb == "retry" or (need.verb and has_derived_name(job)):
        return named.other_project(job)
    return ""


def confirm_change(session: Session, name: str, need: Need, named: Named, job: JobJson) -> None:
    """Ask before a name stops, repeats or deletes another project's job. Raises Failure, Abort."""
    folder, ended = doubtful_folder(need, named, job), need.verb != "cancel"
    if not folder or job["state"] not in STATES["job", ended]:  # the node won't change it
        return
    which = "finished" if ended else "unfinished"
    doubt = f"the {which} job named {name} was sent from {folder}, so it may be another project's"
    command = "job delete" if need.verb == "delete" else need.verb
    remedy = f"If you mean that job, run `jobctl {command} {hinted_id(session.client, job['id'])}`."
    confirm_or_refuse(doubt, f"{need.verb.capitalize()} it anyway?", remedy)


def with_sweep(session: Session, name: str, job_id: str) -> list[str]:
    """Return the ids of a job's whole sweep, oldest first, if the job was found by a name."""
    job = session.listed.get(job_id)
    if job is None or name == job_id or not sweep_label(job):
        return [job_id]
    ids = [each["id"] for each in session.client.run(jobs_of_sweep(job, name))] or [job_id]
    if len(ids) > 1:
        remark(f"{name} means a sweep of {len(ids)} jobs.")
    return ids


def whole_broadcast(session: Session, name: str, job_id: str) -> str:
    """Return the id of a job's broadcast, if the job was found by its name, or else ""."""
    job = session.listed.get(job_id)
    if job is None or job["name"] != name or not (group_id := job.get("broadcast")):
        return ""
    return str(group_id) if peek(session.client, "broadcast", group_id) else ""


def _is_passed_over(
    session: Session, name: str, job: JobJson, places: Sequence[str | Path]
) -> bool:
    """Return whether a job of this name comes from elsewhere, although your folder has its own."""
    if sent_from(job) in ("", *real_paths(places)):
        return False
    named = session.client.run(jobs_named(name, places, whole=True))
    return any(other["id"] == job["id"] for other in named.others)


def _named(session: Session, name: str, need: Need, places: Sequence[str | Path]) -> Named:
    client = session.current if need.refuses or need == RESUME else session.client
    search = partial(jobs_named, name, places, whole=need.uses_results)
    named = client.run(search())
    is_script = any(not _has_name(job, name) for job in named.jobs)
    if is_script and need.may_be_run and session.has_run(name):
        named = client.run(search(scripts=False))  # `cancel train` may mean a pipeline
    if named.is_partial and need.ended is not False:
        warn(missing_history("job"))
    return named


def _has_name(job: JobJson, name: str) -> bool:
    return bool(job["name"] == name or name.startswith(f"{job['name']} "))


def _chosen(
    session: Session, name: str, need: Need, places: Sequence[str | Path], named: Named
) -> JobJson:
    newest = named.jobs[0]
    if need.refuses:
        only = session.only("job", name, need.ended, filters_for(name) | {"name": named.names})
        return newest if not only or _is_passed_over(session, name, only, places) else only
    if need == RESUME:
        finished = [job for job in named.jobs if job["state"] in STATES["job", True]]
        rivals = jobs_to_resume(session.client, finished, places)[:LISTED]
        return only_of(session.client, "job", rivals, True, f"are named {name!r}") or newest
    if need == KEEP:
        fitting = (job for job in named.jobs if has_results(session.client, job))
        return next(fitting, newest)
    return newest


def _say_choice(
    session: Session,
    name: str,
    need: Need,
    places: Sequence[str | Path],
    named: Named,
    job: JobJson,
) -> None:
    """Name the chosen job, unless the name simply means its newest job. Raises Failure."""
    folder = folder_of(job) if need == FROM_JOB else named.sent_from(job)
    is_foreign = folder not in ("", *real_paths(places))
    reasons = _reasons(name, need, named, job, folder if is_foreign else "")
    if need.skips_empty and any(
        each["id"] > job["id"] and each["state"] in STATES["job", True] for each in named.jobs
    ):
        reasons.append("because the newer jobs have saved nothing")
    text = f"{name} means job {shown_id(job['id'])} {_described(job, reasons)}"
    rivals = (each for each in named.jobs if named.sent_from(each) not in ("", folder))
    rival = next((each for each in rivals if folder_of(each) not in real_paths(places)), None)
    if is_foreign and rival and not need.refuses and need != RESUME:  # they have their own checks
        of_folders = {named.sent_from(each): each for each in reversed(named.jobs)}
        found = sorted(of_folders.values(), key=itemgetter("id"), reverse=True)
        raise _in_doubt(session, found, f"{name} names the jobs of several other folders")
    if _is_one_of_sweep(job, name, need) and need.uses_results:
        found = session.client.run(jobs_of_sweep(job, name))[::-1]
        advice = f" To choose among them, run `jobctl job compare {name}`."
        raise _in_doubt(session, found, f"{name} means a sweep, but this needs one job", advice)
    if reasons:
        note(f"jobctl: {text}")
    elif job["id"] != named.jobs[0]["id"] and not need.refuses:
        remark(f"{text}.")


def _in_doubt(session: Session, jobs: list[JobJson], cause: str, advice: str = "") -> Failure:
    """List the jobs that a name may mean, and return the refusal."""
    from jobd.cli.base.candidates import candidate_lines  # only a refusal draws this list

    note(*candidate_lines(session.client, "job", jobs[:LISTED]))
    return Failure(cause, remedy=f"Use an id instead of the name.{advice}", exit_code=USAGE)


def surprise_in(name: str, named: Named, job: JobJson, need: Need = NEWEST) -> str:
    """Return the words to follow the chosen job's id, or "" if the choice needs no note."""
    folder = named.sent_from(job)
    foreign_folder = "" if folder in real_paths((".",)) else folder
    reasons = _reasons(name, need, named, job, foreign_folder)
    return _described(job, reasons) if reasons else ""


def _is_one_of_sweep(job: JobJson, name: str, need: Need) -> bool:
    is_picked = " " in name or need.refuses  # as in `train lr=0.1`, or as the only job that fits
    return bool(sweep_label(job)) and not (is_picked or need.takes_sweep)


def _reasons(name: str, need: Need, named: Named, job: JobJson, foreign_folder: str) -> list[str]:
    """Return what you may not expect of the job that a name means."""
    reasons = ["one job of a sweep"] if _is_one_of_sweep(job, name, need) else []
    if (broadcast := job.get("broadcast")) and not (need.refuses or need.takes_sweep):
        reasons.append(f"one job of broadcast {shown_id(broadcast)}")
    if foreign_folder:
        reasons.append(f"sent from {foreign_folder}")
    elif newer := [other for other in named.others if other["id"] > job["id"]]:  # ids sort by time
        reasons.append("not the newer step" if newer[0].get("run") else "from this folder")
    return reasons


def _described(job: JobJson, reasons: list[str]) -> str:
    return ", ".join([f"({display_name(job)}, {job['state']})", *reasons])
