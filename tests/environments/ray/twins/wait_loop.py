"""Results are taken as they become ready, and a wait can time out."""

import time

import ray
from ray.exceptions import GetTimeoutError

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Worker:
    def same(self, n):
        return n

    def nap(self, seconds):
        time.sleep(seconds)
        return "rested"


workers = [Worker.remote() for _ in range(2)]
pending, total, rounds = [workers[n % 2].same.remote(n) for n in range(100)], 0, 0
while pending:
    done, pending = ray.wait(pending)
    total += ray.get(done[0])
    rounds += 1
print(total, rounds)

refs = [workers[0].same.remote(n) for n in range(5)]
ray.get(refs)
done, rest = ray.wait(refs, num_returns=3)
print(len(done), sorted(ray.get(done + rest)))

slow, quick = workers[0].nap.remote(4), workers[1].same.remote(7)
ray.get(quick)
done, rest = ray.wait([slow, quick], num_returns=2, timeout=0.1)
print(done == [quick], rest == [slow], ray.wait([slow], timeout=0)[0])
try:
    ray.get(slow, timeout=0.1)
except GetTimeoutError as error:
    print("not yet", isinstance(error, TimeoutError))
names = {slow: "slow", quick: "quick"}
print([(names[ref], ray.get(ref)) for ref in ray.wait([slow, quick], num_returns=2)[0]])
