"""A value is stored once, and used by many calls."""

import numpy as np
import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Reader:
    def total(self, table, row):
        return float(table[row].sum())

    def keep(self, words):
        return [ray.put(word.upper()) for word in words]


@ray.remote
def count(words):
    return len(words)


words = ["a", "b"]
words_ref = ray.put(words)
words.append("c")
print(ray.get(words_ref), ray.get(count.remote(words_ref)))

table_ref = ray.put(np.arange(1_000_000.0).reshape(100, -1))
readers = [Reader.remote() for _ in range(2)]
print(ray.get([readers[row % 2].total.remote(table_ref, row) for row in range(20)]))
print(ray.get(ray.get(readers[0].keep.remote(words_ref))))
