"""Work that the previous release has saved does the same after the upgrade, until you ask."""

import random
import re
from contextlib import suppress

import pytest

from tests.environments.upgrade.releases import Installation, checkout_of
from tests.integration.node_process import NodeProcess, Refused, until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(900)  # it may have to install the release first

# Each of these succeeds in 0.9.0.
SCRIPTS = (
    "false | cat; echo 1 > $JOBD_OUTPUT",
    "cd /missing; echo 2 > $JOBD_OUTPUT",
    "touch a; stat -c %a a > $JOBD_OUTPUT",
    "printf '1\\n2\\n' > $JOBD_OUTPUT",
    "true",
)
JOBS = {f"job{n}": {"type": "command", "shell": each} for n, each in enumerate(SCRIPTS)}


def generated_step(rng, earlier):
    step = {"type": "command", "shell": rng.choice(SCRIPTS)}
    if rng.random() < 0.4:
        step["if"] = rng.choice(["inputs.on", "!inputs.on", "inputs.word == 'a'"])
    if earlier:
        one, other = rng.choice(earlier), rng.choice(earlier)
        step |= rng.choice(
            [
                {"needs": sorted({one, other})},
                {"depends": rng.choice([one, f"{one} && !{other}.skipped", f"{one} || {other}"])},
                {"environment": {"A": f"/data/${{steps.{one}.output}}"}},
                {"input_from": {"job": one}},
                {"needs": [one], "if": f"steps.{one}.output != '1'"},
            ]
        )
    return step


def generated_pipeline(seed):
    rng, jobs = random.Random(seed), {}
    for name in "abcde":
        jobs[name] = generated_step(rng, list(jobs))
    inputs = {"on": {"type": "boolean", "default": False}, "word": {"type": "string"}}
    return {"name": f"p{seed}", "inputs": {"properties": inputs}, "jobs": jobs}


def result_of(node, job_id):
    state = node.ended(job_id)["state"]
    with suppress(Refused):  # it has no output
        return state, node.call("GET", f"/jobs/{job_id}/output")
    return state, None


def test_saved_pipelines_and_jobs_end_as_before(tmp_path):
    def save():
        for spec in pipelines:
            node.call("PUT", f"/pipelines/{spec['name']}", spec)
        for name, job in JOBS.items():
            node.call("POST", "/jobs", job | {"name": name, "trigger": "manual"})

    def outcomes():
        runs = [node.call("POST", f"/pipelines/{spec['name']}/trigger", {}) for spec in pipelines]
        jobs = [node.call("POST", f"/triggers/{name}/fire", {})["id"] for name in JOBS]
        ended = [node.call("GET", f"/runs/{run['run_id']}?wait=60s") for run in runs]
        steps = [step for run in ended for step in run["graph"]]
        states = [each["state"] for each in (*ended, *steps)]
        jobs += [step["job"] for step in steps if step.get("job")]
        return states, [result_of(node, job) for job in jobs]

    pipelines = [generated_pipeline(seed) for seed in range(16)]
    installation = Installation(tmp_path / "python", checkout_of("0.9.0"))
    node = NodeProcess(tmp_path / "data", "--slots=4")
    node.use_python(installation.python)
    try:
        node.start()
        save()
        before = outcomes()
        assert {"skipped", "omitted", "succeeded"} <= set(before[0])
        assert ("succeeded", 600) in before[1]

        installation.upgrade(node)
        jobctl = Jobctl(node.data)
        until(lambda: "new-defaults" in jobctl("status").both)
        assert outcomes() == before
        save()
        assert outcomes() == before

        while line := re.search("`jobctl (new-defaults .*?)`", jobctl("status").both):
            jobctl(*line[1].split(), code=0)
        states = [state for state, _ in outcomes()[1]]
        assert states[: len(JOBS)] == ["failed", "failed", "succeeded", "failed", "succeeded"]
    finally:
        node.end()
