"""Expand a spec into one spec for each combination of the values of `--sweep`."""

from __future__ import annotations

import csv
import hashlib
import json
import math
import re
from collections.abc import Sequence
from itertools import product
from typing import Any, Final

from actors.limits import LIST_ITEMS
from actors.model.labels import SWEEP, SWEEP_ID, SWEPT
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.specs.swept_code import check_values

Grid = dict[str, list[str]]

_NAME: Final = r"[A-Za-z][A-Za-z0-9_.-]*"
_PLACEHOLDER: Final = re.compile(rf"(?<!\$)\{{({_NAME})\}}")  # `${lr}` belongs to the shell
_JSON_SCALAR: Final = re.compile(
    r"true|false|null|-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]{1,2})?"
)
# Other keys, such as a script's code, have braces of their own.
_FILLED: Final = (
    *("cmd", "args", "shell", "command", "entrypoint", "image", "build", "volumes", "cwd"),
    *("name", "labels", "environment", "input", "artifacts", "idempotency"),
)


def read_grid(texts: Sequence[str]) -> Grid:
    """Return the values of each parameter. Raises Failure."""
    grid: Grid = {}
    for text in texts:
        found = re.fullmatch(rf"({_NAME})=([^\r\n]+)", text)
        values = next(csv.reader([found[2]], skipinitialspace=True)) if found else []
        if found is None or "" in values:
            raise Failure(
                f"--sweep takes NAME=VALUE,VALUE, not {text!r}",
                remedy="Write lr=1e-5,2e-5. Put a value that contains a comma in double quotes.",
                exit_code=USAGE,
            )
        grid.setdefault(found[1], []).extend(values)
    if (count := math.prod(map(len, grid.values()))) > LIST_ITEMS:
        raise Failure(
            f"this sweep has {count} jobs, but the limit is {LIST_ITEMS} (LIST_ITEMS)",
            remedy="Use fewer values, or split the sweep.",
            exit_code=USAGE,
        )
    return grid


def check_placeholders(spec: dict[str, Any], grid: Grid) -> None:
    """Raise Failure for a parameter that would change nothing."""
    used = _PLACEHOLDER.findall(json.dumps([spec.get(key) for key in _FILLED]))
    for name in grid:
        if name not in used:
            raise Failure(
                f"--sweep sets {name}, but the job doesn't use {{{name}}}",
                remedy=f"Put {{{name}}} in the command, the environment or the input. In YAML and "
                "PowerShell, it needs quotes.",
                exit_code=USAGE,
            )


def expand(spec: dict[str, Any], grid: Grid, idempotency_key: str) -> list[dict[str, Any]]:
    """Return the specs, labeled with the sweep and their values. Raises Failure."""
    sweep_id = hashlib.sha256(idempotency_key.encode()).hexdigest()[:8]  # the same when repeated
    check_values(spec, grid, _PLACEHOLDER)
    specs = []
    for combination in product(*grid.values()):
        values = dict(zip(grid, combination, strict=True))
        own = {k: _filled(spec[k], values, is_typed=k == "input") for k in _FILLED if k in spec}
        labels = {SWEEP: sweep_id} | {SWEPT + name: each for name, each in values.items()}
        labels |= own.get("labels") or {}
        if labels[SWEEP] != sweep_id:
            labels[SWEEP_ID] = sweep_id
        specs.append(spec | own | {"labels": labels})
    return specs


def _filled(part: Any, values: dict[str, str], *, is_typed: bool) -> Any:
    """Replace the placeholders. If `is_typed`, a lone placeholder can become a number."""
    if isinstance(part, dict):
        return {key: _filled(each, values, is_typed=is_typed) for key, each in part.items()}
    if isinstance(part, list):
        return [_filled(each, values, is_typed=is_typed) for each in part]
    if not isinstance(part, str):
        return part
    text = _PLACEHOLDER.sub(lambda found: values.get(found[1], found[0]), part)
    is_scalar = is_typed and _PLACEHOLDER.fullmatch(part) and _JSON_SCALAR.fullmatch(text)
    return json.loads(text) if is_scalar else text
