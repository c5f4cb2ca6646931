"""With its added `depends` keys, a pipeline runs the steps that it ran in 0.9.0."""

from __future__ import annotations

import random
import re
from typing import Any

import pytest

from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.pipeline_spec.written import written_form
from actors.model.optional_needs import with_optional_needs
from actors.model.pipeline import PipelineSpec
from tests.unit.pipelines.world import JOB, World

NAMES = ["a", "a-b", "7", "true", "b_1", "skipped", "z"]
STATES = ["succeeded", "failed", "skipped", "omitted", "ended"]
SKIPPED = JOB | {"if": "false", "artifacts": ["out"]}


def read(jobs: dict[str, Any], **more: Any) -> PipelineSpec:
    return pipeline_from_mapping({"name": "p", "jobs": jobs, **more}, now_ms=0).spec


def depends_on(rng: random.Random, names: list[str], depth: int = 0) -> str:
    name = rng.choice(names)
    alone = name if name[0] in "abs" else f"${{{name}}}"
    if depth > 1 or rng.random() < 0.4:
        pair = f"{alone} {rng.choice(('||', '&&', '&& !'))} {name}.skipped"
        return rng.choice(("", "!")) + rng.choice((alone, pair, f"{name}.{rng.choice(STATES)}"))
    left, right = (depends_on(rng, names, depth + 1) for _ in range(2))
    return rng.choice(("{} && {}", "{} || {}", "({} || {})", "!({} && {})")).format(left, right)


def drawn(rng: random.Random, earlier: list[str]) -> tuple[dict[str, Any], set[str]]:
    """Return a step, and the steps that it names in `needs` or whose output it uses."""
    step = JOB | {"continue_on_failure": rng.random() < 0.3, "if": rng.choice((None, "false"))}
    if not earlier:
        return step, set()
    used = rng.choice(earlier)
    way = rng.choice(("none", "input_from", "output", "job", "state", "escaped"))
    if way == "input_from":
        step["input_from"] = {"job": used}
    elif way == "escaped":
        step["args"] = [f"$${{steps.{used}.output}}"]
    elif way != "none":
        step["input"] = {"deep": [f"${{ steps.{used}.{way} }}"]}
    if rng.random() < 0.5:
        step["depends"] = depends_on(rng, earlier)
    else:
        step["needs"] = rng.sample(earlier, rng.randint(0, min(2, len(earlier))))
    return step, {*step.get("needs", ()), *[used] * (way in ("input_from", "output", "job"))}


def state_in_0_9(
    step: dict[str, Any], required: set[str], states: dict[str, str], satisfied: set[str]
) -> str:
    """Return `omitted` or `skipped`, or "" for a step that runs."""
    judged = set()

    def answer(word: re.Match[str]) -> str:
        name, _, state = word[0].strip("${}").partition(".")
        judged.add(name)
        return str(state in ("ended", states[name]) if state else name in satisfied)

    asked = re.sub(r"[\w${}.-]+", answer, step.get("depends", "")) or "True"
    holds = eval(asked.replace("&&", "and").replace("||", "or").replace("!", "not ").strip())
    if not holds or not required - judged <= satisfied:
        return "omitted"
    return "skipped" if step["if"] else ""


@pytest.mark.parametrize("seed", range(3))
def test_generated_pipelines_run_the_same_steps(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(40):
        names, count = rng.sample(NAMES, 6), rng.randint(3, 6)
        failing = {name for name in names if rng.random() < 0.25}
        steps, states, satisfied = {}, {}, set()
        for index, name in enumerate(names):
            steps[name], required = drawn(rng, names[:index])
            if index >= count:  # `finally` requires none of the main steps
                required -= set(names[:count])
            outcome = "failed" if name in failing else "succeeded"
            state = states[name] = state_in_0_9(steps[name], required, states, satisfied) or outcome
            is_excused = state == "failed" and steps[name]["continue_on_failure"]
            if state in ("succeeded", "skipped") or is_excused:
                satisfied.add(name)
        final = {name: steps.pop(name) for name in names[count:]}
        spec = with_optional_needs(read(steps, **{"finally": final}))
        assert with_optional_needs(spec) == spec
        assert pipeline_from_mapping(written_form(spec), now_ms=0).spec == spec
        world = World({"a": JOB})
        world.store(spec)
        world.begin()
        world.play(failing)
        assert {name: world.step(name).state for name in names} == states, (steps, final)


@pytest.mark.parametrize(
    "use",
    [
        {"needs": "a"},
        {"depends": "a"},
        {"files": [{"step": "a"}]},
        {"map": {"over": "${steps.a.output}"}},
        {"args": ["--run=${steps.a.run}"]},
    ],
)
def test_each_use_of_a_step_becomes_optional(use: dict[str, Any]) -> None:
    step = with_optional_needs(read({"a": SKIPPED, "b": JOB | use})).steps[1]
    assert (step.needs, step.depends) == ((), "(a || a.skipped)")


@pytest.mark.parametrize(
    "use",
    [
        {"needs": "b"},
        {"if": "steps.a.output"},
        {"depends": "a.succeeded || a.skipped", "input_from": {"job": "a"}},
        {"depends": "a && !a.skipped && b"},
        {"depends": "'a' == 'a' && b"},
    ],
)
def test_a_step_that_a_skip_never_affected_stays_as_it_is(use: dict[str, Any]) -> None:
    spec = read(
        {"a": SKIPPED, "b": JOB, "c": JOB | use}, **{"finally": {"d": JOB | {"needs": "a"}}}
    )
    assert with_optional_needs(spec) == spec


def test_a_step_may_need_more_steps_than_a_written_depends_can_name() -> None:
    jobs = {f"{'package' * 8}-{index}": SKIPPED for index in range(40)}
    world = World({"a": JOB})
    world.store(with_optional_needs(read(jobs | {"all": JOB | {"needs": list(jobs)}})))
    world.begin()
    assert world.play() == {"all"}
