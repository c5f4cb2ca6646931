"""Store a run's inputs and outputs in its record, or as blobs if they don't fit there.

A transaction with a value that no record can hold would be rejected on every try, and its run would
never finish.
"""

from __future__ import annotations

from collections.abc import Container
from contextlib import suppress
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.files.references import drop
from actors.core.records import content
from actors.core.spec.kinds import JSON
from actors.core.spec.problems import Problems, TooManyProblemsError
from actors.core.store.view import View
from actors.core.text.written_numbers import decode_written
from actors.errors import TooLarge
from actors.model import keys
from actors.model.codec import encode
from actors.model.run import Run

# Until its run has ended, a record grows by reasons with their details and by digests.
_ROOM: Final = limits.VALUE_BYTES - 2_048
_LISTED: Final = 3


def not_carried(value: Any) -> str:
    """Return what of a JSON value no record can carry, with its place, "" for nothing."""
    problems = Problems()
    with suppress(TooManyProblemsError):  # those that were found are enough
        JSON.read(value, (), problems)
    listed = problems.listed(lambda path: (0, 0))
    return "; ".join([f"{each.path}: {each.message}" for each in listed[:_LISTED]])


def keep_inputs(view: View, run_id: str, run: Run) -> tuple[Run, content.Change]:
    """Return a new run as its record has it, and what puts inputs that don't fit into that.

    Raises TooLarge, and Busy when there is too much content.
    """
    if run.inputs_digest:  # of the run that it runs again
        return run, content.hold_again(view, keys.run(run_id), run.inputs_digest)
    if len(encode(run)) <= _ROOM:
        return run, content.Change()
    size = len(encode(msgspec.structs.replace(run, inputs={}, inputs_text="")))
    if size > _ROOM:
        raise TooLarge(
            f"with its labels it is {size} bytes; the limit is {limits.VALUE_BYTES} (VALUE_BYTES)"
        )
    digest, change = content.hold(
        view,
        keys.run(run_id),
        "the input of the run",
        run.inputs_text.encode() or msgspec.json.encode(run.inputs),
        is_under_way=bool(run.of_run),
    )
    return msgspec.structs.replace(run, inputs={}, inputs_text="", inputs_digest=digest), change


def keep_outputs(view: View, run_id: str, run: Run) -> tuple[Run, content.Change]:
    """Return a run that ends as its record has it, and what puts outputs that don't fit into that.

    Raises TooLarge, and Busy when there is too much content.
    """
    if run.outputs is None or len(encode(run)) <= _ROOM:
        return run, content.Change()
    digest, change = content.hold(
        view,
        keys.run(run_id),
        "the output of the run",
        run.outputs_text.encode() or msgspec.json.encode(run.outputs),
        is_under_way=True,
    )
    return msgspec.structs.replace(
        run, outputs=None, outputs_text="", outputs_digest=digest
    ), change


def whole(view: View, run: Run) -> Run:
    """Return a run that is in the view with its inputs and outputs in it."""
    if run.inputs_digest:
        inputs = content.value_of(view, run.inputs_digest)
        run = msgspec.structs.replace(run, inputs=inputs, inputs_digest="")
    if run.outputs_digest:
        outputs = content.value_of(view, run.outputs_digest)
        run = msgspec.structs.replace(run, outputs=outputs, outputs_digest="")
    return run


def written_inputs(view: View, run: Run) -> Any:
    """Return a run's inputs, whose numbers remember how they were written."""
    return _written(view, run.inputs, run.inputs_text, run.inputs_digest)


def written_outputs(view: View, run: Run) -> Any:
    """Return a run's outputs, whose numbers remember how they were written."""
    return _written(view, run.outputs, run.outputs_text, run.outputs_digest)


def _written(view: View, value: Any, text: str, digest: str) -> Any:
    if digest:
        return content.value_of(view, digest, decode_written)
    return decode_written(text) if text else value


def let_go(view: View, run_id: str, run: Run, going: Container[str]) -> content.Change:
    """Return what deletes the record of a run, and content that nothing else refers to."""
    own = keys.run(run_id)
    held = filter(None, dict.fromkeys((run.inputs_digest, run.outputs_digest)))
    parts = [content.release(view, own, digest, going) for digest in held]
    return content.Change(
        tuple(check for part in parts for check in part.checks),
        (
            *(op for part in parts for op in part.ops),
            *drop(own, run.datasets.values()),
            (own, None),
        ),
    )
