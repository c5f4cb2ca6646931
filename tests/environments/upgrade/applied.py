"""One spec of each kind that `apply` saves."""

import json

from tests.unit.cli.applied_folder import CRON, EVENT, PAUSED, job, pipeline, webhook

SPECS = (
    job("cron", CRON) | {"files": ["data.txt"]},
    job("every", {"every": "9h"}),
    job("paused", PAUSED),
    job("saved", "manual") | {"files": ["data.txt"]},
    job("event", EVENT),
    job("stream", {"stream": {"topic": "t"}}),
    job("server", {"serve": {"idle": "1m"}}),
    job("later", {"delay": "100d"}),
    pipeline("flow", CRON),
    pipeline("called", webhook("flow")),
    {"name": "emitter", "emit": "got:it"} | webhook("in"),
    {"name": "hook", "on": "x", "pipeline": "flow"},
)


def changes(jobctl, *flags):
    items = json.loads(jobctl("apply", "-f", ".", "-o", "json", *flags, code=0).out)["items"]
    return {item["id"]: item["result"] for item in items if item["result"] != "unchanged"}
