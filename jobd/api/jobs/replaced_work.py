"""Warn when a submission replaces the work of a schedule or a trigger, or drops its settings."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from actors.core.spec.form import PROGRAM_KEYS
from actors.core.store.view import View
from actors.model import keys
from actors.model.spec import JobSpec, Trigger
from jobd.api.base.problem import Place
from jobd.api.jobs.written_job import written_job

_TIMES: Final = {"anchor", "at", "cron", "every"}


def replacement_warnings(view: View, spec: JobSpec, noun: str) -> list[Place]:
    """Return the warnings for a spec that is about to define a schedule or a trigger."""
    if (stored := view.get(keys.template(spec.name))) is None:
        return []
    before, now = _work(stored.record), _work(spec)
    texts = []
    if changed := " and ".join(part for part in now if now[part] != before[part]):
        texts.append(
            f"which had another {changed}; to keep both, give each its own name, and to run a job "
            "only once, leave out its trigger"
        )
    schedule = view.get(keys.schedule(spec.name))
    trigger = Trigger(recurrence=schedule.record.recurrence if schedule else None)
    if dropped := _settings(replace(stored.record, trigger=trigger)) - _settings(spec):
        texts.append(f"and removed its {', '.join(sorted(dropped))}; to keep a setting, repeat it")
    head = f"this spec replaced the {noun} {spec.name}"
    return [Place("$.name", 0, 0, f"{head}, {text}") for text in texts]


def _settings(spec: JobSpec) -> set[str]:
    """Return the keys that a spec sets, apart from its work and its times."""
    written = written_job(spec)
    timing = written["trigger"].keys() - _TIMES if spec.trigger.recurrence else ()
    return written.keys() - {*PROGRAM_KEYS, "input"} | {f"trigger.{key}" for key in timing}


def _work(spec: JobSpec) -> dict[str, object]:
    code = {key: spec.backend.get(key) for key in ("module", "function")}
    return {"command": spec.argv, **code, "input": spec.input}
