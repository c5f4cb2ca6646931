"""Read and check the values of `--input` for a run of a pipeline."""

from __future__ import annotations

import json
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from actors.errors import Forbidden, NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.ending import jobctl_line
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import read_input
from jobd.client.endpoints import Ops


def run_inputs(client: Client, name: str, texts: Sequence[str], before: Any = None) -> Any:
    """Return the inputs for a pipeline, read by their types if the token may see those."""
    schema = _visible_spec(client, name).get("inputs") if texts else None
    values = read_input(texts, before or {}, schema, _number)
    if not isinstance(values, dict):
        raise Failure("the inputs of a pipeline must be a JSON object", exit_code=USAGE)
    return values


def _number(text: str) -> float:
    from actors.core.text.written_numbers import read_number  # it loads msgspec

    return read_number(text)


def with_numbers_as_typed(body: dict[str, Any]) -> dict[str, Any] | bytes:
    """Return the body of a request with inputs, in which 1.10 doesn't turn into 1.1."""
    numbers: list[str] = []
    json.loads(json.dumps(body), parse_float=numbers.append)
    if not numbers:
        return body
    from actors.core.text.written_numbers import written_text  # it loads msgspec

    return written_text(body).encode() or body


def check_scheduled_inputs(
    client: Client, name: str, given: dict[str, Any], *, no_cache: bool
) -> None:
    """Raise Failure if it matters whether a run gets its schedule's inputs or their defaults."""
    from actors.model.pipeline import scheduled_inputs  # it takes long to load

    spec = _visible_spec(client, name)
    declared = (spec.get("inputs") or {}).get("properties", {})
    defaults = {
        key: schema["default"]
        for key, schema in declared.items()
        if isinstance(schema, dict) and "default" in schema
    }
    scheduled = {
        key: value
        for key, value in scheduled_inputs(spec.get("schedule")).items()
        if key not in given and (key, value) not in defaults.items()
    }
    if not scheduled:
        return

    def line_with(values: dict[str, Any]) -> str:
        pairs = (f"{key}={_typed(values[key]) if key in values else 'VALUE'}" for key in scheduled)
        flags = (word for pair in pairs for word in ("--input", pair))
        return jobctl_line("pipeline", "trigger", name, *flags)

    as_scheduled = line_with(scheduled) if no_cache else jobctl_line("start", name)
    raise Failure(
        f"the schedule of {name} has its own value for {', '.join(scheduled)}; nothing was started",
        remedy=f"For the schedule's inputs, use `{as_scheduled}`. Otherwise use "
        f"`{line_with(defaults)}`. Keep your other flags.",
        exit_code=USAGE,
    )


def _typed(value: Any) -> str:
    """Return a value as `--input` takes it. A text needs quotes only if it looks like JSON."""
    if isinstance(value, str):
        try:
            json.loads(value)
        except ValueError:
            return value
    return json.dumps(value, ensure_ascii=False)


def _visible_spec(client: Client, name: str) -> dict[str, Any]:
    with suppress(Forbidden, NotFound):
        return dict(client.call(Ops.get_pipeline(name))["spec"])
    return {}
