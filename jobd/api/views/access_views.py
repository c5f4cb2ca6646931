"""Tokens, invites, keys and secrets as the API returns them."""

from __future__ import annotations

import msgspec

from jobd.api.base.stamp import Stamp
from jobd.api.views.notice_views import NoticeView
from jobd.api.views.page import Page


class NewInvite(msgspec.Struct, frozen=True, omit_defaults=True):
    """A new invite. A replay contains only its id, so revoke that id and create another.

    `install_line` is a shell command that installs this node's release on another machine and uses
    the invite there. It is absent if pip installed this node, or if it has no public listener.
    """

    id: str
    invite: str | None
    expires_at: Stamp | None
    warnings: list[str] = []
    install_line: str | None = None
    notices: list[NoticeView] = []


class SecretView(msgspec.Struct, frozen=True, kw_only=True):
    """A secret, as it appears in a list. It reveals neither the value nor its length.

    `exposed` means that a removed node had the key for it, so you should change the secret.
    """

    name: str
    revision: int
    updated_at: Stamp
    exposed: bool = False


class SecretPage(Page[SecretView], frozen=True):
    """A page of secrets, sorted by name."""


class SecretPut(msgspec.Struct, frozen=True):
    """The name and revision of a secret that was created or updated."""

    name: str
    revision: int


class TokenView(msgspec.Struct, frozen=True, kw_only=True):
    """A token without its secret. A narrow token has grants in `only` instead of `scopes`.

    `created_by` has the ids of the tokens that it comes from, and ends with its direct creator.
    After single sign-on, `subject` is the id of the account at the identity provider.
    `replaced_namesakes` has the ids of the revoked tokens of this name whose work it took over.
    """

    id: str
    name: str
    scopes: tuple[str, ...]
    created_at: Stamp
    expires_at: Stamp | None
    revision: int
    only: tuple[str, ...] = ()
    created_by: tuple[str, ...] = ()
    subject: str = ""
    replaced_namesakes: tuple[str, ...] = ()


class TokenPage(Page[TokenView], frozen=True):
    """All tokens."""


class Dependents(msgspec.Struct, frozen=True):
    """The records of one kind that depend on a token: their number, and the first names or ids."""

    kind: str
    count: int
    names: list[str]


class DependentsPage(Page[Dependents], frozen=True):
    """All kinds of records that depend on a token."""


class Minted(msgspec.Struct, frozen=True, omit_defaults=True):
    """A new API token. The token itself is included only in the first response, not in a replay.

    If you lose the first response, revoke the token by its id and create another. `warnings`
    lists granted names that don't exist, and templates that let a narrow token choose code.
    `notices` has the same warnings with their codes.
    """

    id: str
    token: str | None
    warnings: list[str] = []
    notices: list[NoticeView] = []


class ClientKeyView(msgspec.Struct, frozen=True, kw_only=True):
    """A client key that every node accepts."""

    name: str
    key: str
    created_at: Stamp
    revision: int


class ClientKeyPage(Page[ClientKeyView], frozen=True):
    """All accepted client keys, sorted by name."""


class ClientKeyPut(msgspec.Struct, frozen=True):
    """The name and revision of a client key that was created or updated."""

    name: str
    revision: int


class JoinTokenView(msgspec.Struct, frozen=True, kw_only=True):
    """A join token without its secret. `created_by` lists the API tokens that it comes from."""

    id: str
    created_at: Stamp
    expires_at: Stamp
    created_by: tuple[str, ...] = ()


class JoinTokenPage(Page[JoinTokenView], frozen=True):
    """All unused join tokens."""


class InviteView(msgspec.Struct, frozen=True, kw_only=True):
    """A person's invite without its secret. `created_by` lists the tokens that it comes from."""

    id: str
    name: str
    scopes: tuple[str, ...]
    created_at: Stamp
    expires_at: Stamp
    only: tuple[str, ...] = ()
    created_by: tuple[str, ...] = ()


class InvitePage(Page[InviteView], frozen=True):
    """The unused invites of people."""


class LoginLink(msgspec.Struct, frozen=True):
    """A login link: append `path` to a node's URL. There is no code if authentication is off.

    `public_urls` are the addresses at which nodes serve TLS, beginning with this node's.
    """

    path: str
    code: str | None
    expires_at: Stamp | None
    public_urls: list[str] = []


class SessionView(msgspec.Struct, frozen=True, kw_only=True):
    """The caller's token and session. `id` is null if the caller is not using a session."""

    id: str | None
    name: str
    token_id: str
    scopes: list[str]
    expires_at: Stamp | None
    only: tuple[str, ...] = ()


class AuthorityView(msgspec.Struct, frozen=True):
    """The certificate of the cluster's CA in PEM, and its SHA-256 fingerprint."""

    certificate: str
    fingerprint: str
