"""Write local files, list the files that a spec sends, and make links fail."""

from __future__ import annotations

import os
from pathlib import Path

from jobd.files.choosing.selection import select_folder
from jobd.files.sources import prepare, with_sets


def fail_links(monkeypatch, number):
    def fail(*_):
        raise OSError(number, os.strerror(number))

    monkeypatch.setattr(os, "symlink", fail)


def write(top, files):
    for name, data in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_bytes(data if isinstance(data, bytes) else data.encode())


def sent(top):
    return sorted(each.path for each in select_folder(top).found if Path(each.source).is_file())


def landed(spec, start):
    """Return the paths that a job would find in its working directory."""
    sets = {}

    def send(source):
        packed = prepare(source).packed
        sets[packed.summary.digest] = [e.path for e in packed.entries if e.kind == "file"]
        return packed.summary.digest

    return sorted(
        os.path.join(entry.get("target", ""), path)  # noqa: PTH118
        for entry in with_sets(spec, start, send)["files"]
        for path in sets[entry["set"]]
    )
