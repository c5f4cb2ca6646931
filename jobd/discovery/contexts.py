"""Read `~/.config/jobd/config.toml`, which stores contexts: how to reach each cluster.

    current = "prod"

    [contexts.prod]
    urls = ["https://n1.example:8443", "https://n2.example:8443"]
    token = "jobd_..."

`jobctl login` adds three keys, which the client library needs too: `ca`, `addresses` and `key`. The
name `local` is not a context: it selects the node that is discovered on this machine.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

from actors.core.text.decoding import decoded
from actors.errors import ConfigError, NotFound
from jobd.system.user_folders import config_folder

LOCAL: Final = "local"


class Context(NamedTuple):
    """Where a cluster is: the URLs of its nodes, any of which will do, and a token for them.

    Only a context from `jobctl login` has the other fields. `ca` is the certificate of the
    cluster's CA in base 64, `addresses` are the cluster ports as KEY@HOST:PORT, and `key` is the
    client's secret key for those ports. After single sign-on, `provider` names the identity
    provider, and `ca` is empty if the system already trusts the cluster's certificate.
    """

    name: str
    urls: tuple[str, ...]
    token: str | None
    ca: str = ""
    addresses: tuple[str, ...] = ()
    key: str = ""
    provider: str = ""


def config_path(env: Mapping[str, str]) -> Path:
    """Return the file of this user's contexts."""
    return config_folder(env) / "config.toml"


def read_contexts(env: Mapping[str, str]) -> tuple[str, dict[str, Context]]:
    """Return the name of the current context, and all contexts. Raises ConfigError."""
    path = config_path(env)
    try:
        text = decoded(path.read_bytes())
    except FileNotFoundError:
        return LOCAL, {}
    except (OSError, UnicodeDecodeError) as e:
        raise _unusable(path, str(e)) from None
    import tomllib

    try:
        found = tomllib.loads(text)
    except tomllib.TOMLDecodeError as e:
        raise _unusable(path, str(e)) from None
    if unknown := found.keys() - {"current", "contexts"}:
        raise _unusable(path, f"unknown key {min(unknown)!r}")
    sections = found.get("contexts", {})
    if not isinstance(sections, dict):
        raise _unusable(path, "contexts is not a table")
    contexts = {name: _context(path, name, section) for name, section in sections.items()}
    current = found.get("current", LOCAL)
    if current != LOCAL and not (isinstance(current, str) and current in contexts):
        raise _unusable(path, f"the current context is {current!r}, which does not exist")
    return current, contexts


def context_named(contexts: Mapping[str, Context], name: str) -> Context:
    """Return a context. Raises NotFound."""
    if name not in contexts:
        remedy = "`jobctl context list` lists the contexts."
        raise NotFound(f"there is no context {name!r}", remedy=remedy)
    return contexts[name]


def saved_contexts(env: Mapping[str, str]) -> list[Context]:
    """Return all contexts, beginning with the chosen context."""
    try:
        current, contexts = read_contexts(env)
    except ConfigError:  # the caller was given an address, and may need no context at all
        return []
    chosen = env.get("JOBD_CONTEXT") or current
    return sorted(contexts.values(), key=lambda c: c.name != chosen)


def _context(path: Path, name: str, section: Any) -> Context:
    values = section if isinstance(section, dict) else {}
    urls, token = values.get("urls"), values.get("token")
    if not (urls and _is_texts(urls) and isinstance(token, str | None)):
        raise _unusable(
            path, f"context {name!r} needs urls (a list of strings) and may have a token"
        )
    ca, addresses, key = values.get("ca", ""), values.get("addresses", []), values.get("key", "")
    if not (_is_texts([ca, key]) and _is_texts(addresses)):
        raise _unusable(path, f"context {name!r} has an invalid value for ca, addresses or key")
    return Context(
        name, tuple(urls), token, ca, tuple(addresses), key, str(values.get("provider", ""))
    )


def _is_texts(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(each, str) for each in value)


def _unusable(path: Path, why: str) -> ConfigError:
    return ConfigError(f"{path}: {why}", remedy="Fix or remove the file.")
