"""A ref inside a list or a dict stays a ref, which its receiver can wait for."""

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Source:
    def square(self, n):
        return n * n


@ray.remote
class Sink:
    def collect(self, refs):
        return [isinstance(ref, int) for ref in refs], ray.get(refs)

    def drain(self, named):
        pending, found = list(named.values()), []
        while pending:
            done, pending = ray.wait(pending)
            found += ray.get(done)
        return sorted(found)


@ray.remote
def add_up(refs):
    return sum(ray.get(refs))


source, sink = Source.remote(), Sink.remote()
refs = [source.square.remote(n) for n in range(4)]
print(ray.get(sink.collect.remote(refs)))
print(ray.get(sink.drain.remote({"a": refs[3], "b": ray.put(5)})))
print(ray.get(add_up.remote(refs)))
