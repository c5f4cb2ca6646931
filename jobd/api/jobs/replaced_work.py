"""Warn when a submission replaces the work of a schedule or a trigger, or drops its settings."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from actors.core.spec.form import PROGRAM_KEYS
from actors.core.store.view import View
from actors.model import keys
from actors.model.notice import Notice
from actors.model.spec import JobSpec, Trigger
from actors.model.spec_warning import SpecWarning
from jobd.api.jobs.written_job import written_job

_TIMES: Final = {"anchor", "at", "cron", "every"}


def replacement_warnings(view: View, spec: JobSpec, noun: str) -> list[SpecWarning]:
    """Return the warnings for a spec that is about to define a schedule or a trigger."""
    if (stored := view.get(keys.template(spec.name))) is None:
        return []
    before, now = _work(stored.record), _work(spec)
    head, notices = f"this spec replaced the {noun} {spec.name}", []
    if changed := " and ".join(part for part in now if now[part] != before[part]):
        remedy = (
            "to keep both, give each its own name, and to run a job only once, leave out its "
            "trigger"
        )
        notices.append(Notice("replaced_work", f"{head}, which had another {changed}", remedy))
    schedule = view.get(keys.schedule(spec.name))
    trigger = Trigger(recurrence=schedule.record.recurrence if schedule else None)
    if dropped := _settings(replace(stored.record, trigger=trigger)) - _settings(spec):
        text = f"{head}, and removed its {', '.join(sorted(dropped))}"
        notices.append(Notice("dropped_settings", text, "to keep a setting, repeat it"))
    return [SpecWarning("$.name", notice) for notice in notices]


def _settings(spec: JobSpec) -> set[str]:
    """Return the keys that a spec sets, apart from its work and its times."""
    written = written_job(spec)
    timing = written["trigger"].keys() - _TIMES if spec.trigger.recurrence else ()
    return written.keys() - {*PROGRAM_KEYS, "input", "ignore"} | {
        f"trigger.{key}" for key in timing
    }


def _work(spec: JobSpec) -> dict[str, object]:
    code = {key: spec.backend.get(key) for key in ("module", "function")}
    return {"command": spec.argv, **code, "input": spec.input}
