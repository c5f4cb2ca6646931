"""Authenticate a request and check its scopes.

No scope includes another, except that `admin` includes them all. `read` allows reading. `run`
allows submitting, cancelling and retrying jobs. `admin` allows managing access, and `write` allows
all other changes. Defining anything that will start jobs requires both `run` and `write`. A
narrow token has no scopes (see `grants.py`). `host` allows running code as a node's user (see
`without_host.py`).
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Final, Literal

import msgspec

from actors.core.python.variables import NO_TOKEN
from actors.core.security.confinement import needs_host
from actors.core.security.expired_tokens import has_ended
from actors.core.security.job_token import find_holder, genuine_holder
from actors.core.security.logins import find_login, is_live
from actors.core.security.succession import known, lineage, standing
from actors.core.store.view import View
from actors.errors import Forbidden, Unauthenticated
from actors.model import keys
from actors.model.keys import Key
from actors.model.login import Login
from actors.model.scopes import HOST, JOB_SCOPES, SCOPES, in_effect
from actors.model.token import Token, parse_token

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


Scope = Literal["public", "read", "run", "write", "admin"]


class Principal(msgspec.Struct, frozen=True):
    """The token of a request, or the token behind its browser session or its job."""

    token_id: str
    scopes: tuple[str, ...]
    session: str = ""
    attempt: str = ""  # the key of the attempt that makes the request

    @classmethod
    def of_claims(cls, token_id: str, claims: Collection[str]) -> Principal:
        """Return the principal of a connection to the cluster port."""
        attempt = next((claim for claim in claims if claim not in SCOPES), "")
        return cls(token_id, tuple(claim for claim in claims if claim in SCOPES), attempt=attempt)

    @property
    def claims(self) -> frozenset[str]:
        """Its scopes and its attempt, which a connection to the cluster port keeps as one set."""
        return frozenset(filter(None, (*self.scopes, self.attempt)))

    @classmethod
    def of_attempt(
        cls, view: View, attempt: str, token_id: str, stored: tuple[str, ...]
    ) -> Principal:
        """Return the principal that a job acts as, given the scopes of the token that started it.

        Its `host` comes from the author of its spec, so saved work is the same whoever starts it.
        """
        scopes = tuple(filter(cls(token_id, stored).may, JOB_SCOPES))
        spec = view.get(keys.spec(keys.attempt_parts(attempt)[0]))
        has_host = "run" in scopes and spec is not None and not spec.record.confined
        return cls(token_id, (*scopes, HOST) if has_host else scopes, attempt=attempt)

    def credentials(self, view: View) -> tuple[Key[Token | Login], ...]:
        """Return the keys that must exist for its changes to commit. A job follows successors."""
        if self.token_id in _WITHOUT_TOKEN:
            return ()
        token = keys.token(lineage(view, self.token_id)[-1] if self.attempt else self.token_id)
        return (token, keys.login(self.session)) if self.session else (token,)

    @property
    def is_narrow(self) -> bool:
        """Whether it has no scopes, so that only its token's grants can allow a request."""
        return not self.scopes and not self.attempt

    @property
    def is_isolated(self) -> bool:
        """Whether it is an isolated job, which reaches only its own work (see `own_work.py`)."""
        return not self.scopes and bool(self.attempt)

    @property
    def is_confined(self) -> bool:
        """Whether it has scopes but lacks `host`, so that its work is confined."""
        return bool(self.scopes) and not self.may(HOST)

    @property
    def sees_values(self) -> bool:
        """Whether it may see the values of variables. Whoever submits jobs can get them anyway."""
        return self.may("run")

    def may(self, scope: str) -> bool:
        """Return whether the principal has a scope."""
        return scope in self.scopes or "admin" in self.scopes

    def check_defines(self) -> None:
        """Raise Forbidden unless the principal may decide what jobs run and where secrets go."""
        if not self.may("run"):
            raise Forbidden(
                "this request needs the scope run, because it can change which jobs run or "
                "where secrets are sent",
                remedy="Use a token with the scopes write and run.",
            )

    def check_changes_module(self) -> None:
        """Raise Forbidden unless the principal may change code that anybody's jobs can name."""
        self.check_defines()
        if self.is_confined:
            raise needs_host("changing a module that jobs may use", "store it under a new name")


LOCAL: Final = Principal("local", SCOPES)  # who everyone is while authentication is off
LOCAL_JOB: Final = Principal(LOCAL.token_id, (*JOB_SCOPES, HOST))
RECOVERY: Final = Principal("recovery-key", ("admin",))  # admitted only to /backups
# A failed job shows only the message of its exception, so this remedy is part of the message.
_RENEWAL: Final = "deploy its app again, or apply or submit it again, with a valid token"
_WITHOUT_TOKEN: Final = (LOCAL.token_id, RECOVERY.token_id)


def authenticate(view: View, authorization: str | None, now_ms: int) -> Principal | None:
    """Return the principal of an `Authorization: Bearer` header, or None if it is invalid."""
    parsed = _token_of(authorization)
    if parsed is None:
        return None
    token_id, secret = parsed
    entry = view.get(keys.token(token_id))
    if entry is None:
        if holder := find_holder(view, token_id, secret, now_ms):
            return Principal.of_attempt(view, holder.attempt, holder.token_id, holder.scopes)
        return _of_session(view, token_id, secret, now_ms)
    token = entry.record
    return Principal(token_id, in_effect(token.scopes)) if token.accepts(secret, now_ms) else None


def _of_session(view: View, login_id: str, secret: str, now_ms: int) -> Principal | None:
    entry = find_login(view, login_id, secret, now_ms)
    if entry is None or entry.record.is_link:
        return None
    parent = view.get(keys.token(entry.record.parent))
    assert parent is not None, "a live session has its token"
    return Principal(entry.record.parent, in_effect(parent.record.scopes), login_id)


async def authenticated(
    gateway: Gateway, authorization: str | None, clock: Callable[[], int]
) -> Principal | None:
    """Authenticate a request, catching up first if this node doesn't know its token.

    This also renews a browser session.
    """
    view = gateway.view
    principal = authenticate(view, authorization, clock())
    if principal is None and may_be_new(view, authorization):
        await gateway.strangers_barrier()
        principal = authenticate(view, authorization, clock())
    if principal is not None and principal.session:
        await gateway.logins.renew(principal.session)
    return principal


def ended_credential(view: View, authorization: str | None) -> Unauthenticated | None:
    """Return the error for a rejected token, if it is the genuine token of a job or a sign-in."""
    token_id, secret = _token_of(authorization) or ("", "")
    holder = genuine_holder(view, token_id, secret)
    if holder is not None and (submitter := standing(view, holder.token_id)):
        name = submitter.token.name
        return Unauthenticated(f"this job acts as the token {name}, which has expired; {_RENEWAL}")
    if authorization == f"Bearer {NO_TOKEN}":
        return Unauthenticated(f"this job acts as a token that was revoked or expired; {_RENEWAL}")
    entry = view.get(keys.token(token_id))
    if entry is None or entry.record.identity is None or not entry.record.accepts(secret, now_ms=0):
        return None
    return Unauthenticated(
        f"the sign-in of {entry.record.name} has expired, or its rule was removed",
        remedy="Run `jobctl login --sso` to sign in again.",
    )


def may_be_new(view: View, authorization: str | None) -> bool:
    """Return whether this node lacks the token, which another node may have just created."""
    shown = _token_of(authorization)
    if shown is None or view.get(keys.token(shown[0])) is not None:
        return False
    login = view.get(keys.login(shown[0]))
    return login is None or login.record.is_link


def _token_of(authorization: str | None) -> tuple[str, str] | None:
    scheme, _, text = (authorization or "").partition(" ")
    return parse_token(text.strip()) if scheme.lower() == "bearer" else None


def is_valid(view: View, principal: Principal, now_ms: int) -> bool:
    """Return whether a principal from an earlier `authenticate` is still valid."""
    if principal.token_id in _WITHOUT_TOKEN:
        return True
    if principal.attempt and view.get(principal.attempt) is None:
        return False
    if (
        HOST in principal.scopes
        and not principal.attempt
        and _has_lost_host(view, principal.token_id)
    ):
        return False
    if principal.session:
        login = view.get(keys.login(principal.session))
        return login is not None and is_live(view, login.record, now_ms)
    if principal.attempt and standing(view, principal.token_id):
        return not has_ended(view, principal.token_id, now_ms)
    entry = view.get(keys.token(principal.token_id))
    return entry is not None and not entry.record.has_expired(now_ms)


def _has_lost_host(view: View, token_id: str) -> bool:
    token = known(view, token_id)
    return token is not None and Principal(token_id, in_effect(token.scopes)).is_confined
