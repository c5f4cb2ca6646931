"""Warn when a submission drops the settings of a schedule or a trigger."""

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
    schedule = view.get(keys.schedule(spec.name))
    trigger = Trigger(recurrence=schedule.record.recurrence if schedule else None)
    dropped = _settings(replace(stored.record, trigger=trigger)) - _settings(spec)
    if (old := view.get(keys.trigger(spec.name))) and old.record.stream:
        dropped.discard("stdin")  # a stream's job gets that unasked
    if not dropped:
        return []
    names = ", ".join(sorted(dropped))
    text = f"this spec replaced the {noun} {spec.name}, and removed its {names}"
    return [SpecWarning("$.name", Notice("dropped_settings", text, "to keep a setting, repeat it"))]


def _settings(spec: JobSpec) -> set[str]:
    """Return the keys that a spec sets, apart from its work and its times."""
    written = written_job(spec)
    timing = written["trigger"].keys() - _TIMES if spec.trigger.recurrence else ()
    return written.keys() - {*PROGRAM_KEYS, "input", "ignore"} | {
        f"trigger.{key}" for key in timing
    }
