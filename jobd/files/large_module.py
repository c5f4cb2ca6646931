"""Send the module of a Python job as a file if it would not fit into the job's spec."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

from actors.errors import InvalidInput
from actors.limits import SPEC_BYTES

_INLINE_BYTES: Final = SPEC_BYTES * 2 // 3  # the rest is for schemas and other keys


def without_large_code(spec: dict[str, Any], file: Path) -> dict[str, Any]:
    """Return a spec whose `code`, which was read from a file, is among its `files` if it is large.

    Raises InvalidInput for a malformed block.
    """
    if len(spec["code"].encode()) <= _INLINE_BYTES or spec.get("cwd") is not None:
        return spec
    keys = without_code(spec, file)
    if isinstance(files := spec.get("files") or (), list | tuple):
        keys["files"] = [*files, {"source": str(file.absolute()), "target": spec["module"]}]
    return keys


def without_code(spec: dict[str, Any], file: Path) -> dict[str, Any]:
    """Return a spec whose `code` comes from a file instead. Raises InvalidInput.

    The node can't see the script block of a file, so the block's keys move into the spec.
    """
    from actors.core.spec.requirements import script_needs

    try:
        needs = script_needs(spec["code"], spec.get("environment"))
    except ValueError as error:
        raise InvalidInput(f"{file}: {error}") from None
    keys = needs.as_keys() | {key: value for key, value in spec.items() if key != "code"}
    if isinstance(listed := spec.get("dependencies"), list | tuple):
        keys["dependencies"] = [*needs.dependencies, *listed]
    return keys


def with_large_code(spec: dict[str, Any], code: str) -> dict[str, Any]:
    """Move a module from `files` back to `code`, for a node that stores code outside the spec."""
    others = [
        each
        for each in spec["files"]
        if not (isinstance(each, dict) and each.get("target") == spec["module"])
    ]
    return spec | {"code": code, "files": others}
