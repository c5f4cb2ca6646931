"""Keep the node's public certificate current, and answer the authority's challenges on port 80."""

from __future__ import annotations

import asyncio
import logging
import socket
import time
from pathlib import Path
from typing import Any, Final

from actors.errors import DataDirectory
from jobd.node.http.app import serve_challenges
from jobd.tls.acme import ACME_FAILED
from jobd.tls.acme.folder import AcmeFolder
from jobd.tls.acme.ordering import place_order
from jobd.tls.acme.renewal import AcmeOrder, OrderFailure, Renewal, Validity

_log: Final = logging.getLogger(__name__)
_LOOK_S: Final = 60.0  # a timer stands still while the machine sleeps
_NO_SOCKET: Final = OrderFailure(
    "systemd has not passed port 80 to the node",
    "Stop any other program on that port, and run `sudo jobd install --acme`",
)
_ALREADY_DUE: Final = OrderFailure(
    "the new certificate is unusable or already due for renewal", "Check this machine's clock"
)


class AcmePort:
    """Reports a failed order in the node's `conditions`."""

    def __init__(self, data: Path, order: AcmeOrder, conditions: dict[str, str]) -> None:
        self._data = data
        self._folder = AcmeFolder(data)
        self._conditions = conditions
        self._renewal = Renewal(order)
        self._held = Validity()
        self._challenges: dict[str, str] = {}
        self._runner: Any = None
        self.files = self._folder.certificate

    def valid_names(self) -> tuple[str, ...]:
        """Return the names for which the certificate is valid now."""
        return self._held.names if time.time() < self._held.until_s else ()

    async def open(self, listener: socket.socket | None) -> None:
        """Start the work. `listener` stays open afterwards, for a node that restarts in place."""
        self._renewal = await asyncio.to_thread(self._folder.renewal, self._renewal.order)
        self._held = await asyncio.to_thread(self._folder.validity)
        self._report()
        if listener is not None:
            self._runner = await serve_challenges(self._challenges, listener.dup())
        self._task = asyncio.create_task(self._keep_current())

    async def cleanup(self) -> None:
        """Abandon any order, and stop answering."""
        self._task.cancel()
        await asyncio.wait([self._task])
        if self._runner is not None:
            await self._runner.cleanup()

    async def _keep_current(self) -> None:
        while True:
            if wait_s := self._renewal.wait_s(self._held, time.time()):
                await asyncio.sleep(min(wait_s, _LOOK_S))
                continue
            self._renewal = self._renewal.begun(time.time())
            failure = await self._save() or await self._order()
            self._renewal = self._renewal.ended(failure, time.time())
            self._report()
            if unsaved := await self._save():
                _log.error("%s", unsaved.text)

    async def _save(self) -> OrderFailure | None:
        try:
            await asyncio.to_thread(self._folder.save, self._renewal)
        except DataDirectory as error:
            return OrderFailure(error.message, error.remedy.capitalize())
        return None

    async def _order(self) -> OrderFailure | None:
        if self._runner is None:
            return _NO_SOCKET
        if failure := await place_order(self._data, self._renewal.order, self._challenges):
            return failure
        self._held = await asyncio.to_thread(self._folder.validity)
        return _ALREADY_DUE if self._held.renewal_s <= time.time() else None

    def _report(self) -> None:
        message = self._renewal.summary(self._held)
        if self._renewal.failure is None:
            self._conditions.pop(ACME_FAILED, None)
            _log.info("%s", message)
        else:
            self._conditions[ACME_FAILED] = message
            _log.error("%s", message)
