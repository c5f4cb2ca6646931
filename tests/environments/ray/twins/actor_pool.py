"""A pool spreads work over its actors."""

import ray
from ray.util import ActorPool

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Doubler:
    def double(self, n):
        return 2 * n


pool = ActorPool([Doubler.remote() for _ in range(2)])
print(list(pool.map(lambda actor, n: actor.double.remote(n), range(8))))
print(sorted(pool.map_unordered(lambda actor, n: actor.double.remote(n), [5, 1, 3])))

for word in ("a", "b", "c"):
    pool.submit(lambda actor, value: actor.double.remote(value), word)
print(pool.has_free())
while pool.has_next():
    print(pool.get_next())

idle = pool.pop_idle()
print(ray.get(idle.double.remote(21)))
pool.push(idle)
print(pool.has_free(), pool.has_next())
