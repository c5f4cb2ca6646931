"""Generated pipelines run exactly the steps that GitHub's rules for `needs` and `if` would run.

The oracle follows GitHub's reference for `jobs.<id>.needs`, `jobs.<id>.if`,
`jobs.<id>.continue-on-error` and the status check functions, and shares no code with JobD.
"""

from __future__ import annotations

import json
import random
from typing import Any, NamedTuple

import pytest

from jobd.cli.importers.github_actions import read_workflow
from tests.unit.pipelines.world import JOB, World


class Job(NamedTuple):
    """A job of a workflow, and how its command would end."""

    needs: list[str]
    status: str  # the status check function in its `if`, or ""
    flag: str  # the input that its `if` tests, or ""
    fails: bool
    may_fail: bool


FLAGS = {"yes": True, "no": False}
WAYS_TO_NEED = {
    "needs": lambda name: {"needs": [name]},
    "depends": lambda name: {"depends": name},
    "input_from": lambda name: {"input_from": {"job": name}},
    "template": lambda name: {"args": [f"${{steps.{name}.output}}"]},
}


def workflow(rng: random.Random, statuses: list[str]) -> dict[str, Job]:
    jobs: dict[str, Job] = {}
    for name in "abcdefg"[: rng.randint(3, 7)]:
        needs = rng.sample(list(jobs), min(len(jobs), rng.choice((0, 1, 1, 1, 1, 1, 2, 3))))
        status, flag = rng.choice(statuses) if needs else "", rng.choice(("", "", "yes", "no"))
        jobs[name] = Job(needs, status, flag, rng.random() < 0.25, rng.random() < 0.3)
    return jobs


def on_github(jobs: dict[str, Job]) -> tuple[set[str], bool]:
    """Return the jobs that run, and whether the workflow succeeds."""
    results: dict[str, str] = {}
    chains: dict[str, set[str]] = {}
    for name, job in jobs.items():
        # "A failure or skip applies to all jobs in the dependency chain from that point onwards."
        chains[name] = set(job.needs).union(*(chains[need] for need in job.needs))
        earlier = {results[each] for each in chains[name]}
        allowed = {
            "success()": earlier <= {"success"},
            "always()": True,
            "failure()": "failure" in earlier,
            "!failure()": "failure" not in earlier,
        }[job.status or "success()"]
        if allowed and FLAGS.get(job.flag, True):
            results[name] = "failure" if job.fails and not job.may_fail else "success"
        else:
            results[name] = "skipped"
    ran = {name for name, result in results.items() if result != "skipped"}
    return ran, "failure" not in results.values()


def in_jobd(world: World, jobs: dict[str, Job]) -> tuple[set[str], bool]:
    ran = world.play({name for name, job in jobs.items() if job.fails})
    return ran, world.run.state.startswith("succeeded")


def typed_by_hand(rng: random.Random, job: Job) -> dict[str, Any]:
    step = JOB | {"continue_on_failure": job.may_fail}
    if job.flag:
        step["if"] = f"inputs.{job.flag}"
    if len(job.needs) == 1:
        return step | rng.choice(list(WAYS_TO_NEED.values()))(job.needs[0])
    return step | {"needs": job.needs}


def as_workflow(jobs: dict[str, Job]) -> str:
    written = {}
    for name, job in jobs.items():
        written[name] = {"runs-on": "ubuntu-latest", "steps": [{"run": "true"}], "needs": job.needs}
        written[name]["continue-on-error"] = job.may_fail
        if job.status or job.flag:
            parts = (job.status, job.flag and f"inputs.{job.flag}")
            written[name]["if"] = " && ".join(filter(None, parts))
    inputs = {flag: {"type": "boolean", "default": value} for flag, value in FLAGS.items()}
    return json.dumps({"name": "w", "on": {"workflow_call": {"inputs": inputs}}, "jobs": written})


@pytest.mark.parametrize("seed", range(2))
def test_a_pipeline_that_was_typed_by_hand(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(40):
        jobs = workflow(rng, [""])
        steps = {name: typed_by_hand(rng, job) for name, job in jobs.items()}
        world = World(steps, given=FLAGS, inputs={"properties": {flag: {} for flag in FLAGS}})
        assert in_jobd(world, jobs) == on_github(jobs), steps


@pytest.mark.parametrize("seed", range(2))
def test_an_imported_workflow_with_status_functions(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(40):
        jobs = workflow(
            rng, ["", "", "success()", "always()", "always()", "failure()", "!failure()"]
        )
        if any("failure" in job.status for job in jobs.values()):
            # GitHub doesn't document whether `failure()` sees a failure that was allowed.
            jobs = {name: job._replace(may_fail=False) for name, job in jobs.items()}
        spec = read_workflow(as_workflow(jobs).encode()).specs[0]
        world = World(spec["jobs"], inputs=spec["inputs"])
        assert in_jobd(world, jobs) == on_github(jobs), jobs


def test_an_imported_job_gets_empty_text_for_the_output_of_a_failed_job() -> None:
    build = {"steps": [{"id": "s", "run": "false"}], "outputs": {"v": "${{ steps.s.outputs.v }}"}}
    tell = {"needs": "a", "if": "always()", "steps": [{"run": "true"}]}
    tell["env"] = {"TEXT": "built ${{ needs.a.outputs.v }}"}
    text = json.dumps({"name": "w", "on": "push", "jobs": {"a": build, "b": tell}})
    world = World(read_workflow(text.encode()).specs[0]["jobs"])
    assert world.play({"a"}) == {"a", "b"}
    assert world.spec_of("b").environment["TEXT"] == "built "
