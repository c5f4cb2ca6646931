"""The keys that all job types share, as tables that drive the schema, the docs and the parser.

Only keys that this release implements are listed. Any other key is unknown.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from actors.core.spec.cache import CACHE
from actors.core.spec.concurrency import CONCURRENCY, KEY_TEMPLATE
from actors.core.spec.files import FILES
from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.kinds import (
    BOOLEAN,
    JSON,
    LINE,
    LINES,
    NAME,
    PLAINS,
    SIZE,
    Field,
    Kind,
    choice,
    durations,
    either,
    integer,
    list_of,
    map_of,
    number,
    one_or_more,
    record,
    scaled,
    text,
)
from actors.core.spec.poll import POLL
from actors.core.spec.problems import Path, Problems
from actors.core.spec.trigger import TRIGGER
from actors.limits import DURATION_MS, TASKS
from actors.model.spec import NodeLost, Placement, Retry
from actors.model.spec_kind import MOST_RETRIES

ALSO: Final = {"javascript": "js"}  # other words for types
# Keys whose plain YAML scalars stay text: nobody means a number by `VERSION: 1.10`.
AS_WRITTEN: Final = frozenset(
    {"args", "cmd", "command", "cwd", "entrypoint", "environment", "image", "labels"}
    | {"build", "description", "module", "name", "ports", "python", "shell", "user", "umask"}
)
# The keys that say what a job runs. A new command replaces all of them.
PROGRAM_KEYS: Final = frozenset(
    {"args", "build", "cmd", "code", "command", "function", "image", "module", "shell"}
)
UNREAD_ENV_FILE: Final = (
    "a node can't read files on your machine; submit the spec with jobctl or the client library, "
    "or list the variables in `environment`"
)

_LABEL: Final = text(r"[A-Za-z0-9][A-Za-z0-9._/-]{0,62}", "a label of letters, digits, . _ / -")
_ENV_NAME: Final = text(r"[A-Za-z_][A-Za-z0-9_]*", "the name of an environment variable")
_VERSION: Final = text(r"[0-9]{1,5}(\.[0-9]{1,5}){0,3}", 'a version as text, such as "8.9"')


_SCHEMA: Final = map_of(LINES, JSON)._replace(schema={"title": "JSON Schema", "type": "object"})
_SECRET: Final = {"secret": Field("name", NAME, "the name of a secret")}
_LABELS: Final = map_of(_LABEL, either("text", PLAINS))


_RETRY: Final = {
    "max_attempts": Field(
        "max_attempts",
        integer(1, MOST_RETRIES + 1),
        "maximum number of attempts, including the first",
        "1",
    ),
    "backoff": Field(
        "backoff",
        choice("constant", "linear", "exponential", "fibonacci"),
        "how the delay grows between attempts",
        "exponential",
    ),
    **durations("delay", "delay_ms", "delay before the second attempt", least_ms=0, default="5s"),
    "factor": Field("factor", number(1, 100), "factor of the exponential backoff", "2"),
    **durations("max_delay", "max_delay_ms", "longest delay", least_ms=0, default="5m, or `delay`"),
    "jitter": Field(
        "jitter",
        choice("none", "full", "equal", "decorrelated"),
        "how each delay is randomized",
        "full",
    ),
    "retry_on": Field(
        "retry_on",
        list_of(choice("failed", "timeout", "node_lost", "oom")),
        "which failures are retried",
        "all four",
    ),
    "no_retry_exit": Field(
        "no_retry_exit", list_of(integer(0, 255)), "exit codes that are never retried", "[]"
    ),
}
# The seed's spelling of `retry`.
_ON_FAILURE: Final = {
    "type": Field("type", choice("retry"), "only `retry`"),
    "max_attempts": _RETRY["max_attempts"],
    "backoff_ms": Field(
        "delay_ms", integer(0, DURATION_MS), "delay before the second attempt", "5000"
    ),
}
_NODE_LOST: Final = {
    **durations("wait", "wait_ms", "how long to wait for the node", least_ms=0, default="2m"),
    "then": Field("then", choice("requeue", "fail"), "what happens after the wait"),
}
_IDEMPOTENCY: Final = {
    "key": Field("key", KEY_TEMPLATE, "a second submission with this key returns the first job"),
    **durations("ttl", "ttl_ms", "how long the key is kept", default="24h"),
}
_GPU: Final = {
    "count": Field(
        "count",
        integer(1, 64),
        "number of GPUs, all on one node; the job gets all of them or waits",
        "1",
    ),
    "memory": Field("memory_bytes", SIZE, "memory to reserve on each GPU", "a whole GPU"),
    "mode": Field(
        "mode",
        choice("shared", "exclusive"),
        "whether other jobs may use the rest of a GPU",
        "shared with `memory`, else exclusive",
    ),
    "model": Field(
        "model",
        one_or_more(LINE),
        "words that the GPU's name must contain, such as `RTX 4090`",
        "any",
    ),
    "uuid": Field("uuid", one_or_more(LINE), "use only these GPUs or MIG instances", "any"),
    "mig": Field("mig", LINE, "use a MIG instance with this profile, such as `1g.10gb`"),
    "compute": Field("compute", _VERSION, 'minimum compute capability, such as `"8.9"`'),
    "driver": Field("driver", _VERSION, 'minimum driver version, such as `"550.54"`'),
}
_RESOURCES: Final = {
    "cpu": Field("cpu_milli", scaled(number(0.001, 4096), 1000, 1), "cores reserved"),
    "memory": Field("memory_bytes", SIZE, "memory reserved"),
    "gpu": Field(
        "gpu",
        either("a number or a mapping", {int: integer(1, 64), dict: record(_GPU, dict)}),
        "GPUs to reserve: a number of whole GPUs, or a detailed request",
    ),
}
_PLACEMENT: Final = {
    "labels": Field("labels", _LABELS, "labels that the node must have", "{}"),
    "node": Field("node", NAME, "run on this node only"),
    "spread": Field(
        "spread",
        BOOLEAN,
        "allow any node for saved work, and prefer the nodes with more free slots",
        "false",
    ),
    "pool": Field("pool", NAME, "run in this pool, on Ray or Kubernetes, instead of on a node"),
}


class SecretName(NamedTuple):
    """A variable that gets its value from a secret."""

    name: str


def secret_name() -> Kind:
    """`{secret: NAME}`."""
    kind = record(_SECRET, SecretName, ("secret",))
    return kind._replace(schema={"title": "{secret: NAME}", **kind.schema})


def _requeue_or_fail() -> Kind:
    word = choice("requeue", "fail")

    def read(value: Any, path: Path, problems: Problems) -> NodeLost | None:
        then: Any = word.read(value, path, problems)
        return None if then is None else NodeLost(0, then)

    return Kind(word.schema, read)


def _retry(**given: Any) -> Retry:
    """Return what was asked for: of the two delays, the one that was not given gives way."""
    given.pop("type", None)
    usual = Retry()
    if "max_delay_ms" not in given:
        given["max_delay_ms"] = max(usual.max_delay_ms, given.get("delay_ms", 0))
    elif "delay_ms" not in given:
        given["delay_ms"] = min(usual.delay_ms, given["max_delay_ms"])
    return Retry(**given)


def _retries() -> Kind:
    count = integer(0, MOST_RETRIES)

    def read(value: Any, path: Path, problems: Problems) -> Retry | None:
        retries = count.read(value, path, problems)
        return None if retries is None else Retry(max_attempts=retries + 1)

    return Kind(count.schema, read)


COMMON: Final[dict[str, Field]] = {
    "name": Field("name", NAME, "the job's name, which need not be unique"),
    "type": Field(
        "type",
        choice(*JOB_TYPES, also=ALSO),
        "the kind of job; `image` implies `container`, `shell` or `cmd` alone implies `command`, "
        "and `javascript` is an alias of `js`",
    ),
    "description": Field(
        "description",
        text(lines=True, most=1000),
        "its purpose, which jobctl and the UI show",
        "none",
    ),
    "environment": Field(
        "environment",
        map_of(
            _ENV_NAME,
            either(
                "text or {secret: NAME}",
                {**PLAINS, dict: secret_name()},
            ),
        ),
        "environment variables: text, a number or boolean (converted to text), or a secret by name",
        "{}",
    ),
    "env_file": Field(
        "env_file",
        one_or_more(LINE),
        "files of NAME=VALUE lines on your machine; later files and `environment` win",
        "none",
    ),
    "input": Field("input", JSON, "passed to the job unchanged", "none"),
    "input_schema": Field("input_schema", _SCHEMA, "the schema of the input"),
    "output_schema": Field("output_schema", _SCHEMA, "the schema of the output"),
    **FILES,
    "cache": Field("cache", CACHE, "reuse the result of an identical job for this long", "none"),
    "labels": Field("labels", _LABELS, "labels by which you can find the job", "{}"),
    "trigger": Field(
        "trigger", TRIGGER, "when the job starts; `manual` saves it without running it", "now"
    ),
    "resources": Field(
        "resources", record(_RESOURCES, dict), "resources that each attempt reserves"
    ),
    "placement": Field("placement", record(_PLACEMENT, Placement), "where the job may run"),
    "priority": Field("priority", integer(0, 100), "jobs with a higher priority start first", "50"),
    "preempt": Field(
        "preempt",
        BOOLEAN,
        "whether to interrupt jobs that have a lower priority and a checkpoint, to make room",
        "false",
    ),
    "concurrency": Field("concurrency", CONCURRENCY, "limits shared between jobs", "[]"),
    "idempotency": Field(
        "idempotency", record(_IDEMPOTENCY, dict, ("key",)), "at most one job for each key"
    ),
    "idempotent": Field("idempotent", BOOLEAN, "whether it is safe to run the job twice", "false"),
    **durations("timeout", "timeout_ms", "time limit of one attempt"),
    **durations(
        "total_timeout", "total_timeout_ms", "time limit of the whole job, across all attempts"
    ),
    **durations(
        "schedule_timeout",
        "schedule_timeout_ms",
        "how long an attempt may wait for a slot, or in its pool",
    ),
    **durations(
        "idle_timeout", "idle_timeout_ms", "how long an attempt may run without writing any output"
    ),
    **durations(
        "warn_after",
        "warn_after_ms",
        "the job is unhealthy if it takes longer, including its waiting time",
    ),
    "notify": Field("notify", BOOLEAN, "whether your alerts report the end of the job", "false"),
    "ignore": Field(
        "ignore",
        list_of(text(r"[a-z][a-z0-9_]{0,62}", "the code of a warning, such as unused_gpu")),
        "the codes of the warnings that you have considered, and no longer want to see",
        "[]",
    ),
    **durations("expires", "expires_ms", "the job expires if it has not started by then"),
    "retry": Field(
        "retry",
        either("a number or a mapping", {int: _retries(), dict: record(_RETRY, _retry)}),
        "how failures are retried; `retry: 3` means three retries, or `max_attempts: 4`",
    ),
    "poll": Field("poll", POLL, "repeat the job until it succeeds; it holds no slot in between"),
    "on_failure": Field("retry", record(_ON_FAILURE, _retry, ("type",)), "a short form of `retry`"),
    "node_lost": Field(
        "node_lost",
        either(
            "requeue, fail or {wait, then}",
            {str: _requeue_or_fail(), dict: record(_NODE_LOST, NodeLost, ("then",))},
        ),
        "what happens when the node of an attempt is lost",
        "requeue if idempotent, else {wait: 2m, then: fail}",
    ),
    "on_isolation": Field(
        "on_isolation",
        choice("continue", "stop"),
        "what a node does with the job when it is cut off from the cluster",
        "continue",
    ),
    "tasks": Field("tasks", integer(1, TASKS), "number of tasks in an indexed fan-out", "1"),
    "parallelism": Field(
        "parallelism",
        integer(0, TASKS),
        "maximum number of tasks that run at once; 0 means no limit",
        "0",
    ),
    "min_success": Field(
        "min_success",
        either(
            "a count or a percentage such as 80%",
            {int: integer(1, TASKS), str: text(r"([1-9][0-9]?|100)%", "a percentage such as 80%")},
        ),
        "how many tasks must succeed: a count, or a percentage such as 80%",
        "all",
    ),
    "fail_fast": Field(
        "fail_fast",
        BOOLEAN,
        "stop the job at the first failed task or, with `min_success`, once that is out of reach",
        "false",
    ),
}
