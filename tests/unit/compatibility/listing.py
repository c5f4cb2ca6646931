"""Lists the public surface of a version: everything that users' programs can name.

    python -m tests.unit.compatibility.listing CHECKOUT VERSION

writes `released/VERSION.txt` from the code in CHECKOUT, in place of the previous release's file. It
has one entry for each route, schema, command, configuration section, metric and Python name:

    jobctl sql: --max-rows --output --output=csv <1>

`<1>` is the first argument, and `{type}` is a label of a metric. http_api.py and python_api.py
explain the names in their entries.
"""

from __future__ import annotations

import re
import sys
import textwrap
import tomllib
from collections import defaultdict
from collections.abc import Iterable, Iterator
from importlib import import_module
from pathlib import Path
from typing import Literal, get_args, get_origin

import click
import msgspec

from tests.unit.compatibility.http_api import http_facts
from tests.unit.compatibility.python_api import python_facts

RELEASED = Path(__file__).with_name("released")
Fact = tuple[str, str]  # a subject, and one name that the subject has

_HEADER = "# The public surface of JobD {version}. Written by listing.py; never edit this file.\n"
# A node that runs during an upgrade starts these modules by name, from the new installation.
_STARTED_MODULES = (
    "actors.backends.gpu",
    "actors.runners.javascript",
    "actors.runners.javascript.check",
    "actors.runners.job_supervisor",
    "actors.runners.job_supervisor.pools.kubernetes.kubeconfig",
    "actors.runners.python",
    "actors.runners.python.install",
    "actors.runners.wasm",
    "jobd.node.wiring.history",
)


def surface(checkout: Path) -> set[Fact]:
    """Return the surface of a checkout, whose packages must be the ones that Python imports."""
    assert Path(import_module("jobd").__file__).parent == checkout / "jobd"
    routes = import_module("jobd.node.http.app").route_table()
    document = import_module("jobd.node.http.openapi").openapi(routes, "")
    metrics = checkout / "docs/reference/metrics.md"
    return {
        *http_facts(document),
        *_command_facts("jobctl", import_module("jobd.cli.__main__").cli),
        *_command_facts("jobd", import_module("jobd.__main__").cli),
        *_config_facts("config", import_module("jobd.node.config").Config),
        *_metric_facts(metrics.read_text("utf-8")),
        *_program_facts(checkout),
        *python_facts(document["components"]["schemas"].keys()),
    }


def _command_facts(path: str, command: click.Command) -> Iterator[Fact]:
    arguments = 0
    for parameter in command.params:
        if isinstance(parameter, click.Argument):
            arguments += 1
            names = [f"<{arguments}>"]
        else:
            names = [*parameter.opts, *parameter.secondary_opts]
        yield from ((path, name) for name in names)
        for choice in getattr(parameter.type, "choices", ()):
            yield path, f"{max(names, key=len)}={choice}"
    for name, child in getattr(command, "commands", {}).items():
        yield path, name
        yield from _command_facts(f"{path} {name}", child)


def _config_facts(path: str, section: type[msgspec.Struct]) -> Iterator[Fact]:
    for field in msgspec.structs.fields(section):
        yield path, field.encode_name
        if get_origin(field.type) is Literal:
            yield from ((path, f"{field.encode_name}={word}") for word in get_args(field.type))
        for kind in (field.type, *get_args(field.type)):  # it may be optional, or in a mapping
            if isinstance(kind, type) and issubclass(kind, msgspec.Struct):
                yield from _config_facts(f"{path} {field.encode_name}", kind)


def _metric_facts(page: str) -> Iterator[Fact]:
    """Read the table of metrics, which tests/docs/test_operations.py compares with a real node."""
    for name, type_, labels in re.findall(r"^\| `(\w+)` \| (\w+) \|([^|]*)\|", page, re.MULTILINE):
        yield f"metric {name}", type_
        yield from ((f"metric {name}", f"{{{label}}}") for label in re.findall(r"\w+", labels))


def _program_facts(checkout: Path) -> Iterator[Fact]:
    scripts = tomllib.loads((checkout / "pyproject.toml").read_text("utf-8"))["project"]["scripts"]
    yield from (("programs", f"{name}={target}") for name, target in scripts.items())
    for module in _STARTED_MODULES:
        path = checkout.joinpath(*module.split("."))
        if (path / "__main__.py").exists() or path.with_suffix(".py").exists():
            yield "programs", module


def render(facts: Iterable[Fact]) -> str:
    """Return one entry for each subject; long entries continue on indented lines."""
    names = defaultdict(list)
    for subject, name in sorted(facts):
        assert name.split() == [name], f"{subject}: {name!r} is not one word"
        names[subject].append(name)
    wrapper = textwrap.TextWrapper(
        120, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False
    )
    return "".join(f"{wrapper.fill(f'{key}: ' + ' '.join(names[key]))}\n" for key in names)


def parse(text: str) -> set[Fact]:
    """Return the facts of a rendered text."""
    entries = re.findall(r"^([^#\s].*?):\s(.*)", text.replace("\n    ", " "), re.MULTILINE)
    return {(subject, name) for subject, names in entries for name in names.split()}


def main(checkout: Path, version: str) -> None:
    """Write the list of a release."""
    sys.path.insert(0, str(checkout))
    text = _HEADER.format(version=version) + render(surface(checkout))
    for previous in RELEASED.glob("*.txt"):
        previous.unlink()
    (RELEASED / f"{version}.txt").write_text(text, "utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), sys.argv[2])
