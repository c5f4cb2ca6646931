"""Start the process that sends one alert. Apprise is large, so the node never imports it."""

from __future__ import annotations

import asyncio
import os
import sys
from contextlib import suppress
from typing import Final

import msgspec

from actors import limits

_PASSED_ON: Final = ("SSL_CERT_FILE", "SSL_CERT_DIR")  # but no proxy, which would hide addresses


class AppriseOrder(msgspec.Struct, frozen=True, kw_only=True):
    """The process's input. The URL is a secret, so it isn't an argument."""

    url: str
    allowed_networks: tuple[str, ...]
    title: str
    lines: list[str]
    log: list[str]
    link: str
    tone: str


async def run_apprise(order: AppriseOrder) -> str:
    """Send a message. Return why that failed, or "" if the service has accepted it."""
    environment = {name: os.environ[name] for name in _PASSED_ON if name in os.environ}
    trusted = next(iter(environment.values()), "")
    try:
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-I", "-m", "actors.backends.alerts"),
            stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.DEVNULL,
            env={**environment, "REQUESTS_CA_BUNDLE": trusted, "NETRC": os.devnull},
        )
    except OSError as error:
        return f"no process could be started for Apprise: {error.strerror}"
    try:
        async with asyncio.timeout(limits.ALERT_SEND_S):
            said, _ = await process.communicate(msgspec.json.encode(order))
    except TimeoutError:
        return f"the message was not sent within {limits.ALERT_SEND_S} s (ALERT_SEND_S)"
    finally:
        if process.returncode is None:
            with suppress(ProcessLookupError):
                process.kill()
            await process.wait()
    if process.returncode:
        return f"Apprise exited with status {process.returncode}; check that it is installed"
    return said.decode(errors="replace")
