"""The types of the options of decorators, which only type checkers import.

`tests/unit/python/test_options.py` keeps them equal to the keys of a spec. Nested options are
plain mappings, because a type checker refuses a shared `dict` where a `TypedDict` is expected.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from os import PathLike
from typing import Any, Literal, TypedDict

_Duration = str | timedelta
_Path = str | PathLike[str]
_Section = Mapping[str, Any]
_Error = type[BaseException] | str


class _Shared(TypedDict, total=False):
    description: str | None
    labels: Mapping[str, str | None] | None
    environment: _Section | None
    env_file: _Path | Sequence[_Path] | None
    files: Sequence[_Path | _Section] | None
    project: bool | _Path | None
    extras: Sequence[str] | None
    groups: Sequence[str] | None
    dependencies: Sequence[str] | None
    python: str | None
    setup: str | None
    around: str | None
    reuse: bool | None
    idle: _Duration | None
    idle_secs: int | None
    idle_ms: int | None
    durable: bool | None
    args: Sequence[str] | None
    input_schema: _Section | None
    output_schema: _Section | None
    output_format: Literal["json", "text"] | None
    artifacts: Sequence[str | _Section] | _Section | None
    cache: _Duration | _Section | None
    checkpoint: _Section | None
    resources: _Section | None
    placement: _Section | None
    priority: int | None
    preempt: bool | None
    concurrency: _Section | Sequence[_Section] | None
    idempotency: _Section | None
    idempotent: bool | None
    retry: int | _Section | None
    retry_for: _Error | Sequence[_Error] | None
    on_failure: _Section | None
    poll: _Section | None
    node_lost: Literal["requeue", "fail"] | _Section | None
    on_isolation: Literal["continue", "stop"] | None
    notify: bool | None
    ignore: Sequence[str] | None
    tasks: int | None
    parallelism: int | None
    min_success: int | str | None
    fail_fast: bool | None
    cwd: str | None
    user: str | None
    isolated: bool | None
    volumes: Sequence[str | _Section] | None
    umask: str | None
    limits: _Section | None
    stdin: Literal["null", "input"] | None
    interactive: bool | None
    kill_signal: str | None
    kill_grace: _Duration | None
    kill_grace_secs: int | None
    kill_grace_ms: int | None
    timeout: _Duration | None
    timeout_secs: int | None
    timeout_ms: int | None
    total_timeout: _Duration | None
    total_timeout_secs: int | None
    total_timeout_ms: int | None
    schedule_timeout: _Duration | None
    schedule_timeout_secs: int | None
    schedule_timeout_ms: int | None
    idle_timeout: _Duration | None
    idle_timeout_secs: int | None
    idle_timeout_ms: int | None
    warn_after: _Duration | None
    warn_after_secs: int | None
    warn_after_ms: int | None
    expires: _Duration | None
    expires_secs: int | None
    expires_ms: int | None


class AppOptions(_Shared, total=False):
    """The defaults of an app. None is the same as a missing key."""

    trigger: _Section | Literal["manual"] | None
    detached: bool | None


class JobOptions(AppOptions, total=False):
    """The options of a function."""

    name: str | None


class CallOptions(JobOptions, total=False):
    """The options of a call, which include the spellings of `get_function`."""

    delay: _Duration | None
    at: datetime | str | None
    idempotency_key: str | None
    queue: str | None


class ServerOptions(_Shared, total=False):
    """The options of a warm class."""

    name: str
    threads: int | None
    call_timeout: _Duration | None
    call_timeout_secs: int | None
    call_timeout_ms: int | None
    yield_after: _Duration | None
    yield_after_secs: int | None
    yield_after_ms: int | None
    wait: _Duration | None
    wait_secs: int | None
    wait_ms: int | None
    start_timeout: _Duration | None
    start_timeout_secs: int | None
    start_timeout_ms: int | None
