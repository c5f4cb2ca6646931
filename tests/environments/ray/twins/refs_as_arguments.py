"""A ref that is an argument arrives as its value, also in a constructor."""

import time

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Stage:
    def __init__(self, offset):
        self.offset, self.seen = offset, []

    def add(self, n, delay=0):
        time.sleep(delay)
        self.seen.append(n)
        return n + self.offset

    def history(self):
        return self.seen


first = Stage.remote(1)
second = Stage.remote(first.add.remote(9, delay=0.5))
third = Stage.remote(offset=ray.put(100))
print(ray.get(third.add.remote(n=second.add.remote(first.add.remote(0)))))

second.add.remote(first.add.remote(1, delay=0.5))
second.add.remote(50)
print(ray.get(second.history.remote()))
