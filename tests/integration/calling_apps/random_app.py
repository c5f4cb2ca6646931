"""Write a small app from a seed. Each function calls only the functions after it."""

from __future__ import annotations

import random
from typing import NamedTuple

_GPU = 'resources={"gpu": 1}'
_BLOCKING = (
    "{f}.submit(n + 1).result()",
    "sum([call.result() for call in [{f}.submit(n), {f}.submit(n + 2)]])",
)
_MAPS = ("sum({f}.map([n, 3]))", "sum({f}.map([n, 4], ordered=False))")
_AWAITS = (
    "await {f}.submit(n + 5)",
    "sum(await asyncio.gather({f}.submit(n), {f}.submit(n + 6)))",
)
_CALLS = {
    "plain": _BLOCKING + _MAPS,
    "async": _AWAITS,
    "durable": _BLOCKING,
    "gpu": _BLOCKING + _MAPS,
}


class Function(NamedTuple):
    name: str
    kind: str
    children: list[Function]
    source: str

    @property
    def gpus_at_once(self) -> int:
        """The most GPU functions in one chain of calls."""
        below = max((child.gpus_at_once for child in self.children), default=0)
        return below + 1 if self.kind == "gpu" else below


def random_functions(seed: int) -> list[Function]:
    rng = random.Random(seed)
    functions: list[Function] = []
    for number in reversed(range(rng.randint(3, 4))):
        children = functions[:1]
        if len(functions) > 1 and rng.random() < 0.3:
            children.append(functions[-1])
        functions.insert(0, _function(rng, f"f{number}", children))
    return functions


def _function(rng: random.Random, name: str, children: list[Function]) -> Function:
    kind = rng.choice(list(_CALLS))
    options = {"gpu": [_GPU], "durable": ["durable=True"]}.get(kind, [])
    if rng.random() < 0.6:
        options.append("reuse=True")
    terms = [f"n * {rng.randint(2, 99)}"]
    terms += [rng.choice(_CALLS[kind]).format(f=child.name) for child in children]
    keyword = "async def" if kind == "async" else "def"
    source = (
        f"@app.job({', '.join(options)})\n"
        f"{keyword} {name}(n: int) -> int:\n"
        f"    return {' + '.join(terms)}\n"
    )
    return Function(name, kind, children, source)


def source_of(app: str, functions: list[Function]) -> str:
    head = f"import asyncio\nimport jobd\napp = jobd.App({app!r}, deployed=True)\n"
    return "\n".join([head, *(function.source for function in functions)])
