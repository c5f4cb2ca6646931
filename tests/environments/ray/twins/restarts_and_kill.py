"""A crashed actor starts again as often as allowed, and a killed one stays dead."""

import os
import time

import ray
from ray.exceptions import RayActorError

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote(max_restarts=2)
class Fragile:
    def __init__(self, start):
        self.n = start

    def add(self):
        self.n += 1
        return self.n

    def crash(self):
        os._exit(0)

    def hang(self):
        time.sleep(600)


def outcome(ref):
    try:
        return ray.get(ref)
    except RayActorError:
        return "died"


def first_answer(actor):
    for _ in range(30):
        if (answer := outcome(actor.add.remote())) != "died":
            return answer
        time.sleep(0.2)
    return "dead for good"


fragile = Fragile.remote(10)
for _ in range(3):
    print(first_answer(fragile), outcome(fragile.add.remote()), outcome(fragile.crash.remote()))
print(first_answer(fragile))

stuck = Fragile.remote(0)
print(first_answer(stuck))
running, queued = stuck.hang.remote(), stuck.add.remote()
ray.kill(stuck)
print(outcome(running), outcome(queued), first_answer(stuck))
