"""`deploy/<app>`: the latest deploy of an app, which `actors/core/deploy` advances."""

from __future__ import annotations

from typing import Literal

import msgspec

from actors.model.app import Version
from actors.model.notice import StoredNotice
from actors.model.saved_place import Saver

DeployState = Literal["checking", "storing", "done", "failed", "cancelled"]


class Check(msgspec.Struct, frozen=True, array_like=True):
    """A check that a version has yet to pass. It stands for all specs with the same import.

    Its spec is that of `function` on the base `index`, or without a function, definition `index`.
    """

    function: str
    index: int
    is_late: bool = False  # at some time, no fitting node was awake
    job: str = ""


class Deploy(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """The version becomes current between `checking` and `storing` its classes and schedules."""

    version: Version
    state: DeployState = "checking"
    since_ms: int
    checks: tuple[Check, ...] = ()
    may_wait: bool = False  # or else it skips its late checks
    trial: str = ""  # an expression that each check evaluates, and that may return a warning
    python: str = ""  # the deployer's version, such as 3.13
    prune: bool = False  # it deletes the app's other classes and schedules
    undoes: str = ""  # or only those of the version with this digest
    stored: int = 0  # how many of its definitions
    has_waited: bool = False  # so nobody watches it
    problem: str = ""
    failed_job: str = ""
    warnings: tuple[StoredNotice, ...] = ()
    discarded: int = 0  # the version whose deploy a rollback has discarded, changing nothing else
    # Until the last check, the modules that some check has missed, each with the place of its
    # import, and those that some check has found.
    missing_imports: tuple[tuple[str, str], ...] = ()
    found_imports: tuple[str, ...] = ()
    ignored_warnings: tuple[StoredNotice, ...] = ()
    saver: Saver | None = None  # of its functions, classes and schedules
