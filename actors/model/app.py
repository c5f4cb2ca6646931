"""`app/<name>`: the versions of a deployed app, and the calls that follow the current version."""

from __future__ import annotations

from typing import Annotated, Any

import msgspec
from msgspec import Meta

from actors.model.origin import Origin

_Index = Annotated[int, Meta(ge=0)]


class Function(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A function that can be called by name. Its job spec is one of the `bases`, plus its `keys`.

    `queues` has the base for each queue that a caller may choose. `parameters` names the positional
    arguments. A caller can replace the arguments in `defaults`, but not those in `fixed`.

    The input of a framework's `task` has `args`, `kwargs` and the call's `context`. A task is sent
    after a commit, so its `input_schema` applies only when it moves to this version or is retried.
    A `private` function has the options of a schedule, and only a job spec can name it.
    """

    base: _Index = 0
    keys: dict[str, Any] = {}
    queues: dict[str, _Index] = {}
    parameters: list[str] = []
    defaults: dict[str, Any] = {}
    fixed: dict[str, Any] = {}
    task: bool = False
    private: bool = False


class AppCode(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """The contents of one version of an app. `bases` are the parts of specs that functions share.

    `definitions` are the specs of its classes and schedules, or None if its client has stored them.
    """

    bases: list[dict[str, Any]]
    functions: dict[str, Function]
    definitions: list[dict[str, Any]] | None = None
    has_new_defaults: bool = False  # or else its specs are read with added keys
    confined: bool = False  # as in a job's spec


class Version(msgspec.Struct, frozen=True, array_like=True):
    """A version of an app. Its `AppCode` is the blob `digest`."""

    version: int
    digest: str
    sets: tuple[str, ...]  # the file sets of its specs
    deployed_ms: int
    principal: str  # the token as which its calls act
    is_checked: bool  # a node has imported this version
    origin: Origin | None = None
    restores: int = 0  # the version that a rollback has deployed again


class App(Version, frozen=True, array_like=True):
    """The current version of an app, and the `earlier` ones, the newest first."""

    earlier: tuple[Version, ...] = ()
    undone: tuple[int, ...] = ()  # the earlier versions that were rolled back
    last_number: int = 0  # of a later version that was discarded

    @property
    def versions(self) -> tuple[Version, ...]:
        """The current version, and then the earlier ones."""
        return Version(*msgspec.structs.astuple(self)[:-3]), *self.earlier


class AppCall(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Marks a spec as a call by name. The rest of the spec comes from the app's `version`."""

    app: str
    function: str
    queue: str = ""
    priority: int | None = None  # if the caller has chosen it
    version: int = 0  # 0 until the spec has been filled in
    revision: int = 0  # of the app's record, which also changes with its token
    first_version: int = 0  # for which it was queued
    expires_ms: int = 0  # if the caller has chosen it
