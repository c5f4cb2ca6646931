"""The job type `js`: JavaScript that runs in a sandboxed worker."""

from __future__ import annotations

from typing import Final

import msgspec

from actors.core.spec.job_types.job_type import JobType, LaunchContext
from actors.core.spec.kinds import LINES, Field, map_of, text
from actors.core.supervisor.launch import Launch, Script
from actors.errors import NotFound
from actors.model.added_keys import NODE_BRANCH, UNCLEAR_ENTRY
from actors.model.ids import MODULE_RE
from actors.model.type_keys import ScriptKeys

_MODULE: Final = text(
    MODULE_RE.pattern, "a module's name, or in jobctl the path of an existing file"
)
_IMPORTED: Final = text(r"[\w./-]{1,256}", "a path such as lib/dates.js")
_FORM: Final = {
    "module": Field(
        "module",
        _MODULE,
        "the name of a stored module, or of one of the `files`; with `code`, the name that stack "
        "traces show for it",
    ),
    "code": Field(
        "code",
        text(r"(?s:.*\S.*)", "JavaScript", lines=True),
        "the source code",
    ),
    "modules": Field(
        "modules",
        map_of(_IMPORTED, LINES),
        "modules that the code imports, as a mapping of path to code",
        "{}",
    ),
    "function": Field(
        "function",
        text(r"[A-Za-z_$][\w$]{0,127}", "a function's name"),
        "the function to call",
        "run, else main",
    ),
}


def _launch(launch: Launch, context: LaunchContext[ScriptKeys, tuple[str, ...]]) -> Launch:
    """Raises NotFound for an unknown module."""
    spec, keys = context.spec, context.keys
    name = keys.first_module(spec)
    if keys.code is None and not spec.files:
        raise NotFound(
            f"there is no module {name}",
            remedy="store it first with `jobctl module put FILE`, or send the file with the job",
        )
    script = Script(
        code=name,
        modules=keys.modules | ({} if keys.code is None else {name: keys.code}),
        function=keys.function,
        labels=spec.labels,
        egress=context.rules,
        job={"id": context.job_id, "name": spec.name, "attempt": context.n, "nodeId": context.node},
        is_fire=bool(keys.registration),
        context=keys.context,
        has_files=bool(spec.files),
        calls_unclear_entry=UNCLEAR_ENTRY in spec.ignore,
        avoids_node_branch=NODE_BRANCH in spec.ignore,
    )
    return msgspec.structs.replace(launch, script=script)


JS: Final = JobType[ScriptKeys, tuple[str, ...]](
    name="js",
    form=_FORM,
    needs=("module", "code"),
    hints=dict.fromkeys(
        ("kill_grace", "kill_signal"),
        "a JavaScript job has no signals; to clean up after a cancellation, use `ctx.signal`",
    ),
    keys=ScriptKeys,
    summary=lambda _, keys: keys.module or keys.code or "",
    has_modules=True,
    files="modules",
    slots=0,
    memory_bytes=128 * 2**20,
    timeout_ms=600_000,
    rules=(),  # networks that are not public, and that jobs may send to
    launch=_launch,
    directory="scripts",
    runner="actors.runners.job_supervisor.scripts.runner:Scripts",
    starts_on_demand=True,
    calls_api=True,
    frees_room_early=True,
)
