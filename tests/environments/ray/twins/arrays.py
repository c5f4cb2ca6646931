"""Arrays travel in both directions with their shapes and types."""

import numpy as np
import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Model:
    def __init__(self, weights):
        self.weights = weights
        self.buffer = np.zeros(2)

    def predict(self, rows):
        self.buffer[:] = rows @ self.weights
        return self.buffer

    def describe(self, array):
        return {"shape": array.shape, "sum": array.sum(), "corner": array[::-1, :2].T[:, :2]}


model = Model.remote(np.arange(3.0))
rows, refs = np.ones((2, 3)), []
for _ in range(3):
    refs.append(model.predict.remote(rows))
    rows *= 2
print(ray.get(refs))
print(ray.get(model.describe.remote(np.arange(12, dtype=np.int16).reshape(3, 4))))
print(ray.get(model.describe.remote(np.ones((1250, 2000), dtype=np.float32))))
