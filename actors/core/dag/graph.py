"""A pipeline's graph: the dependencies of each step, and the condition under which it starts.

Rules of this file:
- A step waits for every step that it names in `needs`, `depends`, `if`, `input_from`, `files`,
  `map` or a template.
- A step requires the steps that it names in `needs` and those whose output or artifacts it uses,
  unless `depends` mentions them. A required step must succeed, or fail with `continue_on_failure`.
- `depends` is evaluated when all steps that it mentions have finished. If it is false or a
  requirement is not met, the step is omitted. If `if` is false, the step is skipped.
- The steps of `finally` start when all other steps have finished, and require none of those.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any, Final, NamedTuple

from actors.core.dag.expression import (
    Expression,
    ExpressionError,
    names_in,
    parse_expression,
)
from actors.core.dag.path import Path
from actors.core.dag.step_files import entries_of
from actors.core.dag.template import Ref, TemplateError, read_ref, refs_in
from actors.core.spec.problems import shown
from actors.model.pipeline import PipelineSpec, StepSpec
from actors.model.run import StepKind
from actors.model.templates import CODE

# what `depends` may ask of a step, and of which states it is true
STATUSES: Final[dict[str, frozenset[str]]] = {
    "succeeded": frozenset(("succeeded",)),
    "failed": frozenset(("failed",)),
    "cancelled": frozenset(("cancelled",)),
    "skipped": frozenset(("skipped",)),
    "omitted": frozenset(("omitted",)),
    "ended": frozenset(("succeeded", "failed", "cancelled", "skipped", "omitted")),
}


class Mention(NamedTuple):
    """A reference from one step to another, with its place in the spec and its purpose."""

    path: Path
    step: str
    use: str  # needs, depends, order (only wait for it), output
    part: Path = ()  # of an output
    problem: str = ""  # what is wrong there; then `step` is empty


class Node(NamedTuple):
    """One step of the graph."""

    spec: StepSpec
    waits_for: frozenset[str]
    requires: tuple[str, ...]
    depends: Expression | None
    condition: Expression | None

    @property
    def kind(self) -> StepKind:
        """Whether the step runs a sub-pipeline or a job, or only waits."""
        return "pipeline" if self.spec.pipeline else "job" if self.spec.has_work else "gate"


class Graph(NamedTuple):
    """A pipeline's steps: `nodes` in written order, `main` and `final` in dependency order."""

    nodes: dict[str, Node]
    main: tuple[str, ...]
    final: tuple[str, ...]

    def before(self, name: str) -> set[str]:
        """Return the steps that finish before a step starts."""
        found = {name, *self.main} if name in self.final else {name}
        for each in reversed((*self.main, *self.final)):
            if each in found:
                found |= self.nodes[each].waits_for
        return found - {name}


def graph_of(spec: PipelineSpec) -> Graph:
    """Return the graph of a checked definition."""
    nodes = {step.name: _node(step) for step in spec.steps}
    main = {step.name for step in spec.steps if not step.is_final}
    for name, node in nodes.items():
        # The steps of `finally` start when all other steps have finished.
        if node.spec.is_final:
            requires = tuple(each for each in node.requires if each not in main)
            nodes[name] = node._replace(waits_for=node.waits_for - main, requires=requires)
    order = _in_order(nodes)
    return Graph(
        nodes,
        tuple(name for name in order if not nodes[name].spec.is_final),
        tuple(name for name in order if nodes[name].spec.is_final),
    )


def _in_order(nodes: dict[str, Node]) -> list[str]:
    """Sort the steps so that each one comes after all of its dependencies."""
    missing = {name: len(node.waits_for) for name, node in nodes.items()}
    behind: dict[str, list[str]] = {}
    for name, node in nodes.items():
        for waited in node.waits_for:
            behind.setdefault(waited, []).append(name)
    order = [name for name, count in missing.items() if not count]
    for name in order:
        for other in behind.get(name, ()):
            missing[other] -= 1
            if not missing[other]:
                order.append(other)
    return order


def _node(step: StepSpec) -> Node:
    found = [mention for mention in mentions(step) if mention.step]
    return Node(
        step,
        frozenset(mention.step for mention in found),
        required_by(found),
        parse_expression(step.depends) if step.depends else None,
        parse_expression(step.condition) if step.condition else None,
    )


def required_by(found: Iterable[Mention]) -> tuple[str, ...]:
    """Return the steps that a step with these mentions requires, apart from its `depends`."""
    found = list(found)
    spoken_of = {mention.step for mention in found if mention.use == "depends"}
    required = (m.step for m in found if m.use in ("needs", "output") and m.step not in spoken_of)
    return tuple(dict.fromkeys(required))


def split_status(name: str) -> tuple[str, str]:
    """Split a name in `depends` into its step and its status, which may be empty."""
    step, _, status = name.rpartition(".")
    return (step, status) if step else (name, "")


def mentions(step: StepSpec) -> Iterator[Mention]:
    """Yield a step's references to other steps, and the errors in its templates and expressions."""
    for i, need in enumerate(step.needs):
        yield Mention(("needs", i), need, "needs")
    if step.depends:
        yield from _of_depends(step.depends)
    if step.condition:
        yield from _of_condition(step)
    for source in step.input_from:
        where: Path = ("input_from", source.name) if source.name else ("input_from",)
        yield Mention(where, source.job, "output", source.path)
    for i, name in entries_of(step.job, "step"):
        yield Mention(("files", i, "step"), name, "needs")
    if step.map is not None:
        yield from _of_template(refs_in(step.map.over, ("map", "over")), in_map=False)
    filled = {key: item for key, item in step.job.items() if key not in CODE}
    yield from _of_template(refs_in(filled), in_map=step.map is not None)


def _of_depends(text: str) -> Iterator[Mention]:
    path = ("depends",)
    try:
        for name in names_in(parse_expression(text)):
            of, status = split_status(name)
            if status and status not in STATUSES:
                known = ", ".join(STATUSES)
                yield Mention(path, "", "", (), f"{shown(status)} is not a state; known: {known}")
            else:
                yield Mention(path, of, "depends")
    except ExpressionError as error:
        yield Mention(path, "", "", (), str(error))


def _of_condition(step: StepSpec) -> Iterator[Mention]:
    path = ("if",)
    try:
        for name in names_in(parse_expression(step.condition)):
            ref = read_ref(name)
            if ref is None:
                known = "steps.NAME.output, inputs.NAME, run.id"
                yield Mention(path, "", "", (), f"unknown name {shown(name)}; known: {known}")
            elif ref.root in ("item", "map"):
                message = (
                    f"{shown(name)} is not available in `if`, which is evaluated before `map` "
                    "creates the items"
                )
                yield Mention(path, "", "", (), message)
            elif ref.root == "steps":
                yield Mention(path, ref.name, "order", ref.path)
    except (ExpressionError, TemplateError) as error:
        yield Mention(path, "", "", (), str(error))


def _of_template(found: Iterator[tuple[Path, Ref | str]], *, in_map: bool) -> Iterator[Mention]:
    for path, ref in found:
        if isinstance(ref, str):
            yield Mention(path, "", "", (), ref)
        elif ref.root == "steps":
            use = "order" if ref.part == "state" else "output"
            yield Mention(path, ref.name, use, ref.path)
        elif ref.root in ("item", "map") and not in_map:
            yield Mention(path, "", "", (), f"{ref} is only available in steps with `map`")


def cycle(waits_for: dict[str, Any]) -> list[str]:
    """Return the steps of a cycle, with the first repeated at the end, or [] if there is none."""
    done: set[str] = set()
    for start in waits_for:
        trail: dict[str, Iterator[str]] = {}
        if start not in done:
            trail[start] = iter(waits_for[start])
        while trail:
            name = next(reversed(trail))
            for ahead in trail[name]:
                if ahead in trail:
                    names = list(trail)
                    return [*names[names.index(ahead) :], ahead]
                if ahead not in done and ahead in waits_for:
                    trail[ahead] = iter(waits_for[ahead])
                    break
            else:
                done.add(name)
                del trail[name]
    return []


def filled_parts(step: StepSpec) -> dict[str, Any]:
    """Return the keys of a step whose templates are filled in when it starts."""
    parts = {key: item for key, item in step.job.items() if key not in CODE}
    return parts | ({"map": {"over": step.map.over}} if step.map is not None else {})


def refs_of(step: StepSpec) -> Iterator[tuple[Path, Ref | str]]:
    """Yield a step's references. The pipeline's reader reports those that are malformed."""
    yield from refs_in(filled_parts(step))
    with suppress(ExpressionError, TemplateError):
        for name in names_in(parse_expression(step.condition)) if step.condition else ():
            yield ("if",), read_ref(name) or name
