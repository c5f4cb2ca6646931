"""Compare the steps of a rerun that has the latest definition with those of the earlier run."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from actors.core.dag.carried import whole
from actors.core.dag.definition import current_plan, is_outdated, plan_of
from actors.core.dag.expression import Expression, names_in
from actors.core.dag.graph import Node
from actors.core.dag.step_files import entries_of
from actors.core.dag.template import Ref, read_ref, refs_in
from actors.core.job.origin.commits import commits_of_run, ref_name
from actors.core.store.view import View
from actors.model import keys
from actors.model.job_files import FileSource
from actors.model.pipeline import PipelineSpec, StepSpec
from actors.model.run import Run

FILES: Final = "`files`"
GIT_COMMIT: Final = "its Git commit"
GIT_REF: Final = "possibly its Git commit"  # the node that began the rerun couldn't resolve the ref
MIN_SUCCESS: Final = "`min_success`"
# These keys can't alter the result of a step that has succeeded.
_HARMLESS: Final = frozenset(
    (
        "description",
        "ignore",
        "labels",
        "notify",
        "poll",
        "priority",
        "retry",
        "timeout",
        "timeout_ms",
        "warn_after",
    )
)


class Changes:
    """The differences between a rerun and the run that it repeats. A plain rerun has none."""

    def __init__(self, view: View, run: Run) -> None:
        earlier = view.get(keys.run(run.parent_run)) if run.latest else None
        old = earlier.record if earlier is not None else run
        self._view = view
        self._earlier = run.parent_run if earlier is not None else ""
        self.old_nodes = _nodes(view, old)
        self._commits = commits_of_run(view, old), commits_of_run(view, run)
        self._datasets = _differing(old.datasets, run.datasets)
        self._inputs = (
            _differing(whole(view, old).inputs, whole(view, run).inputs) if earlier else []
        )

    def is_new(self, node: Node) -> bool:
        """Return whether the earlier run had no step of this name and kind."""
        old = self.old_nodes.get(node.spec.name)
        return old is None or _shape(old) != _shape(node)

    def has_other_items(self, node: Node) -> bool:
        """Return whether a map's list has changed. The step must not be new."""
        new, old = node.spec.map, self.old_nodes[node.spec.name].spec.map
        if new is None or old is None:
            return False
        return new.over != old.over or bool(self._inputs_in(new.over))

    def has_other(self, node: Node, *names: str) -> bool:
        """Return whether any of these keys of a step's job has changed. It must not be new."""
        old = self.old_nodes[node.spec.name].spec.job
        return any(old.get(name) != node.spec.job.get(name) for name in names)

    def _inputs_in(self, templates: Any, condition: Expression | None = None) -> list[str]:
        """Return the changed inputs that some templates or a condition use."""
        if not self._inputs:
            return []
        tested = map(read_ref, names_in(condition)) if condition is not None else ()
        refs = (*(ref for _, ref in refs_in(templates)), *tested)
        used = {ref.path[:1] for ref in refs if isinstance(ref, Ref) and ref.root == "inputs"}
        return [name for name in self._inputs if used & {(), (name,)}]

    def of(self, node: Node) -> list[str]:
        """Name everything that could give a step another result. The step must not be new."""
        if not self._earlier:
            return []
        spec, old = node.spec, self.old_nodes[node.spec.name].spec
        found = [f"`{key}`" for key in _differing(_keys(old), _keys(spec))]
        inputs = self._inputs_in([spec.job, spec.map and spec.map.over], node.condition)
        found += [f"the input {name}" for name in inputs]
        found += self._of_contents(spec)
        found += self._of_sub_runs(self._earlier, spec, set())
        return list(dict.fromkeys(found))

    def _of_contents(self, spec: StepSpec) -> Iterator[str]:
        refs = dict(entries_of(spec.job, "ref"))
        for i, url in entries_of(spec.job, "git"):
            if (source := FileSource(git=url, ref=refs.get(i, ""))).follows_ref:
                yield from self._of_ref(ref_name(source))
        for _, named in entries_of(spec.job, "dataset"):
            is_any = any(refs_in(named))
            yield from (f"the dataset {name}" for name in self._datasets if is_any or name == named)

    def _of_ref(self, named: str) -> Iterator[str]:
        """A template can name any ref of the run."""
        old, new = self._commits
        for name in old if old and any(refs_in(named)) else (named,):
            if name not in old or name not in new:
                yield GIT_REF
            elif old[name] != new[name]:
                yield GIT_COMMIT

    def _of_sub_runs(self, run_id: str, spec: StepSpec, seen: set[str]) -> Iterator[str]:
        for child_id, child in _sub_runs(self._view, run_id, spec):
            if child.definition in seen:
                continue
            seen.add(child.definition)
            if _has_other_definition(self._view, child):
                yield f"the pipeline {child.pipeline}"
            for node in _nodes(self._view, child).values():
                yield from self._of_contents(node.spec)
                yield from self._of_sub_runs(child_id, node.spec, seen)


def _nodes(view: View, run: Run) -> dict[str, Node]:
    plan = plan_of(view, run.definition)
    assert plan is not None, "a run keeps its definition"
    return plan.graph.nodes


def _has_other_definition(view: View, run: Run) -> bool:
    """Return whether a run's pipeline has changed since, in anything but `ignore`."""
    if not is_outdated(view, run):
        return False
    plans = plan_of(view, run.definition), current_plan(view, run.pipeline)
    old, new = (plan and _without_ignore(plan.spec) for plan in plans)
    return old != new


def _without_ignore(spec: PipelineSpec) -> bytes:
    steps = tuple(replace(step, job=step.job | {"ignore": None}) for step in spec.steps)
    return msgspec.json.encode(replace(spec, steps=steps, ignore=(), added=()), order="sorted")


def _sub_runs(view: View, run_id: str, spec: StepSpec) -> Iterator[tuple[str, Run]]:
    if spec.pipeline and (step := view.get(keys.step(run_id, spec.name))):
        items = view.scan(keys.step(step.record.reused or run_id, f"{spec.name}/"))
        for each in (step.record, *(item.record for _, item in items)):
            if child := view.get(keys.run(each.run)):
                yield each.run, child.record


def _shape(node: Node) -> tuple[object, ...]:
    return node.kind, node.spec.pipeline, node.spec.map is None, node.spec.is_final


def _keys(spec: StepSpec) -> dict[str, Any]:
    return {key: value for key, value in spec.job.items() if key not in _HARMLESS} | {
        "needs": sorted(spec.needs),
        "depends": spec.depends,
        "if": spec.condition,
        "input_from": spec.input_from,
        "map": spec.map and spec.map.over,
        "min_success": spec.map and (spec.map.min_success, spec.map.min_percent),
    }


def _differing(old: Mapping[str, Any], new: Mapping[str, Any]) -> list[str]:
    """Compare the values as JSON, because Python takes 1, 1.0 and true to be equal."""
    encode = msgspec.json.Encoder(order="sorted").encode
    return [key for key in {**old, **new} if encode(old.get(key)) != encode(new.get(key))]
