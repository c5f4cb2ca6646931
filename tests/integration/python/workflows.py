"""The durable functions that the tests submit, and their children."""

from __future__ import annotations

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import datetime
from pathlib import Path

import jobd

STUBBORN = {"max_attempts": 100, "delay": "1ms", "backoff": "constant"}


@jobd.job
def echo(value=None, times=1):
    return value * times


@jobd.job
def now() -> datetime:
    return datetime.now().astimezone()


@jobd.job(durable=True)
def tree(depth: int) -> int:
    Path("scratch").touch()
    calls = [tree.submit(depth - 1) if depth else echo.submit(1) for _ in range(2)]
    return sum(call.result() for call in calls)


@jobd.job(durable=True, artifacts={"paths": ["report"]})
def tour(trail: str):
    assert not sys.flags.hash_randomization, "or a replay would see sets in another order"
    try:
        began = now.submit().result()
        try:
            echo.submit().result()
        except jobd.JobFailed as error:
            failure = error.message
        large = [len(echo.options(cache="1h").submit("x", 200_000).result()) for _ in range(2)]
        tasks = echo.options(tasks=2).submit(3).result()
        jobd.sleep("1100ms")
        jobd.sleep(0)
        slept_s = (now.submit().result() - began).total_seconds()
        Path("report").write_text("done")
        return failure, large, tasks, slept_s
    finally:
        with Path(trail).open("a") as file:
            file.write("finally")


@jobd.job(durable=True)
def stuck(depth: int):
    if depth:
        return stuck.submit(depth - 1).result()
    return jobd.sleep("1d")


@jobd.job(durable=True, retry=STUBBORN)
def fickle(how: str):
    attempt = int(os.environ["JOBD_ATTEMPT"])
    if how == "environment":
        echo.options(environment={"RUN": str(attempt)}).submit(1).result()
    elif how == "step":
        echo.submit(jobd.step(str)(attempt)).result()
    elif attempt == 1 or how == "arguments":
        with suppress(BaseException):
            echo.submit(attempt).result()


@jobd.job(durable=True)
def careless(size):
    Path("data").touch()  # in another folder each time
    unseen = {"priority": int(os.environ["JOBD_ATTEMPT"]), "files": [Path("data").absolute()]}
    echo.options(**unseen).submit(echo(1) + echo(2)).result()
    with suppress(Exception):
        jobd.get_server("absent").predict()
    return "x" * size


@jobd.job
def mail(folder: str, to: str):
    Path(folder, to).touch(exist_ok=False)


@jobd.job(durable=True)
def announce(folder: str):
    """Wait for none of the children. One of them fails, and another is dropped."""
    for to in ("ann", "no/body", "bob"):
        mail.submit(folder, to)
    stuck.submit(0).cancel()
    return "sent"


@jobd.job(durable=True)
def forgetful():
    stuck.submit(0)


@jobd.job(durable=True)
def misuse():
    call, messages = echo.submit("x"), []
    for wrong in (
        call.done,
        lambda: call.result(timeout_s=1),
        lambda: echo.map([1]),
        lambda: ThreadPoolExecutor().submit(echo.submit, 1).result(),
        lambda: echo.options(detached=True).submit(1),
        lambda: echo.call(call.id),
        jobd.step(call.result),
    ):
        try:
            wrong()
        except Exception as error:
            messages.append(str(error))
    return messages


@jobd.job(durable=True)
def invalid():
    with suppress(BaseException):
        echo.options(colour="red").submit(1)


@jobd.job(retry=STUBBORN, idempotent=True)
def step(folder: str, key: str, value: int) -> int:
    with Path(folder, "steps").open("a") as file:
        file.write(f"{key} {os.environ['JOBD_JOB_ID']} {os.environ['JOBD_ATTEMPT']}\n")
    time.sleep(0.02)
    return value + 1


@jobd.job(durable=True)
def chain(folder: str, length: int) -> int:
    Path(folder, f"parent-{os.getpid()}").touch()
    value = 0
    for i in range(length):
        value = step.submit(folder, f"{os.environ['JOBD_JOB_ID']}/{i}", value).result()
    return value


@jobd.job(durable=True)
def stranded(note: str) -> int:
    """Submit a child to its own node, and stay on that node until it is lost."""
    node = os.environ["JOBD_NODE"]
    large = echo.options(placement={"node": node}).submit("x", 200_000)
    if not Path(note).read_text():
        Path(note).write_text(f"{node} {large.id} {os.getpid()}")
        time.sleep(120)
    jobd.sleep("1100ms")
    return len(large.result()) + tree.submit(0).result()


@jobd.job(reuse=True)
def pid_of_worker(_: int) -> int:
    return os.getpid()


@jobd.job(reuse=True, durable=True)
def pids_of_children() -> list[int]:
    return [pid_of_worker.submit(n).result() for n in range(3)]


@jobd.job(reuse=True)
def append(text):
    with Path("notes").open("a") as file:
        file.write(text)
