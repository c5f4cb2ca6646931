"""`registration/<name>`: marks a schedule or trigger as registered by a JavaScript job."""

from __future__ import annotations

import msgspec

from actors.model.project import NO_PROJECT, ProjectMark


class Registration(msgspec.Struct, frozen=True, array_like=True):
    """Always written together with its schedule or trigger, and with their template."""

    job: str  # that registered it
    fingerprint: str  # of all that was registered: the same again changes nothing
    max_fires: int = 0  # the count of fires at which it stops; 0: no limit
    expires_ms: int = 0  # when it is deleted; 0: never
    project: ProjectMark = NO_PROJECT  # without one, it goes to the first project that registers it

    def may_fire(self, fires: int, now_ms: int) -> bool:
        """Return whether it may fire again after this many fires."""
        return not (0 < self.max_fires <= fires or self.has_expired(now_ms))

    def has_expired(self, now_ms: int) -> bool:
        """Return whether its time to live is over."""
        return 0 < self.expires_ms <= now_ms
