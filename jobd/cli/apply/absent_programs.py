"""Warn about a script or a module that is neither beside its spec nor among its job's files."""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import Any, Final

from actors.model.notice import Notice
from jobd.cli.specs.documents import Document, values_of, warn_about
from jobd.cli.specs.module_files import local_module
from jobd.files.local_paths import jobs_in

_OTHER_SOURCES: Final = ("code", "cwd", "project", "volumes", "workspace")


def note_absent_scripts(document: Document) -> None:
    """Warn about each `cmd: ./script` that doesn't exist."""
    commands = [job for job in _self_contained(document) if job.get("type") == "command"]
    for script in dict.fromkeys(str(job.get("cmd")) for job in commands):
        is_local = script.startswith("./") and "${" not in script
        if is_local and not os.path.lexists(document.folder / script):
            _warn(document, f"there is no file {script} beside the spec")


def note_absent_modules(document: Document) -> None:
    """Warn about each `module` that doesn't exist. Only a node knows the stored modules."""
    types = {job.get("module"): job.get("type") for job in _self_contained(document)}
    for module, type_ in types.items():
        if module and "${" not in module and local_module(module, document.folder) is None:
            stored = ", so it has to be a stored module" if type_ == "js" else ""
            _warn(document, f"there is no file {module} beside the spec{stored}")


def _warn(document: Document, text: str) -> None:
    warn_about(document, Notice("missing_program", text, "correct the path, or add the file"))


def _self_contained(document: Document) -> Iterator[dict[str, Any]]:
    """Yield the jobs that can get their program only from the spec's folder."""
    values = values_of(document)
    for job in jobs_in(values):
        entries = [*(values.get("files") or ()), *(job.get("files") or ())]
        has_other_files = any(entry != "." for entry in entries)
        if not has_other_files and not any(map(job.get, _OTHER_SOURCES)):
            yield job
