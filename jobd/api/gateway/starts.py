"""Start the job or pipeline of a schedule or a trigger on request."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Protocol

from actors.core.job.files.file_sets import check_sent
from actors.core.store.txn import Txn, with_checks
from actors.core.store.view import View
from actors.core.trigger.start import Refused
from actors.model import keys
from actors.model.cause import Cause
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.runtime.messages.trace import CURRENT
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.refusal import refusal
from jobd.api.gateway.repeats import Repeats

Fire = Callable[..., Txn | Refused]  # `fire_now`, `fire_trigger` or `fire_for_narrow_token`


class Changes(Protocol):
    """The changes that a request asks for."""

    def input_for(self, template: JobSpec | None) -> Any:
        """Return the run's input. A pipeline has no template."""

    def override(self, template: JobSpec) -> JobSpec:
        """Return a template with the other changes."""


class Starts:
    """Starts definitions with the changes for one run."""

    def __init__(self, repeats: Repeats) -> None:
        self._repeats = repeats

    async def start(
        self,
        fire: Fire,
        name: str,
        target: Target | None,
        changes: Changes,
        *,
        request: RequestKey,
        cause: Cause | None,
    ) -> tuple[Written, str]:
        """Start a job or run once, and return its id. Raises NotFound, Conflict, InvalidInput."""
        view = self._repeats.state
        new_id = self._repeats.new_id()

        def decide() -> Txn:
            entry = view.get(keys.template(name)) if target == Target("job", name) else None
            template = entry.record if entry is not None else None
            txn = fire(
                view,
                name,
                new_id=new_id,
                now_ms=self._repeats.clock.now_ms(),
                principal=request.owner,
                given_input=changes.input_for(template),
                override=changes.override,
                cause=cause,
                trace=CURRENT.get() or "",
            )
            if isinstance(txn, Refused):
                raise refusal(txn, remedy="update the definition")
            return txn if template is None else _with_sent_files(view, txn, template, changes)

        return await self._repeats.write(decide, request, made=new_id)


def _with_sent_files(view: View, txn: Txn, template: JobSpec, changes: Changes) -> Txn:
    """Check that the files which were sent for this run are durable."""
    spec = changes.override(template)
    return txn if spec.files == template.files else with_checks(txn, check_sent(view, spec))
