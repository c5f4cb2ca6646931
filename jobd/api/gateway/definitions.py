"""Store saved jobs, schedules, triggers, pipelines and hooks for the API."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from actors.core.define.define import Defined, define
from actors.core.define.new_defaults import give_new_defaults
from actors.core.define.preview import with_uploads
from actors.core.define.request import DefineRequest
from actors.core.define.stored import is_unedited_since
from actors.core.pipeline_spec import ReadPipeline
from actors.core.records.names import check_known
from actors.core.spec.hook import HookSpec
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.store.txn import Check, Txn, as_read, with_checks
from actors.core.store.view import View
from actors.files.node_files import NodeFiles
from actors.model import keys
from actors.model.spec_warning import SpecWarning
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.consumers import Consumers
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.script_signs import with_signs
from jobd.api.gateway.secrets import SpecCheck
from jobd.api.gateway.writer import check_absent, check_match


class Expected(NamedTuple):
    """The preconditions of a request. `if_none_match` also applies to the keys in `namesakes`."""

    if_match: int | None = None
    if_none_match: bool = False
    namesakes: tuple[str, ...] = ()


_ANYTHING = Expected()


class Definitions:
    """Writes definitions. The methods raise the errors of `define`, and PreconditionFailed."""

    def __init__(
        self, repeats: Repeats, check: SpecCheck, consumers: Consumers, files: NodeFiles
    ) -> None:
        self._files = files
        self._repeats = repeats
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._check = check
        self._consumers = consumers
        self.verdicts: dict[str, tuple[int, bool]] = {}  # of `earlier_work_items`

    async def put(
        self,
        request: DefineRequest,
        expected: Expected = _ANYTHING,
        observe: Callable[[Defined], None] = lambda _: None,
    ) -> int:
        """Store a definition. `observe` sees each decision, and the last is the one that counts."""
        request = await self._with_start(await self._with_signs(request))

        def decide() -> Txn | int:
            defined = self._decide(request, expected)
            observe(defined)
            entry = self._state.get(request.key)
            return defined.txn if defined.txn.ops or entry is None else entry.revision

        return await self._writer.write(decide)

    async def save(
        self, request: DefineRequest, expected: Expected
    ) -> tuple[int, list[SpecWarning]]:
        """Store a definition, and return its revision and the warnings about the edit."""
        decisions: list[Defined] = []
        revision = await self.put(request, expected, decisions.append)
        return revision, list(decisions[-1].warnings)

    async def put_once(
        self, request: DefineRequest, key: RequestKey
    ) -> tuple[Written, list[SpecWarning]]:
        """Like `save`, unless this is a repeat. Raises IdempotencyMismatch, InFlight."""
        request = await self._with_start(await self._with_signs(request))
        warnings: list[SpecWarning] = []

        def decide() -> Txn:
            defined = self._decide(request)
            warnings[:] = defined.warnings
            return defined.txn

        written, _ = await self._repeats.write(decide, key, made=request.key)
        return written, warnings

    async def give_new_defaults(self, key: str) -> int:
        """Remove the keys that were added to a definition. Raises NotFound."""

        def decide() -> Txn | int:
            txn = give_new_defaults(self._state, key, self._clock.now_ms())
            return txn or self._state.revision

        return await self._writer.write(decide)

    def plan(self, request: DefineRequest, expected: Expected) -> Defined:
        """Decide how to store a definition once its files, secrets and pipeline exist."""
        _check_expected(self._state, request, expected)
        return define(with_uploads(self._state, request), request, self._clock.now_ms())

    def _decide(self, request: DefineRequest, expected: Expected = _ANYTHING) -> Defined:
        checks = _check_expected(self._state, request, expected)
        check_known(self._state, "secret", [(name, ("$", 0, 0)) for name in request.secrets])
        if request.pipeline:
            check_known(self._state, "pipeline", [(request.pipeline, ("$.pipeline", 0, 0))])
        if request.job is not None:
            checks += self._check(request.job)
        defined = define(self._state, request, self._clock.now_ms())
        return defined._replace(txn=with_checks(defined.txn, checks))

    async def _with_signs(self, request: DefineRequest) -> DefineRequest:
        saver = await with_signs(self._state, self._files, request.saver, request.parts)
        return request._replace(saver=saver)

    async def _with_start(self, request: DefineRequest) -> DefineRequest:
        """Find the present, because a trigger or a hook begins with the next event or record."""
        has_source = isinstance(request.spec, ReadPipeline) and request.spec.source is not None
        if has_source or isinstance(request.spec, TriggerSpec | HookSpec) or request.may_replace:
            await self._writer.catch_up()  # a lagging node might also miss a replaced definition
        if isinstance(request.spec, TriggerSpec):
            return request._replace(starts=await self._consumers.starts(request.spec.stream))
        return request


def _check_expected(view: View, request: DefineRequest, expected: Expected) -> list[Check]:
    """Return the checks for a request's preconditions. Raises PreconditionFailed."""
    if expected.if_match is not None:
        opened = (key for key in request.may_replace if keys.last(key) == request.name)
        edited = next(opened, request.key)
        entry = view.get(edited)
        if entry is None or not is_unedited_since(entry, expected.if_match):
            check_match(entry.revision if entry else 0, expected.if_match)
    free = (request.key, *expected.namesakes) if expected.if_none_match else ()
    for key in free:
        check_absent(view, key)
    return [as_read(view, key) for key in free]
