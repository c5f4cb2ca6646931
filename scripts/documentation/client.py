"""The reference page of the client library: `client.md`, from its signatures and docstrings."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Iterator
from typing import Any

import msgspec

import jobd.client
from jobd.client import (
    Client,
    Consumer,
    Delivery,
    GpusHandle,
    NodeActor,
    PartitionHandle,
    Producer,
    ReplicaHandle,
    RunHandle,
    SchedulerHandle,
    SlotHandle,
)
from jobd.client.api import Api
from jobd.client.verb import Section

HEAD = """# Client library

This page lists the methods of `jobd.client.Client`, which block the calling thread.
`jobd.client.AsyncClient` has the same methods: use `await`, or `async for` where this page says
`Generator`. For an introduction, read the [client guide](../guides/client.md). The
[errors](errors.md) are defined in `actors.errors`.

"""
SECTIONS: tuple[tuple[str, type, str], ...] = (
    ("Client", Client, ""),
    *(
        (f"client.{name}", type(section), f"{name}.")
        for name, section in vars(Api).items()
        if isinstance(section, Section)
    ),
    ("NodeActor", NodeActor, "actor."),
    ("SchedulerHandle", SchedulerHandle, "scheduler."),
    ("SlotHandle", SlotHandle, "slot."),
    ("RunHandle", RunHandle, "run."),
    ("PartitionHandle", PartitionHandle, "partition."),
    ("ReplicaHandle", ReplicaHandle, "replica."),
    ("GpusHandle", GpusHandle, "gpus."),
    ("Producer", Producer, "producer."),
    ("Delivery", Delivery, "delivery."),
    ("Consumer", Consumer, "consumer."),
)
WIDTH = 96
PLUMBING = {"call", "follow", "items", "run"}  # what the verbs are made of


def client_page() -> str:
    """Return the body of docs/reference/client.md."""
    page = HEAD
    told = ""
    for title, kind, prefix in SECTIONS:
        page += f"## {title}\n\n{_prose(kind)}\n"
        if kind in (Client, Consumer, Producer):
            made = _signature(title, inspect.getattr_static(kind, "__init__"))
            page += f"\n### {title}(...)\n\n{made}"
        for name, verb in _verbs(kind):
            signature = _signature(prefix + name, verb)
            told += signature.partition(" -> ")[2]
            page += f"\n### {prefix}{name}\n\n{signature}\n{_prose(verb)}\n"
        page += "\n"
    page += "## Responses\n\nTimes are RFC 3339 strings, or None if they haven't happened yet.\n\n"
    page += "| response | meaning | fields |\n|---|---|---|\n"
    for name, answer in sorted(_answers(told).items()):
        means = (answer.__doc__ or "").split("\n\n")[0]
        fields = " ".join(f"`{field}`" for field in _fields(answer))
        page += f"| `{name}` | {' '.join(means.split())} | {fields} |\n"
    return page


def _verbs(kind: type) -> Iterator[tuple[str, Callable[..., Any]]]:
    """Yield the public methods, `submit` first and the client's others last."""
    bases = (base for base in kind.__mro__[1:] if base is not NodeActor)  # it has its own section
    inherited = (name for base in bases for name in vars(base))
    for name in dict.fromkeys(("submit", *inherited, *vars(kind))):
        verb = getattr(kind, name, None)
        if inspect.isfunction(verb) and not name.startswith("_") and name not in PLUMBING:
            yield name, verb


def _prose(documented: Any) -> str:
    return inspect.cleandoc(documented.__doc__ or "")


def _signature(name: str, verb: Callable[..., Any]) -> str:
    """Return a signature as it is written, without `self`; a long one with a parameter a line."""
    signature = inspect.signature(verb)
    parameters: list[str] = []
    for parameter in list(signature.parameters.values())[1:]:
        named_only = parameter.kind is inspect.Parameter.KEYWORD_ONLY
        if named_only and not any(each.startswith("*") for each in parameters):
            parameters.append("*")
        parameters.append(_parameter(parameter))
    returned = re.sub(r"^Items\b", "Generator", signature.return_annotation or "")
    arrow = "" if verb.__name__ == "__init__" else f" -> {returned}"
    line = f"{name}({', '.join(parameters)}){arrow}"
    if len(line) > WIDTH:
        line = "\n".join((f"{name}(", *(f"    {each}," for each in parameters), f"){arrow}"))
    return f"```python\n{line}\n```\n"


def _parameter(parameter: inspect.Parameter) -> str:
    stars: dict[Any, str] = {
        inspect.Parameter.VAR_POSITIONAL: "*",
        inspect.Parameter.VAR_KEYWORD: "**",
    }
    text = f"{stars.get(parameter.kind, '')}{parameter.name}: {parameter.annotation}"
    has_default = parameter.default is not inspect.Parameter.empty
    return f"{text} = {parameter.default!r}" if has_default else text


def _answers(told: str) -> dict[str, type]:
    """Return the types that the methods return."""
    known = {
        name: each
        for name, each in inspect.getmembers(jobd.client, inspect.isclass)
        if _fields(each)
    }
    return {name: known[name] for name in set(re.findall(r"\w+", told)) & set(known)}


def _fields(kind: type) -> tuple[str, ...]:
    if issubclass(kind, msgspec.Struct):
        return kind.__struct_fields__
    fields: tuple[str, ...] = getattr(kind, "_fields", ())
    return fields
