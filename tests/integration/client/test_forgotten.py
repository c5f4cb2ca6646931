"""What nobody closes: programs go on and end, and what it held is released."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from tests.integration.client.conftest import cluster_of
from tests.integration.node_process import NodeProcess

pytestmark = pytest.mark.sampled

DEADLINE_S = 90
PREAMBLE = """
import asyncio, gc, logging, os, sys, threading, time
from concurrent.futures import ThreadPoolExecutor
import actors
from jobd.client import AsyncClient, Client

ADDRESS, TOKEN = sys.argv[1:]

def client():
    return Client(ADDRESS, token=TOKEN)

def held():
    return len(os.listdir("/proc/self/fd")), len(os.listdir("/proc/self/task"))

def released(before):
    while any(now > then for now, then in zip(held(), before)):
        gc.collect()
        time.sleep(0.01)

class Ring:
    "Something that refers to itself, so that only the collector frees it."
    def __init__(self, *things):
        self.things, self.me = things, self

@actors.remote
class Counter:
    n = 0
    def add(self):
        self.n += 1
        return self.n
    def upto(self, end):
        while self.n < end:
            yield self.add()

with client() as first:
    for _ in range(3):
        first.emit("test:event")
del first

before = held()
"""
BLOCKING = {
    "one for each request, without the collector": """
gc.disable()
for _ in range(30):
    client().status()
while held() != before:
    time.sleep(0.01)
""",
    "in a ring": """
for _ in range(10):
    one = client()
    one.status()
    Ring(one, one.kv)
    del one
released(before)
""",
    "with its parts in use": """
kv = client().kv
assert kv.get("ns", "none") is None
del kv
released(before)
""",
    "a stream left half-way": """
for _ in range(5):
    one = client()
    events = one.events("test:event", after="1-0")
    next(events)
    Ring(one, events)
    del one, events
released(before)
""",
    "a list left half-way": """
one = client()
for n in range(3):
    one.kv.put("ns", f"k{n}", b"")
items = one.kv.list("ns")
next(items)
del one, items
released(before)
""",
    "in threads": """
def work(n):
    one = client()
    one.status()
    Ring(one)
with ThreadPoolExecutor(4) as pool:
    list(pool.map(work, range(20)))
released(before)
""",
    "collected in another thread": """
Ring(client(), [each for each in [client()] if each.status()])
thread = threading.Thread(target=gc.collect)
thread.start()
thread.join()
released(before)
""",
    "that was refused": """
from actors.errors import JobdError
for _ in range(5):
    try:
        Client(ADDRESS, token="jobd_wrong_one").status()
    except JobdError:
        pass
    else:
        raise AssertionError("it was let in")
released(before)
""",
    "at the end of the program": """
one = client()
one.status()
ring = Ring(client(), one)
events = one.events("test:event", after="1-0")
next(events)
""",
    "in use by a daemon thread at the end of the program": """
one = client()
seen = threading.Event()
def follow():
    for _ in one.events("test:event", after="1-0"):
        seen.set()
threading.Thread(target=follow, daemon=True).start()
seen.wait()
""",
    "in a fork": """
one = client()
one.status()
events = one.events("test:event", after="1-0")
next(events)
child = os.fork()
if not child:
    try:
        one.close()
        ring = Ring(one, events)
        del one, events, ring
        gc.collect()
        with client() as own:
            own.status()
    except BaseException as error:
        print(repr(error))
        os._exit(1)
    sys.exit()
assert os.waitpid(child, 0)[1] == 0
next(events)
one.status()
del one, events
released(before)
""",
}
ASYNC = {
    "one for each request": """
async def main():
    warm = AsyncClient(ADDRESS, token=TOKEN)
    await warm.status()
    await warm.close()
    before = held()
    for _ in range(20):
        await AsyncClient(ADDRESS, token=TOKEN).status()
    while held()[0] > before[0]:  # the loop keeps threads of its own
        await asyncio.sleep(0.01)
asyncio.run(main())
released(before)
""",
    "left to a loop that has ended": """
kept = []
async def main():
    kept.append(AsyncClient(ADDRESS, token=TOKEN))
    await kept[0].status()
asyncio.run(main())
kept.clear()
released(before)
""",
    "left with a loop that nobody closes": """
logging.getLogger("asyncio").disabled = True  # it complains about the task
async def main():
    one = AsyncClient(ADDRESS, token=TOKEN)
    await one.status()
    tasks.append(asyncio.ensure_future(anext(one.events("test:none"))))
    await asyncio.sleep(0.1)
    return one
tasks = []
loop = asyncio.new_event_loop()
ring = Ring(loop, loop.run_until_complete(main()), tasks)
del loop, ring, tasks
released(before)
""",
    "collected in another thread": """
async def main():
    one = AsyncClient(ADDRESS, token=TOKEN)
    await one.status()
    Ring(one)
    del one
    await asyncio.to_thread(gc.collect)
    await asyncio.sleep(0)
asyncio.run(main())
released(before)
""",
    "a stream left half-way": """
async def main():
    one = AsyncClient(ADDRESS, token=TOKEN)
    async for _ in one.events("test:event", after="1-0"):
        break
asyncio.run(main())
released(before)
""",
    "at the end of the program": """
async def main():
    global one, events
    one = AsyncClient(ADDRESS, token=TOKEN)
    events = one.events("test:event", after="1-0")
    await anext(events)
asyncio.run(main())
""",
    "in a fork": """
async def main():
    one = AsyncClient(ADDRESS, token=TOKEN)
    await one.status()
    child = os.fork()
    if not child:
        del one
        gc.collect()
        os._exit(0)
    assert (await asyncio.to_thread(os.waitpid, child, 0))[1] == 0
    await one.status()
asyncio.run(main())
released(before)
""",
}
ACTORS = {
    "at the end of the program": """
client().connect_actors()
counter = Counter.options(name="forgotten-1").remote()
counter.add.remote().get()
numbers = client().get_actor("forgotten-1").upto.remote(10_000)
next(numbers)
ring = Ring(counter, numbers, counter.add.remote())
""",
    "in a fork": """
client().connect_actors()
counter = Counter.options(name="forgotten-2").remote()
numbers = counter.upto.remote(10_000)
next(numbers)
child = os.fork()
if not child:
    ring = Ring(counter, numbers, counter.add.remote)
    del counter, numbers, ring
    gc.collect()
    sys.exit()
assert os.waitpid(child, 0)[1] == 0
assert next(numbers) == 2
""",
    "after links that were refused or ended": """
counter = Counter.remote()
counter.add.remote().get()
before = held()
for _ in range(3):
    try:
        Client(ADDRESS, token="jobd_wrong_one").connect_actors()
    except actors.JobdError:
        pass
    else:
        raise AssertionError("it was let in")
    client().connect_actors()
    actors.disconnect()
released(before)
""",
}
HOSTS = {
    "with its link, left to a loop that has ended": """
from actors.runtime import LoopHost
from actors.runtime.link.link import Link
from actors.runtime.codec.vocabulary import Vocabulary
async def main():
    host = LoopHost()
    Link(host, "tcp://127.0.0.1:*", node="n1", incarnation=1, vocabulary=Vocabulary(()))
    await asyncio.sleep(0)
asyncio.run(main())
released(before)
""",
}
PROGRAMS = [
    *(pytest.param(text, id=f"a client, {name}") for name, text in BLOCKING.items()),
    *(pytest.param(text, id=f"an asyncio client, {name}") for name, text in ASYNC.items()),
    *(pytest.param(text, id=f"an actor, {name}") for name, text in ACTORS.items()),
    *(pytest.param(text, id=f"a host, {name}") for name, text in HOSTS.items()),
]


@pytest.mark.parametrize("program", PROGRAMS)
def test_what_nobody_closes_holds_up_nothing(node: NodeProcess, program: str) -> None:
    ran = subprocess.run(
        [sys.executable, "-c", f"{PREAMBLE}{program}\nprint('done')", cluster_of(node), node.token],
        capture_output=True,
        text=True,
        timeout=DEADLINE_S,
        # Python itself warns a program that forks while it has threads.
        env=os.environ | {"PYTHONFAULTHANDLER": "1", "PYTHONWARNINGS": "ignore:This process (pid="},
        check=False,
    )
    assert (ran.returncode, ran.stdout, ran.stderr) == (0, "done\n", "")
