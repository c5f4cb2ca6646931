"""A name finds an actor, belongs to only one, and can create it on demand."""

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Cache:
    def __init__(self, greeting):
        self.greeting = greeting

    def greet(self):
        return self.greeting


@ray.remote
class Visitor:
    def visit(self, name):
        return ray.get(ray.get_actor(name).greet.remote())


cache = Cache.options(name="cache").remote("hello")
print(ray.get(ray.get_actor("cache").greet.remote()))
visitor = Visitor.remote()
print(ray.get(visitor.visit.remote("cache")))
try:
    Cache.options(name="cache").remote("again")
except ValueError:
    print("the name is taken")
try:
    ray.get_actor("nobody")
except ValueError:
    print("no such actor")

old = Cache.options(name="cache", get_if_exists=True).remote("ignored")
new = Cache.options(name="other", get_if_exists=True).remote("fresh")
print(ray.get([old.greet.remote(), new.greet.remote()]))
