"""An app whose default place is the pool."""

import time
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import jobd
from jobd.client import Client

app = jobd.App("shop", placement={"pool": "big"})


@dataclass
class Point:
    x: int
    tag: bytes


@app.job
def pair(point: Point) -> tuple[int, Point]:
    jobd.report(done=1)
    return len(point.tag), point


@app.job
def model(size_bytes: int) -> jobd.File:
    Path("m.bin").write_bytes(bytes(size_bytes))
    return jobd.File("m.bin")


@app.job(durable=True)
def parent() -> int:
    return pair.submit(Point(1, b"ab")).result()[0]


@app.job
def caller(by_client: bool) -> None:
    Client().status() if by_client else list(predict.map([1]))


@cache
def _load() -> int:
    time.sleep(3)
    return time.time_ns()


@app.job
def predict(x: int) -> tuple[int, int]:
    """Return the item, and the time at which this process loaded its model."""
    time.sleep(0.01)
    return x, _load()


@app.job
def nap(seconds: float) -> float:
    time.sleep(seconds)
    return time.time()
