"""Cancelling stops a coroutine or a function, fails a queued call, and spares a finished one."""

import asyncio
import time

import ray
from ray.exceptions import TaskCancelledError

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Sleeper:
    def __init__(self):
        self.began, self.ended = asyncio.Event(), asyncio.Event()

    async def sleep(self):
        self.began.set()
        try:
            await asyncio.sleep(600)
        finally:
            self.ended.set()

    async def until(self, event):
        await getattr(self, event).wait()
        return event


@ray.remote
class Queue:
    def __init__(self):
        self.done = []

    def work(self, name, seconds=0):
        time.sleep(seconds)
        self.done.append(name)
        return self.done


@ray.remote
def spin():
    while True:
        time.sleep(0.05)


def outcome(ref):
    try:
        return ray.get(ref)
    except TaskCancelledError:
        return "cancelled"


sleeper = Sleeper.remote()
ref = sleeper.sleep.remote()
ray.get(sleeper.until.remote("began"))
ray.cancel(ref)
print(outcome(ref), ray.get(sleeper.until.remote("ended")))

queue = Queue.remote()
finished = queue.work.remote("first")
ray.get(finished)
queue.work.remote("slow", 3)
ref = queue.work.remote("unwanted")
time.sleep(0.5)
ray.cancel(ref)
ray.cancel(finished)
print(outcome(ref), outcome(finished), ray.get(queue.work.remote("last"))[-1])

ref = spin.remote()
time.sleep(1)
ray.cancel(ref)
print(outcome(ref))
