"""Find the saved work that has the earlier defaults, and that which `validate` would now refuse."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial

import msgspec

from actors import limits
from actors.core.attention.earlier_defaults import (
    added_keys,
    earlier_defaults_item,
    template_name,
)
from actors.core.attention.item import Item
from actors.core.dag.definition import current_plan
from actors.core.pipeline_spec import pipeline_from_mapping, written_form
from actors.core.python.app_name import APP
from actors.core.spec import job_from_mapping, parse_job
from actors.core.store.level import has_new_defaults
from actors.core.store.view import View, walk
from actors.errors import Busy, InvalidSpec, TooLarge
from actors.model import keys
from actors.model.job_defaults import with_new_defaults
from actors.model.spec import JobSpec
from jobd.api.base.pacing import paced
from jobd.api.base.reading import read_text
from jobd.api.jobs.written_job import written_job


async def earlier_work_items(view: View, verdicts: dict[str, tuple[int, bool]]) -> Iterable[Item]:
    """Return the one item about such work, if there is any.

    `verdicts` remembers for each definition which revision was checked, and whether it is refused.
    """
    if not has_new_defaults(view):
        return ()
    added: dict[str, tuple[str, ...]] = {}
    refused = []
    for prefix in (keys.SCHEDULES, keys.TRIGGERS, keys.HOOKS, keys.PIPELINES, keys.APPS):
        async for key, _ in paced(walk(view, prefix)):
            if names := added_keys(view, key):
                added[key] = names
            if not (revision := _unchecked_revision(view, key)):
                continue
            with suppress(Busy):  # the next request checks again
                if key not in verdicts or verdicts[key][0] != revision:
                    verdicts[key] = revision, await _is_refused(view, key)
                refused += [key] if verdicts[key][1] else []
    return [earlier_defaults_item(added, sorted(refused))] if added or refused else ()


def _unchecked_revision(view: View, key: str) -> int:
    """Return the revision of a definition's spec, or 0 if it was saved with today's checks."""
    name = keys.last(key)
    if keys.kind(key) == "pipeline":
        head = view.get(keys.pipeline(name))
        stored = view.get(keys.definition(head.record.definition)) if head else None
        revision = stored.revision if stored else 0
    else:
        entry = view.get(keys.template(template_name(key))) if keys.kind(key) != "app" else None
        revision = entry.revision if entry and APP not in entry.record.labels else 0
    level = view.get(keys.LEVEL)
    return revision if level and revision < level.revision else 0


async def _is_refused(view: View, key: str) -> bool:
    if keys.kind(key) == "pipeline" and (plan := current_plan(view, keys.last(key))):
        read = partial(pipeline_from_mapping, written_form(plan.written), now_ms=0)
        return await read_text(partial(_fails, read), limits.PIPELINE_BYTES)
    if entry := view.get(keys.template(template_name(key))):
        return await read_text(partial(_has_new_problem, entry.record), limits.SPEC_BYTES)
    return False


def _has_new_problem(template: JobSpec) -> bool:
    """Return whether only a newer check refuses a job. A template may lack its input."""
    written = written_job(with_new_defaults(template))
    if _fails(partial(job_from_mapping, written, now_ms=0, is_stored=True)):
        return False
    return _fails(partial(parse_job, msgspec.json.encode(written), now_ms=0, warnings=[]))


def _fails(read: Callable[[], object]) -> bool:
    try:
        read()
    except (InvalidSpec, TooLarge):
        return True
    return False
