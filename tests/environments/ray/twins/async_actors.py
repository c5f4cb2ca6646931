"""The calls of an async actor overlap, and refs can be awaited."""

import asyncio

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Gate:
    def __init__(self):
        self.opened = asyncio.Event()

    async def enter(self, n):
        await self.opened.wait()
        return n

    def open(self):
        self.opened.set()


@ray.remote
class Guide:
    async def lead(self, gate, size):
        return sum(await asyncio.gather(*(gate.enter.remote(n) for n in range(size))))


gate, guide = Gate.remote(), Guide.remote()
waiting = [gate.enter.remote(n) for n in range(50)]
led = guide.lead.remote(gate, 5)
print(len(ray.wait(waiting, timeout=0.5)[0]))
gate.open.remote()
print(sum(ray.get(waiting)), ray.get(led))


async def main():
    print(await gate.enter.remote("awaited"))
    print(await asyncio.gather(gate.enter.remote(1), gate.enter.remote(2)))
    print(await asyncio.wrap_future(gate.enter.remote("as a future").future()))


asyncio.run(main())
