"""Functions whose arguments and results aren't plain JSON."""

from __future__ import annotations

import os
import sys
import time
from pathlib import Path

import jobd


@jobd.job
def same(value, times=1):
    return value if times == 1 else value * times


@jobd.job
def chart(data: bytes) -> bytes:
    return data[::-1]


@jobd.job
def score(loss: float, size: int = 0) -> dict[str, float | str]:
    return {"loss": loss, "text": "x" * size}


@jobd.job(retry={"max_attempts": 2, "delay": "1ms"})
def shout(file: jobd.File) -> jobd.File:
    text = file.path.read_text()
    file.path.write_text("spoiled")
    if os.environ["JOBD_ATTEMPT"] == "1":
        sys.stderr.write("first\n")
        raise OSError
    sys.stdout.write("second\n")
    Path("loud.txt").write_text(text.upper())
    return jobd.File("loud.txt")


@jobd.job(cache="1h")
def stamped(value, times=1):
    return time.time(), value * times


@jobd.job(reuse=True)
def surroundings(data: bytes):
    return os.getpid(), [each.name for each in Path().rglob("value.*")], data


@jobd.step
def head(data: bytes):
    return data[:2], float("inf")


@jobd.job(durable=True)
def relay(data: bytes):
    back = chart.submit(data).result()
    return head(back), len(same.submit("x", 2_000_000).result()), chart.submit(back).result()
