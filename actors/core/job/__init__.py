"""The job lifecycle as pure decisions: (view, ids, time) -> one conditional transaction, or None.

Every function reads only its view, so two nodes with the same view reach the same decision. The
transaction checks the revisions that the decision relied on, and the store arbitrates. Nothing here
submits, waits or keeps state. `docs/internals/job-lifecycle.md` has the rules R1-R14, and the
invariants that the model checker (`tests/sim/jobs`) verifies.
"""

from actors.core.job.accept import KeyUse, accept, first_due_ms, first_state, retry_job, within
from actors.core.job.attempt.slot import (
    Finish,
    HeldAttempt,
    Leave,
    ReportLost,
    SendAck,
    SendKill,
    SendStart,
    SlotAction,
    slot_action,
)
from actors.core.job.claim import Wait, can_claim_with_accept, claim, frees_room_early, only_new_job
from actors.core.job.due import due, due_at
from actors.core.job.evict import Retention, evict, held_by, kept_since_ms
from actors.core.job.finish import (
    Ending,
    after_attempt,
    finish,
    lose,
    loss_due_at,
    lost_by_own_node,
)
from actors.core.job.origin.input import whole
from actors.core.job.outages.late import superseded
from actors.core.job.output import output_of, text_of_output
from actors.core.job.spans import attempt_span, job_span
from actors.core.job.states import ATTEMPT, JOB, TASK, Transition
from actors.core.job.stopping.cancel import cancel

__all__ = [
    "ATTEMPT",
    "JOB",
    "TASK",
    "Ending",
    "Finish",
    "HeldAttempt",
    "KeyUse",
    "Leave",
    "ReportLost",
    "Retention",
    "SendAck",
    "SendKill",
    "SendStart",
    "SlotAction",
    "Transition",
    "Wait",
    "accept",
    "after_attempt",
    "attempt_span",
    "can_claim_with_accept",
    "cancel",
    "claim",
    "due",
    "due_at",
    "evict",
    "finish",
    "first_due_ms",
    "first_state",
    "frees_room_early",
    "held_by",
    "job_span",
    "kept_since_ms",
    "lose",
    "loss_due_at",
    "lost_by_own_node",
    "only_new_job",
    "output_of",
    "retry_job",
    "slot_action",
    "superseded",
    "text_of_output",
    "whole",
    "within",
]
