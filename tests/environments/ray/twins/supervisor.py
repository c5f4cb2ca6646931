"""An actor creates workers, which end with it."""

import time

import ray
from ray.exceptions import RayActorError

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Worker:
    def __init__(self, power):
        self.power = power

    def run(self, n):
        return n**self.power


@ray.remote
class Supervisor:
    def __init__(self, size):
        self.workers = [Worker.remote(power) for power in range(1, size + 1)]

    def run(self, n):
        return ray.get([worker.run.remote(n) for worker in self.workers])

    def lend(self):
        return self.workers[-1]


supervisor = Supervisor.remote(3)
print(ray.get([supervisor.run.remote(n) for n in (2, 3)]))
worker = ray.get(supervisor.lend.remote())
print(ray.get(worker.run.remote(10)))

ray.kill(supervisor)
try:
    for _ in range(300):
        ray.get(worker.run.remote(1))
        time.sleep(0.1)
except RayActorError:
    print("the worker has ended with its supervisor")
