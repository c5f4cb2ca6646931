"""One attempt on a Ray worker: prepare its directory, run it within its limits, and report back.

The keeper enforces the timeouts itself, because JobD may be away. The first cause of an end wins,
and no cause applies once the job's first process has exited.
"""

from __future__ import annotations

import asyncio
import errno
import os
import signal
import socket
import subprocess
import tarfile
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors.backends.reports.notice_lines import marked_line
from actors.core.python.failures import REASONS
from actors.core.supervisor.machine_variables import machine_variables
from actors.core.supervisor.pools.ray_memory import Weight
from actors.core.text.sizes import size_text
from actors.folders.environments import moved_warnings
from actors.runners.fork_server.failure import take_failure
from actors.runners.job_supervisor.environment import base_environment
from actors.runners.job_supervisor.output_copy import output_size
from actors.runners.ray_gateway.wire import (
    INSTALLER,
    PIECE_BYTES,
    STDERR,
    Broken,
    Channel,
    Launch,
    Message,
    cancel,
    until_first,
)
from actors.runners.ray_gateway.worker import RayFacts
from actors.runners.ray_gateway.worker.home import Home
from actors.runners.ray_gateway.worker.memory import guard, weigh
from actors.runners.ray_gateway.worker.preparation import CannotStart, Preparation
from actors.runners.ray_gateway.worker.process import STREAMS, Process
from actors.runners.ray_gateway.worker.ray_access import RayAccess

_OUTPUT_CHECK_S: Final = 1.0


class Attempt:
    """`home` is a new directory for its files."""

    def __init__(self, channel: Channel, launch: Launch, home: Path, facts: RayFacts) -> None:
        self._channel = channel
        self._launch = launch
        self._home = Home(channel, launch, home)
        self._access = RayAccess(launch, facts.address)
        self._memory_settings = facts.memory_settings
        self._environment = {
            **base_environment(os.environ),
            **machine_variables(os.environ),
            **facts.threads,
            **launch["environment"],
            **self._access.variables,
            **facts.devices,
        }
        self._process: Process | None = None  # an installer, or the job
        self._job: Process | None = None
        self._cause: Message = {}
        self._heard_at = 0.0
        self._last_output = b""

    async def run(self, given: bytes, leaving: asyncio.Event) -> None:
        """Run it, and evict it once its worker is `leaving`. Raises OSError without a gateway."""
        evicting = asyncio.create_task(self._evict_when(leaving))
        try:
            try:
                await self._prepare(given)
            except CannotStart as error:
                self._report_end(_not_started(error))
            else:
                await until_first(self._run(), self._obey(leaving))
            with suppress(Broken):  # the gateway closes the connection once it has the end
                while True:
                    await self._channel.receive()
        finally:
            evicting.cancel()
            self._home.remove()

    async def _evict_when(self, leaving: asyncio.Event) -> None:
        await leaving.wait()
        if self._process and not self._cause:  # Ray may have killed the worker for lack of memory
            self._report_weight(weigh())
        cause = {"reason": "lost", "detail": "its Ray worker was stopped"}
        self._stop(self._launch["kill_grace_s"], cause)

    def _report_weight(self, weight: Weight) -> None:
        self._channel.post("weighed", machine=socket.gethostname(), weight=weight)

    def _give_way(self, weight: Weight) -> None:
        size = size_text(weight.own_bytes)
        why = f"its Ray node ran out of memory, and it was the largest job there, with {size}"
        self._stop(0, {"reason": "oom", "detail": why})
        self._report_weight(weight)

    async def _prepare(self, given: bytes) -> None:
        try:
            await self._home.fill(given)
        except Broken:
            raise
        except (OSError, tarfile.TarError) as error:
            is_full = getattr(error, "errno", 0) in (errno.ENOSPC, errno.EDQUOT)
            why = f"its files can't be written on the Ray worker: {error}"
            if is_full:
                why += "; free some disk space"
            raise CannotStart(why, "files") from None
        self._environment |= self._home.variables

    async def _obey(self, leaving: asyncio.Event) -> None:
        while True:
            message, _ = await self._channel.receive()
            if message["op"] == "kill":
                cause = {"reason": "killed", "kill_reason": message["reason"]}
                self._stop(message["grace_s"], cause, is_ctrl_c=message["is_ctrl_c"])
            elif message["op"] == "evict":
                leaving.set()
            else:
                self._home.obey(message)

    def _stop(self, grace_s: float, cause: dict[str, str], *, is_ctrl_c: bool = False) -> None:
        if self._job is None or not self._job.has_exited:
            self._cause = self._cause or cause
        if self._process is not None:
            self._process.stop(grace_s, is_ctrl_c=is_ctrl_c)

    async def _run(self) -> None:
        launch = self._launch
        moved = moved_warnings(self._home.cwd) if self._home.state and not launch["cwd"] else ()
        try:
            argv = await self._command()
            stdin = self._environment.get("JOBD_INPUT") if launch["stdin_input"] else None
            process = self._job = self._spawn(argv, self._environment, stdin or os.devnull)
        except CannotStart as error:
            self._report_end(self._cause or _not_started(error))
            return
        self._channel.post("started")
        started_at = time.monotonic()
        for warning in (*moved, *self._access.notices):
            await self._wrote(STDERR, marked_line(warning))
        helpers = [asyncio.create_task(self._enforce_limits()), *self._home.start_copies()]
        if self._memory_settings is not None:
            helpers.append(asyncio.create_task(guard(self._memory_settings, self._give_way)))
        try:
            await process.wait(self._wrote)
        finally:
            await cancel(*helpers)
        for stream in STREAMS:
            await self._wrote(stream, b"")
        end, ran_s = self._end_of(process), time.monotonic() - started_at
        end["state_error"] = await self._home.send_state()
        if not self._cause and (damage := await self._home.dataset_damage()):
            end |= {"reason": "spawn", "obstacle": "files", "detail": damage}
        end["output_error"] = self._access.output_problem(self._home.output)
        output_bytes = 0 if end["output_error"] else await self._send_output()
        code = None if self._cause else process.code
        has_succeeded = (end["reason"], code) == ("exit", 0)
        end["artifacts_error"] = await self._home.send_artifacts(has_succeeded=has_succeeded)
        others = await self._home.send_others(ran_s, code)
        end |= {
            "warning": moved[0].message if moved else "",
            "other_files": others.taken,
            "folder_error": others.problem,
            "has_folder_terms": True,
            "skipped_caches": others.caches,
        }
        self._report_end(end, output_bytes)

    def _report_end(self, end: Message, output_bytes: int = 0) -> None:
        if end.get("detail"):
            end["detail"] = self._access.masker.masked(end["detail"])
        self._channel.post("ended", end=end, output_bytes=output_bytes)

    # -- before it starts

    def _spawn(self, argv: list[str], environment: dict[str, str], stdin: str) -> Process:
        if self._cause:
            raise CannotStart("", "")
        cwd = str(self._home.cwd)
        try:
            self._process = Process(argv, environment, cwd, stdin, self._launch)
        except subprocess.SubprocessError:
            why = "its `limits` can't be set on the Ray worker; lower them, or remove them"
        except (OSError, ValueError) as error:
            cause = getattr(error, "strerror", error)
            if getattr(error, "filename", None) == cwd:
                why = f"the Ray worker can't enter {cwd} ({cause}); create it or fix `cwd`"
            else:
                why = (
                    f"{argv[0]!r} can't be executed on the Ray worker ({cause}); "
                    "install it on the workers, or send it with `files`"
                )
        else:
            return self._process
        raise CannotStart(why, "")

    async def _command(self) -> list[str]:
        home, say = self._home, partial(self._wrote, STDERR)
        return await Preparation(
            self._launch, self._environment, home.path, home.cwd, home.in_use, self._install, say
        ).command()

    async def _install(
        self, argv: list[str], variables: dict[str, str]
    ) -> tuple[int | None, bytes]:
        process, self._last_output = self._spawn(argv, variables, os.devnull), b""
        try:
            await process.wait(lambda _, data: self._wrote(INSTALLER, data))
        finally:
            self._process = None
        return process.code, self._last_output

    # -- while it runs

    async def _wrote(self, stream: int, data: bytes) -> None:
        self._heard_at, self._last_output = time.monotonic(), (self._last_output + data)[-4096:]
        if data := self._access.masked(stream, data):
            await self._channel.send("wrote", data, stream=stream)

    async def _enforce_limits(self) -> None:
        launch, never = self._launch, float("inf")
        self._heard_at = time.monotonic()
        timeout_at = self._heard_at + (launch["timeout_s"] or never)
        while True:
            now, idle_at = time.monotonic(), self._heard_at + (launch["idle_timeout_s"] or never)
            if now >= min(timeout_at, idle_at):
                cause = {"reason": "timeout" if now >= timeout_at else "idle_timeout"}
                break
            if output_size(self._home.output) > launch["output_bytes"]:
                cause = {"reason": "killed", "kill_reason": "output"}
                break
            await asyncio.sleep(min(timeout_at - now, idle_at - now, _OUTPUT_CHECK_S))
        self._stop(launch["kill_grace_s"], cause)

    # -- after it has ended

    def _end_of(self, process: Process) -> Message:
        assert process.code is not None, "it has ended"
        end: Message = {"cpu_ms": process.cpu_ms, "max_rss_bytes": process.max_rss_bytes}
        if process.code < 0:
            names = {each.value: each.name for each in signal.Signals}
            detail = f"ended by {names.get(-process.code, f'signal {-process.code}')}"
            end |= {"reason": "signal", "signal": -process.code, "detail": detail}
        else:
            end |= {"reason": "exit", "code": process.code, "unfinished": process.unfinished}
        if process.code > 0 and self._launch["python"]:
            end["detail"], end["obstacle"] = take_failure(str(self._home.output), REASONS)
        return end | self._cause

    async def _send_output(self) -> int:
        """Return the output's size. An output that is too large isn't sent."""
        if 0 < (size := output_size(self._home.output)) <= self._launch["output_bytes"]:
            with self._home.output.open("rb") as file:
                while piece := file.read(PIECE_BYTES):
                    await self._channel.send("output", piece)
        return size


def _not_started(error: CannotStart) -> Message:
    detail, obstacle = error.args
    return {"reason": "spawn", "detail": detail, "obstacle": obstacle}
