"""Find the stored scripts that a job runs, so that its saving can look for signs in them."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator
from pathlib import PurePosixPath
from typing import Final, NamedTuple

from actors.core.spec.machine_signs import as_written, sign_in
from actors.core.text.shell_text import mentions_shell
from actors.model.spec import JobSpec

_WORD: Final = re.compile(r"[\w./+-]+")
_WORDS: Final = 64  # of a command
_SHELL_SUFFIXES: Final = (".sh", ".bash")
_CODE_SUFFIXES: Final = (".py", ".js", ".mjs", ".cjs", ".ts", ".rb", ".pl", ".php", ".r", ".R")


class Script(NamedTuple):
    """A path that may be in a file set. Without a `set`, it is the name of a stored module."""

    set: str
    path: str
    spec: JobSpec
    is_server: bool

    @property
    def key(self) -> str:
        """Identifies the script, with all else that `sign_in` depends on."""
        network = self.spec.backend.get("network", "")
        return f"{self.spec.type} {network} {self.is_server:d} {self.set}/{self.path}"

    def sign_in(self, text: str) -> str:
        """Return the first path or address of the job's machine in the script's text, or ""."""
        first = text.partition("\n")[0] if text.startswith("#!") else ""
        job = {"type": self.spec.type, "network": self.spec.backend.get("network")}
        if self.path.endswith(_SHELL_SUFFIXES) or mentions_shell(first):
            return sign_in(job | {"shell": text}, is_server=self.is_server)
        is_code = first or not self.set or self.path.endswith(_CODE_SUFFIXES)
        return sign_in(job | {"code": text}, is_server=self.is_server) if is_code else ""


def scripts_of(spec: JobSpec | None, is_server: bool) -> Iterator[Script]:
    """Yield a job's module, and each word of its command that may be a sent script."""
    if spec is None:
        return
    job = as_written(spec)
    module = "" if job.get("code") else str(job.get("module") or "")
    if module and not spec.files:
        yield Script("", module, spec, is_server)
    command = " ".join(str(job.get(key) or "") for key in ("cmd", "entrypoint", "command", "args"))
    words = [module, f"{module.replace('.', '/')}.py"] if module else []
    words += list(dict.fromkeys(_WORD.findall(command.replace("\\n", " "))))[:_WORDS]
    for path in map(PurePosixPath, words):
        if path.suffix not in ("", *_SHELL_SUFFIXES, *_CODE_SUFFIXES):
            continue
        for source in spec.files:
            folder = posixpath.normpath(source.target or ".")
            if source.set and not (source.job or source.dataset) and path.is_relative_to(folder):
                yield Script(source.set, str(path.relative_to(folder)), spec, is_server)
