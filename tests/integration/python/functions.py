"""The functions that the tests of `@jobd.job` submit. Each job imports this file by itself."""

from __future__ import annotations

import asyncio
import functools
import os
import sys
import time
from pathlib import Path
from typing import TypedDict

import jobd


class Point(TypedDict):
    x: int
    y: int


@jobd.job
def move(point: Point, by: int = 1) -> Point:
    return {"x": point["x"] + by, "y": point["y"]}


@jobd.job
async def square(n: int) -> int:
    return n * n


@jobd.job
def invert(n: int) -> float:
    try:
        return 1 / n
    except ZeroDivisionError as error:
        raise ValueError(f"no inverse {os.environ.get('KEY', '')}".strip()) from error


@jobd.job
def echo(value) -> int:
    return {"set": {1}}.get(value, value)


@jobd.job
def job_of(seconds: float) -> str:
    time.sleep(seconds)
    return os.environ["JOBD_JOB_ID"]


@jobd.job
def crash_at_50(n: int) -> int:
    if n == 50:
        os.abort()
    return n


@jobd.job
def leave(abruptly: bool) -> str:
    (os._exit if abruptly else sys.exit)(0)


@jobd.job
def price(amount: int) -> str:
    return f"${amount}"


@jobd.job
def fail_twice(ledger: str) -> int:
    with Path(ledger).open("a+") as file:
        file.write("x")
        if file.tell() < 3:
            raise ConnectionError("not yet")
        return file.tell()


@jobd.job
def repeat(size: int) -> str:
    return "x" * size


@jobd.job
def values_of(records: list[dict]) -> list:
    return [record["data"] for record in records]


@jobd.job
def total(numbers: list[int]) -> int:
    return sum(numbers)


@jobd.job
def one() -> int:
    return 1


@jobd.job
def factorial(n: int) -> int:
    return 1 if n < 2 else n * factorial.submit(n - 1).result()


@functools.cache
def _first_loop() -> asyncio.AbstractEventLoop:
    return asyncio.get_running_loop()


@jobd.job
async def use_cached_loop(n: int) -> int:
    if n == 60:
        raise asyncio.CancelledError
    return await _first_loop().run_in_executor(None, abs, n)


@jobd.job
def drive(name: str) -> None:
    sys.stdout.write(f"{os.getpid()}\n")
    list(job_of.options(name=name).map([600] * 6))


@jobd.job
def spawn(children: list[dict], ending: str) -> None:
    """Submit calls, keep those that aren't named "dropped", and sleep, wait, poll or return."""
    calls = []
    for keys in children:
        grandchild = {"name": "grandchild", "placement": {"labels": {"no": "node"}}}
        arguments = ([grandchild], "wait") if keys["name"] == "child" else ([], "sleep")
        calls.append(spawn.options(**keys).submit(*arguments))
        if keys["name"] == "dropped":
            calls.pop()
    sys.stdout.write(f"{os.getpid()}\n")
    if ending == "wait":
        calls[0].result()
    while ending == "poll" and not all(call.done() for call in calls):
        time.sleep(0.1)
    if ending == "download":  # of a result that takes long to arrive
        from jobd.functions import call

        call.marked_output = lambda *_: os.write(1, b"downloading\n") + time.sleep(600)
        one.submit().result()
    time.sleep(600 if ending == "sleep" else 0)


@jobd.job
def submit_after(gate: str) -> list:
    import logging

    from jobd.client import Client

    logging.basicConfig(filename=f"{gate}.log")
    sys.stdout.write("waiting\n")
    wait_for([gate, ""])
    with Client() as client:
        client.kv.put("notes", "last", b"")
    return [one.submit().result(), list(square.map([2]))]


@jobd.job
def wait_for(paths: list[str]) -> str:
    """Wait until the first file exists, and then create the second."""
    while paths[0] and not Path(paths[0]).exists():
        time.sleep(0.01)
    if paths[1]:
        Path(paths[1]).touch()
    return paths[0]


@jobd.job
def halve(number: float) -> float:
    return number / 2


@jobd.job
def length(text: str) -> int:
    return len(text)


@jobd.job(concurrency={"key": "u-${input.user}-${input.plan}", "max": 1})
def greet(user: str = "guest", plan: str = "free") -> str:
    return user


@jobd.job
def note_start(path: str) -> None:
    with Path(path).open("a") as file:
        file.write("start\n")
    time.sleep(600)
