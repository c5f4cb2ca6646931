"""A durable function whose steps end in every way."""

from __future__ import annotations

import os
import signal
from datetime import datetime
from pathlib import Path

import jobd


class Declined(Exception):
    def __init__(self, *, status):
        super().__init__(f"Declined {status}")
        self.status = status


@jobd.step
def note(file: Path, line: str) -> int:
    with file.open("a") as opened:
        print(line, file=opened)
    return file.read_text().count(line)


@jobd.step
def stamp(ran: Path, connection: object) -> datetime:
    note(ran, "stamp")
    return datetime.now().astimezone()


@jobd.step(retry={"max_attempts": 3, "delay": "5ms"}, retry_for=ConnectionError)
def charge(ran: Path, how: str):
    tries = note(ran, how)
    if how == "declined":
        raise Declined(status=402)
    if how == "flaky" and tries < 3:
        raise ConnectionResetError if tries == 1 else jobd.Retry(after="1ms")
    if how == "killed" and tries == 1:
        os.kill(os.getpid(), signal.SIGKILL)
    return "x" * 100_000 if how == "large" else (how, tries)


@jobd.job(durable=True)
def checkout(folder: str):
    ran = Path(folder, "ran")
    seen = [stamp(ran, object())]
    for how in ("declined", "flaky", "large"):
        try:
            seen.append(charge(ran, how))
        except Exception as error:
            seen.append((error, vars(error)))
    note.__wrapped__(Path(folder, "seen"), repr(seen))
    charge(ran, "killed")
