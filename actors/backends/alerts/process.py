"""Start the process that sends or checks an alert. Apprise is large, so no node imports it."""

from __future__ import annotations

import asyncio
import os
import sys
from contextlib import suppress
from http import HTTPStatus
from typing import NamedTuple

import msgspec

from actors import limits
from actors.core.alert.body import QuotedLog
from actors.core.security.fetch_port import Received
from actors.core.supervisor.machine_variables import authority_variables


class AppriseMessage(msgspec.Struct, frozen=True, kw_only=True):
    """A message. Without `to`, it is for all recipients that haven't been reached before."""

    title: str
    lines: list[str]
    logs: list[QuotedLog]
    link: str
    tone: str
    to: tuple[str, ...] = ()


class AppriseOrder(msgspec.Struct, frozen=True, kw_only=True):
    """The process's input. The URL is a secret, so it isn't an argument.

    Without messages, the process only checks the URL.
    """

    url: str
    allowed_networks: tuple[str, ...]
    messages: list[AppriseMessage]
    reached: frozenset[str]
    until_s: float  # by the wall clock, which also runs while the machine sleeps


class AppriseReport(msgspec.Struct, frozen=True):
    """A line of the process's output: a recipient that has its message, or the final result."""

    reached: str = ""
    failure: str = ""
    is_unconfirmed: bool = False


class _Outcome(NamedTuple):
    reports: list[AppriseReport]
    is_late: bool
    status: int

    @property
    def result(self) -> AppriseReport | None:
        """The final report, unless the process has ended without one."""
        return next((report for report in self.reports if not report.reached), None)


async def run_apprise(order: AppriseOrder) -> Received:
    """Send the messages. The status is 200 if the service has accepted them all."""
    try:
        outcome = await _run(order)
    except OSError as error:
        return Received(0, f"no process could be started for Apprise: {error.strerror}")
    reached = tuple(report.reached for report in outcome.reports if report.reached)
    if (last := outcome.result) is not None:
        status = 0 if last.failure else HTTPStatus.OK.value
        return Received(status, last.failure, reached=reached, is_unconfirmed=last.is_unconfirmed)
    failure = (
        f"the message was not sent within {limits.ALERT_SEND_S} s (ALERT_SEND_S)"
        if outcome.is_late
        else f"Apprise exited with status {outcome.status}; check that it is installed"
    )
    return Received(0, failure, reached=reached, is_unconfirmed=outcome.status < 0)


async def check_alert_url(url: str) -> str:
    """Return why no message could ever reach a URL, or "". The check makes no connection.

    A process that fails says nothing about the URL, so it gives "" too.
    """
    order = AppriseOrder(url=url, allowed_networks=(), messages=[], reached=frozenset(), until_s=0)
    try:
        result = (await _run(order)).result
    except OSError:
        return ""
    return "" if result is None else result.failure


async def _run(order: AppriseOrder) -> _Outcome:
    """Raises OSError if the process can't start."""
    environment = authority_variables(os.environ)
    trusted = next(iter(environment.values()), "")
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-I", "-m", "actors.backends.alerts"),
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.DEVNULL,
        env={**environment, "REQUESTS_CA_BUNDLE": trusted, "NETRC": os.devnull},
        start_new_session=True,  # Ctrl-C stops the node, which waits for the delivery
    )
    output = asyncio.create_task(process.communicate(msgspec.json.encode(order)))
    try:
        _, late = await asyncio.wait([output], timeout=limits.ALERT_SEND_S)
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        said, _ = await output
    reports = msgspec.json.Decoder(AppriseReport).decode_lines(said)
    return _Outcome(reports, bool(late), await process.wait())
