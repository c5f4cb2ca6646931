"""The keys that only one job type has. `JobSpec.backend` stores them by name."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.model.build import BuildKeys
from actors.model.spec import JobSpec


class CommandKeys(msgspec.Struct, frozen=True):
    """The environment and the volumes of a command. Its other keys are fields of the `JobSpec`."""

    dependencies: tuple[str, ...] | None = None
    python: str = ""
    volumes: tuple[dict[str, str], ...] = ()


class ContainerKeys(msgspec.Struct, frozen=True):
    """The keys of a container job."""

    image: str = ""  # empty with `build`
    command: tuple[str, ...] | None = None
    entrypoint: tuple[str, ...] | None = None
    volumes: tuple[dict[str, Any], ...] = ()
    ports: tuple[str, ...] = ()
    network: str = "bridge"
    shm_size: int | None = None
    tmpfs: dict[str, int] = {}
    pull: Literal["always", "missing", "never"] = "missing"
    registry_auth: str = ""
    extra_hosts: tuple[str, ...] = ()
    init: bool | None = None
    ulimits: dict[str, dict[str, int]] = {}
    kill_signal: str = ""  # only TERM, which the `JobSpec` can't tell from its default
    devices: tuple[str, ...] = ()
    build: BuildKeys | None = None


class PythonKeys(msgspec.Struct, frozen=True):
    """The keys of a Python job. `dependencies` and `python` include the script block of `code`."""

    module: str = "main.py"
    code: str | None = None
    function: str | None = None
    convert: bool = False
    methods: dict[str, Any] | None = None
    args: tuple[str, ...] = ()
    dependencies: tuple[str, ...] = ()
    python: str = ""
    reuse: bool = False
    tagged_input: bool = False
    setup: str = ""
    around: str = ""
    retry_for: tuple[str, ...] = ()
    volumes: tuple[dict[str, str], ...] = ()
    idle_ms: int = 0


class ScriptKeys(msgspec.Struct, frozen=True):
    """The keys of a JavaScript job. Only jobs of a registration have the last two."""

    module: str = ""
    code: str | None = None
    modules: dict[str, str] = {}
    function: str | None = None
    registration: str = ""
    context: Any = None

    def first_module(self, spec: JobSpec) -> str:
        """Return the name of the module that the job begins with."""
        return self.module or f"{spec.name}.js"


class WasmKeys(msgspec.Struct, frozen=True):
    """The keys of a WebAssembly job."""

    module: str
    args: tuple[str, ...] = ()
    bare: bool = False
