"""Valid specs and parts of specs that use many keys, to derive invalid ones from."""

DATA = {"list": [1], "value": 1}
COMMAND = {"name": "x", "type": "command", "cmd": "true"}
SCHEMA = {"type": "object", "properties": {"value": {"default": 1}, "list": {"maxItems": 9}}}
JOB = COMMAND | {
    "args": ["a"],
    "cwd": "/",
    "environment": {"A": "a", "B": {"secret": "x"}},
    "labels": {"a": "a"},
    "input": DATA,
    "input_schema": SCHEMA,
    "output_schema": {"pattern": "a", "multipleOf": 2},
    "priority": 1,
    "timeout": "1h",
    "resources": {"cpu": 1, "memory": "1MiB"},
    "concurrency": [{"key": "${input.value}", "max": 99}],
    "retry": {"max_attempts": 2, "delay": "1s", "factor": 2},
}
CONTAINER = {"name": "x", "type": "container", "image": "a", "volumes": ["/a:/b"], "ports": ["1:2"]}
SCRIPT = {"name": "x", "type": "js", "code": "1", "modules": {"a.js": "1"}, "function": "f"}
PIPELINE = {
    "name": "x",
    "inputs": SCHEMA,
    "jobs": {
        "a": {"type": "command", "cmd": "true", "args": ["${inputs.value}"], "input": "${inputs}"},
        "b": {"type": "command", "cmd": "true", "input_from": {"job": "a"}, "if": "inputs.value"},
        "c": {"type": "command", "cmd": "true", "map": {"over": "${inputs.list}"}},
    },
    "outputs": {"a": "${steps.a.output}"},
}
WEBHOOK = {"path": "x", "auth": {"scheme": "none"}, "filter": {"body.list.0": 1}}
ON_EVENT = {"event": {"type": "x", "filter": {"list.0": 1}}}
SENDS = {"url": "https://example.com/", "body": {"a": "${event.data.value}"}, "headers": {"A": "a"}}
RECORD = {"key": "a", "data": DATA, "headers": {"a": "a"}, "partition": 0, "timestamp": 1}
CRON = {"cron": "0 2 * * *", "timezone": "UTC", "jitter": "1s", "not_after": "2099-01-01T00:00:00Z"}
