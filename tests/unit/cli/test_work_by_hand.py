"""A job that a person starts from a definition counts for that definition's health."""

from actors.core.health.work_index import WorkIndex
from actors.model import keys

JOB = {"name": "ship", "type": "command", "cmd": "true"}


def test_trigger_run_and_a_retry_with_another_input_belong_to_the_trigger(jobctl, served):
    def started(*words):
        job_id = jobctl(*words, "--input", "n=1").text.strip().removeprefix("job/")
        assert WorkIndex(served.node.state).read(keys.job(job_id)) == (keys.trigger("ship"),)
        jobctl("cancel", job_id, code=0)
        return job_id

    served.api("POST", "/jobs", JOB | {"trigger": {"event": "order"}})
    started("retry", started("trigger", "run", "ship"))


def test_a_job_can_only_be_that_of_a_trigger_that_could_start_it(served):
    served.api("POST", "/jobs", JOB | {"trigger": {"serve": {}}})
    queries = ("trigger=none", "retry_of=none", "trigger=ship", "trigger=ship&retry_of=none")
    statuses = [served.api("POST", f"/jobs?{each}", JOB).status for each in queries]
    assert statuses == [404, 404, 409, 409]
