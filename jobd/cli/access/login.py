"""Exchange an invite for a context, for `jobctl login` and `jobctl context export`.

The invite's secret is sent only to a node whose certificate comes from the CA that the invite
names. This machine draws the token and the client key, and saves them before it asks. A login whose
response was lost can therefore be repeated.
"""

from __future__ import annotations

import hashlib
import http.client
import json
import os
import re
import secrets
import ssl
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from actors.core.python.connection import CLUSTER_OR_TOKEN
from actors.core.security.invite_text import PersonInvite, parse_person_invite
from actors.errors import ActorUnavailable, InvalidInput, JobdError
from actors.model.token import format_token, hash_secret, parse_token
from actors.runtime.transport.curve import public_of
from jobd.api.base.exchange import PREFIX
from jobd.api.base.failure import may_be_done
from jobd.cli.base.client import Client
from jobd.cli.base.config_file import ConfigFile, write_private
from jobd.cli.base.failure import CONFLICT, CREDENTIAL, USAGE, Failure
from jobd.cli.base.output import note
from jobd.cli.base.remarks import say_outcome
from jobd.client.endpoints import Ops
from jobd.discovery.choice import Found
from jobd.discovery.contexts import Context
from jobd.discovery.invite_source import read_invite
from jobd.tls.pinned import CONNECT_S, FixedNameConnection, inline, unverified_context
from jobd.transport.failures import not_connected, unreachable

_CA_BYTES: Final = 16 * 1024
_DRAWN: Final = re.compile("([0-9a-f]{64}) ([0-9a-f]{64})")


class Secrets(NamedTuple):
    """The secret of a token and the secret client key, both in hexadecimal."""

    token: str
    key: str

    @classmethod
    def draw(cls) -> Secrets:
        """Return new secrets."""
        return cls(secrets.token_hex(32), secrets.token_hex(32))


def log_in(argument: str, name: str | None) -> None:
    """Exchange the invite that an argument is or names for the current context. Raises Failure."""
    invite = _parsed(argument)
    config = ConfigFile.read(os.environ)
    earlier = next((c for c in config.contexts.values() if _token_id(c) == invite.id), None)
    first = invite.addresses[0]
    name = name or (earlier.name if earlier else free_name(config, first.rpartition(":")[0], first))
    config.check_name(name)
    url, ca = _find_node(invite)
    client = Client(lambda: Found("invite", (url,), None, ca))
    with _secrets_for(config.path.with_name(f"login-{invite.id}"), earlier) as drawn:
        context, scopes = accept(client, invite, drawn, name=name, ca=ca)
        replaced = config.contexts.get(name)
        config.add(context._replace(urls=tuple(dict.fromkeys((url, *context.urls)))))
        config.current = name
        config.write()
    say_outcome(
        f"Logged in to {url} with the scopes {', '.join(scopes)}; context/{name} is in use."
    )
    if replaced is not None and (old := _token_id(replaced)) not in ("", invite.id):
        note(
            "  The context's earlier token is still valid. To revoke it and keep its work going:",
            f"    jobctl token revoke {old} --replace-with {invite.id}",
        )
    note_overrides()


def note_overrides() -> None:
    """Point out the environment variables that hide a new context."""
    for variable in filter(os.environ.get, CLUSTER_OR_TOKEN):
        note(f"  {variable} is set, and takes precedence over the context.")


def accept(
    client: Client, invite: PersonInvite, drawn: Secrets, *, name: str, ca: str
) -> tuple[Context, list[str]]:
    """Register the secrets with an invite, and return their context and scopes. Raises Failure."""
    body = {
        "id": invite.id,
        "secret": invite.secret.hex(),
        "token_hash": hash_secret(drawn.token).hex(),
        "key": public_of(bytes.fromhex(drawn.key)).hex(),
    }
    made = client.call(Ops.accept_invite(body=body))
    token = format_token(invite.id, drawn.token)
    context = Context(name, tuple(made["urls"]), token, ca, tuple(made["addresses"]), drawn.key)
    return context, made["scopes"] or made["only"]


def _parsed(argument: str) -> PersonInvite:
    try:
        return parse_person_invite(read_invite(argument))
    except InvalidInput as error:
        raise Failure(error.message, remedy=error.remedy, exit_code=USAGE) from None


def _token_id(context: Context) -> str:
    return (parse_token(context.token or "") or ("", ""))[0]


def free_name(config: ConfigFile, host: str, replaces: str = "") -> str:
    """Return a context name for a host. Raises Failure if it is taken.

    A login to the HOST:PORT in `replaces` may be replaced.
    """
    name = re.sub("[^A-Za-z0-9]+", "-", host).strip("-")[:63] or "cluster"
    taken = config.contexts.get(name)
    if taken is not None and not (taken.ca and f"https://{replaces}" in taken.urls):
        raise Failure(
            f"there is already a context {name!r}",
            remedy=f"Choose another name with --name, or replace it with `--name {name}`.",
            exit_code=CONFLICT,
        )
    return name


def _find_node(invite: PersonInvite) -> tuple[str, str]:
    """Return the URL of the first node that has the invite's CA, and that CA. Raises Failure."""
    failures: list[JobdError] = []
    for url in (f"https://{address}" for address in invite.addresses):
        try:
            pem = _offered_ca(url)
        except ActorUnavailable as error:
            failures.append(error)
            continue
        if pem and hashlib.sha256(ssl.PEM_cert_to_DER_cert(pem)).digest() == invite.fingerprint:
            return url, inline(pem)
        failures.insert(0, _wrong_fingerprint(url))
    raise failures[0]


def _offered_ca(url: str) -> str:
    """Return the certificate that a server calls its CA, or "" if it has none."""
    try:
        node = urlsplit(url)
        host, port = node.hostname or "", node.port or 0
    except ValueError as error:
        failure = unreachable(url, str(error))
        failure.remedy = "Ask for a new invite."
        raise failure from None
    try:
        with closing(FixedNameConnection(host, port, unverified_context(), CONNECT_S)) as link:
            link.request("GET", f"{PREFIX}/cluster/ca")
            body = link.getresponse().read(_CA_BYTES)
    except (OSError, UnicodeError, http.client.HTTPException) as error:
        raise not_connected(url, error, is_invite=True) from None
    try:
        pem: str = json.loads(body)["certificate"]
        ssl.PEM_cert_to_DER_cert(pem)
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
        return ""
    return pem


def _wrong_fingerprint(url: str) -> Failure:
    return Failure(
        f"the server at {url} doesn't match the fingerprint in the invite, so the invite was not "
        "sent",
        remedy="Another server may have this address, or the cluster's CA was replaced. Ask for a "
        "new invite.",
        exit_code=CREDENTIAL,
    )


@contextmanager
def _secrets_for(file: Path, earlier: Context | None) -> Iterator[Secrets]:
    """Yield the secrets of an earlier try, or new ones, and save them until the outcome is sure."""
    if earlier is not None and earlier.key:
        yield Secrets((earlier.token or "").rpartition("_")[2], earlier.key)
        return
    saved = _DRAWN.fullmatch(file.read_text(errors="replace")) if file.is_file() else None
    drawn = Secrets(*saved.groups()) if saved else Secrets.draw()
    write_private(file, " ".join(drawn))
    try:
        yield drawn
    except JobdError as error:
        if may_be_done(error):
            error.remedy = "Run the same command again. That is safe even if the login took effect."
        elif not saved:
            file.unlink()
        raise
    file.unlink()
