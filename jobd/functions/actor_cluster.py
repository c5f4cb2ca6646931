"""The cluster as `actors` needs it. That package finds this class through an entry point."""

from __future__ import annotations

import asyncio
import math
import re
import threading
import weakref
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, suppress
from functools import cached_property
from typing import Any, Final

import msgspec

from actors.errors import (
    ActorDied,
    AskTimeout,
    Cancelled,
    Conflict,
    JobdError,
    NotFound,
    TaskError,
)
from actors.model.job import TERMINAL
from actors.model.labels import ACTOR, ACTOR_NAMESPACE
from actors.model.notice import Notice
from actors.user.blueprint import Description
from actors.user.options import Options
from actors.user.resumable import Pipe
from actors.user.task_error import CLASS_NOTE
from actors.user.values.packed import Packed
from jobd.client import AsyncClient, Client, JobDetail
from jobd.client.jobs import wait_for
from jobd.client.repeated_spec import RepeatedSpec
from jobd.client.retry import REFUSALS, outlasting, without_waiting
from jobd.client.sent_files import sent_values
from jobd.client.spec_warnings import log_spec_warnings
from jobd.discovery.choice import DEFAULT
from jobd.functions.actor_specs import actor_spec, function_spec
from jobd.functions.actor_tunnels import ActorTunnels
from jobd.functions.awaited import claim
from jobd.functions.call import Call, traceback_of
from jobd.functions.clients import async_client
from jobd.functions.failure import JobFailed
from jobd.functions.log_echo import LogEcho
from jobd.functions.server import add_caller_packages
from jobd.notices import report
from jobd.system.client_extras import require_package
from jobd.transport.own_threads import requests

_QUIET_S: Final = 5.0  # after which an actor says why it hasn't started
_LAST_LINES_S: Final = 2.0  # in which the log of a cancelled actor may end
_UNFINISHED: Final = ("scheduled", "waiting", "pending", "running")


class ActorCluster:
    """Implements `Cluster` of `actors/user/cluster.py`, for the value of its `Choice`."""

    def __init__(self, chosen: Client | AsyncClient | tuple[str, str] | None = None) -> None:
        add_caller_packages()
        self._chosen = chosen
        self._echoes: dict[str, threading.Thread] = {}  # by job
        self._repeated = RepeatedSpec()

    @cached_property
    def _client(self) -> Client:
        """A client of its own, which is still open when the program's actors end."""
        given: Any = self._chosen or (None, None)
        is_client = not isinstance(given, tuple)
        client = Client._beside(given) if is_client else Client(given[0], token=given[1])
        weakref.finalize(self, client.close).atexit = False
        return client

    @cached_property
    def _tunnels(self) -> ActorTunnels:
        return ActorTunnels(self._client)

    def connect(self) -> None:
        """Link this process to a node."""
        self._client.connect_actors()

    # -- actors

    def submit_actor(
        self, description: Description, options: Options, blueprint: Packed, owner: str
    ) -> tuple[str, Description | None]:
        """Return the id of an actor's job, and its description if the actor existed already."""
        require_package("aiohttp")  # for its tunnel
        key = options.namespace, options.name
        if not (found := self.find_actor(*key) if options.name else None):
            spec = actor_spec(description, options, blueprint, owner)
            try:
                return self._submit(spec, is_detached=not owner), None
            except Conflict:
                if not (found := self.find_actor(*key) if options.name else None):
                    raise
        if options.get_if_exists:
            return found
        raise Conflict(
            f"job {found[0]} is already the actor named {options.name!r}",
            remedy="Use get_if_exists=True, or end that actor with `actors.kill`.",
        )

    def find_actor(self, namespace: str, name: str) -> tuple[str, Description] | None:
        """Return the job of a named actor. Without any known cluster, there is none."""
        if self._client._runner.nodes.found.source == DEFAULT:
            return None
        with without_waiting():
            named = self._client.list_jobs(label=f"{ACTOR}={name}", state=_UNFINISHED)
            jobs = [job for job in named if job.labels.get(ACTOR_NAMESPACE) == namespace]
            oldest = next((job for job in reversed(jobs) if not job.cancel_requested), None)
            if oldest is None:
                return None
            return oldest.id, _description_of(self._client.get_job(oldest.id))

    async def running_actor(self, job_id: str, on_wait: Callable[[], None]) -> None:
        """Wait until an actor's job runs, after `on_wait`. Raises ActorDied if it has ended."""
        client = async_client(self._client, asyncio.get_running_loop())
        try:
            job = await client.get_job(job_id)
        except NotFound:
            raise _died(f"the actor's job {job_id} has been deleted", "deleted") from None
        if job.state not in (*TERMINAL, "running"):
            on_wait()
            try:
                job = await client.run(wait_for(job_id, "running", _QUIET_S))
            except AskTimeout:
                job = await client.get_job(job_id)
                text = f"the actor {_description_of(job).title} hasn't started: {job.sentence}"
                report(Notice("actor_waits", text, f"`jobctl job why {job_id}` has the details"))
                job = await client.run(wait_for(job_id, "running", None))
        if job.state in TERMINAL:
            raise await requests.run(self._death_of, job)

    def _death_of(self, job: JobDetail) -> ActorDied:
        title = f"{_description_of(job).title} (job {job.id})"
        if job.state == "succeeded":
            return _died(f"{title} ended, because its owner was away for two minutes", "abandoned")
        if job.state == "cancelled":
            why = job.detail or "cancelled"
            return _died(f"{title} was {'killed' if why == 'killed' else f'stopped: {why}'}", why)
        why = job.detail or job.sentence.removeprefix("failed: ")
        traceback = traceback_of(self._client, job) if job.exit_code else ""
        return _died(f"{title} has ended: {why}", traceback or why)

    def tunnel(self, job_id: str) -> AbstractAsyncContextManager[Pipe]:
        """Give a connection to an actor's job."""
        return self._tunnels.open(job_id)

    def echo(self, job_id: str) -> None:
        """Begin to print a job's log."""

        def print_log() -> None:
            with outlasting(deadline_s=math.inf, unless=REFUSALS):
                LogEcho(self._client, job_id).print_log()
            del self._echoes[job_id]

        self._echoes[job_id] = threading.Thread(target=print_log, name="jobd-logs", daemon=True)
        self._echoes[job_id].start()

    def cancel(self, job_id: str, reason: str, *, wait: bool) -> bool:
        """Cancel a job, and return whether it hadn't finished."""
        with suppress(Conflict, NotFound):
            job = self._client.cancel(job_id, reason)
            if wait:
                job = self._client.run(wait_for(job_id, "terminal", None))
            if echo := self._echoes.get(job_id):
                echo.join(_LAST_LINES_S)
            return job.state not in TERMINAL or job.state == "cancelled"
        return False

    # -- functions

    def submit_function(self, name: str, keys: dict[str, Any], blueprint: Packed) -> str:
        """Return the id of a job that calls a remote function."""
        return self._submit(function_spec(name, keys, blueprint), is_detached=False)

    async def function_result(self, job_id: str) -> Packed:
        """Wait for the result of that job. Raises TaskError or Cancelled."""
        try:
            return Packed.of_list(await Call[list[bytes]](job_id, self._client).result_async())
        except JobFailed as failed:
            raise _as_task_error(failed) from None

    def _submit(self, spec: dict[str, Any], *, is_detached: bool) -> str:
        client, keys = self._client, dict(spec)
        given = keys.pop("input")
        sent = client.run(sent_values(keys)) | {"input": given}
        accepted = client.run(self._repeated.submit(sent, None, claim(is_detached)))
        log_spec_warnings(accepted.warnings, is_job=True, about=spec["name"])
        return accepted.id


def _description_of(job: JobDetail) -> Description:
    try:
        return msgspec.convert(job.spec["input"]["description"], Description)
    except (LookupError, TypeError, msgspec.ValidationError):
        return Description(job.name, {})  # its spec is withheld from readers


def _died(message: str, reason: str) -> ActorDied:
    error = ActorDied(message)
    error.reason = reason
    return error


def _as_task_error(failed: JobFailed) -> JobdError:
    if failed.reason == "cancelled":
        return Cancelled(failed.message)
    error = TaskError(f"{failed.message} (job {failed.job_id})")
    error.remote_traceback = failed.remote_traceback
    if found := re.search(rf"(?m)^{CLASS_NOTE}(\S+)$", failed.remote_traceback):
        error.exception = found[1]
    error.values = (failed.message.split(": ", 2)[-1],)
    return error
