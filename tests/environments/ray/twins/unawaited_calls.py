"""No call is lost, even if nobody waits for it and the actor is busy at first."""

import time

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Progress:
    def __init__(self):
        time.sleep(1)
        self.seen = []

    def report(self, n):
        self.seen.append(n)
        return n

    def check(self):
        return len(self.seen), self.seen == sorted(self.seen)


progress = Progress.remote()
for n in range(5000):
    progress.report.remote(n)
print(ray.get(progress.check.remote()))
print(sum(ray.get([progress.report.remote(n) for n in range(2000)])))
