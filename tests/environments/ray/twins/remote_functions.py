"""Functions run elsewhere, take each other's results, and may return several."""

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)

SCALE = 10


def scaled(n):
    return n * SCALE


@ray.remote
def load(n):
    return scaled(n)


@ray.remote
def add(*numbers, start=0):
    return start + sum(numbers)


@ray.remote(num_returns=2)
def split(items):
    return items[::2], items[1::2]


@ray.remote
def bounds(items):
    return min(items), max(items)


refs = [load.remote(n) for n in range(6)]
print(ray.get(refs), ray.get(add.remote(*refs, start=refs[1])))
even, odd = split.remote(list(range(7)))
print(ray.get([even, odd]), ray.get(bounds.remote(odd)))
low, high = bounds.options(num_returns=2).remote(even)
print(ray.get(high), ray.get(low))
