"""`max_concurrency` limits the calls that run at once, in threads or as coroutines."""

import asyncio
import threading

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Threaded:
    def __init__(self):
        self.barrier, self.lock = threading.Barrier(3), threading.Lock()
        self.running = self.most = 0

    def meet(self):
        with self.lock:
            self.running += 1
            self.most = max(self.most, self.running)
        self.barrier.wait(30)
        with self.lock:
            self.running -= 1
        return self.most


@ray.remote(max_concurrency=2)
class Limited:
    running = most = 0

    async def work(self):
        self.running += 1
        self.most = max(self.most, self.running)
        await asyncio.sleep(0.2)
        self.running -= 1
        return self.most


threaded, limited = Threaded.options(max_concurrency=3).remote(), Limited.remote()
print(max(ray.get([threaded.meet.remote() for _ in range(9)])))
print(max(ray.get([limited.work.remote() for _ in range(6)])))
