"""Build the job specs of actors and of remote functions.

Such a job runs a function of `actors/user/host/job.py`, and gets the user's code in its input.
"""

from __future__ import annotations

import hashlib
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import msgspec

from actors.core.python.conversion import UNCHANGED
from actors.core.python.variables import REMOTE_MODULE
from actors.core.spec.requirements import script_block
from actors.errors import InvalidInput
from actors.model.labels import ACTOR, ACTOR_DETACHED, ACTOR_NAMESPACE
from actors.sent_code.local_modules import local_modules
from actors.user.blueprint import Description, definition_in
from actors.user.options import Options, attempts
from actors.user.values.packed import Packed
from jobd.client.durations import with_durations
from jobd.files.projects.project import with_defaults
from jobd.files.sources import with_absolute_paths
from jobd.functions.arguments import Arguments, with_argument_files
from jobd.functions.awaited import own_job_label
from jobd.functions.env_file import with_env_file
from jobd.functions.own_code import with_own_code, with_own_python
from jobd.functions.source import Source
from jobd.functions.spec_keys import job_name, with_stored_retries
from jobd.notices import ignoring, report_once

_HOST: Final = "actors.user.host.job"


def actor_spec(
    description: Description, options: Options, blueprint: Packed, owner: str
) -> dict[str, Any]:
    """Return the spec of an actor's job. Raises InvalidInput, TypeError."""
    if isinstance(placement := options.job.get("placement"), dict) and placement.get("pool"):
        raise InvalidInput(
            "an actor can't run in a pool, because no call could reach it there",
            remedy="Place it on a node, or use a function with `jobd.job`.",
        )
    keys: dict[str, Any] = {
        "name": options.name or job_name(description.class_name),
        "labels": {ACTOR: options.name or "-", ACTOR_NAMESPACE: options.namespace}
        | (own_job_label(of_attempt=True) if owner else {ACTOR_DETACHED: "true"}),
        "description": f"the actor {description.title}",
        "retry": attempts(options.max_restarts) if options.max_restarts else None,
    }
    if options.name:
        name = hashlib.sha256(f"{options.namespace}/{options.name}".encode()).hexdigest()[:32]
        keys["concurrency"] = {"key": f"actor/{name}", "max": 1, "on_limit": "fail"}
    given = {"description": msgspec.to_builtins(description), "owner": owner}
    return _spec("serve", with_defaults(options.job, keys), blueprint, given)


def function_spec(name: str, keys: dict[str, Any], blueprint: Packed) -> dict[str, Any]:
    """Return the spec of a remote function's call. Raises InvalidInput, TypeError."""
    defaults = {"name": job_name(name), "reuse": True, "labels": own_job_label(of_attempt=False)}
    return _spec("call", with_defaults(with_stored_retries(keys), defaults), blueprint, {})


def _spec(
    function: str, keys: dict[str, Any], blueprint: Packed, given: dict[str, Any]
) -> dict[str, Any]:
    script = getattr(sys.modules.get("__main__"), "__file__", None)
    root = Path(script).absolute().parent if script else Path.cwd()
    code = f"{_declared_needs(script)}from {_HOST} import {function}\n"
    with ignoring(keys):
        keys = with_absolute_paths(with_env_file(with_durations(keys), root, report_once), root)
        spec = {
            "type": "python",
            "module": REMOTE_MODULE,
            "code": code,
            "function": function,
            **keys,
        }
        spec = with_own_python(with_own_code(spec, Source(root, REMOTE_MODULE, code)))
    if not keys.get("project"):
        modules = local_modules(definition_in(blueprint).decoded())
        files = [{"source": str(path), "target": path.name} for path in modules]
        spec = with_defaults(spec, {"files": files})
    arguments = Arguments()
    for key, value in (given | {"blueprint": blueprint.as_list()}).items():
        arguments.add(key, value, f"the {key}", UNCHANGED, "compatible")
    return with_argument_files(spec | {"tagged_input": True, "input": arguments})


def _declared_needs(script: str | None) -> str:
    """Return the block in which the program declares its dependencies, as in PEP 723."""
    with suppress(OSError, ValueError):
        if script and (block := script_block(Path(script).read_text("utf-8-sig"))):
            return "".join(f"# {line}\n" for line in ("/// script", *block.splitlines(), "///"))
    return ""
