"""Decide what to say about a finished job, for every command that stays with a job."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from actors.core.text.unmatched import CHECK_THE_PATH, failed_for_results, unmatched_note
from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.cli.base import failure
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.words import capitalized, joined, took
from jobd.cli.base.ending import Advice, Ending, jobctl_line, write_ending
from jobd.cli.base.job_text import cause_text
from jobd.cli.base.remarks import is_watched
from jobd.cli.base.screen_reads import hinted_id, last_lines
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.cli.jobs.follow import end_open_line
from jobd.cli.jobs.left_files import folder_advice, left_files_advice, left_files_fact
from jobd.cli.jobs.narrator import place_of, title_of
from jobd.client.endpoints import Ops
from jobd.client.retry import without_waiting
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import BroadcastDetailJson, JobDetailJson, JobJson, RunJson


# With these reasons, the job's program never ran, so it is no news that it wrote nothing.
_DELETED: Final[str] = "deleted"  # the state at the end of a log whose job is gone
_UNSTARTED: Final = ("image", "install", "login", "registry", "spawn")
_LINE_CHARS: Final = 500


class Arrival(NamedTuple):
    """The result of `--get`."""

    fact: str = ""
    unmatched: Sequence[str] = ()
    step: Advice | None = None
    error: JobdError | None = None
    job: JobDetailJson | None = None  # with all its fields


class Stay(NamedTuple):
    """The facts that jobctl has learned while it waited for a job."""

    has_shown_log: bool = False
    has_shown_start: bool = False
    typed: TypedLine | None = None
    arrival: Arrival | None = None
    shown_codes: Collection[str] = ()  # of the warnings that the log has shown
    lacks_output: bool = False  # a program has got only a part of it


def end_job(client: Client, ended: JobJson, stay: Stay | None = None) -> int:
    """Print the ending of a job, and return its exit code."""
    end_open_line()
    stay = stay or Stay()
    with without_waiting():  # the exit code matters more than any advice
        write_ending(_ending(client, _detailed(client, ended, stay), stay))
    return failure.of_job(ended) or (failure.NOT_FOUND if stay.lacks_output else 0)


def _detailed(client: Client, ended: JobJson, stay: Stay) -> JobDetailJson:
    if stay.arrival and stay.arrival.job:
        return {**stay.arrival.job, **ended}
    with suppress(JobdError):
        if "spec" not in ended:  # the end of a log has only the fields of a list
            return {**client.call(Ops.get_job(ended["id"])), **ended}
    return cast("JobDetailJson", ended)  # the details may be missing, so read them with `get`


def _ending(client: Client, job: JobDetailJson, stay: Stay) -> Ending:
    if job["state"] == _DELETED:
        return Ending("failed", "The job was deleted", f"job {job['id']} deleted")
    facts = [stay.arrival.fact if stay.arrival else "", _uploaded(job), left_files_fact(job)]
    step = None
    with suppress(JobdError):
        for advice in filter(None, _advice(client, job, stay)):
            if advice.command:
                step = advice
                break
            facts.append(advice.text)
    if step and step.replaces_cause and job["reason"] == "spawn":
        job = job | {"detail": "", "sentence": "failed to start"}
    is_log_needed = is_watched() and job["state"] == "failed" and not stay.has_shown_log
    headline = _headline(client, job, stay) if is_watched() else ""
    is_evident = stay.has_shown_log and not (step or any(facts))
    log_line = _log_line(job, is_evident=is_evident)
    unseen = [each for each in _warnings(job, stay.arrival) if each.code not in stay.shown_codes]
    excerpt = log_excerpt(client, job) if is_log_needed else ()
    return Ending(job["state"], headline, log_line, facts, step, unseen, excerpt)


def _uploaded(job: JobDetailJson) -> str:
    """Tell a terminal where a job's artifacts went, unless one of their paths matched nothing."""
    spec = job.get("spec", {})
    uploads = (spec.get("artifacts") or {}).get("uploads")
    if not (uploads and is_watched()) or job["state"] != "succeeded" or job["reason"] == "cached":
        return ""
    if any(notice["code"] == "unmatched_artifacts" for notice in job.get("notices", ())):
        return ""
    from actors.core.spec.upload_folders import folder_of, upload_of

    values = spec.get("environment", {}), job["id"], job.get("date") or "$JOBD_DATE"
    folders = [folder_of(upload_of(each["path"], each["to"]), *values) for each in uploads]
    return f"Uploaded to {', '.join(dict.fromkeys(folders))}."


def _advice(client: Client, job: JobDetailJson, stay: Stay) -> Iterator[Advice | None]:
    """Yield advice, beginning with the most useful. The first command ends the search."""
    arrival, has_succeeded = stay.arrival or Arrival(), job["state"] == "succeeded"
    if has_succeeded and arrival.error:
        return  # the error follows, with its own remedy
    if failed_for_results(job):
        yield from _missing_result_advice(client, job)
    elif not has_succeeded and job.get("spec"):
        from jobd.cli.jobs.advice.remedies import remedies

        yield from remedies(client, job, stay.typed)
    if job["reason"] == "install":
        yield Advice("To see the whole installation:", line_for(client, "logs", job["id"]))
    yield left_files_advice(client, job)
    if job["state"] == "failed" and job["reason"] not in _UNSTARTED and not stay.has_shown_log:
        yield Advice("To see its log:", line_for(client, "logs", job["id"]))
    yield arrival.step


def _missing_result_advice(client: Client, job: JobDetailJson) -> Iterator[Advice | None]:
    """The job has done its work, so the result is probably at another path."""
    from jobd.cli.jobs.advice.old_paths import old_path_advice

    if job.get("spec"):
        yield old_path_advice(client, job)
    yield left_files_advice(client, job)
    yield folder_advice(client, job["id"])


def _warnings(job: JobDetailJson, arrival: Arrival | None) -> list[Notice]:
    warnings = shown_notices(job)
    if arrival is None or job["reason"] in _UNSTARTED:
        return warnings
    notice = _download_notice(job, arrival, {warning.code for warning in warnings})
    if notice and notice.code not in job.get("spec", {}).get("ignore", ()):
        warnings.append(notice)
    return warnings


def _download_notice(job: JobJson, arrival: Arrival, listed: set[str]) -> Notice | None:
    """Return the notice about the paths of `--get`, unless the node has `listed` its cause."""
    has_succeeded = job["state"] == "succeeded"
    if arrival.error and not has_succeeded:  # after a success, that error ends the command
        return Notice("failed_download", arrival.error.message, arrival.error.remedy)
    if not arrival.unmatched or listed & {"unmatched_artifacts", "unwritten_artifacts"}:
        return None
    if failed_for_results(job):  # its own sentence names the paths
        return None
    if not (has_succeeded or arrival.fact):  # the failure explains that nothing has arrived
        return None
    return Notice("unmatched_artifacts", unmatched_note(arrival.unmatched), CHECK_THE_PATH)


def _log_line(job: JobJson, *, is_evident: bool) -> str:
    if job["reason"] == "cached":
        return f"job {job['id']} {job['detail']}; use --no-cache to run it"
    if job["state"] == "succeeded" or (is_evident and _is_explained_by_log(job)):
        return ""
    return f"job {job['id']} {job['sentence']}"


def _is_explained_by_log(job: JobJson) -> bool:
    """As with a local command, a single program's own stderr and exit code are enough."""
    from actors.core.spec.strict_shell import is_script_failure

    if job.get("pool") and job["exit_code"] in (126, 127):  # a Pod logs no missing program
        return False
    return job["reason"] == "exit" and not is_script_failure(job["detail"])


def _headline(client: Client, job: JobJson, stay: Stay) -> str:
    if job["reason"] == "cached":
        return f"{title_of(job)} {job['detail']}. Use --no-cache to run it"
    place = "" if stay.has_shown_start else place_of(client, job)
    outcome = joined(_outcome(job, place), _cause(job), by=": ")
    return capitalized(outcome) if stay.has_shown_start else f"{title_of(job)} {outcome}"


def _outcome(job: JobJson, place: str) -> str:
    if job["state"] == "failed" and job["reason"] in _UNSTARTED:
        return joined("failed to start", place, by=" ")
    parts = [job["state"], place, duration_words(job)]
    if job["reason"] == "exit" and job["exit_code"]:
        parts.append(f"with exit code {job['exit_code']}")
    if job["attempt"] > 1 and job["tasks"] == 1:
        parts.append(f"(attempt {job['attempt']})")
    return joined(*parts, by=" ")


def _cause(job: JobJson) -> str:
    if job["state"] == "succeeded":
        return ""
    if job["reason"] in ("exit", "spawn"):
        return " ".join(job["detail"].split())
    return cause_text(job)


def duration_words(work: JobJson | RunJson | BroadcastDetailJson) -> str:
    """Return `in 12s` for a success, `after 12s` otherwise, or "" if the work never started."""
    if not (duration := took(work)):
        return ""
    return f"in {duration}" if work["state"].startswith("succeeded") else f"after {duration}"


def log_excerpt(client: Client, job: JobDetailJson) -> list[str]:
    """Return the end of a failed job's log as indented text, if it can be read."""
    if job["reason"] == "install":
        return []  # the job's detail has the error
    return [f"  {line.expandtabs()[:_LINE_CHARS]}" for line in last_lines(client, job)]


def line_for(client: Client, verb: str, id_: str) -> str:
    """Return a command whose id even a narrow token can resolve."""
    return jobctl_line(verb, hinted_id(client, id_))
