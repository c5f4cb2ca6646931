"""Why work has ended, if not by itself. `core/job/stopping/end_causes.py` words each cause."""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

CTRL_C_TEXT: Final = "interrupted"  # the reason with which every release of jobctl cancels a job

EndCause = Literal[
    "",  # the outcome and the reason say it all, or the record is older than this field
    # The attempt was interrupted.
    "hold",
    "preemption",  # by another job or a server
    "gpu_pause",
    "gpu_reclaimed",  # by a program outside JobD, such as a game
    "gpu_lost",
    "shutdown",
    "drain",
    "unmoved",  # its node couldn't fetch the job's saved state
    # The attempt was lost.
    "vanished",  # its node reports it gone, as after a restart of the machine or of Docker
    "node_lost",  # the other nodes have given it up
    "isolation",
    "restore",
    # The attempt failed.
    "no_checkpoint",
    # The job or the run was cancelled.
    "next_run",
]


class Interruption(NamedTuple):
    """Why a running attempt has to stop unfinished. `subject` goes into its sentence."""

    cause: EndCause
    subject: str = ""
