"""Methods and functions that yield give a ref for each item."""

import asyncio

import ray

ray.init(address="auto", namespace="twins", log_to_driver=False)


@ray.remote
class Speaker:
    def words(self, text):
        for word in text.split():
            yield word.upper()

    def stumble(self):
        yield "so far"
        raise KeyError("lost")


@ray.remote
class Ticker:
    async def ticks(self, n):
        for tick in range(n):
            await asyncio.sleep(0.01)
            yield tick


@ray.remote
def squares(n):
    for each in range(n):
        yield each * each


speaker, ticker = Speaker.remote(), Ticker.remote()
print([ray.get(ref) for ref in speaker.words.remote("one at a time")])
stream = speaker.stumble.remote()
print(ray.get(next(stream)))
try:
    ray.get(next(stream))
except KeyError:
    print("it has stumbled")


async def main():
    print([await ref async for ref in ticker.ticks.remote(3)])


asyncio.run(main())
print([ray.get(ref) for ref in squares.remote(4)])
