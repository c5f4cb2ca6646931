"""Send a group's dead letters to its trigger again, and stay until they have been processed."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, cast

from jobd.cli.base.client import Client
from jobd.cli.base.failure import CONFLICT, Failure
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.starting import run_check, stay_with_job
from jobd.cli.verbs.started import NewWork, Started
from jobd.client.endpoints import Ops
from jobd.client.retry import outlasting
from jobd.client.started_files import compare_redriven

if TYPE_CHECKING:
    from jobd.client.json_views import BatchJson, JobJson


def start_redrive(client: Client, topic: str, group: str) -> int:
    """Start a redrive, and return the number of its records."""
    answer = client.call(Ops.redrive_group(topic, group))
    count: int = answer["records"]
    say_outcome(f"{count} record{'' if count == 1 else 's'} of {answer['dead_letters']} to process")
    run_check(client, compare_redriven(topic, group))
    return count


def see_redrive_end(client: Client, topic: str, group: str, *, follow: bool) -> int:
    """Start a redrive, and return the exit code of its first job whose failure is final."""
    outlive_output()
    if not (trigger := client.call(Ops.get_group(topic, group))["trigger"]):
        start_redrive(client, topic, group)  # the node explains why it can't
        return 0
    started = Started.by(client, "trigger", trigger)
    source, work = started.definition["stream"]["dead_letters"], NewWork(started)
    before = client.find(Ops.get_topic(source))
    ends = {each["partition"]: each["end"] or 0 for each in before["partitions"]} if before else {}
    if not start_redrive(client, topic, group):
        return 0

    def is_over() -> bool:
        cursors = client.call(Ops.get_group(source, group))["partitions"]
        left = [each for each in cursors if each["offset"] < ends.get(each["partition"], 0)]
        stream = client.call(Ops.get_trigger(trigger))["stream"]
        is_paused = stream and stream["paused"]
        if left and all((is_paused or each["paused"]) and not each["job"] for each in left):
            raise Failure(
                f"the redrive can't go on: {left[0]['paused'] or 'the trigger is paused'}",
                remedy=f"It continues after `jobctl resume {trigger}`.",
                exit_code=CONFLICT,
            )
        return not left

    failed: list[tuple[BatchJson, int]] = []
    with outlasting():
        for job in cast("Iterator[JobJson]", work.until(is_over)):  # a stream starts no runs
            if (batch := job["batch"]) and batch["topic"] == source:
                # A failed batch is divided, and then the jobs for its parts decide.
                failed = [each for each in failed if not _overlap(each[0], batch)]
                if code := stay_with_job(client, job["id"], follow=follow):
                    failed.append((batch, code))
    return failed[0][1] if failed else 0


def _overlap(one: BatchJson, other: BatchJson) -> bool:
    shared = range(max(one["offset"], other["offset"]), min(one["end"], other["end"]))
    return bool(shared) and one["partition"] == other["partition"]
