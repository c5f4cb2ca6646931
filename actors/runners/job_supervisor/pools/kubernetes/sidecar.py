"""Run a function of `sidecar.sh` in a Pod. All connections go from JobD to the API server."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from typing import Final

from actors.limits import FILE_SILENT_S, KUBERNETES_REQUESTS, KUBERNETES_TRANSFERS
from actors.runners.job_supervisor.pools.copying import BrokenCopyError, CopyError
from actors.runners.job_supervisor.pools.errors import PoolError, RejectedError
from actors.runners.job_supervisor.pools.kubernetes.api import RESPONSE_S, Api, Take
from actors.runners.job_supervisor.pools.kubernetes.pod import INIT, SIDECAR, Pod
from actors.runners.job_supervisor.pools.kubernetes.script import command
from actors.runners.ray_gateway.wire import in_pieces

_FAILED: Final = 3  # the exit code of a copy that would fail again


def query_of(arguments: tuple[object, ...], *, has_stdin: bool) -> list[tuple[str, str]]:
    """Return the parameters of the `exec` request for a function."""
    query = [("command", word) for word in command(*arguments)]
    query += [("container", INIT if arguments[0] == "unpack" else SIDECAR)]
    return [*query, ("stdout", "1"), ("stderr", "1"), ("stdin", str(int(has_stdin)))]


class Sidecars:
    """The sidecars of a pool's Pods. `run` raises PoolError and RejectedError."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._short = asyncio.Semaphore(KUBERNETES_REQUESTS)
        self._long = asyncio.Semaphore(KUBERNETES_TRANSFERS)

    async def run(
        self,
        pod: Pod,
        arguments: tuple[object, ...],
        *,
        stdin: Iterable[bytes] | None = None,
        take: Take = lambda _: None,
        is_long: bool = False,
    ) -> str:
        """Run a function of the script, and return its stderr. A copy may break midway."""
        query = query_of(arguments, has_stdin=stdin is not None)
        silent_s = FILE_SILENT_S if is_long else RESPONSE_S
        has_begun = False

        def flowing(data: bytes) -> bytes:
            nonlocal has_begun
            has_begun = True
            return data

        given = map(flowing, in_pieces(stdin or ()))
        async with self._long if is_long else self._short:
            try:
                code, errors = await self._api.execute(
                    pod.path, query, given, lambda data: take(flowing(data)), silent_s
                )
            except (PoolError, RejectedError) as error:
                is_cut = isinstance(error, PoolError) or error.status == 502
                if has_begun and is_cut:
                    raise BrokenCopyError(error) from None
                raise
        if code == _FAILED:
            complaints = (line for line in errors.splitlines() if ": " in line)
            raise CopyError(next(complaints, "the sidecar's command has failed"))
        if code:
            raise RejectedError(500, errors or f"a command of the sidecar exited with code {code}")
        return errors
