"""Start the process that sends one alert. Apprise is large, so the node never imports it."""

from __future__ import annotations

import asyncio
import os
import sys
from contextlib import suppress
from http import HTTPStatus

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
    """The process's input. The URL is a secret, so it isn't an argument."""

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


async def run_apprise(order: AppriseOrder) -> Received:
    """Send the messages. The status is 200 if the service has accepted them all."""
    environment = authority_variables(os.environ)
    trusted = next(iter(environment.values()), "")
    try:
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-I", "-m", "actors.backends.alerts"),
            stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.DEVNULL,
            env={**environment, "REQUESTS_CA_BUNDLE": trusted, "NETRC": os.devnull},
            start_new_session=True,  # Ctrl-C stops the node, which waits for the delivery
        )
    except OSError as error:
        return Received(0, f"no process could be started for Apprise: {error.strerror}")
    output = asyncio.create_task(process.communicate(msgspec.json.encode(order)))
    try:
        _, late = await asyncio.wait([output], timeout=limits.ALERT_SEND_S)
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        said, _ = await output
    reports = msgspec.json.Decoder(AppriseReport).decode_lines(said)
    reached = tuple(each.reached for each in reports if each.reached)
    if reports and not (last := reports[-1]).reached:
        status = 0 if last.failure else HTTPStatus.OK.value
        return Received(status, last.failure, reached=reached, is_unconfirmed=last.is_unconfirmed)
    failure = (
        f"the message was not sent within {limits.ALERT_SEND_S} s (ALERT_SEND_S)"
        if late
        else f"Apprise exited with status {process.returncode}; check that it is installed"
    )
    return Received(0, failure, reached=reached, is_unconfirmed=(process.returncode or 0) < 0)
