"""The ways in which work at a pool fails."""

from __future__ import annotations

from actors.core.supervisor.supervisor_protocol import PoolProblem


class PoolError(Exception):
    """The cluster can't be used at the moment. The text has the cause and the remedy."""

    def __init__(self, problem: PoolProblem, detail: str) -> None:
        super().__init__(detail)
        self.problem = problem


class RejectedError(Exception):
    """Kubernetes has responded to one request with an error. The text is the server's."""

    def __init__(self, status: int, message: str, retry_after: str = "") -> None:
        super().__init__(" ".join(message.split()).rstrip(". ") or f"HTTP status {status}")
        self.status = status
        self.retry_after = retry_after  # the HTTP header
