"""Sign in through an identity provider and save a context, for `jobctl login --sso`."""

from __future__ import annotations

import base64
import os
import secrets
from typing import TYPE_CHECKING, Any

from actors.runtime.transport.curve import public_of
from jobd.cli.access.login import free_name, note_overrides
from jobd.cli.access.redirect import redirect_uri, visit
from jobd.cli.base.client import Client
from jobd.cli.base.config_file import ConfigFile
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import read_argument
from jobd.cli.base.output import note
from jobd.cli.base.remarks import say_outcome
from jobd.client.endpoints import Ops
from jobd.discovery import is_loopback
from jobd.discovery.choice import Found, Given, discover
from jobd.discovery.contexts import Context
from jobd.discovery.places import host_of, with_scheme
from jobd.tls.pinned import pinned_context

if TYPE_CHECKING:
    from jobd.client.json_views import SignedInJson


def sign_in(given: Given, name: str | None, provider: str, id_token_file: str | None) -> None:
    """Sign in as a person, or with a CI system's ID token. Raises Failure."""
    found, config = _cluster(given), ConfigFile.read(os.environ)
    client = Client(lambda: found)
    earlier = [c for c in config.contexts.values() if c.provider and set(c.urls) & set(found.urls)]
    earlier.sort(key=lambda each: each.name != (name or given.context or config.current))
    if earlier:
        name = name or earlier[0].name
    name = name or free_name(config, host_of(found.urls[0]))
    config.check_name(name)
    key = secrets.token_bytes(32)
    if id_token_file is None:
        proof = _from_browser(client, provider or (earlier[0].provider if earlier else ""))
    else:
        proof = {"provider": provider, "id_token": _id_token(id_token_file)}
    made = client.call(Ops.sign_in(body=proof | {"key": public_of(key).hex()}))
    config = ConfigFile.read(os.environ)  # signing in may have taken minutes
    config.add(_context(name, found, made, key))
    config.current = name
    config.write()
    allowed = ", ".join(made["scopes"] or made["only"])
    say_outcome(f"Signed in as {made['name']} ({allowed}) until {made['expires_at']}.")
    note(f"context/{name} is in use.")
    note_overrides()


def _cluster(given: Given) -> Found:
    found = discover(given, os.environ)
    urls = tuple(map(with_scheme, found.urls))
    is_secure = all(url.startswith("https://") or _is_local(url) for url in urls)
    if found.source == "default" or not is_secure:
        raise Failure(
            "signing in needs the cluster's https:// address",
            remedy="Give it as in `jobctl login --sso https://jobs.example.org:8443`.",
            exit_code=USAGE,
        )
    return found._replace(
        urls=urls, token=None, ca=found.ca if urls[0].startswith("https:") else ""
    )


def _from_browser(client: Client, provider: str) -> dict[str, Any]:
    query = {"provider": provider or None, "redirect_uri": redirect_uri()}
    started = client.call(Ops.start_sign_in(**query))
    if not started["url"].startswith(("https://", "http://")):  # other schemes start programs
        raise Failure("the node did not return the address of a web page")
    back = visit(started["url"], started["state"])
    redirect = {"uri": redirect_uri(), "code": back["code"], "iss": back.get("iss", "")}
    return {"provider": provider, "redirect": redirect | {"verifier": started["verifier"]}}


def _id_token(file: str) -> str:
    if file.startswith("eyJ") and file.count(".") == 2:  # an error about the file would print it
        raise Failure("--id-token takes a file, or `-` for stdin, not the token", exit_code=USAGE)
    text = read_argument(f"@{file}").decode(errors="replace").strip()
    if not text:
        remedy = "In GitHub Actions, the job needs the permission `id-token: write`."
        raise Failure("the ID token is empty", remedy=remedy, exit_code=USAGE)
    return text


def _context(name: str, found: Found, made: SignedInJson, key: bytes) -> Context:
    urls, ca = found.urls, ""
    if found.ca:  # without the cluster's CA, the other nodes' certificates can't be checked
        urls = tuple(dict.fromkeys((*urls, *made["urls"])))
        ca = base64.b64encode(b"".join(pinned_context(found.ca).get_ca_certs(True))).decode()
    # Behind a reverse proxy, a cluster port may listen only on the loopback of its own machine.
    ports = [each for each in made["addresses"] if _is_local(urls[0]) or not _is_local(each)]
    provider = made["name"].partition(":")[0]
    return Context(name, urls, made["token"], ca, tuple(ports), key.hex(), provider)


def _is_local(place: str) -> bool:
    return is_loopback(host_of(place).strip("[]"))
