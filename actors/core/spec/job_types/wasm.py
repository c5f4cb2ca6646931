"""The job type `wasm`: a WASI module or component, which is one of the job's files."""

from __future__ import annotations

from typing import Final

import msgspec

from actors.core.spec.job_types.job_type import JobType, LaunchContext, Values
from actors.core.spec.job_types.process import PROCESS
from actors.core.spec.kinds import BOOLEAN, LINES, Field, list_of, text
from actors.core.spec.problems import Problems
from actors.core.supervisor.launch import Launch, Wasm
from actors.errors import InvalidInput
from actors.model import extras
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec
from actors.model.type_keys import WasmKeys

_FORM: Final = {
    "module": Field(
        "module",
        text(r".+", "a path such as resize.wasm", most=256),
        "a `.wasm` or `.wat` file beside the spec, which the client sends, or one of the `files`",
    ),
    "args": Field("args", list_of(LINES), "the arguments after the module's name", "[]"),
    "stdin": PROCESS["stdin"],
    "output_format": PROCESS["output_format"],
    "bare": Field(
        "bare",
        BOOLEAN,
        "give the module no directories, and no variables except those in `environment`",
        "false",
    ),
}


def _normalize(written: Values, values: Values, problems: Problems) -> None:
    own = values["backend"]
    if own.get("module") and not values.get("files"):
        # The module can only be on the client's machine, and a node says so when it refuses this.
        values["files"] = (FileSource(source=own["module"]),)
    if own.get("bare") and values.get("artifacts"):
        problems.add(("artifacts",), "a bare module has no directory to leave artifacts in")
    if (values.get("resources") or {}).get("gpu"):
        problems.add(("resources", "gpu"), "a WebAssembly module can't use a GPU")


def _summary(spec: JobSpec, keys: WasmKeys) -> str:
    return " ".join((keys.module, *keys.args))


def _launch(launch: Launch, context: LaunchContext[WasmKeys, None]) -> Launch:
    """Limit the guest's memory rather than its process, which may also have to compile it."""
    keys = context.keys
    if keys.module.startswith("/") or ".." in keys.module.split("/"):
        raise InvalidInput(
            f"the module {keys.module} is outside the job's working directory; give its path "
            "among the job's files"
        )
    wasm = Wasm(
        module=keys.module, args=keys.args, memory_bytes=launch.memory_bytes, is_bare=keys.bare
    )
    environment = context.spec.environment if keys.bare else launch.environment
    return msgspec.structs.replace(launch, wasm=wasm, environment=environment, memory_bytes=0)


WASM: Final = JobType(
    name="wasm",
    form=_FORM,
    needs=("module",),
    hints=dict.fromkeys(
        ("kill_grace", "kill_signal"),
        "a WebAssembly job has no signals, so it stops at once; remove this key",
    ),
    keys=WasmKeys,
    normalize=_normalize,
    summary=_summary,
    files="directory",
    frees_room_early=True,
    memory_bytes=256 * 2**20,
    rules=None,
    launch=_launch,
    directory="wasm",
    runner="actors.runners.job_supervisor.wasm.runner:Guests",
    extra=extras.WASM,
    starts_on_demand=True,
)
