"""Load the typed configuration from the file, then `JOBD_CFG_<SECTION>__<KEY>`, then the flags.

The settings that admins have changed remotely come last (`upgrade/overlay.py`). A restored
node takes the keys that none of these set from its predecessor (`portable.py`).

An unknown key or a value of the wrong type stops the start, with a one-line error that names the
key. There are no keys for features that don't exist.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from pathlib import Path
from types import NoneType
from typing import Annotated, Any, Final, Literal, NamedTuple, TypeVar, get_args, get_origin

import msgspec

from actors import limits
from actors.core.security.url_policy import parse_networks
from actors.core.spec.quantity import DURATION_PATTERN, SIZE_PATTERN, duration_ms, size
from actors.core.supervisor.container_rules import ContainerRules, Injection
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.text.choices import with_choices
from actors.errors import ConfigError, InvalidInput
from actors.model.devices import is_listable_device
from actors.model.ids import NAME_RE
from jobd.node.config.cluster import ClusterSection
from jobd.node.config.http import HttpSection
from jobd.node.config.kafka import StreamsSection
from jobd.node.config.pools import check_pools
from jobd.node.config.portable import INHERITED, PORTABLE
from jobd.node.config.s3 import S3Section

_Section = TypeVar("_Section", bound=msgspec.Struct)
_POOLS: Final = "execution.pools."
_NO_PLACE: Final = "the configuration"
_WANTED: Final[dict[Any, str]] = {
    bool: "give true or false",
    int: "give a whole number",
    float: "give a number",
    dict[str, Any]: "give a mapping",
    dict[str, PoolSettings]: "give a mapping from each pool's name to its settings",
    dict[str, str]: "give a mapping of strings (in an environment variable: a=b,c=d)",
    tuple[str, ...]: "give a list of strings (in an environment variable: a,b)",
}


def _form(pattern: str, description: str) -> msgspec.Meta:
    """Constrain a text. Errors show the description instead of the pattern."""
    return msgspec.Meta(pattern=f"^(?:{pattern})$", description=description)


_NAME: Final = _form(
    f"({NAME_RE.pattern})?", "up to 63 lowercase letters, digits, dots, hyphens and underscores"
)
_DAYS: Final = _form("[1-9][0-9]{0,4}d", "a number of days such as 90d")
_SOCKET: Final = _form("(unix:///.+)?", "a Unix socket such as unix:///var/run/docker.sock")
_ENGINE: Final = _form(
    r"((cri\+)?unix:///.+)?",
    "a socket such as unix:///var/run/docker.sock or cri+unix:///run/containerd/containerd.sock",
)
_SIZE: Final = _form(SIZE_PATTERN, "a size such as 256MiB")
_FLOOR: Final = _form(f"auto|{SIZE_PATTERN}", "a size such as 10GiB, or auto")
_DURATION: Final = _form(DURATION_PATTERN, "a duration such as 10m")


class NodeSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """node: who and how much."""

    name: Annotated[str, _NAME] = ""
    data: Annotated[str, msgspec.Meta(min_length=1)] = "./jobd-data"
    slots: Annotated[int, msgspec.Meta(ge=0, le=1024)] = 0  # 0: one for each core
    labels: dict[str, str] = {}
    wait_when_away: Annotated[str, _DURATION] = "0s"
    keep_awake: bool = False
    copy_artifacts_up_to: Annotated[str, _SIZE] = "1GiB"
    remote_upgrades: bool = False

    @property
    def copied_artifacts_bytes(self) -> int:
        """The size up to which a voter copies the artifacts of this node's attempts."""
        return size(self.copy_artifacts_up_to) or 0

    @property
    def away_wait_ms(self) -> int:
        """How long attempts that can run nowhere else wait for this node once it is lost."""
        return duration_ms(self.wait_when_away) or 0


class AuthSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """auth: off only on loopback, and only when asked for by the flag's long name."""

    enabled: bool = True


class HistorySection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """storage.history: how long the history keeps, and whether old days go to Parquet files."""

    retention: Annotated[str, _DAYS] = "90d"
    parquet: bool = True

    @property
    def keep_days(self) -> int:
        """The retention in whole days."""
        return int(self.retention.removesuffix("d"))


class FilesSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """storage.files: the share of the disk that the files and artifacts of jobs may take."""

    max_percent: Annotated[int, msgspec.Meta(ge=1, le=100)] = limits.FILES_DISK_PERCENT


class FailedFoldersSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """storage.failed_folders: how long the folder of a finished job or attempt stays."""

    keep: Annotated[str, _DURATION] | None = None  # a day, and costly work stays longer

    @property
    def keep_ms(self) -> int:
        """The time in milliseconds. With 0, only uncollected artifacts stay."""
        return (duration_ms(self.keep) or 0) if self.keep else limits.FOLDER_KEEP_S * 1000


class SizeSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """storage.logs and storage.outputs: the size beyond which the oldest are deleted."""

    max_size: Annotated[str, _SIZE] = f"{limits.LOG_KEEP_BYTES // 2**30}GiB"

    @property
    def max_bytes(self) -> int:
        """The size in bytes."""
        return size(self.max_size) or 0


class StorageSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """storage: the engine of the image, and the history."""

    engine: Literal["sqlite", "rocksdb", "memory"] = "sqlite"
    history: HistorySection = HistorySection()
    failed_folders: FailedFoldersSection = FailedFoldersSection()
    files: FilesSection = FilesSection()
    logs: SizeSection = SizeSection()
    outputs: SizeSection = SizeSection()
    min_free: Annotated[str, _FLOOR] = "auto"

    @property
    def min_free_bytes(self) -> int | None:
        """The free space at which the node stops accepting work. None depends on the disk."""
        return None if self.min_free == "auto" else size(self.min_free) or 0


class LogSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """log: what the node says of itself on stderr."""

    level: Literal["debug", "info", "warning", "error"] = "info"
    format: Literal["json", "pretty"] = "pretty"


class TelemetrySection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """telemetry: metrics on a port of their own, empty turns them off; where traces go."""

    metrics: str = "127.0.0.1:9090"
    otlp_endpoint: str = ""


class HooksSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """hooks: which networks that are not public they may send to."""

    allowed_networks: tuple[str, ...] = ()

    def check(self) -> None:
        """Raise ConfigError for what is not a network."""
        _check_networks("hooks.allowed_networks", self.allowed_networks)


def _check_networks(key: str, texts: tuple[str, ...]) -> None:
    try:
        parse_networks(texts)
    except InvalidInput as error:
        raise ConfigError(f"{key}: {error.message}", remedy=error.remedy) from None


class ContainerSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """execution.container: the engine, empty finds it, and what its containers may be and have."""

    docker_host: Annotated[str, _SOCKET] = ""
    volume_roots: tuple[str, ...] = ()  # none: the home of the node's user
    allowed_images: tuple[str, ...] = ()  # none: all
    engine_socket: tuple[str, ...] = ()
    host_network: tuple[str, ...] = ()
    new_privileges: tuple[str, ...] = ()
    engine: Annotated[str, _ENGINE] = ""
    devices: tuple[str, ...] = ()
    allow_builds: bool | None = None  # None: unless the node restricts images or isolates all jobs

    def check(self) -> None:
        """Raise ConfigError if two engines are named, or if a device's path is invalid."""
        for path in self.devices:
            if not is_listable_device(path):
                raise ConfigError(
                    f"execution.container.devices: {path!r} is not the path of a device",
                    remedy="List devices or folders of devices, such as /dev/dri, without "
                    "wildcards, targets or permissions.",
                )
        if self.engine and self.docker_host and self.engine != self.docker_host:
            raise ConfigError(
                "execution.container.engine and execution.container.docker_host name different "
                "engines"
            )

    @property
    def address(self) -> str:
        """The engine that is configured, or an empty text."""
        return self.engine or self.docker_host

    @property
    def roots(self) -> tuple[str, ...]:
        """The `volume_roots` that apply, as they are written."""
        return self.volume_roots or ("~",)

    @property
    def rules(self) -> ContainerRules:
        """What a node checks before it starts a container."""
        roots = tuple([str(Path(root).expanduser()) for root in self.roots])
        return ContainerRules(
            roots,
            self.allowed_images,
            self.engine_socket,
            host_network=self.host_network,
            new_privileges=self.new_privileges,
            devices=self.devices,
        )


class GpuSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """execution.gpu: how jobs share the cards with each other and with the machine's owner.

    Containers get their cards by `injection`; `auto` finds out how the engine does it. The
    `headroom` of each card stays free. While a `foreign` program uses one, new jobs `wait` for it,
    `share` it, or those that run are ended, too (`evict`); those in `ignored_programs` don't count.
    Programs count once they have used `foreign_load_percent` of the card's time, and
    `foreign_memory_percent` of its memory above the idle level, for `foreign_after`.
    """

    injection: Injection = "auto"
    headroom: Annotated[str, _SIZE] = "256MiB"
    foreign: Literal["wait", "share", "evict"] = "wait"
    ignored_programs: tuple[str, ...] = ()
    foreign_load_percent: Annotated[int, msgspec.Meta(ge=0, le=100)] = 25
    foreign_memory_percent: Annotated[int, msgspec.Meta(ge=1, le=100)] = 10
    foreign_after: Annotated[str, _DURATION] = "15s"

    @property
    def headroom_bytes(self) -> int:
        """The headroom in bytes."""
        return size(self.headroom) or 0


class JsSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """execution.js: scripts at a time (0: one for each core), and what one takes by itself."""

    workers: Annotated[int, msgspec.Meta(ge=0, le=1024)] = 0
    memory: Annotated[str, _SIZE] = "128MiB"
    timeout: Annotated[str, _DURATION] = "10m"
    egress: tuple[str, ...] = ()  # networks that are not public, and that scripts may send to

    def check(self) -> None:
        """Raise ConfigError for what is not a network."""
        _check_networks("execution.js.egress", self.egress)

    @property
    def limits(self) -> dict[str, int]:
        """The default limits, as fields of the job type."""
        return {
            "memory_bytes": size(self.memory) or 0,
            "timeout_ms": duration_ms(self.timeout) or 0,
        }


class ExecutionSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """execution: what runs jobs."""

    container: ContainerSection = ContainerSection()
    gpu: GpuSection = GpuSection()
    js: JsSection = JsSection()
    s3: S3Section = S3Section()
    download_networks: tuple[str, ...] = ()  # not public, but allowed for the URLs of `files`
    pools: dict[str, PoolSettings] = {}
    inherit_env: tuple[str, ...] = ()
    isolate: bool = False

    @property
    def allows_builds(self) -> bool:
        """Whether jobs may have `build`."""
        if self.container.allow_builds is not None:
            return self.container.allow_builds
        # A Dockerfile can run any image, and reaches more of the machine than an isolated job.
        return not (self.container.allowed_images or self.isolate)

    def check(self) -> None:
        """Raise ConfigError for a value that can't be used."""
        _check_networks("execution.download_networks", self.download_networks)
        self.container.check()
        self.s3.check()
        check_pools(self.pools)
        for entry in self.inherit_env:
            name = entry.partition("=")[0]
            if not name.isidentifier() or "\0" in entry:
                raise ConfigError(
                    f"execution.inherit_env: {name!r} is not a variable",
                    remedy="Write each entry as NAME or NAME=VALUE, without wildcards.",
                )
            if name.startswith("JOBD_") or name == "CUDA_VISIBLE_DEVICES":
                raise ConfigError(
                    f"execution.inherit_env: jobs can't inherit {name}, which JobD manages"
                )


class Config(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The configuration of a node."""

    node: NodeSection = NodeSection()
    http: HttpSection = HttpSection()
    cluster: ClusterSection = ClusterSection()
    auth: AuthSection = AuthSection()
    storage: StorageSection = StorageSection()
    log: LogSection = LogSection()
    telemetry: TelemetrySection = TelemetrySection()
    hooks: HooksSection = HooksSection()
    execution: ExecutionSection = ExecutionSection()
    streams: StreamsSection = StreamsSection()


class Overlay(NamedTuple):
    """Values that replace all others, written as in environment variables, and their source."""

    place: str
    settings: Mapping[str, str]


def load(
    path: Path | None,
    environment: Mapping[str, str],
    flags: Mapping[str, Any],
    overlay: Overlay | None = None,
    *,
    inherits: bool = False,
) -> Config:
    """Return the configuration. `flags` has keys `section.key`. Raises ConfigError."""
    merged: dict[str, Any] = _file(path) if path is not None else {}
    origin = {f"{s}.{k}": str(path) for s, keys in merged.items() for k in keys}
    if "JOBD_DATA" in environment:
        merged.setdefault("node", {})["data"] = environment["JOBD_DATA"]
        origin["node.data"] = "JOBD_DATA"
    for name, text in environment.items():
        if name.startswith("JOBD_CFG_"):
            key = name.removeprefix("JOBD_CFG_").lower().replace("__", ".")
            _put(merged, key, _from_text(key, text), name)
            origin[key] = name
    for name, value in flags.items():
        _put(merged, name, value, "the command line")
        origin[name] = "the command line"
    if overlay is not None:
        for key, text in overlay.settings.items():
            _put(merged, key, _from_text(key, text), overlay.place)
            origin[key] = overlay.place
    config = _checked(merged, origin)
    if not (inherits and os.path.exists(file := Path(config.node.data, INHERITED))):  # noqa: PTH110
        return config
    _inherit(merged, _file(file), "", origin, str(file))
    return _checked(merged, origin)


def _inherit(
    merged: dict[str, Any], given: dict[str, Any], prefix: str, origin: dict[str, str], place: str
) -> None:
    """Add the inherited keys of a section that aren't set yet. Raises ConfigError."""
    for name, value in given.items():
        key = f"{prefix}{name}"
        if key in PORTABLE:
            if name not in merged:
                merged[name], origin[key] = value, place
        elif isinstance(value, dict) and any(each.startswith(f"{key}.") for each in PORTABLE):
            _inherit(merged.setdefault(name, {}), value, f"{key}.", origin, place)
        else:
            raise ConfigError(
                f"{key} (from {place}) is not a key that a node can inherit",
                remedy="remove it, or move it to the node's configuration file",
            )


def is_key(name: str) -> bool:
    """Return whether a dotted name is a key of the configuration, or part of a pool's settings."""
    return name in _types() or name.startswith(_POOLS)


def _put(merged: dict[str, Any], key: str, value: Any, place: str) -> None:
    *sections, last = key.split(".")
    for section in sections:
        merged = merged.setdefault(section, {})
        if not isinstance(merged, dict):
            raise ConfigError(f"{key} (from {place}) is not a known key")
    if not sections:
        raise ConfigError(
            f"{key} (from {place}) is not a known key",
            remedy=f"name a section and a key: JOBD_CFG_{last.upper()}__KEY",
        )
    merged[last] = value


def _file(path: Path) -> dict[str, Any]:
    import yaml

    def as_text(node: yaml.Node) -> yaml.Node:
        is_typed = node.tag.endswith((":int", ":float", ":bool", ":timestamp"))
        return yaml.ScalarNode("tag:yaml.org,2002:str", node.value) if is_typed else node

    class Loader(yaml.CSafeLoader):
        """Rejects duplicate keys, of which YAML would keep the last, and reads labels as text."""

        def construct_mapping(self, node: Any, deep: bool = False) -> dict[Any, Any]:
            names = [key.value for key, _ in node.value]
            for i, name in enumerate(names):
                if name in names[:i]:
                    mark = node.value[i][0].start_mark
                    raise yaml.MarkedYAMLError(
                        problem=f"the key {name} appears twice", problem_mark=mark
                    )
            for key, value in node.value:
                if key.value == "labels" and isinstance(value, yaml.MappingNode):
                    value.value = [tuple(map(as_text, pair)) for pair in value.value]
            return super().construct_mapping(node, deep)

    try:
        document = yaml.load(path.read_bytes(), Loader=Loader)  # noqa: S506 - a safe one
    except OSError as error:
        raise ConfigError(
            f"the configuration {path} can't be read: {error.strerror}",
            remedy="give a readable file with --config",
        ) from None
    except yaml.YAMLError as error:
        first = " ".join(str(error).split())
        raise ConfigError(
            f"{path} is not YAML: {first}", remedy="fix the file, and save it as UTF-8"
        ) from None
    if document is None:
        return {}
    if not isinstance(document, dict) or not all(isinstance(v, dict) for v in document.values()):
        raise ConfigError(
            f"{path} must contain a mapping of sections, each with its keys",
            remedy="for example `node: {slots: 4}`",
        )
    return {str(s): {str(k): v for k, v in keys.items()} for s, keys in document.items()}


def _converted(given: Any, kind: type[_Section], prefix: str, origin: dict[str, str]) -> _Section:
    """Return the section whose keys start with `prefix`. Raises ConfigError."""
    if isinstance(given, dict):
        _check_names(given, kind, prefix, origin)
    try:
        return msgspec.convert(given, kind, strict=True)
    except msgspec.ValidationError as error:
        message, _, where = with_choices(error, kind).partition("`$.")
        message = message.removesuffix(" - at ").replace(" - at `key` in ", " as a key")
        if " matching regex " in message:
            message = "the value is not valid"
        key = where.rstrip("`").partition("[")[0]
        name = f"{prefix}{key}".rstrip(".")
        cause = f"{name} (from {_place(name, origin)}): {message}"
        raise ConfigError(cause, remedy=_remedy(key, kind)) from None


def _checked(merged: dict[str, Any], origin: dict[str, str]) -> Config:
    pools = merged.get("execution", {}).get("pools")
    for name, pool in pools.items() if isinstance(pools, dict) else ():
        _converted(pool, PoolSettings, f"{_POOLS}{name}.", origin)  # so that errors name the pool
    config = _converted(merged, Config, "", origin)
    cluster = config.cluster.settled(merged.get("cluster", {}))
    config = msgspec.structs.replace(config, cluster=cluster)
    config.cluster.check()
    config.http.check()
    config.http.check_acme(config.cluster.advertise)
    config.streams.kafka.check(config.cluster.advertise)
    _check_networks("http.trusted_proxies", config.http.trusted_proxies)
    config.hooks.check()
    config.execution.js.check()
    config.execution.check()
    return config


def _check_names(given: dict[str, Any], kind: Any, prefix: str, origin: dict[str, str]) -> None:
    """Refuse a name that is not of this section, or of one within it. Raises ConfigError."""
    known = _fields(kind)
    for name, value in given.items():
        key = f"{prefix}{name}"
        if name not in known:
            noun = "key" if prefix else "section"
            raise _unknown(key, [prefix + k for k in known], noun, _place(key, origin))
        if _is_section(known[name]) and isinstance(value, dict):
            _check_names(value, known[name], f"{key}.", origin)


def _fields(section: Any) -> dict[str, Any]:
    """Return the type of each key of a section. An optional key has the type of its value."""
    types = {field.name: field.type for field in msgspec.structs.fields(section)}
    return {key: get_args(of)[0] if NoneType in get_args(of) else of for key, of in types.items()}


def _is_section(kind: Any) -> bool:
    return isinstance(kind, type) and issubclass(kind, msgspec.Struct)


def _place(key: str, origin: dict[str, str]) -> str:
    """Return where a key was set: by itself, with a key below it, or with the key that it is in."""
    below = (place for name, place in origin.items() if name.startswith(f"{key}."))
    above = (place for name, place in origin.items() if key.startswith(f"{name}."))
    return origin.get(key) or next(below, "") or next(above, _NO_PLACE)


def _remedy(key: str, section: Any) -> str:
    wanted = _declared(key, section)
    if _is_section(wanted):
        return f"give a mapping with the keys {', '.join(wanted.__struct_fields__)}"
    if get_origin(wanted) is Literal:
        return f"give one of {', '.join(get_args(wanted))}"
    if get_origin(wanted) is Annotated and (form := get_args(wanted)[1].description):
        return f"give {form}"
    return _WANTED.get(_types(section)[key], "give a text")


def _declared(key: str, kind: Any) -> Any:
    """Return the type of a key or section within a section, with its constraints."""
    for name in filter(None, key.split(".")):
        kind = _fields(kind)[name]
    return kind


def _unknown(name: str, known: list[str], noun: str, place: str) -> ConfigError:
    import difflib  # only a wrong key needs it

    near = difflib.get_close_matches(name, known, 1)
    hint = f"did you mean {near[0]}?" if near else f"known: {', '.join(known)}"
    return ConfigError(f"{name} (from {place}) is not a known {noun}", remedy=hint)


def _from_text(key: str, text: str) -> Any:
    """Give the text of an environment variable the type of its key; lists by comma."""
    wanted = _types().get(key)
    if key.startswith(_POOLS):
        wanted = _types(PoolSettings).get(key.removeprefix(_POOLS).partition(".")[2])
    if wanted is float:
        return float(text) if text.replace(".", "", 1).isdecimal() else text
    if wanted is bool:
        return {"true": True, "1": True, "false": False, "0": False}.get(text.lower(), text)
    if wanted is int:
        return int(text) if re.fullmatch("-?[0-9]{1,30}", text) else text
    if wanted == tuple[str, ...]:
        return [part for part in text.split(",") if part]
    if wanted == dict[str, str]:
        pairs = [part.partition("=") for part in text.split(",") if part]
        return {k: v for k, _, v in pairs} if all(equals for _, equals, _ in pairs) else text
    return text


def _types(kind: Any = Config, prefix: str = "") -> dict[str, Any]:
    """The type of each key, without its bounds."""
    types: dict[str, Any] = {}
    for name, of in _fields(kind).items():
        key = f"{prefix}{name}"
        if _is_section(of):
            types |= _types(of, f"{key}.")
        else:
            types[key] = get_args(of)[0] if get_origin(of) is Annotated else of
    return types
