"""Check the triggers of steps with the reader of a job's trigger, and collect their webhooks."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from actors.core.dag.sub_run_policy import policy_as_job
from actors.core.dag.template import Ref, refs_in
from actors.core.pipeline_spec.unfilled import unfilled_problems
from actors.core.spec.event_warnings import trigger_warnings
from actors.core.spec.problems import Path, Problems
from actors.core.spec.schedule import SCHEDULE
from actors.core.spec.sources import WEBHOOK
from actors.model.json_path import follow
from actors.model.notice import Notice
from actors.model.pipeline import StepSpec
from actors.model.trigger import WebhookSource

_ONCE: Final = "a step waits only once"
_NOT_FOR_STEPS: Final = {
    **{key: _ONCE for key in SCHEDULE if not key.startswith(("cron", "timezone", "dst", "jitter"))},
    "stream": _ONCE,
    "serve": "only a job can be a server",
    "inherit_date": "a step has the date of its run",
}


class StepTriggers:
    """Checks the steps of one pipeline. `webhooks` has their webhooks by path, without filters."""

    def __init__(self, problems: Problems, pipeline_trigger: Any, now_ms: int) -> None:
        self._problems = problems
        self._own_path = follow(pipeline_trigger, ("webhook", "path"))
        self._now_ms = now_ms
        self.webhooks: dict[str, WebhookSource] = {}

    def check(self, step: StepSpec, path: Path) -> Iterator[tuple[Path, Notice]]:
        """Add the problems of a step's trigger, and yield its warnings."""
        written, here = step.trigger, (*path, "trigger")
        found = Problems()
        for key in foreign_keys(step):
            why = _NOT_FOR_STEPS[key]
            found.add(("trigger", key), f"{key} doesn't apply to a step, because {why}")
        if written and not found:
            found = unfilled_problems(policy_as_job({}) | {"trigger": written}, self._now_ms)
        for where, ref in refs_in(written):
            if not _takes_templates(where):
                found.add(("trigger", *where), "use templates only in a filter's values")
            elif isinstance(ref, Ref) and ref.root in ("item", "map") and step.map is not None:
                found.add(("trigger", *where), "a step waits before `map` creates the items")
        self._problems.take(found, path)
        if found or not isinstance(written, dict):
            return
        if (webhook := written.get("webhook")) is not None:
            self._take_webhook(webhook, (*here, "webhook"))
        for where, notice in trigger_warnings(written):
            if not any(refs_in(follow(written, where))):
                yield (*here, *where), notice

    def _take_webhook(self, written: dict[str, Any], path: Path) -> None:
        read: WebhookSource = WEBHOOK.read(written, path, self._problems)
        webhook = WebhookSource(read.path, read.scheme, read.secrets)
        if read.wait_ms:
            self._problems.add((*path, "wait"), "a step's webhook responds at once; remove wait")
        if read.path == self._own_path:
            self._problems.add((*path, "path"), "this path starts the runs; choose another")
        if self.webhooks.setdefault(webhook.path, webhook) != webhook:
            self._problems.add((*path, "auth"), "steps that share a path must have the same auth")


def foreign_keys(step: StepSpec) -> list[str]:
    """Return the keys of a step's trigger that only jobs or schedules have."""
    written = step.job.get("trigger")
    return [key for key in written if key in _NOT_FOR_STEPS] if isinstance(written, dict) else []


def _takes_templates(path: Path) -> bool:
    """A run may choose the values of a filter, but not who can send it a webhook."""
    match path:
        case ("webhook", "filter", _, *_):
            return True
        case () | ("webhook", *_):
            return False
    return True
