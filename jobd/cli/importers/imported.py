"""The result of an import: specs, and a report of what behaves differently or was left out."""

from __future__ import annotations

import hashlib
import json
import re
import unicodedata
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from actors.core.text.amounts import first_few
from jobd.cli.importers.keys import Keys, noted

# `cwd: ~` would be a directory of the machine that applies the spec, which may have no node.
ENTER_HOME: Final = "cd ~ || exit"
HOME_NOTE: Final = (
    "`cd ~` enters the home directory of the job's user, on whichever node runs the job: "
    "if the job needs your own files, replace `~` and set `placement.node`"
)
USER_NOTE: Final = "only a node that runs as root can run a job as another user"
# Other schedulers stop what a job has left running, without failing the job. Cron lets it run.
MAY_LEAVE_PROCESSES: Final = "unfinished_work"
ANY_DELAY: Final = "365d"  # the catch-up window for a missed run that starts however late it is
_UNKNOWN: Final = noted("unknown key; ignored")
_NAME_CHARS: Final = 63
_DIGEST_CHARS: Final = 6
_NAMED: Final = 3
_COMMAND_KEYS: Final = ("shell", "cmd", "args", "entrypoint", "command")
_SUDO: Final = re.compile(r"(?<![\w.-])sudo(?![\w./-])")


class Draft(NamedTuple):
    """An incomplete spec, which must not run until its problems are solved."""

    spec: dict[str, Any]
    problems: list[str]


class Imported:
    """Specs in the order of the file, each with a name of its own, and a report about them."""

    def __init__(self) -> None:
        self.specs: list[dict[str, Any]] = []
        self.drafts: list[Draft] = []
        self._notes: dict[str, list[str]] = {}
        self._left_out: dict[tuple[str, str], None] = {}

    @property
    def notes(self) -> list[str]:
        """The differences in behavior, and the steps that remain for the user."""
        return [f"{first_few(about, _NAMED)}: {text}" for text, about in self._notes.items()]

    @property
    def left_out(self) -> list[str]:
        """The parts of the original that the specs lack, each with its reason."""
        return [f"{about}: {text}" for about, text in self._left_out]

    @property
    def left_out_count(self) -> int:
        """The number of parts that were left out. A part may have several reasons."""
        return len({about for about, _ in self._left_out})

    def add(
        self, name: str, spec: Mapping[str, Any], *, named_by: Mapping[str, Any] | None = None
    ) -> str:
        """Add a spec without its empty values, and return its final name.

        A name that the file gives is kept. If the name is generated or already taken, a digest of
        the spec is appended to make it unique. A generated name has that of `named_by` instead.

        With numbered names such as `backup-2`, inserting a line would give one job's history and
        schedule to another job. With digests, an edited line becomes a new schedule, and
        `apply --prune` deletes the old one.
        """
        said = without_empty(spec)
        wanted = _spelled(name)
        taken = {each["name"] for each in self.specs}
        if named_by or wanted in taken:
            wanted = _with_digest(
                wanted, json.dumps([name, without_empty(named_by or spec)], sort_keys=True)
            )
        unique, number = wanted, 2
        while unique in taken:  # the very same spec again
            unique, number = f"{wanted}-{number}", number + 1
        self.specs.append({"name": unique, **said})
        for job in said.get("jobs", {"": said}).values():
            self._note_obstacles(unique, job)
        return unique

    def add_draft(self, name: str, spec: Mapping[str, Any], problems: list[str]) -> None:
        """Add a spec that must not be applied before its problems are solved."""
        self.drafts.append(Draft({"name": _spelled(name), **without_empty(spec)}, problems))

    def add_or_draft(self, name: str, spec: Mapping[str, Any], *parts: str) -> None:
        """Add a spec, or a draft if anything in `name` or in its `parts` was left out."""
        if problems := [text for about, text in self._left_out if about in (name, *parts)]:
            self.add_draft(name, spec, problems)
        else:
            self.add(name, spec)

    def _note_obstacles(self, about: str, job: Mapping[str, Any]) -> None:
        """Report settings that are imported faithfully, but make the job fail or wait here."""
        given = [job.get(key) or "" for key in _COMMAND_KEYS]
        words = (word for each in given for word in (each if isinstance(each, list) else [each]))
        if any(_SUDO.search(str(word)) for word in words):
            self.note(
                about,
                "sudo can't give a job more privileges here: remove it, and either prepare the node"
                " beforehand or set `user`",
            )
        if job.get("network") == "host":
            self.note(about, "add the image to the node's `execution.container.host_network`")
        gpu = (job.get("resources") or {}).get("gpu")
        if isinstance(gpu, dict) and "model" in gpu:
            self.note(
                about,
                f"it runs only on a GPU whose name contains {gpu['model']}: remove"
                " `resources.gpu.model` to use any GPU",
            )

    def note(self, about: str, text: str) -> None:
        """Report a difference in behavior, or a step for the user. Repeats are merged."""
        named = self._notes.setdefault(" ".join(text.split()), [])
        if about not in named:
            named.append(about)

    def leave_out(self, about: str, text: str) -> None:
        """Report a part of the original that the specs lack. Repeats are merged."""
        self._left_out[about, " ".join(text.split())] = None

    def look(self, about: str, place: str, given: Mapping[str, Any], keys: Keys) -> bool:
        """Report a mapping's keys according to their table. Return False if any key is refused."""
        refuses = False
        for name, value in given.items():
            key = keys.get(name, _UNKNOWN)
            if _is_empty(value) or key.answer == "same" or value in key.usual:
                continue
            if key.answer == "refused":
                refuses = True
                self.leave_out(about, f"{place}{name}: {key.says}")
            else:
                self.note(about, f"{place}{name}: {key.says}")
        return not refuses


def _is_empty(value: Any) -> bool:
    """Return whether a value says nothing, such as a mapping with zeros only."""
    if isinstance(value, dict):
        return not any(value.values())
    return value in (None, "", [])


def _spelled(name: str) -> str:
    """Return a valid name. If it has lost letters, a digest keeps it unique."""
    plain = "".join(c for c in unicodedata.normalize("NFKD", name) if not unicodedata.combining(c))
    wanted = re.sub(r"[^a-z0-9._-]+", "-", plain.lower()).strip("-._")
    is_whole = len(wanted) <= _NAME_CHARS and not any(c.isalnum() > c.isascii() for c in plain)
    return wanted if wanted and is_whole else _with_digest(wanted or "job", name)


def _with_digest(name: str, text: str) -> str:
    digest = hashlib.sha256(text.encode()).hexdigest()[:_DIGEST_CHARS]
    return f"{name[: _NAME_CHARS - _DIGEST_CHARS - 4]}-{digest}"


def without_empty(spec: Mapping[str, Any]) -> dict[str, Any]:
    """Return a spec without its empty values."""
    return {key: value for key, value in spec.items() if value not in (None, "", [], {})}
