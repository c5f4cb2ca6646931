"""Draw a job on a terminal: how it stands, why, its settings, and the next step."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from actors.core.python.variables import ADDED_BY_CLIENT
from actors.core.spec.shebang import shown_script
from actors.core.text.sizes import size_text
from actors.model.labels import is_owned_actor
from jobd.cli.base.drawing.details import (
    Facts,
    Whole,
    excerpt,
    facts,
    next_step,
    prose,
    sections,
    summary,
    warnings,
)
from jobd.cli.base.drawing.values import json_text, value_text
from jobd.cli.base.drawing.words import (
    count,
    joined,
    relative,
    short,
    span,
    tally,
    took,
    when,
    words,
)
from jobd.cli.base.ending import retry_choices, retry_line, would_fail_again
from jobd.cli.base.failed_records import how_to_repeat_records
from jobd.cli.base.job_text import (
    cause_text,
    display_name,
    other_date,
    priority_text,
    shown_state,
    shown_type,
    starter_text,
)
from jobd.cli.base.output import because
from jobd.cli.base.progress import node_lines
from jobd.cli.base.resumed_job import has_checkpoint
from jobd.cli.base.screen_reads import if_available, last_lines, usable_id
from jobd.cli.base.session import Session
from jobd.cli.jobs.job_keep import kept_facts
from jobd.client.endpoints import Ops
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson, RunDetailJson, RunJson


_SHORT_CAUSE_CHARS: Final = 20  # such as an exit code, which joins the first line
_SCRIPT_LINES: Final = 8


def job_screen(session: Session, job: JobDetailJson, texts: dict[str, Any]) -> list[str]:
    """Return a job's screen. `texts` has the fields in the words that a pipe gets too."""
    run = _run_of(session, job)
    is_waiting = job["state"] in ("pending", "waiting")
    why = (if_available(session.client, Ops.explain_job(job["id"])) or {}) if is_waiting else {}
    shows_log = job["state"] in ("failed", "running")
    return sections(
        _heading(session, job, run, why),
        excerpt(last_lines(session.client, job) if shows_log else ()),
        warnings(notice.line for notice in shown_notices(job)),
        facts(
            {
                **_results(job, texts),
                **_settings(job, texts),
                **_history(job, run),
                "Workspace": texts.get("workspace"),
                "Checkpoint": texts["checkpoints"],
                "Copies": texts["copies"] or _why_no_copy(job),
                **kept_facts(job),
                "Id": job["id"],
            }
        ),
        _next_step(session, job, run),
    )


def _why_no_copy(job: JobDetailJson) -> str | None:
    has_notice = any(notice["code"] == "uncopied_checkpoint" for notice in job.get("notices", ()))
    return None if has_notice else job.get("copy_problem")


def why_screen(session: Session, why: dict[str, Any]) -> list[str]:
    """Return only the beginning of a job's screen, given the node's explanation."""
    job = session.client.call(Ops.get_job(why["job"]))
    return _heading(session, job, _run_of(session, job), {} if job["finished_at"] else why)


def _run_of(session: Session, job: JobJson) -> RunDetailJson | None:
    return if_available(session.client, Ops.get_run(job["run"])) if job["run"] else None


def _heading(session: Session, job: JobJson, run: RunJson | None, why: dict[str, Any]) -> list[str]:
    title = f"{run['pipeline']}/{job['step']}" if run and job["step"] else display_name(job)
    causes = [cause_text(job), *map(because, why.get("reasons", ())), *node_lines(why)]
    standing = _standing(session, job)
    if job["finished_at"] and len(causes[0]) <= _SHORT_CAUSE_CHARS:
        standing = joined(standing, causes.pop(0), by=": ")
    first = summary(shown_state(job), title, standing)
    return [*first, *prose(f"  {cause}" for cause in dict.fromkeys(causes) if cause)]


def _standing(session: Session, job: JobJson) -> str:
    state, place, duration = shown_state(job), session.place_of(job), took(job)
    where = f" on {place}" if place else ""
    if job["finished_at"]:
        verb = "was cancelled" if state == "cancelled" else state
        after = f", after {duration}" if duration else ""
        return f"{verb} {relative(job['finished_at'])}{where}{after}"
    if state == "running":
        return f"has been running{where} for {duration}" if duration else f"is running{where}"
    if state == "scheduled" and job["due_at"]:
        return f"is scheduled for {when(job['due_at'])} ({relative(job['due_at'])})"
    return f"is {state}, and was submitted {relative(job['submitted_at'])}"


def _results(job: JobDetailJson, texts: dict[str, Any]) -> Facts:
    return {
        "Tasks": tally(job["task_states"] or {}),
        "Progress": texts["progress"],
        "Metrics": texts["metrics"],
        "GPU": texts.get("gpu"),
        "Address": value_text(job.get("addresses")),
        "Output": json_text(texts["output"]),
    }


def _settings(job: JobDetailJson, texts: dict[str, Any]) -> Facts:
    spec = job.get("spec") or {}
    return {
        "Description": spec.get("description"),
        "Type": "" if job["type"] == "command" else shown_type(job),
        "Command": [Whole(line) for line in _command(job, spec)],
        "Image": [spec.get("backend", {}).get("image", ""), texts.get("image") or ""],
        "Directory": spec.get("cwd"),
        "Code": texts.get("origin"),
        "Input": value_text((texts.get("spec") or {}).get("input")),
        "Variables": _own_variables(spec),
        "Uploads": _uploads(spec),
        "Needs": _needs(spec),
        "Timeout": job.get("timeout") or _timeout(spec),
        "Priority": priority_text(job),
        "Labels": value_text(job["labels"]),
    }


def _own_variables(spec: dict[str, Any]) -> str:
    names = [*spec.get("environment", ()), *spec.get("secrets", ())]
    return ", ".join(name for name in names if name not in ADDED_BY_CLIENT)


def _uploads(spec: dict[str, Any]) -> list[Whole]:
    artifacts = spec.get("artifacts") or {}
    return [Whole(f"{each['path']} to {each['to']}") for each in artifacts.get("uploads", ())]


def _timeout(spec: dict[str, Any]) -> str:
    timeout_ms = spec.get("timeout_ms")
    return span(timeout_ms / 1000) if timeout_ms else ""


def _command(job: JobJson, spec: dict[str, Any]) -> list[str]:
    """Prefer the spec, because the node shortens a job's `command`."""
    match spec.get("argv"):
        case [*argv] if script := shown_script(argv):
            lines = script.expandtabs().splitlines()
            if len(lines) <= _SCRIPT_LINES:
                return lines
            return [
                *lines[:_SCRIPT_LINES],
                f"… and {count(len(lines) - _SCRIPT_LINES, 'more line')}",
            ]
        case [*argv] if job["type"] == "command":
            return [shlex.join(argv)]
    return [job.get("command", "")]


def _needs(spec: dict[str, Any]) -> str:
    needs, resources = [], spec.get("resources", {})
    if (gpu := spec.get("gpu")) is not None:
        share = f" with {size_text(gpu['memory_bytes'])}" if gpu.get("memory_bytes") else ""
        needs.append(count(gpu.get("count", 1), "GPU") + share)
    if cpu_milli := resources.get("cpu_milli"):
        needs.append(f"{cpu_milli / 1000:g} CPU")
    if memory_bytes := resources.get("memory_bytes"):
        needs.append(f"{size_text(memory_bytes)} of memory")
    return ", ".join(needs)


def _history(job: JobDetailJson, run: RunJson | None) -> Facts:
    changes: Mapping[str, Any] = job.get("changes") or {}
    return {
        "Attempt": str(job["attempt"]) if job["attempt"] > 1 else "",
        "Run": f"{run['pipeline']} ({short(run['id'])})" if run else short(job["run"]),
        "Started": "" if job.get("pool_wait") else when(job["started_at"]),
        "Started by": starter_text((run or job)["cause"]),
        "Date": other_date(job.get("date"), job["submitted_at"]),
        "Changes": [_change(part, names) for part, names in changes.items() if names],
        "Retry of": short(job["retry_of"]),
        "Retried as": short(job.get("retried_by")),
        "Resumed as": short(job.get("resumed_by")),
    }


def _change(part: str, names: list[str] | bool) -> str:
    return f"{part}: {', '.join(names)}" if isinstance(names, list) else words(part)


def _next_step(session: Session, job: JobDetailJson, run: RunJson | None) -> list[str]:
    id_of = partial(usable_id, session.client)
    if job.get("held") and not job["finished_at"]:
        return next_step("To let it continue", f"jobctl job release {id_of(job['id'])}")
    if job["state"] == "running":
        return next_step("To follow its log", f"jobctl logs -f {id_of(job['id'])}")
    if job["state"] != "failed":
        return []
    if successor := job.get("retried_by") or job.get("resumed_by"):
        return next_step("To see its successor", f"jobctl get {id_of(successor)}")
    if run and run["state"] == "failed" and not run["of_run"] and not would_fail_again(run):
        choices = retry_choices(run, id_of(run["id"]), "To continue the run from this step")
        return [line for choice in choices for line in next_step(*choice)]
    if job["run"]:
        return next_step("To see its run", f"jobctl get {id_of(job['run'])}")
    if job.get("batch"):  # only its consumer group can run it again
        return _next_step_for_records(session, job)
    # Only a request starts a server again. In a workspace, you repeat your own command.
    if any((job.get("spec") or {}).get(key) for key in ("server", "workspace")):
        return []
    if has_checkpoint(job):
        resume = f"jobctl run --resume {id_of(job['id'])}"
        return next_step("To continue from its checkpoint", resume)
    if would_fail_again(job) or is_owned_actor(job["labels"]):
        return []
    return next_step("To run it again", retry_line(job, id_of(job["id"])))


def _next_step_for_records(session: Session, job: JobJson) -> list[str]:
    trigger = if_available(session.client, Ops.get_trigger(job["name"]))
    stream = trigger.get("stream") if trigger else None
    return next_step(*how_to_repeat_records(job["name"], stream)) if stream else []
