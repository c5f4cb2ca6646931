"""Decide which steps, items and sub-runs a rerun takes over from the earlier run.

A step is reused if it succeeded, was skipped or was omitted, and all of its dependencies are
reused. So every step after a repeated step runs again. In a rerun from a given step, earlier steps
whose failure was ignored stay failed. `finally` always runs again. When a map runs again because
items failed, its list is the same, so the items that succeeded are reused. A step or item also runs
again if a step that is to run needs its artifacts, and those are gone.

With the latest definition, a step must also be unchanged. A rerun from a given step excuses every
change of the steps that lead to it, and a change of `files` in the steps beside it, since steps
often share their files.

Reusing a step copies its record, which names the job that did the work, or the run that has the
map's members.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

import msgspec

from actors.core.dag.definition import plan_of
from actors.core.dag.graph import Graph, Node
from actors.core.dag.states import first_step
from actors.core.dag.step_artifacts import has_lost_artifacts
from actors.core.dag.step_changes import FILES, GIT_COMMIT, GIT_REF, MIN_SUCCESS, Changes
from actors.core.dag.step_files import entries_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import Run, Step, Wait


class Reuse:
    """The records that a rerun keeps, and the reason why each step is kept or repeated."""

    def __init__(self, view: View, run: Run, graph: Graph) -> None:
        self._view, self._run, self._graph = view, run, graph
        self._changes = Changes(view, run)
        self._before = _leading_to(graph, run.rerun_from)
        self.kept: dict[str, Step] = {}
        self.lost: set[str] = set()  # the steps that run again for their artifacts
        self.changed: set[str] = set()  # and those that run again only because they have changed
        self.reasons = {name: self._decide(graph.nodes[name]) for name in graph.main}
        self.reasons |= dict.fromkeys(graph.final, "`finally` always runs")
        self._repeat_for_artifacts()

    def _decide(self, node: Node) -> str:
        run, name = self._run, node.spec.name
        if not run.reuses:
            return "the rerun is from the start"
        if name == run.rerun_from:
            return "the rerun starts here"
        if self._changes.is_new(node):
            return "the step is new"
        if repeated := node.waits_for.difference(self.kept):
            return f"it comes after {min(repeated)}"
        entry = self._view.get(keys.step(run.parent_run, name))
        if entry is None or not self._is_done(node, entry.record):
            return "it did not succeed"
        if (kept := _kept(self._view, run, run.parent_run, entry.record)) is None:
            return "its result is gone"
        changes = self._changes.of(node)
        changed = f"{' and '.join(changes)} changed"
        if changes and not _are_excused(changes, name, self._before):
            self.changed.add(name)
            return changed
        self.kept[name] = kept
        if changes:
            return f"{changed}, but the rerun starts at {run.rerun_from}"
        return f"{kept.state}, and unchanged"

    def _is_done(self, node: Node, step: Step) -> bool:
        if step.state == "failed" and self._run.rerun_from != "failed":
            old = self._changes.old_nodes[node.spec.name]
            return node.spec.continue_on_failure and old.spec.continue_on_failure
        return step.state in ("succeeded", "skipped", "omitted")

    def _repeat_for_artifacts(self) -> None:
        view, earlier, nodes, kept = self._view, self._run.parent_run, self._graph.nodes, self.kept
        checked: set[str] = set()
        repeated = [name for name in nodes if name not in kept] if kept else []
        successors = defaultdict(list)
        for name in kept:
            for waited in nodes[name].waits_for:
                successors[waited].append(name)
        for name in repeated:  # which grows
            sources = (_sources(nodes[name]) - checked) & kept.keys()
            checked |= sources
            gone = [s for s in sorted(sources) if has_lost_artifacts(view, earlier, s, kept[s])]
            self.lost.update(gone)
            reasons = dict.fromkeys(gone, f"{name} needs its artifacts, which are gone")
            reasons |= dict.fromkeys(successors[name], f"it comes after {name}")
            for each, reason in reasons.items():
                if kept.pop(each, None):
                    self.reasons[each] = reason
                    repeated.append(each)


def reusable(view: View, run: Run, graph: Graph) -> dict[str, Step]:
    """Return the records that a run takes over."""
    return Reuse(view, run, graph).kept if run.reuses else {}


def repeated_for_artifacts(view: View, run_id: str) -> list[str]:
    """Return the steps that a rerun would have reused, if their artifacts weren't gone."""
    run = view.get(keys.run(run_id))
    if run is None or (plan := plan_of(view, run.record.definition)) is None:
        return []
    return sorted(Reuse(view, run.record, plan.graph).lost)


def _leading_to(graph: Graph, name: str) -> set[str]:
    """Return a step with all steps that finish before it starts, or nothing if it is no step."""
    return {name, *graph.before(name)} if name in graph.nodes else set()


def _are_excused(changes: list[str], name: str, before: set[str]) -> bool:
    return name in before or (bool(before) and set(changes) <= {FILES, GIT_COMMIT, GIT_REF})


def _sources(node: Node) -> set[str]:
    """Return the steps whose artifacts a step may use. A template can name any dependency."""
    named = {name for _, name in entries_of(node.spec.job, "step")}
    return named if named <= node.waits_for else named | node.waits_for


def _continued(view: View, run: Run, node: Node, steps: Mapping[str, Step]) -> Step | None:
    """Return the earlier record of a repeated step, if the step may keep parts of that work."""
    if not run.reuses or node.spec.name == run.rerun_from or node.spec.is_final:
        return None
    if not all(steps[waited].reused for waited in node.waits_for):
        return None
    entry, changes = view.get(keys.step(run.parent_run, node.spec.name)), Changes(view, run)
    if entry is None or changes.is_new(node) or changes.has_other_items(node):
        return None
    return entry.record


def earlier_wait(view: View, run: Run, node: Node, steps: Mapping[str, Step]) -> Wait | None:
    """Return the earlier wait of a repeated step, unless the rerun should wait anew."""
    spec = node.spec
    if not run.reuses or spec.is_final or (spec.name == run.rerun_from and not spec.has_work):
        return None
    entry = view.get(keys.step(run.parent_run, spec.name))
    if entry is None or not all(steps[waited].reused for waited in node.waits_for):
        return None
    return entry.record.wait if _has_payload_still(view, entry.record) else None


def _has_payload_still(view: View, step: Step) -> bool:
    digest = step.wait.payload if step.wait else ""
    return not digest or view.get(keys.content(digest)) is not None


def earlier_sub_run(view: View, run: Run, node: Node, steps: Mapping[str, Step], index: int) -> str:
    """Return the sub-run whose steps a new sub-run may reuse, or "". `index` is an item's or -1."""
    step = _continued(view, run, node, steps)
    if step is not None and index >= 0:
        item = view.get(keys.step(step.reused or run.parent_run, node.spec.name, index))
        step = item.record if item is not None else None
    if step is None or (step.reused or run.parent_run) not in run.reuses:
        return ""
    return (
        "" if _lacks_needed_artifacts(view, run, run.parent_run, node.spec.name, step) else step.run
    )


def place_of_items(view: View, run: Run, graph: Graph, steps: Mapping[str, Step], name: str) -> str:
    """Return the run whose items a map may take over, "" for none."""
    step = _continued(view, run, graph.nodes[name], steps)
    if step is None or step.members != steps[name].members:
        return ""
    changes = [each for each in Changes(view, run).of(graph.nodes[name]) if each != MIN_SUCCESS]
    if changes and not _are_excused(changes, name, _leading_to(graph, run.rerun_from)):
        return ""
    return step.reused or run.parent_run


def earlier_item(view: View, run: Run, place: str, name: str, index: int) -> Step | None:
    """Return the record of an item that succeeded there, None where it runs again."""
    entry = view.get(keys.step(place, name, index)) if place else None
    if entry is None or entry.record.state != "succeeded":
        return None
    if _lacks_needed_artifacts(view, run, place, name, entry.record):
        return None
    return _kept(view, run, place, entry.record)


def _lacks_needed_artifacts(view: View, run: Run, place: str, name: str, step: Step) -> bool:
    if not has_lost_artifacts(view, place, name, step):
        return False
    plan = plan_of(view, run.definition)
    assert plan is not None, "a run keeps its definition"
    nodes = plan.graph.nodes.values()
    return any(name in _sources(node) for node in nodes if "files" in node.spec.job)


def _kept(view: View, run: Run, place: str, step: Step) -> Step | None:
    """Return a record as a run takes it over, None when its job or run can't be kept for that."""
    origin = step.reused or place
    if origin not in run.reuses or not _is_there(view, step) or not _has_payload_still(view, step):
        return None
    first_step("reuse", step.state)
    return msgspec.structs.replace(step, reused=origin)


def _is_there(view: View, step: Step) -> bool:
    """Return whether the job or the sub-run that has a step's output still exists."""
    if step.job:
        return view.get(keys.job(step.job)) is not None
    return not step.run or view.get(keys.run(step.run)) is not None
