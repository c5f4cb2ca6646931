"""Actors and functions call an actor through a handle that they were given."""

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Tally:
    def __init__(self):
        self.counts = {}

    def add(self, who):
        self.counts[who] = self.counts.get(who, 0) + 1

    def read(self):
        return sorted(self.counts.items())


@ray.remote
class Clerk:
    def __init__(self, tally):
        self.tally = tally

    def work(self, times):
        ray.get([self.tally.add.remote("clerk") for _ in range(times)])
        return self.tally


@ray.remote
def visit(tally, name):
    ray.get(tally.add.remote(name))


@ray.remote
def visit_the_global():
    ray.get(tally.add.remote("global"))


tally = Tally.remote()
clerk = Clerk.remote(tally)
returned = ray.get(clerk.work.remote(3))
ray.get([visit.remote(tally, name) for name in ("ada", "bob", "ada")])
ray.get(visit_the_global.remote())
print(ray.get(returned.read.remote()))
