"""Complete an alert's message with its log lines and its link, and hand it to Apprise."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

from actors import limits
from actors.backends.alerts.process import AppriseMessage, AppriseOrder, run_apprise
from actors.controllers.hooks import OutgoingAlert
from actors.core.alert.message import AlertMessage
from actors.core.security.authority import public_addresses
from actors.core.security.fetch_port import Received
from actors.core.security.sealing import Vault
from actors.core.security.secret_forms import Masker
from actors.core.text.terminal import without_escapes
from actors.errors import JobdError
from actors.model import keys
from actors.model.health import HealthFinding
from jobd.api.gateway.gateway import Gateway
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.log_search import LineFilter, last_lines
from jobd.api.view_builders.jobs import node_of_attempt, progress_of
from jobd.node.config import Config

_log: Final = logging.getLogger(__name__)
_LOG_S: Final = 5.0
_FEWEST_LINES: Final = 3  # of each log, where several share `log_lines`


class AlertSender:
    """`addresses` has the node's bound addresses, once its ports are open."""

    def __init__(
        self, gateway: Gateway, vault: Vault, config: Config, addresses: Mapping[str, str]
    ) -> None:
        self._gateway = gateway
        self._config = config
        self._addresses = addresses
        self._vault = vault
        self._tasks: set[asyncio.Task[None]] = set()

    def send(self, alert: OutgoingAlert, answer: Callable[[Received], None]) -> None:
        """Send in the background, and report the result."""
        task = asyncio.get_running_loop().create_task(self._send(alert, answer))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def finish(self) -> bool:
        """Wait for the messages in flight, and return whether there were any."""
        if not self._tasks:
            return False
        _log.info("waiting up to %d s for an alert to be delivered", limits.ALERT_SEND_S)
        await asyncio.wait(self._tasks)
        return True

    async def close(self) -> None:
        """Stop sending. The deliveries stay pending."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _send(self, alert: OutgoingAlert, answer: Callable[[Received], None]) -> None:
        until_s = time.time() + _LOG_S + limits.ALERT_SEND_S
        try:
            messages = (self._complete(*each, alert.log_lines) for each in alert.messages.items())
            order = AppriseOrder(
                url=alert.url,
                allowed_networks=self._config.hooks.allowed_networks,
                messages=await asyncio.gather(*messages),
                reached=alert.reached,
                until_s=until_s,
            )
            result = await run_apprise(order)
        except Exception:  # the hook waits for an answer
            _log.exception("an alert could not be prepared")
            result = Received(0, "the message could not be prepared; the node's log has the cause")
        answer(result)

    async def _complete(
        self, to: tuple[str, ...], message: AlertMessage, log_lines: int
    ) -> AppriseMessage:
        origin, logs = self._origin(), message.logs[: max(log_lines // _FEWEST_LINES, 1)]
        tails = await asyncio.gather(
            *(self._log_tail(of, log_lines // len(logs)) for _, of in logs)
        )
        return AppriseMessage(
            title=message.title,
            lines=message.linked_lines(origin),
            logs=[(heading, tail) for (heading, _), tail in zip(logs, tails, strict=True) if tail],
            link=origin + message.page,
            tone=message.tone,
            to=to,
        )

    def _origin(self) -> str:
        http = self._config.http
        bound = self._addresses.get("public", http.public)
        own = http.advertised(bound, self._config.cluster.advertise) if bound else ()
        if public := own or public_addresses(self._gateway.view, ""):
            return f"https://{public[0]}"
        return f"http://{self._addresses.get('http', http.bind)}"

    async def _log_tail(self, of: HealthFinding, count: int) -> list[str]:
        if not count:
            return []
        try:
            async with asyncio.timeout(_LOG_S):
                view = await view_of(self._gateway, of.job)
                progress = progress_of(view, of.job, of.task)
                if progress is None or not progress.n:
                    return []
                attempt = (of.job, of.task, progress.n)
                node = node_of_attempt(view, *attempt)
                read = partial(self._gateway.reads.log, *attempt, stream=None, node=node)
                page, _ = await last_lines(read, LineFilter(), None, count)
            if not page.records:
                return []
            spec = view.get(keys.spec(of.job))
            secrets = spec.record.secret_names if spec else ()
            if any(self._gateway.view.get(keys.secret(name)) is None for name in secrets):
                return ["(The log is left out, because a deleted secret can't be masked.)"]
            masker = Masker(list(map(self._vault.open, secrets)))
        except (JobdError, TimeoutError):
            return ["(The log can't be read at the moment.)"]
        # A job supervisor of 0.3.0 misses a secret that colours have split.
        lines = (without_escapes(each.data) for each in page.records)
        return [masker.masked(line.decode(errors="replace").rstrip()) for line in lines]
