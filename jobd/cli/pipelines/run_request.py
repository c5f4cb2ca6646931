"""Build the request that starts a run of a pipeline with the values of `--input`."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from actors.errors import Forbidden, NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import read_input
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation


def run_request(
    client: Client, name: str, texts: Sequence[str], *, no_cache: bool = False
) -> Operation[Any]:
    """Return the request. Raises Failure."""
    body = {"inputs": run_inputs(client, name, texts)}
    return Ops.trigger_pipeline(name, body=body | ({"no_cache": True} if no_cache else {}))


def run_inputs(client: Client, name: str, texts: Sequence[str], before: Any = None) -> Any:
    """Return the inputs for a pipeline, read by their types if the token may see those."""
    schema = None
    if texts:
        with suppress(Forbidden, NotFound):
            schema = client.call(Ops.get_pipeline(name))["spec"].get("inputs")
    values = read_input(texts, before or {}, schema)
    if not isinstance(values, dict):
        raise Failure("the inputs of a pipeline must be a JSON object", exit_code=USAGE)
    return values
