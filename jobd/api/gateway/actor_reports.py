"""Ask the actors of any node for their reports."""

from __future__ import annotations

from typing import Final

from actors import addresses, limits
from actors.errors import AskTimeout, JobdError, MailboxFull, NotFound
from actors.model.reports import (
    ActorReport,
    GpusReport,
    Report,
    ReportAttempt,
    SlotReport,
)
from actors.runtime import LoopHost
from actors.runtime.messages.address import at_node

STUCK: Final = f"the actor is stuck: it didn't respond within {limits.REPORT_WAIT_S:g}s"


class NoReport(Exception):
    """An actor has given no report. The message is the reason."""

    @property
    def is_stuck(self) -> bool:
        """Whether the actor was asked in vain."""
        return str(self) == STUCK


class ActorReports:
    """Asks an actor directly, on any node. Each request raises NoReport if it fails."""

    def __init__(self, host: LoopHost, node: str) -> None:
        self._host = host
        self._node = node

    async def of(self, node: str, address: str) -> ActorReport:
        """Return the report of an actor. This starts an idle run or partition."""
        return await self._ask(node, address, Report())

    async def of_all_gpus(self, node: str) -> GpusReport:
        """Return the report of `/gpus` with longer lists, waiting up to `GPU_USE_WAIT_S`."""
        asked = Report(limits.LIST_ITEMS)
        report = await self._ask(node, addresses.GPUS, asked, limits.GPU_USE_WAIT_S)
        assert isinstance(report, GpusReport), "that actor gives no other report"
        return report

    async def of_attempt(self, node: str, attempt: str) -> SlotReport | None:
        """Return the report of the slot that holds an attempt, or None if no slot does."""
        try:
            report = await self._ask(node, addresses.SCHEDULER, ReportAttempt(attempt))
        except NoReport as error:
            if isinstance(error.__cause__, NotFound):
                return None
            raise
        assert isinstance(report, SlotReport), "the scheduler has passed the request to a slot"
        return report

    async def _ask(
        self,
        node: str,
        address: str,
        message: Report | ReportAttempt,
        wait_s: float = limits.REPORT_WAIT_S,
    ) -> ActorReport:
        to = address if node == self._node else at_node(node, address)
        try:
            report: ActorReport = await self._host.ask(to, message, timeout_s=wait_s)
        except (AskTimeout, MailboxFull) as error:
            raise NoReport(STUCK) from error
        except JobdError as error:
            raise NoReport(f"the actor couldn't be asked: {error.message}") from error
        return report
