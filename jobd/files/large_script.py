"""Send the modules of a JavaScript job as a file set if they would not fit into the job's spec."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from actors.errors import InvalidInput, TooLarge
from actors.limits import CONTENT_BYTES, SCRIPT_FILES_BYTES, SPEC_BYTES
from actors.model.ids import MODULE_RE

_INLINE_BYTES: Final = SPEC_BYTES - 512  # a stored spec also has the defaults of its other keys
_UNNAMED: Final = "main.js"  # the file for code without a `module`


def large_modules(job: dict[str, Any]) -> dict[str, str]:
    """Return the sources that have to leave a job's spec, by name; none if they all fit."""
    module, imported = job.get("module") or _UNNAMED, job.get("modules") or {}
    is_script = job.get("type") in ("js", "javascript") and isinstance(imported, dict)
    if not is_script or not isinstance(module, str) or not MODULE_RE.fullmatch(module):
        return {}
    sources: dict[str, Any] = imported | {module: job.get("code")}
    if not all(isinstance(text, str) for text in (*sources, *sources.values())):
        return {}  # the node says what is wrong
    others = {key: str(job[key]) for key in job.keys() - {"code", "modules", "input"}}
    size = _size(sources) + _size(others) + sum(len(str(key)) + 4 for key in (*sources, *others))
    if size <= _INLINE_BYTES or not isinstance(job.get("files") or [], list | tuple):
        return {}
    # A path such as `../lib.js` has no place in a file set.
    return {name: text for name, text in sources.items() if _is_below(name)}


def with_modules_sent(job: dict[str, Any], send: Callable[[str, Path], str]) -> dict[str, Any]:
    """Return a job with a file set in place of large code. `send` gets a label and a folder.

    Raises TooLarge, InvalidInput.
    """
    if not (sources := large_modules(job)):
        return job
    module = job.get("module") or _UNNAMED
    if (size := _size(sources)) > SCRIPT_FILES_BYTES:
        raise TooLarge(
            f"{module} and its imports have {size} bytes; the limit is {SCRIPT_FILES_BYTES} "
            "(SCRIPT_FILES_BYTES)",
            remedy="Import less, or let the job download its data with `fetch`.",
        )
    from tempfile import TemporaryDirectory  # every client loads this module

    with TemporaryDirectory() as temporary:
        for name, text in sources.items():
            _write(Path(temporary, name), text, name)
        sent = {"set": send(module, Path(temporary)), "source": module}
    kept = {name: text for name, text in (job.get("modules") or {}).items() if name not in sources}
    others = {key: value for key, value in job.items() if key not in ("code", "modules")}
    files = [*(job.get("files") or ()), sent]
    return others | {"module": module, "files": files} | ({"modules": kept} if kept else {})


def as_job_if_large(name: str, module: dict[str, Any]) -> dict[str, Any] | None:
    """Return a job with the code of a module that is too large to be stored directly."""
    text = json.dumps({"modules": {}} | module, ensure_ascii=False, separators=(",", ":"))
    return {"type": "js", "module": name, **module} if len(text.encode()) > CONTENT_BYTES else None


def stored_module(name: str, sent_job: dict[str, Any]) -> dict[str, Any]:
    """Return the module to store, once the files of that job have been sent."""
    if "files" not in sent_job:
        raise InvalidInput(f"{name!r} is not a valid name for a module")
    if "modules" in sent_job:
        raise InvalidInput(
            f"{name} is too large to import {min(sent_job['modules'])} from outside its folder",
            remedy="Move the module into a folder that contains all of its imports.",
        )
    return {"code": "", "set": sent_job["files"][0]["set"]}


def _write(file: Path, text: str, name: str) -> None:
    try:
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.open("xb") as opened:
            opened.write(text.encode())
    except (OSError, UnicodeEncodeError) as error:
        raise InvalidInput(f"the module {name} can't be sent as a file: {error}") from None


def _size(sources: dict[str, str]) -> int:
    return sum(len(text.encode(errors="replace")) for text in sources.values())


def _is_below(name: str) -> bool:
    return not Path(name).anchor and ".." not in Path(name).parts
