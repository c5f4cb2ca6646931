"""Place an order in a process of its own, because the `acme` library blocks and can't be stopped.

The process prints a line of JSON for each challenge, and waits for an empty line that confirms that
the node serves it. Its last line is the failure, or null once it has stored the certificate.
"""

from __future__ import annotations

import asyncio
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import msgspec

from actors import limits
from jobd.tls.acme.renewal import AcmeOrder, OrderFailure

_LINE: Final[msgspec.json.Decoder[Any]] = msgspec.json.Decoder(
    tuple[str, str] | OrderFailure | None
)


async def place_order(
    data: Path, order: AcmeOrder, challenges: dict[str, str]
) -> OrderFailure | None:
    """Obtain a certificate. Meanwhile, `challenges` has the response for each path on port 80."""
    try:
        async with asyncio.timeout(limits.ACME_ORDER_S):
            return await _run(data, order, challenges)
    except TimeoutError:
        cause = f"the order took more than {limits.ACME_ORDER_S} s (ACME_ORDER_S)"
        return OrderFailure(cause, "Check that this machine reaches the authority", order.directory)
    except (OSError, ValueError, msgspec.DecodeError) as error:
        remedy = "Look for the cause in `journalctl --unit jobd`"
        return OrderFailure("the ACME client ended without a result", remedy, str(error))
    finally:
        challenges.clear()


async def _run(data: Path, order: AcmeOrder, challenges: dict[str, str]) -> OrderFailure | None:
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-I", "-m", "jobd.tls.acme", str(data), order.directory, *order.names),
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
    )
    assert process.stdin is not None and process.stdout is not None
    try:
        while isinstance(said := _LINE.decode(await process.stdout.readline()), tuple):
            path, response = said
            challenges[path] = response
            process.stdin.write(b"\n")
        failure: OrderFailure | None = said
        return failure
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        await process.wait()
