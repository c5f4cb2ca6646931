"""The host's own JavaScript, put together from the files in `host/` and `web/`."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path
from typing import Final

from actors.runners.javascript.time_zones import zone_names

HOST: Final = "jobd:host"  # by which stack traces would show it
_FIRST: Final = "outbox.js"
_LAST: Final = "job.js"
_GIVEN: Final = "outbox, shelf, seed, zoneOffset, zoneAbbreviation"


@cache
def host_code() -> str:
    """Return a function that returns `prepare`, `start`, `answer`, `abort` and `rejected`.

    It takes the outbox, `web_code`, 64 random hexadecimal digits, and the offsets and abbreviations
    of `time_zones.py`.
    """
    directory = Path(__file__).with_name("host")
    between = sorted({file.name for file in directory.glob("*.js")} - {_FIRST, _LAST})
    parts = [f"({(directory / name).read_text()})(host);\n" for name in (_FIRST, *between, _LAST)]
    return (
        f"({_GIVEN}) => {{\n"
        f"const host = {{ {_GIVEN} }};\n"
        f"host.hasLibraries = {json.dumps(bool(_libraries()))};\n"
        f"{''.join(parts)}"
        "return [host.prepare, host.start, host.answer, host.abort, host.rejected]; }"
    )


@cache
def web_code() -> dict[str, str]:
    """Return the functions that are loaded on first use: `web/`, the libraries and the zones."""
    return _web_files() | _libraries() | {"zones": f"() => {json.dumps(zone_names())}"}


def _libraries() -> dict[str, str]:
    """Return the npm packages as functions. JobD's build installs them if it can reach npm."""
    files = sorted(Path(__file__).with_name("libraries").glob("static/*.js"))
    return {
        f"npm:{file.stem}": f"(module, exports, require) => {{{file.read_text('utf-8')}\n}}"
        for file in files
    }


def _web_files() -> dict[str, str]:
    files = sorted(Path(__file__).with_name("web").glob("*.js"))
    return {file.stem: file.read_text() for file in files}
