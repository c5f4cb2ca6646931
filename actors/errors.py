"""The hierarchy of JobD's errors.

    JobdError                     the base class of all JobD errors
    ├── InvalidInput              the request is invalid; fix it before you send it again
    │   ├── InvalidSpec             a spec is invalid; lists each problem with its location
    │   └── TooLarge                a value, a body or a transaction exceeds its limit
    ├── NotFound                  nothing has that id or name
    ├── Conflict                  the request conflicts with the current state
    │   ├── IdempotencyMismatch     the key was reused with a different body
    │   ├── InFlight                the first request with this key is still in progress
    │   ├── NodeNeeded              saved work names its machine; say which of `nodes` that is
    │   └── PreconditionFailed      the object is not at the expected revision
    ├── Unauthenticated           the credential is missing or unknown
    ├── Forbidden                 the credential lacks the scope; a foreign Host or Origin
    ├── Unavailable               a temporary failure; try again
    │   ├── Busy                    a bounded queue is full
    │   ├── ReadOnly                the disk is full; reads still work
    │   ├── MailboxFull             an actor's mailbox is full
    │   ├── NodeUnreachable         the data is on a node that can't be reached from here
    │   ├── NoQuorum                the node has no contact with a majority; nothing was submitted
    │   ├── OutcomeUnknown          the request may have been accepted; repeat it with its key
    │   └── AskTimeout              no response in time; the request may have been carried out
    ├── ActorUnavailable          the actor can't be reached; `maybe_executed` says what is known
    ├── ActorDied                 the actor has stopped permanently
    ├── TaskError                 an actor's method raised; also has that exception's type
    ├── Cancelled                 the call was cancelled before it finished
    ├── DeadLetter                no actor has that address
    ├── ServerFailed              a server got the request, but gave no valid response
    ├── Incomplete                a client's result lacks a part; `result` has the rest
    ├── Corrupt                   stored data failed its check, and is never served
    ├── SealingKeyLost            this node's key can't decrypt its secrets
    ├── StorageFailed             a write or an fsync failed; the node must stop
    ├── DataDirectory             in use, of another version, or not writable
    └── ConfigError               a configuration key, value or port is invalid

Each class carries `code` (stable, snake_case, mapped by the API to a status or an exit code) and
`retryable` (whether the same call may succeed later). `remedy` is one sentence for the user.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Any, ClassVar, NamedTuple

__all__ = [
    "ActorDied",
    "ActorUnavailable",
    "AskTimeout",
    "Busy",
    "Cancelled",
    "ConfigError",
    "Conflict",
    "Corrupt",
    "DataDirectory",
    "DeadLetter",
    "Forbidden",
    "IdempotencyMismatch",
    "InFlight",
    "Incomplete",
    "InvalidInput",
    "InvalidSpec",
    "JobdError",
    "MailboxFull",
    "NoQuorum",
    "NodeNeeded",
    "NodeUnreachable",
    "NotFound",
    "OutcomeUnknown",
    "PreconditionFailed",
    "Problem",
    "ReadOnly",
    "SealingKeyLost",
    "ServerFailed",
    "StorageFailed",
    "TaskError",
    "TooLarge",
    "Unauthenticated",
    "Unavailable",
]


class Problem(NamedTuple):
    """One mistake in an input, with its path (`$.retry.max_attempts`) and a message.

    `line` and `column` start at 1, and are 0 if they are unknown.
    """

    path: str
    line: int
    column: int
    message: str


class JobdError(Exception):
    """The base class of every error that JobD raises on purpose."""

    code: ClassVar[str] = "internal"
    retryable: ClassVar[bool] = False
    details: ClassVar[tuple[str, ...]] = ()  # its attributes that go along to another process
    status = 0  # of the API response that carried it, or 0 if it arose in this process

    def __init__(self, message: str, *, remedy: str = "") -> None:
        super().__init__(message)
        self.message = message
        self.remedy = remedy

    @cached_property
    def __notes__(self) -> list[str]:  # type: ignore[override, unused-ignore]
        """The lines that a traceback shows below the message."""
        return [self.remedy] if self.remedy else []


class InvalidInput(JobdError):
    """The request is invalid."""

    code = "invalid_input"


class InvalidSpec(InvalidInput):
    """A spec is invalid. The error lists all of its problems.

    `for_admins` has the same problems, with names that only an administrator may list.
    """

    code = "invalid_spec"

    def __init__(
        self,
        problems: list[Problem],
        *,
        remedy: str = "",
        for_admins: list[Problem] | None = None,
    ) -> None:
        first = problems[0].message if problems else "invalid"
        more = f" (and {len(problems) - 1} more)" if len(problems) > 1 else ""
        super().__init__(first + more, remedy=remedy)
        self.problems = problems
        self.for_admins = for_admins


class TooLarge(InvalidInput):
    """A limit was exceeded. The message names the limit."""

    code = "too_large"


class NotFound(JobdError):
    """Nothing has that id or name."""

    code = "not_found"


class Conflict(JobdError):
    """The request conflicts with the current state."""

    code = "conflict"


class IdempotencyMismatch(Conflict):
    """An idempotency key was reused with a different request body."""

    code = "idempotency_mismatch"


class InFlight(Conflict):
    """The first request with this idempotency key is still in progress. Try again in a moment."""

    code = "in_flight"
    retryable = True


class NodeNeeded(Conflict):
    """Saved work names a path or an address of its machine, which could be any of `nodes`."""

    code = "node_needed"

    def __init__(self, message: str, *, nodes: Sequence[str] = (), remedy: str = "") -> None:
        super().__init__(message, remedy=remedy)
        self.nodes = list(nodes)

    @property
    def lines(self) -> list[str]:
        """The remedy's lines, one for each answer."""
        return self.remedy.splitlines()


class PreconditionFailed(Conflict):
    """The expected revision didn't match. `revision` is the current one, or 0 if deleted."""

    code = "precondition_failed"

    def __init__(self, message: str, *, revision: int, remedy: str = "") -> None:
        super().__init__(message, remedy=remedy)
        self.revision = revision


class Unauthenticated(JobdError):
    """The request has no credential, or an unknown one."""

    code = "unauthenticated"


class Forbidden(JobdError):
    """The credential doesn't permit this request."""

    code = "forbidden"


class Unavailable(JobdError):
    """The request can't be handled now, but may succeed later."""

    code = "unavailable"
    retryable = True


class Busy(Unavailable):
    """A bounded queue is full."""

    code = "busy"


class ReadOnly(Unavailable):
    """Writes are rejected until there is free disk space. Reads still work."""

    code = "read_only"


class MailboxFull(Unavailable):
    """The actor's mailbox is full, so the message was not queued."""

    code = "mailbox_full"


class NodeUnreachable(Unavailable):
    """The data is on another node, which is unreachable from here. `node` is its id."""

    code = "node_unreachable"
    details = ("node",)
    node: str = ""

    @classmethod
    def at(cls, node: str, what: str, why: str = "") -> NodeUnreachable:
        """Return the error for data that only `node` has. `why` is the cause of the failure."""
        error = cls(
            f"{what} is on node {node}, which can't be reached from here{why and f': {why}'}",
            remedy="try again when that node is back, or send the request directly to it",
        )
        error.node = node
        return error


class NoQuorum(Unavailable):
    """The node can't reach a majority of the voters, so it didn't perform the write or read."""

    code = "no_quorum"


class AskTimeout(Unavailable):
    """No response arrived before the deadline. The request may still have been carried out."""

    code = "timeout"


class OutcomeUnknown(Unavailable):
    """The submission may have been accepted. It is safe to send it again with the same key."""

    code = "outcome_unknown"

    def __init__(
        self, message: str, *, idempotency_key: str, job_id: str, remedy: str = ""
    ) -> None:
        super().__init__(message, remedy=remedy)
        self.idempotency_key = idempotency_key
        self.job_id = job_id


class ActorUnavailable(JobdError):
    """The actor can't be reached now."""

    code = "actor_unavailable"
    retryable = True

    def __init__(self, message: str, *, maybe_executed: bool, remedy: str = "") -> None:
        super().__init__(message, remedy=remedy)
        self.maybe_executed = maybe_executed


class ActorDied(JobdError):
    """The actor has stopped permanently. `reason` says why, and `last_call` names its last call."""

    code = "actor_died"
    details = ("reason", "last_call")
    reason: str = ""
    last_call: str = ""


class TaskError(JobdError):
    """An actor's method raised an exception.

    `exception` is the qualified name of its type, `values` holds its arguments if they are plain
    values, and `remote_traceback` is its traceback. If the exception's class is loaded in the
    caller's process, the error is also an instance of that class.
    """

    code = "task_failed"
    details = ("exception", "values", "remote_traceback", "attributes")
    exception: str = ""
    values: Sequence[object] = ()
    remote_traceback: str = ""
    attributes: object = None  # the `details` of the exception by name, if it is a JobdError


class Cancelled(JobdError):
    """The call was cancelled before it started, or before it finished."""

    code = "cancelled"


class DeadLetter(JobdError):
    """No actor has that address."""

    code = "dead_letter"


class ServerFailed(JobdError):
    """A server received the request and may have acted on it, but gave no valid response."""

    code = "server_failed"


class Incomplete(JobdError):
    """A part of what you asked the Python client for is missing. `result` has the rest."""

    code = "incomplete"

    def __init__(self, message: str, *, remedy: str = "", result: Any = None) -> None:
        super().__init__(message, remedy=remedy)
        self.result = result


class Corrupt(JobdError):
    """Stored data failed its integrity check."""

    code = "corrupt"


class SealingKeyLost(JobdError):
    """This node's key is missing or wrong, or can't decrypt the secrets."""

    code = "sealing_key_lost"


class StorageFailed(JobdError):
    """A write or an fsync failed irrecoverably, so the node must stop."""

    code = "storage_failed"


class DataDirectory(JobdError):
    """The data directory can't be used by this process."""

    code = "data_directory"


class ConfigError(JobdError):
    """A configuration key, value, path or port is invalid."""

    code = "config"
