"""Whether this node may claim work, and what its claims have to name."""

from __future__ import annotations

from collections.abc import Callable

from actors.core.job.outages.local_stops import LocalStops
from actors.execution.agent import ClaimsAllowed
from actors.model.reports import IdleReason


class Readiness:
    """`local_stops` returns the stops that the node has not yet recorded in the store."""

    def __init__(self, local_stops: Callable[[], LocalStops]) -> None:
        self.is_cut_off = False
        self.is_shutting_down = False
        self.allowed: dict[str, ClaimsAllowed] = {}  # by executor
        self.epochs: dict[str, int] = {}  # of the node's leases, by pool
        self._conditions: dict[str, str] = {}  # by executor: why it can start nothing
        self._local_stops = local_stops

    def allow(self, claims: ClaimsAllowed) -> None:
        """Claim for an executor from now on."""
        self.allowed[claims.executor] = claims
        self._conditions.pop(claims.executor, None)

    def forbid(self, executor: str, condition: str) -> None:
        """Stop claiming for an executor. The `condition` tells users why, unless it is empty."""
        self.allowed.pop(executor, None)
        if condition:
            self._conditions[executor] = condition

    def forbid_all(self) -> None:
        """Stop claiming for every executor."""
        self.allowed.clear()

    @property
    def obstacle(self) -> IdleReason | None:
        """The reason why the node can't claim anything, if there is one."""
        if self.is_shutting_down:
            return "shutting_down"
        if self.is_cut_off:
            return "cut_off"
        if self._local_stops().cancels:
            return "unrecorded_cancel"
        return None if self.allowed else "not_ready"

    @property
    def session(self) -> int:
        """The revision of the session under which this process claims, or 0."""
        return next((claims.session for claims in self.allowed.values()), 0)

    @property
    def conditions(self) -> tuple[str, ...]:
        """The reasons why some executors can start nothing."""
        return tuple(self._conditions.values())
