"""The keys that only one job type has, with their facts. `JobSpec.backend` stores them by name."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal

import msgspec

from actors.model.build import BuildKeys
from actors.model.key_facts import Requires
from actors.model.spec import JobSpec


def _has_selinux(volumes: list[dict[str, Any]]) -> bool:
    return any("selinux" in volume for volume in volumes)


def _has_free_port(ports: list[str]) -> bool:
    return any(":" not in port for port in ports)


def _has_no_cache(build: dict[str, Any]) -> bool:
    return "no_cache" in build


class CommandKeys(msgspec.Struct, frozen=True):
    """The environment and the volumes of a command. Its other keys are fields of the `JobSpec`."""

    dependencies: Annotated[tuple[str, ...] | None, Requires(9, "packages")] = None
    python: str = ""
    volumes: Annotated[tuple[dict[str, str], ...], Requires(10)] = ()


class ContainerKeys(msgspec.Struct, frozen=True):
    """The keys of a container job."""

    image: str = ""  # empty with `build`
    command: tuple[str, ...] | None = None
    entrypoint: tuple[str, ...] | None = None
    volumes: Annotated[tuple[dict[str, Any], ...], Requires(5, when=_has_selinux)] = ()
    ports: Annotated[tuple[str, ...], Requires(6, when=_has_free_port)] = ()
    network: Annotated[str, Requires(5, when=lambda name: name == "host")] = "bridge"
    shm_size: int | None = None
    tmpfs: dict[str, int] = {}
    pull: Literal["always", "missing", "never"] = "missing"
    registry_auth: str = ""
    extra_hosts: Annotated[tuple[str, ...], Requires(5, "container_options")] = ()
    init: Annotated[bool | None, Requires(5, "container_options")] = None
    ulimits: Annotated[dict[str, dict[str, int]], Requires(5)] = {}
    kill_signal: str = ""  # only TERM, which the `JobSpec` can't tell from its default
    devices: Annotated[tuple[str, ...], Requires(7)] = ()
    build: Annotated[BuildKeys | None, Requires(10), Requires(11, when=_has_no_cache)] = None


class PythonKeys(msgspec.Struct, frozen=True):
    """The keys of a Python job. `dependencies` and `python` include the script block of `code`."""

    module: str = "main.py"
    code: str | None = None
    function: str | None = None
    convert: Annotated[bool, Requires(6), Requires(6, "convert", when=bool)] = False
    methods: dict[str, Any] | None = None
    args: tuple[str, ...] = ()
    dependencies: tuple[str, ...] = ()
    python: str = ""
    reuse: Annotated[bool, Requires(7)] = False
    tagged_input: Annotated[bool, Requires(7, "tagged_input")] = False
    setup: Annotated[str, Requires(7, "setup")] = ""
    around: Annotated[str, Requires(8, "around")] = ""
    retry_for: Annotated[tuple[str, ...], Requires(7, "retry_for")] = ()
    volumes: Annotated[tuple[dict[str, str], ...], Requires(10)] = ()
    idle_ms: Annotated[int, Requires(10)] = 0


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


TYPE_KEYS: Final[dict[str, type[msgspec.Struct]]] = {
    "command": CommandKeys,
    "container": ContainerKeys,
    "js": ScriptKeys,
    "python": PythonKeys,
    "wasm": WasmKeys,
}
