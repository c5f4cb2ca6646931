"""JobD's own event types, and the fields that their data can have."""

from __future__ import annotations

from typing import Final

# Events about triggers and hooks start no job or run, because that could loop forever.
START_NOTHING: Final = ("jobd:trigger:", "jobd:hook:")


def _types(noun: str, shared: str, **own: str) -> dict[str, frozenset[str]]:
    return {f"jobd:{noun}:{word}": frozenset(f"{shared} {own[word]}".split()) for word in own}


EVENT_FIELDS: Final = {
    **_types(
        "job",
        "cause job name pipeline run step",
        submitted="state",
        started="attempt node",
        retrying="attempt due_ms exit_code image reason",
        completed="attempt exit_code image reason",
        failed="attempt exit_code image reason",
        cancelled="attempt exit_code image reason",
        expired="reason",
        held="",
        released="",
        updated="next priority timeout_ms",
        checkpoint_deleted="node size_bytes",
        result_deleted="kind node reason size_bytes",
        suspended="attempt call exit_code image",
        superseded="attempt exit_code image node reason",
    ),
    **_types(
        "task",
        "attempt cause job name pipeline run step task",
        started="node",
        retrying="due_ms exit_code image reason",
        completed="exit_code image reason",
        failed="exit_code image reason",
        cancelled="exit_code image reason",
        superseded="exit_code image node reason",
    ),
    **_types(
        "pipeline",
        "pipeline reason run state",
        triggered="",
        started="",
        completed="",
        failed="",
        cancelled="",
    ),
    **_types(
        "step",
        "child index job pipeline reason reused run step",
        started="",
        overdue="state",
        completed="",
        failed="",
        cancelled="",
        skipped="",
        omitted="",
        retrying="",
        waiting="",
        approved="by state",
        rejected="by state",
    ),
    **_types(
        "schedule",
        "nominal reason schedule",
        fired="late_ms started",
        missed="count detail until",
        skipped_overlap="running",
    ),
    **_types(
        "node",
        "name node",
        joined="",
        left="",
        lost="",
        draining="by_ms mode",
        changed="change kind state",
        wanted="job",
    ),
    **_types("leader", "before node", changed=""),
    **_types("epoch", "before epoch members quorum_size", changed=""),
    **_types(
        "cluster",
        "",
        restored="cluster revision",
        forced="cluster new_cluster node revision",
        ca_replaced="before fingerprint",
        recovery_key_set="replaced",
    ),
    **_types(
        "gpu", "gpu name node reason", yielding="", cordoned="", lost="", unreturned="", ready=""
    ),
    **_types(
        "trigger", "name", refused="count detail event reason", gap="after upto", filter_changed=""
    ),
    **_types(
        "hook",
        "name",
        refused="count detail event reason",
        gap="after upto",
        filter_changed="",
        failed="attempts detail event status",
        disabled="detail event reason status",
    ),
    **_types(
        "broadcast",
        "counts group_id name reason state",
        started="",
        completed="",
        failed="",
        cancelled="",
    ),
    **_types(
        "stream",
        "topic",
        created="partitions",
        changed="",
        deleted="",
        group_created="group kind",
        group_deleted="group reason",
        group_reset="generation group partitions reason",
        rebalanced="generation group members moved reason",
        records_expired="group partition partitions",
        skipped="detail group job offset partition reason",
        dead_lettered="dead_letters detail group job offset partition reason",
        paused="detail group job offset partition reason",
        redriven="dead_letters group",
    ),
    **_types("webhook", "body headers id path pipeline query", received=""),
    **_types("pool", "attempts name node pool previous reason", taken_over=""),
}

_FAILURES: Final = (
    "artifacts cancelled checkpoint concurrency damaged discarded_changes disk drained engine "
    "evicted exit expired fail_fast fatal files idle_timeout image import input install "
    "interrupted login module node_lost not_started oom output output_schema port processor "
    "registry replay schedule_timeout signal spawn start_timeout tasks timeout trap "
    "unfinished_work volume"
)
# The values of `reason` in the events of failures. A cancellation's reason can be any text.
FAILURE_REASONS: Final = {
    **_types("job", _FAILURES, failed=""),
    **_types("task", _FAILURES, failed=""),
    **_types("pipeline", "concurrency outputs step timeout", failed=""),
}
