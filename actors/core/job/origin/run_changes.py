"""Read and extend the record of what was changed for one run of a definition.

Jobs that a person or a schedule has started have this record, and their repeats inherit it. The
jobs of events, plain jobs and the jobs of earlier releases have none.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from msgspec.structs import replace

from actors.core.spec.shebang import shown_script
from actors.model.job_files import FileSource
from actors.model.run_changes import RunChanges
from actors.model.spec import JobSpec

# A large input is stored apart from its spec, but the names of its keys would have to fit there.
_INPUT_KEY_CHARS: Final = 512


def arguments_key(spec: JobSpec) -> str:
    """Return the key of a job's arguments. As in Docker, `command` follows the entrypoint."""
    return "command" if spec.type == "container" else "args"


def arguments_of(spec: JobSpec) -> list[str]:
    """Return the arguments of a job of any type."""
    if spec.argv:
        return list(spec.argv[1:])
    return list(spec.backend.get(arguments_key(spec), ()))


def changed_variables(spec: JobSpec, changes: RunChanges) -> dict[str, str]:
    """Return the variables that were set for a run."""
    return {name: spec.environment[name] for name in changes.variables}


def changed_files(spec: JobSpec, changes: RunChanges) -> list[FileSource]:
    """Return the entries of `files` that were sent for a run."""
    return [source for source in spec.files if source.set in changes.file_sets]


def changed_input(spec: JobSpec, changes: RunChanges) -> Any:
    """Return the part of an inline input that was given for a run, or None."""
    if changes.whole_input:
        return spec.input
    return {key: spec.input[key] for key in changes.input_keys} or None


def merged_input(saved: Any, given: Any) -> Any:
    """Return a saved input with the given keys. Only mappings can be merged."""
    if isinstance(saved, dict) and isinstance(given, dict):
        return saved | given
    return given


def with_input_keys(changes: RunChanges, added: Iterable[str]) -> RunChanges:
    """Return a record in which these keys of the input are changed too."""
    names = sorted({*changes.input_keys, *added})
    if changes.whole_input or sum(map(len, names)) > _INPUT_KEY_CHARS:
        return replace(changes, whole_input=True, input_keys=())
    return replace(changes, input_keys=tuple(names))


def changes_of_repeat(old: JobSpec, new: JobSpec) -> RunChanges | None:
    """Return the record for an edited copy of a job's spec. Both must have their inputs inline."""
    if (before := old.changes) is None:
        return None
    variables = [
        name
        for name, value in new.environment.items()
        if name in before.variables or value != old.environment.get(name)
    ]
    has_other_args = arguments_of(new) != arguments_of(old) and not shown_script(new.argv)
    return replace(
        _with_edited_input(before, old.input, new.input),
        variables=tuple(sorted(variables)),
        args=before.args or has_other_args,
        tasks=before.tasks or new.tasks != old.tasks,
        file_sets=_own_sets(before, old, new),
    )


def _own_sets(before: RunChanges, old: JobSpec, new: JobSpec) -> tuple[str, ...]:
    """Return the sets that were sent for a repeat or its original, and not with the definition."""
    saved = set(old.file_sets) - set(before.file_sets)
    sent = [source.set for source in new.files if not (source.job or source.dataset)]
    return tuple(digest for digest in sent if digest and digest not in saved)


def _with_edited_input(changes: RunChanges, old: Any, new: Any) -> RunChanges:
    if old == new:
        return changes
    only_sets_keys = isinstance(old, dict) and isinstance(new, dict) and old.keys() <= new.keys()
    if not only_sets_keys:
        return replace(changes, whole_input=True, input_keys=())
    return with_input_keys(changes, (key for key in new if key not in old or new[key] != old[key]))
