"""Find the files of this machine that a job's command names, but that the job doesn't get.

The specs here haven't been validated, so malformed parts are skipped for the node to refuse.

`jobctl` tells how to send such a file after a failure. It does so at once if the user saves a
definition, starts a sweep, or detaches on a terminal.
"""

from __future__ import annotations

import json
import os
import posixpath
import re
import shutil
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from pathlib import Path, PurePosixPath
from typing import Any, Final

from actors.core.text.shell_text import words_of
from actors.errors import InvalidSpec, TooLarge
from actors.model.notice import Notice
from jobd.cli.specs.documents import Document, values_of
from jobd.cli.specs.program import local_program
from jobd.files.choosing.ignore import IgnoreRules
from jobd.files.local_paths import artifact_paths, jobs_in
from jobd.files.sizes import some_of
from jobd.notices import ignored_by

_WITH_OWN_FILES: Final = ("build", "cwd", "project", "workspace")
_BEFORE_OUTPUT: Final = (">", ">>", "&>", "-o", "--out", "--output", "tee", "touch")
_IMPORT: Final = re.compile(rb"^[ \t]*(?:from|import)[ \t]+(\w+)", re.MULTILINE)
# A quoted path, unless the file is hidden, as credentials are, or is opened for writing.
_QUOTED_PATH: Final = re.compile(rb"""["']((?:\./)?\w[\w./-]*)["'](?!, *["'][awx]b?["'])""")
_NOT_FOUND: Final = re.compile("no such file|not found|not exist|can(no|')t open", re.IGNORECASE)
_SCRIPT_BYTES: Final = 256 * 1024  # are searched for imports and paths


def unsent_files(
    job: dict[str, Any], start: Path, written: Sequence[str] = (), *, log: str = ""
) -> list[str]:
    """Return a job's missing paths, relative to `start`.

    Other steps create the paths in `written`. After a failure, `log` is the end of the job's log.
    """
    has_mounts = job.get("type") == "container" and job.get("volumes")
    if has_mounts or any(map(job.get, _WITH_OWN_FILES)):
        return []
    words = _before_leaving(command_words(job))
    if words != command_words(job):
        log = ""  # its paths may begin in the other folder
    outputs = {word for before, word in pairwise(words) if before in _BEFORE_OUTPUT}
    if words and _is_program_of_node(words[0], start):
        words = words[1:]
    inputs = [word for word in words if word not in outputs]
    named = _local_paths(inputs, start)
    if not (named or log):
        return []
    present = [*_targets(job), *artifact_paths(job), *written]
    if program := local_program(job, start):  # it is sent without being listed
        present.append(program)
        named.append(posixpath.normpath(program))
    named = _with_imports(named, start)
    # The log names only the first missing file of a folder.
    folders = [path.partition("/")[0] for path in _lacking(_missed_paths(log, start), present)]
    if not (missing := list(dict.fromkeys([*_lacking(named, present), *folders]))):
        return []
    # A script may never open the paths that it quotes, so those only complete the advice.
    present += missing
    quoted = (path for script in named for path in _found_in(start / script, _QUOTED_PATH))
    return missing + _lacking(_local_paths(quoted, start), present)


def ignored_files(job: dict[str, Any], start: Path, log: str) -> list[str]:
    """Return the paths that a failed job has missed, because its folder was sent without them."""
    targets = set(_targets(job))
    if job.get("cwd") or not ("." in targets or job.get("project") or job.get("workspace")):
        return []
    present, rules = [*targets - {"."}, *artifact_paths(job)], IgnoreRules(start.absolute())
    missed = _lacking(_missed_paths(log, start), present)
    left_out = (rules.outermost_left_out(path, (start / path).is_dir()) for path in missed)
    return [path for path in dict.fromkeys(left_out) if path and rules.is_ordinary(path)]


def unsent_sentence(paths: Sequence[str]) -> str:
    """Say that these paths weren't sent."""
    if len(paths) == 1:
        return f"{paths[0]} is on this machine, but wasn't sent."
    return f"{some_of(paths)} are on this machine, but weren't sent."


def unsent_notice(cause: str, remedy: str) -> Notice:
    """Warn before a job fails on a local file. `cause` is a sentence."""
    return Notice("files_not_sent", cause.removesuffix("."), remedy)


def unsent_in(document: Document, log: str = "") -> Notice | None:
    """Return a notice if any job of a spec file lacks local files, and doesn't ignore that."""
    try:
        spec = values_of(document)
    except (InvalidSpec, TooLarge):
        return None
    jobs = jobs_in(spec)
    written = [path for job in jobs for path in artifact_paths(job)]
    missing: set[str] = set()
    for job in jobs:
        # A step with a local program and no files runs in the spec's own folder, if it can.
        may_be_pinned = "jobs" in spec and str(job.get("cmd")).startswith("./")
        whole = _with_shared_keys(job, spec)
        if "files_not_sent" in ignored_by(spec) | ignored_by(job):
            continue
        if whole["files"] or not may_be_pinned:
            unsent = unsent_files(whole, document.folder, written, log=log)
            if (cmd := whole.get("cmd")) in unsent and "/" not in cmd and "image" not in whole:
                return _taken_for_program(cmd, document.folder)
            missing.update(unsent, ignored_files(whole, document.folder, log) if log else ())
    if not missing:
        return None
    paths = sorted(missing)
    remedy = f"Add `files: {json.dumps(paths)}` to the spec"
    if "files" in spec:  # a spec can't have that key twice
        remedy = f"Add {', '.join(paths)} to the spec's `files`"
    return unsent_notice(unsent_sentence(paths), remedy)


def _taken_for_program(cmd: str, start: Path) -> Notice:
    """Sending a file doesn't put it on the PATH, and a program with `./` is sent by itself."""
    remedy = f"Write `cmd: ./{cmd}`"
    if not os.access(start / cmd, os.X_OK):
        remedy += ", and make it an executable script that begins with #!"
    return unsent_notice(f"{cmd} is a file, not a program on the node's PATH.", remedy)


def command_words(job: dict[str, Any]) -> list[str]:
    """Return the words of a job's command, with shell lines and `--flag=value` taken apart."""
    words: list[str] = []
    for key in ("shell", "cmd", "argv", "command", "args"):
        value = job.get(key)
        if isinstance(value, str):
            words += [value] if key == "cmd" else words_of(value)
        for before, word in pairwise(["", *map(str, _items(value))]):
            words += words_of(word) if before in ("-c", "-ec") else [word]
    return [part for word in words for part in word.split("=", 1)]


def _before_leaving(words: list[str]) -> list[str]:
    """Return the words up to a change to a folder outside the job's, where later paths begin."""
    for index, (word, folder) in enumerate(pairwise(words)):
        if word in ("cd", "-C") and folder.startswith(("/", "~", "$")):
            return words[:index]
    return words


def _items(value: Any) -> list[Any]:
    return value if isinstance(value, list) else []


def _with_shared_keys(job: dict[str, Any], spec: dict[str, Any]) -> dict[str, Any]:
    if isinstance(defaults := spec.get("defaults"), dict):
        job = defaults | job
    return job | {"files": [*_items(spec.get("files")), *_items(job.get("files"))]}


def _is_program_of_node(program: str, start: Path) -> bool:
    if "/" in program:
        return not os.path.isfile(start / program)  # noqa: PTH113 - never raises
    return shutil.which(program) is not None


def _targets(job: dict[str, Any]) -> Iterator[str]:
    """Yield the paths in a job's folder at which its `files` arrive."""
    from jobd.files.sources import with_absolute_paths

    for entry in with_absolute_paths({"files": _items(job.get("files"))}, Path())["files"]:
        if isinstance(entry, dict):
            yield str(entry.get("target") or entry.get("dataset") or ".")


def _lacking(paths: Iterable[str], present: Sequence[str]) -> list[str]:
    return [each for each in paths if not any(map(PurePosixPath(each).is_relative_to, present))]


def missed_words(log: str) -> list[str]:
    """Return the words of a log's lines that say that a path doesn't exist."""
    errors = " ".join(filter(_NOT_FOUND.search, log.splitlines()))
    return re.split(r"[\s'\"\u2018\u2019:,]+", errors)


def _missed_paths(log: str, start: Path) -> list[str]:
    return _local_paths(missed_words(log), start)


def _local_paths(words: Iterable[str], start: Path) -> list[str]:
    return list(dict.fromkeys(posixpath.normpath(word) for word in words if _is_local(word, start)))


def _is_local(word: str, start: Path) -> bool:
    path = PurePosixPath(word)
    if Path(word).anchor or ".." in path.parts or not path.parts:
        return False  # sending it wouldn't put it at this path
    # Without a slash, the name of a folder is often a mere word, as in `make test`.
    exists = os.path.exists if "/" in word else os.path.isfile
    return exists(start / word)


def _with_imports(paths: list[str], start: Path) -> list[str]:
    """Add the modules beside Python scripts, or else the recommended line would fail too."""
    found = list(dict.fromkeys(paths))
    for path in found:  # the list grows
        for name in _found_in(start / path, _IMPORT):
            package = PurePosixPath(path).with_name(name)
            is_package = _is_local(f"{package}/__init__.py", start)
            module = str(package) if is_package else f"{package}.py"
            if module not in found and _is_local(f"./{module}", start):
                found.append(module)
    return found


def _found_in(script: Path, pattern: re.Pattern[bytes]) -> list[str]:
    with suppress(OSError):
        if script.suffix == ".py" and script.is_file():
            with script.open("rb") as file:
                return [name.decode() for name in pattern.findall(file.read(_SCRIPT_BYTES))]
    return []
