"""The record that defines a job type: its keys, its slots, its default limits and its launch."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, Generic, Literal, TypeVar

import msgspec

from actors.core.spec.kinds import Field
from actors.core.spec.problems import Problems
from actors.core.supervisor.launch import Launch
from actors.model.extras import Extra
from actors.model.spec import JobSpec

SUMMARY_CHARS: Final = 120  # of a summary that a list of jobs shows

Keys = TypeVar("Keys", bound=msgspec.Struct)
Rules = TypeVar("Rules")
Values = dict[str, Any]


class LaunchContext(msgspec.Struct, Generic[Keys, Rules], frozen=True):
    """The attempt that is about to start, with its job's own keys and the rules of its node."""

    spec: JobSpec
    keys: Keys
    rules: Rules
    open_secret: Callable[[str], str]
    job_id: str
    n: int
    node: str


class JobType(msgspec.Struct, Generic[Keys, Rules], frozen=True, kw_only=True):
    """A job type. Its executor on each node has the same name.

    A node's configuration may replace `slots`, the default limits and `rules`.
    """

    name: str
    # The spec
    form: dict[str, Field]  # the keys that a user may write beside the common keys
    needs: tuple[str, ...]  # a spec must have at least one of these keys
    hints: dict[str, str] = {}  # the message for a key that users know from another tool
    keys: type[Keys]  # the keys that are stored in `JobSpec.backend`, in their stored order
    # Checks keys against each other; gets the written spec and the fields of the `JobSpec`.
    normalize: Callable[[Values, Values, Problems], None] | None = None
    summary: Callable[[JobSpec, Keys], str]  # what a job runs, for lists of jobs
    has_modules: bool = False  # without the key `code`, the key `module` names a stored module
    # Where a job finds its `files` and leaves its `artifacts`: in a directory of the node, which
    # the runner gets as `Launch.cwd`, or in a container. With `modules`, the runner reads the files
    # from that directory as code, and there are no artifacts. Empty: the type has neither key.
    files: Literal["", "directory", "container", "modules"] = ""
    listens: bool = False  # its jobs can listen on a port, so they can be servers
    has_shells: bool = False  # a client may run any other command in its jobs
    # The slots and the default limits
    slots: int | None = None  # its own, 0 for one per core; None shares the slots of the node
    # The next claim may take an attempt's capacity while its finish is committing.
    frees_room_early: bool = False
    memory_bytes: int = 0  # 0: no limit
    timeout_ms: int = 0
    # The launch
    rules: Rules
    # Adds to the launch that all types have. A JobdError fails the attempt with its message.
    launch: Callable[[Launch, LaunchContext[Keys, Rules]], Launch]
    directory: str  # of its job supervisor, inside the data directory
    runner: str = ""  # `module:class`; empty for the runners of commands and containers
    needs_engine: bool = False  # only a node with a container engine runs it
    extra: Extra | None = None  # only a node on which this is installed runs it
    starts_on_demand: bool = False  # its job supervisor starts with the node's first such job
    has_token: bool = False  # each attempt gets an API token as `Launch.token`
    calls_api: bool = False  # running jobs call the API, so their attempts have receipts

    def keys_of(self, spec: JobSpec) -> Keys:
        """Return the keys of a job of this type."""
        return msgspec.convert(spec.backend, self.keys)
