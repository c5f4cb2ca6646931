"""Write a small app from a seed. Each function calls only the functions after it.

Every call gets a path that no other call has, such as `1/f1a/f2b`, and notes in a ledger when it is
done. The repaired version has no fault and no timeout, and follows the remedy for a stall: a
function doesn't reserve what its calls need.
"""

from __future__ import annotations

import random
from pathlib import Path
from typing import NamedTuple

_GPU_GIB = 23  # that jobs can reserve
_HEAD = """\
import asyncio, time
import jobd
app = jobd.App({app!r}, deployed=True)

def note(path):
    with open({ledger!r}, "a") as ledger:
        ledger.write(path + "\\n")

def polled(*calls):
    while not all(call.done() for call in calls):
        time.sleep(0.2)
    return sum(call.result() for call in calls)

async def polled_async(call):
    while not await call.done_async():
        await asyncio.sleep(0.2)
    return await call
"""
_BLOCKING = (
    "{f}.submit({a}).result()",
    "sum([call.result() for call in [{f}.submit({a}), {f}.submit({b})]])",
)
_UNAWAITED = "({f}.submit({a}) and 0)"
_CALLS = {
    "plain": (
        *_BLOCKING,
        "sum({f}.map([{a}, {b}]))",
        "sum({f}.map([{a}, {b}], ordered=False))",
        "polled({f}.submit({a}))",
        "polled({f}.submit({a}), {f}.submit({b}))",
        "{f}.submit({a}).result({timeout_s})",
        _UNAWAITED,
    ),
    "async": (
        "await {f}.submit({a})",
        "sum(await asyncio.gather({f}.submit({a}), {f}.submit({b})))",
        "await polled_async({f}.submit({a}))",
    ),
    "durable": _BLOCKING,
}
_FAULTS = {
    "raises": 'if path < "3": raise OSError("the mail server is down")',
    "is slow": 'if path < "2": time.sleep(3)',
}


class Need(NamedTuple):
    """A function reserves an `amount` of a `room`, of which a chain of calls can have `total`."""

    room: str
    amount: int
    total: int
    option: str


def _needs(cpus: float, permits: int) -> list[Need]:
    key = Need("key", 1, permits, f'concurrency={{"key": "api", "max": {permits}}}')
    shared = 'resources={{"gpu": {{"memory": "{}GiB"}}}}'.format
    return [
        Need("gpu", _GPU_GIB, _GPU_GIB, 'resources={"gpu": 1}'),
        *(Need("gpu", gib, _GPU_GIB, shared(gib)) for gib in (4, 10, 10)),
        *(Need("cpu", n, 4, f'resources={{"cpu": {n * cpus / 2}}}') for n in (1, 2)),
        key,
        key,
    ]


class Function(NamedTuple):
    name: str
    kind: str
    need: Need | None
    reuses: bool
    has_timeout: bool
    fault: str
    weight: int
    calls: list[tuple[str, Function]]  # each with the code that makes it

    @property
    def awaited(self) -> list[Function]:
        return [child for code, child in self.calls if code != _UNAWAITED]

    @property
    def may_time_out(self) -> bool:
        return self.has_timeout or any("timeout_s" in code for code, _ in self.calls)

    @property
    def kept(self) -> Need | None:
        """What it keeps while it waits."""
        return None if self.kind == "durable" else self.need

    def most_of(self, room: str) -> int:
        """Return the most of a room that one chain of awaited calls needs at once."""
        own = self.need.amount if self.need and self.need.room == room else 0
        below = max((child.most_of(room) for child in self.awaited), default=0)
        return own + below if self.kept else max(own, below)

    @property
    def may_stall(self) -> bool:
        """Whether it waits for calls that need the room that it keeps."""
        return bool(self.kept and self.most_of(self.kept.room) > self.kept.amount)

    @property
    def must_stall(self) -> bool:
        """Whether a chain of its calls needs more than the cluster has."""
        is_too_much = self.kept and self.most_of(self.kept.room) > self.kept.total
        return bool(is_too_much) or any(child.must_stall for child in self.awaited)

    def source(self, *, is_repaired: bool) -> str:
        options = ["durable=True"] * (self.kind == "durable") + ["reuse=True"] * self.reuses
        lines = []
        if self.need and not (is_repaired and self.may_stall):
            options.append(self.need.option)
        if not is_repaired:
            options += ['timeout="2s"'] * self.has_timeout
            lines += ["time.sleep(0.3)"] * self.may_stall  # so that its calls overlap
            lines += [_FAULTS[self.fault]] if self.fault else []
        terms = [f"len(path) * {self.weight}"]
        for code, child in self.calls:
            a, b = (f'path + "/{child.name}{letter}"' for letter in "ab")
            terms.append(code.format(f=child.name, a=a, b=b, timeout_s=None if is_repaired else 5))
        lines += [f"result = {' + '.join(terms)}", "note(path)", "return result"]
        keyword = "async def" if self.kind == "async" else "def"
        head = f"@app.job({', '.join(options)})\n{keyword} {self.name}(path: str) -> int:"
        return "\n    ".join([head, *lines]) + "\n"


def random_functions(seed: int, cpus: float) -> list[Function]:
    """Return the functions for two nodes, each with so many CPUs."""
    rng = random.Random(seed)
    needs = _needs(cpus, permits=rng.randint(1, 3))
    if rng.random() < 0.6:  # its functions compete more often
        room = rng.choice(needs).room
        needs = [need for need in needs if need.room == room]
    functions: list[Function] = []
    for number in reversed(range(rng.randint(2, 4))):
        children = functions[:1]
        if len(functions) > 1 and rng.random() < 0.3:
            children.append(functions[-1])
        functions.insert(0, _function(rng, f"f{number}", children, needs))
    return functions


def _function(
    rng: random.Random, name: str, children: list[Function], needs: list[Need]
) -> Function:
    kind = rng.choice(("plain", "plain", "async", "durable"))
    need = rng.choice(needs) if rng.random() < 0.6 else None
    if kind == "durable" and need and need.room == "key":
        need = None
    return Function(
        name,
        kind,
        need,
        reuses=rng.random() < 0.6,
        has_timeout=any(child.fault == "is slow" for child in children),
        fault=rng.choice(list(_FAULTS)) if rng.random() < 0.2 else "",
        weight=rng.randint(2, 99),
        calls=[(rng.choice(_CALLS[kind]), child) for child in children],
    )


def source_of(app: str, functions: list[Function], ledger: Path, *, is_repaired: bool) -> str:
    head = _HEAD.format(app=app, ledger=str(ledger))
    return "\n".join([head, *(each.source(is_repaired=is_repaired) for each in functions)])
