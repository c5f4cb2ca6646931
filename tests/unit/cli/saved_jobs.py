"""Save jobs and pipelines on a node in memory, and finish their work."""

from actors.core.job.finish import Ending
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from actors.model.notice import Notice
from tests.unit.http.jobs import submit
from tests.unit.pipelines.over_http import advance

JOB = {"name": "ship", "type": "command", "cmd": "echo", "args": ["old"], "trigger": "manual"}
OPEN = {"path": "in", "auth": {"scheme": "none"}}
TRIGGERS = {
    "manual": "manual",
    "schedule": {"cron": "0 2 * * *"},
    "event": {"event": "x", "filter": {"size_bytes": [1, 2]}, "inherit_date": True},
    "webhook": {"webhook": OPEN | {"wait": "2s", "filter": {"body.a": 1}}},
    "stream": {"stream": {"topic": "t", "start_from": {"0": 3}, "batch_timeout": "1m"}},
}
PIPELINE = {"name": "p", "jobs": {"a": {"type": "command", "cmd": "true"}}}


def set_level(served, schema=SCHEMA):
    served.do(served.node.commit, Txn((), ((keys.LEVEL, encode(Level(schema))),)))


def save(served, **keys):
    spec = {key: value for key, value in (JOB | keys).items() if value}
    answer = served.api("PUT", f"/definitions/{spec['name']}", spec)
    assert answer.status == 200, answer.json


def started(jobctl, *words):
    return jobctl(*words, code=0).text.strip()


def failed(served, job_id):
    served.do(served.node.run, job_id, code=1)
    return job_id


def jobs(served):
    return served.api("GET", "/jobs").json["items"]


def succeed(served, job_id):
    served.node.clock.time_ms += 1000
    served.do(served.node.run, job_id)


def warned(served, job_id, task=0):
    """Let a job or a task succeed with a warning."""
    set_level(served)
    served.node.clock.time_ms += 1000
    ending = Ending("succeeded", "exit", 0, notices=(Notice("other", "the disk was slow"),))
    served.do(lambda: served.node.end(served.node.start(job_id, task), ending))
    return job_id


def is_listed(served, job_id):
    return job_id in str(served.api("GET", "/attention").json["items"])


def named_job(served, name):
    served.node.clock.time_ms += 1000
    return submit(served, name=name)


def beat(served, times):
    """Let a saved job succeed several times, and return the ids of its jobs."""
    save(served, name="heartbeat", labels={"team": "ops"})
    ids = []
    for _ in range(times):
        served.node.clock.time_ms += 1000
        assert served.api("POST", "/triggers/heartbeat/fire", {}).status < 300
        ids.append(served.api("GET", "/jobs?limit=1").json["items"][0]["id"])
        succeed(served, ids[-1])
    return ids


def run_etl(served, extract=succeed, load=succeed, **more_steps) -> str:
    """Run a pipeline whose two steps end in these ways, and return the run's id."""
    ends = {"extract": extract, "load": load}
    steps = {name: {"cmd": "true"} for name in ends} | more_steps
    served.api("PUT", "/pipelines/etl", {"name": "etl", "jobs": steps})
    run: str = served.api("POST", "/pipelines/etl/trigger", {}).json["run_id"]
    served.do(advance, served, run)
    for job in served.api("GET", f"/jobs?run={run}").json["items"]:
        ends[job["step"]](served, job["id"])
    served.do(advance, served, run)
    return run
