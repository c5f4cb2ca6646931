"""The spec of a broadcast: a job spec with the additional keys `broadcast` and `reduce`."""

from __future__ import annotations

from contextlib import suppress
from itertools import chain
from typing import Any, Final, get_args

from actors import limits
from actors.core.spec.document import read_document
from actors.core.spec.form import ALSO, AS_WRITTEN, COMMON
from actors.core.spec.ignored_codes import refuse_certain
from actors.core.spec.job import check_size, job_warnings, read_job
from actors.core.spec.job_types.js import JS
from actors.core.spec.kinds import (
    BOOLEAN,
    Field,
    choice,
    durations,
    integer,
    list_of,
    read_fields,
    record,
    text,
)
from actors.core.spec.problems import Problems, TooManyProblemsError, placed_warnings, shown
from actors.core.spec.schema import job_schema
from actors.core.spec.unfilled_templates import unfilled_in_job
from actors.errors import TooLarge
from actors.model.broadcast import BroadcastSpec, Policy, Reduce, Strategy, Targets
from actors.model.codec import encode
from actors.model.spec import JobSpec, NodeLost
from actors.model.spec_kind import in_long_form
from actors.model.spec_warning import SpecWarning

_NODES: Final = integer(1, limits.BROADCAST_NODES)
_TARGETS: Final = {
    "labels": Field("labels", COMMON["labels"].kind, "only nodes with all of these labels", "{}"),
    "exclude": Field("exclude", list_of(text()), "nodes to leave out, by name or id", "[]"),
    "count": Field("count", _NODES, "use only this many of the matching nodes", "all"),
    "percent": Field(
        "percent",
        integer(1, 100),
        "use only this percentage of the matching nodes, rounded up",
        "100",
    ),
}
_POLICY: Final = {
    "targets": Field("targets", record(_TARGETS, Targets), "which nodes take part", "all"),
    "include_joiners": Field(
        "include_joiners",
        BOOLEAN,
        "include nodes that join while the broadcast is running",
        "false",
    ),
    **durations("stagger", "stagger_ms", "delay between starts on successive nodes", least_ms=0),
    "max_unavailable": Field(
        "max_unavailable", _NODES, "maximum number of nodes that run the job at once", "all"
    ),
    "wait_for_all": Field(
        "wait_for_all", BOOLEAN, "if false, finish as soon as the outcome is certain", "true"
    ),
    **durations("timeout", "timeout_ms", "time limit of the whole broadcast", default="10m"),
    "allow_partial_failure": Field(
        "allow_partial_failure", BOOLEAN, "succeed if at least one node succeeds", "false"
    ),
    "min_success": COMMON["min_success"]._replace(
        doc="how many nodes must succeed: a count, or a percentage such as 80%"
    ),
}
_REDUCE: Final = {
    "strategy": Field(
        "strategy", choice(*get_args(Strategy), also=ALSO), "how outputs are combined", "collect"
    ),
    "query": Field(
        "query", text(r"(?s:.*\S.*)", "SQL", lines=True), "one SELECT over the table `results`"
    ),
    **JS.form,
}
_OWN: Final = {
    "broadcast": Field(
        "broadcast", record(_POLICY, dict), "where the broadcast runs and when it finishes"
    ),
    "reduce": Field(
        "reduce", record(_REDUCE, dict), "how the outputs are combined into one result"
    ),
}
_REFUSED: Final = {  # keys of a job
    "cache": "it always runs once on each node",
    "fail_fast": "use broadcast.wait_for_all: false",
    "idempotency": "send the header Idempotency-Key",
    "min_success": "use broadcast.min_success",
    "node_lost": "a lost node is counted as missing",
    "parallelism": "use broadcast.max_unavailable",
    "placement": "use broadcast.targets",
    "tasks": "it always runs once on each node",
    "trigger": "it always starts immediately",
}


def broadcast_schema() -> dict[str, Any]:
    """Return the JSON Schema of a broadcast."""
    common = {key: field for key, field in COMMON.items() if key not in _REFUSED}
    return job_schema(common | _OWN, "broadcast") | {"title": "JobD broadcast"}


def parse_broadcast(
    source: bytes, *, now_ms: int, warnings: list[SpecWarning] | None = None
) -> BroadcastSpec:
    """Read a broadcast from YAML or JSON text, and append its probable mistakes to `warnings`.

    Raises InvalidSpec with all problems, each with line and column, and TooLarge.
    """
    written, reading = read_document(source, "", AS_WRITTEN)
    value = in_long_form(written)
    spec = None
    with suppress(TooManyProblemsError):
        spec = _read(value, reading.problems, now_ms)
    reading.problems.raise_if_any(reading.place, "broadcast")
    assert spec is not None, "without a problem there is a spec"
    for job in filter(None, (spec.job, spec.reducer)):
        check_size(job)
    if len(encode((spec.policy, spec.reduce))) > limits.BROADCAST_OPTIONS_BYTES:
        raise TooLarge(
            f"targets and query are larger than {limits.BROADCAST_OPTIONS_BYTES} bytes "
            "(BROADCAST_OPTIONS_BYTES)",
            remedy="Select nodes by their labels, and shorten the query.",
        )
    if warnings is not None:
        found = chain(job_warnings(value), unfilled_in_job(value))
        warnings += placed_warnings(found, reading.place, spec.job.ignore)
        refuse_certain(warnings)
    return spec


def _read(value: Any, problems: Problems, now_ms: int) -> BroadcastSpec | None:
    if type(value) is not dict:
        problems.add((), f"expected a mapping with name and type, got {shown(value)}")
        return None
    own = read_fields(_OWN, {key: value.pop(key, None) for key in _OWN}, (), problems)
    for key, instead in _REFUSED.items():
        if value.pop(key, None) is not None:
            problems.add((key,), f"a broadcast does not support {key}: {instead}")
    policy = _policy(own.get("broadcast", {}), problems)
    given = own.get("reduce", {})
    strategy = given.pop("strategy", "collect")
    if problems.clean("reduce"):
        _check_reduce(strategy, given, problems)
    job = read_job(value, problems, now_ms)
    if job is None:
        return None
    reducer = None
    if strategy == "js":
        again = NodeLost(0, "requeue")
        reducer = JobSpec(name=f"{job.name[:56]}.reduce", type="js", backend=given, node_lost=again)
    return BroadcastSpec(job, policy, Reduce(strategy, given.get("query", "")), reducer)


def _policy(given: dict[str, Any], problems: Problems) -> Policy:
    allows_failure = given.pop("allow_partial_failure", None)
    if allows_failure:
        given.setdefault("min_success", 1)
    elif allows_failure is not None and "min_success" in given:
        problems.add(("broadcast", "min_success"), "this contradicts allow_partial_failure: false")
    policy = Policy(**given)
    targets = policy.targets
    if targets.count and targets.percent:
        problems.add(("broadcast", "targets", "percent"), "give count or percent, not both")
    if policy.include_joiners and (targets.count or targets.percent):
        problems.add(
            ("broadcast", "include_joiners"),
            "count and percent select a fixed set of nodes, so new nodes can't be included",
        )
    return policy


def _check_reduce(strategy: str, given: dict[str, Any], problems: Problems) -> None:
    for key in given:
        owner = "sql" if key == "query" else "js"
        if strategy != owner:
            problems.add(
                ("reduce", key), f"{key} applies only to the strategy {owner}, not {strategy}"
            )
    if strategy == "sql" and "query" not in given:
        problems.add(("reduce", "query"), "query is missing")
    if strategy == "js" and given.keys().isdisjoint(("code", "module")):
        problems.add(("reduce", "code"), "code or module is missing")
