"""Every way to start a job, through the API of a real node or of one in memory.

Each function gets a cluster and a spec, whose name it also gives to any definition. The cluster has
`call(METHOD, PATH, BODY)`, `await_job(NAME)`, `finish(ID)` and `request_server(NAME)`.
"""

from __future__ import annotations

from actors.model.spec import Trigger


def _submit(cluster, spec, **more):
    return cluster.call("POST", "/jobs", spec | more).get("id")


def _by_trigger(trigger, *requests):
    """Return a start by a definition, which is paused once it has a job."""

    def start(cluster, spec):
        name = spec["name"]
        _submit(cluster, spec, trigger=trigger(name))
        for path, body in requests:
            cluster.call("POST", path.format(name), body(name))
        cluster.await_job(name)
        group = "schedules" if "every" in trigger(name) else "triggers"
        if group == "schedules" or "stream" in trigger(name):
            cluster.call("POST", f"/{group}/{name}/pause", {})

    return start


_consume = _by_trigger(
    lambda name: {"stream": {"topic": name, "batch_size": 1}},
    ("/streams/{}/records", lambda _: {"records": [{"data": 1}]}),
)


def _consumer(cluster, spec):
    cluster.call("PUT", f"/streams/{spec['name']}", {})
    _consume(cluster, spec | {"retry": {"max_attempts": 1}})


def _server(cluster, spec):
    _submit(cluster, spec, trigger={"serve": {"port": 1 << 14}})
    cluster.request_server(spec["name"])


def _pipeline(cluster, name, step):
    step = {key: value for key, value in step.items() if key != "name"}
    cluster.call("PUT", f"/pipelines/{name}", {"name": name, "jobs": {"train": step}})


def _step(cluster, spec, **more):
    _pipeline(cluster, spec["name"], spec | more)
    cluster.call("POST", f"/pipelines/{spec['name']}/trigger", {})


def _sub_run(cluster, spec):
    _pipeline(cluster, inner := f"{spec['name']}-inner", spec)
    _step(cluster, {"name": spec["name"], "pipeline": inner})


def _call(cluster, spec):
    name = spec["name"]
    if "deployed" not in spec:
        cluster.call("PUT", f"/apps/{name}", {"bases": [spec], "functions": {"train": {}}})
    cluster.call("POST", f"/apps/{name}/functions/train", {"labels": spec["labels"]})


def _broadcast(cluster, spec):
    cluster.call("POST", "/broadcast?wait=1ms", spec)


def _retry(cluster, spec):
    first = _submit(cluster, spec, trigger={"delay": "1h"})
    cluster.call("POST", f"/jobs/{first}/cancel", {})
    cluster.call("POST", f"/jobs/{first}/retry", {})


def _resume(cluster, spec):
    cluster.finish(first := _submit(cluster, spec))
    cluster.call("POST", f"/jobs?resume={first}", spec)


# By the fields of the product's table of triggers. A time and a delay only postpone a job.
_TRIGGERS = {
    "manual": ("start", _by_trigger(lambda _: "manual", ("/triggers/{}/fire", lambda _: {}))),
    "recurrence": ("schedule", _by_trigger(lambda _: {"every": "2s"})),
    "events": (
        "event",
        _by_trigger(lambda name: {"event": name}, ("/events", lambda name: {"type": name})),
    ),
    "webhook": (
        "webhook",
        _by_trigger(
            lambda name: {"webhook": {"path": name, "auth": {"scheme": "none"}}},
            ("/webhooks/{}", lambda _: {}),
        ),
    ),
    "stream": ("consumer", _consumer),
    "serve": ("server", _server),
}
_KINDS_OF_TRIGGER = [
    each for each in Trigger.__struct_fields__ if not each.endswith("_ms") and each != "implied"
]
STARTS = {
    "hand": _submit,
    **dict(_TRIGGERS[each] for each in _KINDS_OF_TRIGGER),
    "tasks": lambda cluster, spec: _submit(cluster, spec, tasks=2, fail_fast=False),
    "with a cache": lambda cluster, spec: _submit(
        cluster, spec, cache={"ttl": "365d", "version": "1"}
    ),
    "step": _step,
    "map": lambda cluster, spec: _step(cluster, spec, map={"over": [{}]}),
    "sub-run": _sub_run,
    "call": _call,
    "broadcast": _broadcast,
    "retry": _retry,
    "resume": _resume,
}
