"""Give a job the earlier defaults or the current ones. `added_keys.py` lists them."""

from __future__ import annotations

from msgspec.structs import replace

from actors.model.added_keys import (
    EARLIER_SHELL,
    EARLIER_UMASK,
    SHELL,
    UMASK,
    missing_keys,
    own_codes,
    with_added_keys,
)
from actors.model.spec import USUAL_UMASK, JobSpec
from actors.model.strict_script import is_strict, strict_argv


def with_earlier_defaults(spec: JobSpec) -> JobSpec:
    """Return a parsed job with the meaning that the previous release would have given it."""
    if spec.added:
        return spec
    added = [key for key in missing_keys(spec) if key != SHELL]  # its author chose that `/bin/sh`
    if UMASK in added:
        spec = replace(spec, umask=EARLIER_UMASK)
    if is_strict(spec.command_line):
        spec = _with_command_line(spec, (*EARLIER_SHELL, spec.command_line[2]))
        added.append(SHELL)
    return with_added_keys(replace(spec, added=tuple(added)))


def with_new_defaults(spec: JobSpec) -> JobSpec:
    """Return a job without the keys that were added to it."""
    if UMASK in spec.added:
        spec = replace(spec, umask=USUAL_UMASK)
    if SHELL in spec.added:
        spec = _with_command_line(spec, strict_argv(spec.command_line[-1]))
    return replace(spec, ignore=own_codes(spec), added=())


def _with_command_line(spec: JobSpec, argv: tuple[str, ...]) -> JobSpec:
    if spec.argv:
        return replace(spec, argv=argv)
    own = {"entrypoint": list(argv[:2]), "command": list(argv[2:])}
    return replace(spec, backend=spec.backend | own)
