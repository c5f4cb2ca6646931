"""The reasons for which a job is stopped or an attempt is killed.

A reason is one string, because released nodes, job supervisors and pools pass on nothing else. It
begins with a code, which decides the outcome. Free text only ever follows a code, so a user's words
can't be mistaken for a code. Releases before 0.4.0 stored the text of a cancel without a code.
"""

from typing import Final

from actors.core.job.stopping.end_causes import SENTENCES, sentence
from actors.core.upgrade.earlier import released_cause
from actors.model.end_cause import EndCause, Interruption

# These end the job, and are stored as its `cancel_reason`.
CANCELLED: Final = "cancelled: "
EXPIRED: Final = "expired"
TOTAL_TIMEOUT: Final = "total_timeout"
SERVER_IDLE: Final = "idle: "
SERVER_NOT_READY: Final = "start_timeout: "

# These end only the attempt, if the job may start again. A server's job never gets another.
DRAINED: Final = "drained"  # the user has asked for another attempt
EVICTED: Final = "evicted: "
ISOLATED: Final = "isolated"
NO_CHECKPOINT: Final = "no_checkpoint"


def cancel_text(reason: str) -> str:
    """Return the text that came with a cancel. Any other reason is returned unchanged."""
    return reason.removeprefix(CANCELLED)


def eviction(why: Interruption) -> str:
    """Return the reason of a kill that interrupts an attempt. Its cause is a second code."""
    return f"{EVICTED}{why.cause}: {sentence(*why)}"


def split_eviction(reason: str) -> tuple[EndCause, str]:
    """Return the cause and the text of an eviction, which may lack the second code."""
    text = reason.removeprefix(EVICTED)
    for cause in SENTENCES:
        if text.startswith(code := f"{cause}: "):
            return cause, text.removeprefix(code)
    return released_cause("evicted", text), text
