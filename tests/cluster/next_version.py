"""The version after this one: a copy of the program with what docs/internals/wire.md says of it.

It speaks a newer wire to who does too, and has a field that this version does not know: as such
serve a job's labels.
"""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Final

from actors.model.codec import SCHEMA

NAME: Final = "next"
_ROOT: Final = Path(__file__).parents[2]
_PATCHES: Final = {
    "jobd/__init__.py": {'version("jobd-cluster")': f'"{NAME}"'},
    "actors/runtime/codec/envelope.py": {"\nVERSION: Final = 1": "\nVERSION: Final = 2"},
    "actors/runtime/codec/hello.py": {
        "def agreed_version(": """def header_of(hello: Hello) -> bytes:
    from actors.runtime.codec.header import Header, encode_header

    return encode_header(Header(agreed_version(hello)))


def agreed_version("""
    },
    "actors/runtime/link/peers.py": {
        "import Hello, is_newer\n": "import Hello, header_of, is_newer\n",
        "DIRECT if via is None": "header_of(hello) if via is None",
    },
    "actors/model/codec.py": {
        f"\nSCHEMA: Final = {SCHEMA}": f"\nSCHEMA: Final = {SCHEMA + 1}",
        "\n_DECODERS: Final": (
            "\n_NEEDS[Job] = lambda job: SCHEMA if job.labels else NEEDS[Job](job)"
            "\n_DECODERS: Final"
        ),
    },
}


def next_version(place: Path) -> dict[str, str]:
    """Make it there; return the environment in which `python -m jobd` is it."""
    for package in ("actors", "jobd"):
        shutil.copytree(_ROOT / package, place / package)
    for name, changes in _PATCHES.items():
        file = place / name
        text = file.read_text()
        for old, new in changes.items():
            assert text.count(old) == 1, f"{name} has changed: {old!r}"
            text = text.replace(old, new)
        file.write_text(text)
    return {"PYTHONPATH": str(place), "PYTHONSAFEPATH": "1"}
