"""Arguments and results are fixed when they are handed over, and keep their types."""

from collections import Counter
from dataclasses import dataclass
from datetime import date
from enum import Enum

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


class Mode(Enum):
    FAST = "fast"


@dataclass
class Config:
    rate: float
    mode: Mode = Mode.FAST


@ray.remote
class Trainer:
    def __init__(self):
        self.weights = [0.0]

    def echo(self, value):
        return value

    def step(self, config):
        self.weights[0] += config.rate
        return self.weights


trainer = Trainer.remote()
batch, refs = [], []
for n in range(9):
    batch.append(n)
    if len(batch) == 3:
        refs.append(trainer.echo.remote(batch))
        batch.clear()
print(ray.get(refs))

config, refs = Config(0), []
for rate in (0.5, 0.25, 2.0):
    config.rate = rate
    refs.append(trainer.step.remote(config))
print(ray.get(refs))
ray.get(refs[0]).append("changed")
print(ray.get(refs[0]))

for value in (config, {(0, 1): {2}}, (1, [b"x", None]), 2**80, date(2020, 2, 29), Counter("aab")):
    print(repr(back := ray.get(trainer.echo.remote(value))), back == value)
