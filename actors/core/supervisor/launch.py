"""A launch, which tells a job supervisor how to run an attempt, and its parts for each job type.

These types travel in the frames of `supervisor_protocol.py`, so new fields are only appended.
"""

from __future__ import annotations

from operator import attrgetter
from typing import Any, Final, Literal, NamedTuple

import msgspec

from actors.core.supervisor.container_rules import Injection
from actors.model.gpu import GpuGrant
from actors.model.volume import ISOLATED

LEAST_SHM_BYTES: Final = 2**30  # for a container without `shm_size`


class SecretValues(msgspec.Struct, frozen=True, array_like=True):
    """Decrypted secrets by variable name.

    They are sent over a socket, but never written to a file.
    """

    by_variable: dict[str, str] = {}
    in_files: tuple[str, ...] = ()  # outside a pool, the node writes these files

    @property
    def to_mask(self) -> tuple[str, ...]:
        """All values that the job can read."""
        return (*self.by_variable.values(), *self.in_files)

    def __repr__(self) -> str:
        """Show only the variables' names, because the text may end up in a log."""
        return f"SecretValues({', '.join(self.by_variable)})"


class Command(NamedTuple):
    """The part of a `Launch` that only the runner of commands reads."""

    argv: tuple[str, ...]
    cwd: str | None  # None: a directory of its own, which goes with the spool
    user: str | None
    umask: int
    stdin_input: bool  # stdin reads the input instead of /dev/null
    nofile: int | None
    fsize_bytes: int | None
    nproc: int | None


class Volume(msgspec.Struct, frozen=True, array_like=True):
    """A mount of a container. Its source is an absolute path or the name of an engine's volume."""

    source: str
    target: str
    read_only: bool = False
    selinux: str = ""  # `shared` or `private`: the label that the source gets
    is_own: bool = False  # the node has added it, so its source needs no check


class Build(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """How to build a container's image. Both directories are on the node."""

    dockerfile: str  # a path among the files of the context
    args: dict[str, str] = {}
    target: str = ""
    directory: str = ""  # of the attempt: it lists the files of the context
    chunks: str = ""  # the chunk store that has those files
    secrets: SecretValues = SecretValues()  # by the ids with which the Dockerfile may mount them
    no_cache: bool = False  # only an image that was built without the cache since `submitted_ms`
    submitted_ms: int = 0
    job: str = ""  # its tasks and attempts share one image
    attempt: int = 0  # the number; tasks share the failure of a build, but a retry doesn't
    project: str = ""  # the same for builds whose files are probably similar


class Container(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """A container job's settings. A field that is None has the image's default."""

    image: str
    command: tuple[str, ...] | None = None
    entrypoint: tuple[str, ...] | None = None
    volumes: tuple[Volume, ...] = ()
    volume_roots: tuple[str, ...] = ()  # paths of volumes must be in one of them
    ports: tuple[str, ...] = ()
    network: str = "bridge"
    shm_bytes: int = LEAST_SHM_BYTES
    pull: Literal["always", "missing", "never"] = "missing"
    login: SecretValues = SecretValues()  # `username` and `password` for the image's registry
    name: str = ""  # by which others in its network find it
    engine_socket: bool = False  # whether it gets the engine's
    gpu_injection: Injection = "auto"  # how it gets the cards of the `Launch`
    tmpfs: dict[str, int] = {}  # sizes in bytes, by path
    extra_hosts: tuple[str, ...] = ()  # NAME:ADDRESS
    init: bool | None = None
    ulimits: dict[str, tuple[int, int]] = {}  # soft and hard, by name
    has_kill_signal: bool = False  # the job chose TERM, so the image's stop signal doesn't count
    new_privileges: bool = False  # whether its processes can gain privileges
    data: str = ""  # the node's data directory, which no volume may show
    data_entries: tuple[str, ...] = ()  # patterns of JobD's entries there; others may be mounted
    devices: tuple[str, ...] = ()  # SOURCE[:TARGET][:PERMISSIONS]
    has_shm_size: bool = True  # the job chose `shm_bytes`, so the machine's memory doesn't count
    build: Build | None = None  # the node builds `image` instead of pulling it
    waited_ms: int = 0  # since the job's submission; the engine doesn't have the cluster's clock
    definition: int | None = None  # the revision of the job's definition, unless it ran by hand
    login_secret: str = ""  # the name of the secret behind `login`
    has_pull: bool = True  # the job chose `pull`, so a pool's default doesn't count
    wants_newest: bool = False  # it pulls `latest` if the registry has a newer image
    hidden: tuple[str, ...] = ()  # of a confined job: real paths that no volume may show


class Script(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """A JavaScript job's code. `code` is its main module."""

    code: str
    modules: dict[str, str]  # sources by name
    function: str | None = None  # to call; None: `run` or `main`
    labels: dict[str, str] = {}
    job: dict[str, str | int] = {}  # as `ctx.job` has it
    egress: tuple[str, ...] = ()  # networks that are not public, and that it may send to
    is_fire: bool = False  # of a registration: while the module loads, it registers nothing
    context: Any = None  # of that registration
    has_files: bool = False  # the files in `Launch.cwd` are further modules
    calls_unclear_entry: bool = False  # JobD may call an entry to which the script refers
    avoids_node_branch: bool = False  # code that tests for `process` finds none


class Reuse(msgspec.Struct, frozen=True, array_like=True):
    """Lets a call run in a worker whose earlier calls had the same `key`."""

    key: bytes
    has_files: bool = False  # a new worker needs `WorkerFiles`
    has_cwd: bool = False  # the job has chosen its directory
    obstacle: str = ""  # the setting for which it needs a new process after all
    gpu_kind: str = ""  # the kind of a `GpuWorker`, which keeps the `gpus`
    gpus: tuple[GpuGrant, ...] = ()
    idle_ms: int = 0  # how long the worker stays after the call; 0 is the default
    version: int = 0  # of its app, if it is a call by name
    function: str = ""  # identifies its function across versions; empty if no start is explained


class Python(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """A Python job's module. Its directory, user and limits are those of the `Launch`."""

    module: str  # a relative path
    code: str | None = None  # None: the module is in the working directory
    function: str | None = None  # None: the module runs as a script
    args: tuple[str, ...] = ()
    dependencies: tuple[str, ...] = ()
    versions: str = ""  # of Python, as a specifier
    reuse: Reuse | None = None


class Packages(msgspec.Struct, frozen=True, array_like=True):
    """The environment in which the command of a job with a project runs."""

    dependencies: tuple[str, ...] = ()
    versions: str = ""  # of Python, as a specifier


class Work(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """The files that a container gets and leaves. Both directories are on the node."""

    directory: str  # of the attempt: it lists the files to copy in, and receives the artifacts
    chunks: str  # the chunk store that has those files
    has_volume: bool  # False if all files have absolute targets and there are no artifacts
    first_folder: str  # where the container starts if it has no volume and no directory of its own
    artifacts: tuple[str, ...] = ()  # patterns
    has_relative_paths: bool = False  # among its files and artifacts
    changes: tuple[tuple[str, str], ...] = ()  # the fields of each of the artifacts' `Changes`


class Wasm(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """A WebAssembly job's module, which is in the working directory of the `Launch`."""

    module: str  # a relative path
    args: tuple[str, ...]
    memory_bytes: int  # of all the guest's linear memories together
    is_bare: bool  # the guest gets no directories


class PoolDataset(msgspec.Struct, frozen=True, array_like=True):
    """A dataset in the chunk store of the attempt's `Work`, and the `folder` where it appears."""

    name: str
    digest: str
    folder: str
    is_copied: bool = False


class FolderTerms(NamedTuple):
    """The terms for the folder of an attempt in a pool that isn't resumable."""

    costly_after_ms: int  # the work is costly once it has run for this long
    most_bytes: int = 0  # a supervisor or a gateway of 0.9.0 needs this 0, which means no limit


class InPool(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """What only an attempt in a pool has. Its CPU and memory are those of the `Launch`."""

    gpus: int = 0  # how many; the pool chooses them
    start_within_ms: int = 0  # it is cancelled if it still waits after this time; 0: no limit
    is_adopted: bool = False  # another supervisor may have handed it over, so this one must not
    has_other_secrets: bool = False  # it may have started with values that can no longer be masked
    level: int = 0  # the cluster schema version; only the previous release's supervisors read it
    results: str = ""  # the attempt's directory, if a function's result may have files
    secret_paths: tuple[str, ...] = ()  # the target of each value in `SecretValues.in_files`
    datasets: tuple[PoolDataset, ...] = ()
    copy_every_ms: int = 0  # how often its files return to the holder; 0: only at its end
    continues: bool = False  # an earlier attempt may have saved something
    folder_terms: FolderTerms | None = None  # None if its folder returns as saved state

    rank: tuple[int, int] = (0, 0)  # its priority at the handover, and a number that breaks ties


class Isolation(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """The paths of the node that matter to an isolated job, besides those of the system."""

    data: str  # the node's data directory
    shared: tuple[str, ...] = ()  # folders that the job may read
    hidden: tuple[str, ...] = ()  # real paths that it must not see, even in those folders
    volumes: tuple[Volume, ...] = ()  # the attempt's own parts of the data directory
    value_folders: dict[str, str] = {}  # for a call's large values, by the variables that name them
    scope: str = ISOLATED  # the jobs of a scope share their home and their environments


_OF_COMMAND: Final = attrgetter(*Command._fields)


class Launch(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """Everything that is needed to run an attempt. A limit of 0 or None means no limit.

    Released versions read this as one flat array, which may only grow at its end. That is why the
    fields of a `command` are mixed with the common fields. Every other job type is a single field
    with its own type.

    The job's environment has the supervisor's PATH, HOME, LANG and TZ, then `secrets` and
    `environment`, then JOBD_OUTPUT (a file for its output), JOBD_INPUT (if it has an input) and
    JOBD_ATTEMPT_KEY. Secrets are masked in its log, and kept out of its inline output.
    """

    argv: tuple[str, ...]
    environment: dict[str, str] = {}
    cwd: str | None = None
    user: str | None = None
    umask: int = 0o077
    kill_signal: str = "TERM"
    kill_grace_ms: int = 10_000  # used by the supervisor's own kills; `Kill` brings its own
    input_json: bytes | None = None
    stdin_input: bool = False
    timeout_ms: int = 0
    idle_timeout_ms: int = 0  # since the last byte on stdout or stderr
    memory_bytes: int = 0
    cpu_milli: int = 0
    nofile: int | None = None
    fsize_bytes: int | None = None
    nproc: int | None = None
    log_bytes: int = 0  # kept of stdout and stderr together
    line_bytes: int = 0  # a longer line is cut into pieces
    output_bytes: int = 0  # a larger $JOBD_OUTPUT ends the attempt
    secrets: SecretValues = SecretValues()
    refusal: str = ""  # why it can't be launched: it is registered and ends, and nothing is spawned
    container: Container | None = None  # its cwd, user and limits are those of the fields above
    gpus: tuple[str, ...] = ()  # UUIDs of the cards that it may use; none: as if nothing was said
    script: Script | None = None
    checkpoint: str = ""  # a directory to be there for it, which outlives it
    gpu_indexes: tuple[int, ...] = ()  # of `gpus`, if CUDA is known to number them the same way
    python: Python | None = None
    token: str = ""  # for the API, valid while it runs; masked in its log
    work: Work | None = None
    wasm: Wasm | None = None
    pool: InPool | None = None
    interactive: bool = False  # a placeholder runs, and the job's command waits for an `Exec`
    has_text_output: bool = False  # $JOBD_OUTPUT holds plain text instead of JSON
    folder: str = ""  # on the node: the working directory that the job's attempts share
    notes: tuple[str, ...] = ()  # sentences for the start of the log
    isolation: Isolation | None = None
    packages: Packages | None = None
    ignore: tuple[str, ...] = ()  # the codes of the notices that stay out of the log
    keeps_all_after_ms: int | None = None  # the run time from which a container keeps all it wrote

    @property
    def secret_files(self) -> dict[str, str]:
        """The secrets that a pool has to write, by their targets."""
        paths = self.pool.secret_paths if self.pool is not None else ()
        return dict(zip(paths, self.secrets.in_files, strict=False))

    @property
    def command(self) -> Command:
        """The fields that describe a command job."""
        return Command(*_OF_COMMAND(self))
