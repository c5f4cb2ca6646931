"""Decide when to order a certificate. Times are Unix times, so they outlast a restart."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits


class AcmeOrder(msgspec.Struct, frozen=True):
    """The URL of an authority's directory, and the host names to certify."""

    directory: str
    names: tuple[str, ...]


class OrderFailure(msgspec.Struct, frozen=True):
    """Why an order failed. `detail` quotes the authority, which may ask for a pause of `wait_s`."""

    cause: str
    remedy: str
    detail: str = ""
    wait_s: float = 0.0

    @property
    def text(self) -> str:
        """The explanation. The detail comes last, because an alert may cut off the end."""
        detail = f" ({self.detail})" if self.detail else ""
        return f"{self.cause}. {self.remedy}.{detail}"


class Validity(NamedTuple):
    """The names and the period for which a certificate is valid. The default is no certificate."""

    names: tuple[str, ...] = ()
    from_s: float = 0.0
    until_s: float = 0.0

    @property
    def renewal_s(self) -> float:
        """The time at which a third of the period remains."""
        return self.until_s - (self.until_s - self.from_s) / 3


class Renewal(msgspec.Struct, frozen=True):
    """The progress of an order. `tries` counts from its last success."""

    order: AcmeOrder
    was_issued: bool = False
    tries: int = 0
    retry_s: float = 0.0
    ended_s: float = 0.0
    failure: OrderFailure | None = None

    def wait_s(self, held: Validity, now_s: float) -> float:
        """Return the time until the next try."""
        is_plausible = self.retry_s <= now_s + limits.ACME_RATE_LIMIT_S  # or the clock was wrong
        due_s = held.renewal_s if self.was_issued and self.failure is None else 0.0
        return max(due_s, self.retry_s if is_plausible else 0.0, now_s) - now_s

    def begun(self, now_s: float) -> Renewal:
        """Count a try in advance, so that a node that keeps crashing backs off too."""
        pause_s = min(limits.ACME_RETRY_S << self.tries, limits.ACME_RETRY_MAX_S)
        return replace(self, tries=self.tries + 1, retry_s=now_s + pause_s)

    def ended(self, failure: OrderFailure | None, now_s: float) -> Renewal:
        """Record the result of a try."""
        if failure is None:
            return Renewal(self.order, was_issued=True, ended_s=now_s)
        retry_s = max(self.retry_s, now_s + min(failure.wait_s, limits.ACME_RATE_LIMIT_S))
        return replace(self, retry_s=retry_s, ended_s=now_s, failure=failure)

    def hurried(self) -> Renewal:
        """End the back-off, unless the authority has asked for the pause."""
        return self if self.failure and self.failure.wait_s else replace(self, retry_s=0.0)

    def summary(self, held: Validity) -> str:
        """Describe the state for the node's owner."""
        subject = f"the certificate for {', '.join(self.order.names)}"
        until = _moment(held.until_s) if self.was_issued and held.names else ""
        if self.failure is None:
            return f"{subject} is valid until {until}" if until else f"{subject} is not issued yet"
        failed = f"(valid until {until}) can't be renewed" if until else "can't be obtained"
        return f"{subject} {failed}: {self.failure.text} Next try: {_moment(self.retry_s)}"


def _moment(time_s: float) -> str:
    return f"{datetime.fromtimestamp(time_s, UTC):%Y-%m-%d %H:%M} UTC"
