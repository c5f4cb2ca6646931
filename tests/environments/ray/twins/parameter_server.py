"""Workers compute gradients from the weights of a server, without the driver's help."""

import numpy as np
import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)

TRUTH = np.array([2.0, -3.0, 0.5])


def make_shard(seed):
    rows = np.random.default_rng(seed).normal(size=(64, len(TRUTH)))
    return rows, rows @ TRUTH


@ray.remote
class Server:
    def __init__(self, rate):
        self.rate, self.weights = rate, np.zeros_like(TRUTH)

    def apply(self, *gradients):
        self.weights -= self.rate * np.mean(gradients, axis=0)
        return self.weights

    def current(self):
        return self.weights


@ray.remote(num_cpus=1)
class Worker:
    def __init__(self, seed):
        self.rows, self.targets = make_shard(seed)

    def gradient(self, weights):
        return self.rows.T @ (self.rows @ weights - self.targets) / len(self.rows)


server = Server.remote(0.3)
workers = [Worker.remote(seed) for seed in range(2)]
weights = server.current.remote()
for step in range(30):
    weights = server.apply.remote(*[worker.gradient.remote(weights) for worker in workers])
    if step % 10 == 0:
        print(step, ray.get(weights).round(6))
print(ray.get(weights).round(2))
