"""Tell the person who has started a job or a run which date and inputs it uses."""

from __future__ import annotations

import json
from itertools import islice
from typing import Any, Final

from actors.core.job.origin.run_date import date_of
from actors.core.store.view import View
from actors.model import keys

_VALUE_CHARS: Final = 80
_KEYS: Final = 20


def used_values(view: View, work_id: str) -> tuple[str, str]:
    """Return the date and a line with the inputs. Both are empty if the work has left the store."""
    if run := view.get(keys.run(work_id)):
        return date_of(view, run.record), _line(run.record.inputs, run.record.inputs_digest)
    job, spec = view.get(keys.job(work_id)), view.get(keys.spec(work_id))
    if job is None or spec is None:
        return "", ""
    return date_of(view, job.record), _line(spec.record.input, spec.record.input_digest)


def _line(inputs: Any, digest: str) -> str:
    if digest:
        return "(large inputs)"
    if inputs is None:
        return ""
    if not isinstance(inputs, dict):
        return _text(inputs)
    pairs = [f"{_text(key)}={_text(value)}" for key, value in islice(inputs.items(), _KEYS)]
    if len(inputs) > _KEYS:
        pairs.append(f"and {len(inputs) - _KEYS} more")
    return " ".join(pairs)


def _text(value: Any) -> str:
    is_word = isinstance(value, str) and value.isprintable() and " " not in value
    text = value if is_word else json.dumps(value, ensure_ascii=False, separators=(",", ":"))
    return text if len(text) <= _VALUE_CHARS else f"{text[: _VALUE_CHARS - 1]}…"
