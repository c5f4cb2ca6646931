"""The job type `echo`, which writes its text to its log. The test copies it into the product."""

from __future__ import annotations

import msgspec

from actors.core.spec.job_types.job_type import JobType
from actors.core.spec.kinds import BOOLEAN, LINE, Field


class EchoKeys(msgspec.Struct, frozen=True):
    text: str
    stays: bool = False


def _launch(launch, context):
    keys = context.keys
    return msgspec.structs.replace(launch, argv=(keys.text, "stays" if keys.stays else ""))


ECHO = JobType(
    name="echo",
    form={
        "text": Field("text", LINE, "the text to write"),
        "stays": Field("stays", BOOLEAN, "run until the job is stopped", "false"),
    },
    needs=("text",),
    keys=EchoKeys,
    summary=lambda _, keys: f"says {keys.text}",
    slots=1,
    timeout_ms=123_000,
    rules=None,
    launch=_launch,
    directory="echoes",
    runner="actors.runners.job_supervisor.echo_runner:Echoes",
)
