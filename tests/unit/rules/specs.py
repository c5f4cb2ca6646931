"""Submit or save a spec as each kind of spec on the in-memory node, through each client."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from jobd.client import Client
from jobd.notices import log_notice, reporting_to
from tests.unit.rules.work import on_terminal

JOB = {"name": "a", "type": "command", "cmd": "true"}
FUNCTION = {"name": "a", "type": "python", "code": "def f(): ...", "function": "f"}


class Route(NamedTuple):
    """How each client sends one kind of document."""

    request: str
    command: str
    call: Callable[[Client, dict], object]


SUBMIT = Route("POST /jobs", "job create", lambda client, spec: client.submit(spec))
SAVE = Route("PUT /definitions/a", "apply", SUBMIT.call)
SCHEDULE = Route("PUT /schedules/a", "apply", lambda client, spec: client.schedules.put(spec))
PIPELINE = Route("PUT /pipelines/a", "apply", lambda client, spec: client.pipelines.put("a", spec))
HOOK = Route("PUT /hooks/a", "apply", lambda client, spec: client.hooks.put("a", spec))
TRIGGER = Route("PUT /triggers/a", "apply", lambda client, spec: client.triggers.put("a", spec))
BROADCAST = Route(
    "POST /broadcast?wait=0", "broadcast run", lambda client, spec: client.broadcasts.start(spec)
)


def pipeline(step=JOB, **keys):
    return {"name": "a", "jobs": {"s": step}} | keys


def _ignored_by(where, job):
    """Return a pipeline that has its step's `ignore` at its top, or in its `defaults`."""
    step = {key: value for key, value in job.items() if key != "ignore"}
    ignore = {"ignore": job["ignore"]} if "ignore" in job else {}
    return pipeline(step, **({"defaults": ignore} if where == "defaults" else ignore))


# Each kind of spec that embeds a job: its route, and its document for that job.
KINDS = {
    "job": (SUBMIT, lambda job: job),
    "saved job": (SAVE, lambda job: {"trigger": "manual"} | job),
    "schedule": (SCHEDULE, lambda job: job | {"trigger": {"cron": "@daily"}}),
    "step": (PIPELINE, pipeline),
    "pipeline": (PIPELINE, lambda job: _ignored_by("top", job)),
    "defaults": (PIPELINE, lambda job: _ignored_by("defaults", job)),
    "hook": (HOOK, lambda job: {"name": "a", "on": "a", "job": job}),
    "broadcast": (BROADCAST, lambda job: job),
}


def codes_in(text):
    return re.findall(r"\[([a-z_]+)\]", text)


def listed_in(body):
    """Return the warnings of a response, after checking that each one is whole."""
    found = body.get("spec_warnings") or body.get("notices") or body.get("warnings", [])
    for warning in found:
        assert warning["text"] and warning["remedy"], warning
        if message := warning.get("message"):
            assert message.startswith(warning["text"]) and message.endswith(warning["remedy"])
    return found


class Clients:
    """Each method returns the codes that one client shows. `ignored` has those of the API."""

    def __init__(self, served, jobctl, caplog):
        self.served, self.jobctl, self._caplog = served, jobctl, caplog
        self.ignored = []

    def api(self, request, body=None):
        answer = self.served.api(*request.split(), body)
        assert answer.status < 300, answer.json
        return answer.json

    def shown_of(self, listed):
        self.ignored += [warning["code"] for warning in listed if warning.get("ignored")]
        return [warning["code"] for warning in listed if not warning.get("ignored")]

    def http(self, request, body=None):
        return self.shown_of(listed_in(self.api(request, body)))

    def pipe(self, command, spec=None):
        return codes_in(self.jobctl(*self._words(command, spec), code=0).err)

    def terminal(self, command, spec=None):
        return codes_in(on_terminal(self.jobctl, *self._words(command, spec)))

    def python(self, call):
        self._caplog.clear()
        # A new audience has yet to see the warnings that appear only once.
        with reporting_to(log_notice), Client(self.served.url, token=self.served.token) as client:
            call(client)
        return [record.notice.code for record in self._caplog.records if hasattr(record, "notice")]

    def send(self, client, route, spec):
        if client == "http":
            return self.http(route.request, spec)
        if client == "python":
            return self.python(lambda library: route.call(library, spec))
        return getattr(self, client)(route.command, spec)

    def _words(self, command, spec):
        if spec is None:
            return command.split()
        Path("spec.json").write_text(json.dumps(spec))
        return [*command.split(), "-f", "spec.json"]
