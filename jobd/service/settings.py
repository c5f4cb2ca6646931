"""Work out the configuration file that `jobd install` writes, from its options."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

import click
import yaml

from actors.errors import ConfigError, InvalidInput
from jobd.cli.base.output import is_attended
from jobd.discovery import is_loopback
from jobd.node.config import Config
from jobd.service.layout import Layout
from jobd.service.managed_file import ManagedFile
from jobd.tls.acme import LETS_ENCRYPT

Settings = dict[str, Any]  # by `section.key`

_PUBLIC_PORT: Final = 8443
_LOCAL_ADDRESS: Final = "0.0.0.0:8444"
_PORTS_TO_TRY: Final = 100
_LABEL: Final = r"[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9])?"
_HOST_NAME: Final = re.compile(rf"(?=.{{1,253}}$)({_LABEL}\.)*(?![0-9]+$){_LABEL}")


def public_host(text: str) -> str:
    """Return the argument of `--public` as the host part of an address. Raises InvalidInput."""
    try:
        address = ipaddress.ip_address(text.strip("[]"))
    except ValueError:
        if _HOST_NAME.fullmatch(name := text.lower().removesuffix(".")):
            return name
    else:
        if not address.is_unspecified:
            return f"[{address}]" if address.version == 6 else str(address)
    raise InvalidInput(
        f"--public {text!r} is not a host name or an IP address of this machine",
        remedy="Give the name by which other machines reach it, without a scheme or a port, such "
        "as jobs.example.org.",
    )


def ask_for_local_network() -> bool | None:
    """Offer the local listener, unless nobody is there to answer."""
    question = (
        "A laptop in the same network can connect to this node directly, with TLS and its login.\n"
        "Transfers are then faster, and you can reach your jobs while the internet is down.\n"
        "Listen on the local network?"
    )
    return click.confirm(question, default=False) if is_attended(on_stdout=True) else None


def config_file(
    layout: Layout,
    public: str,
    *,
    joins: bool,
    is_free: Callable[[str], bool],
    remote_upgrades: bool | None = None,
    shares: Sequence[Path] = (),
    local_network: bool | None = None,
    isolate: bool | None = None,
    acme: str | None = None,
    inherit_env: Sequence[str] = (),
) -> ManagedFile:
    """Return the configuration file: an existing file's settings, plus those of the options.

    `is_free` says whether the node could listen on an address. Only a new file gets `inherit_env`.
    Raises ConfigError if the options would change a file that was edited.
    """
    present = layout.load_config()
    exists = layout.config.exists()
    wanted = {} if exists else _first_settings(present, is_free, inherit_env)
    if public:
        wanted |= _public_settings(present, public, wanted.get("cluster.bind"), is_free)
    elif joins:
        wanted["cluster.role"] = "worker"
    if remote_upgrades not in (None, present.node.remote_upgrades):
        wanted["node.remote_upgrades"] = remote_upgrades
    if isolate not in (None, present.execution.isolate):
        wanted["execution.isolate"] = isolate
    if local_network not in (None, bool(present.http.local)):
        public_address = wanted.get("http.public")
        free = _free(_LOCAL_ADDRESS, lambda at: at != public_address and is_free(at))
        wanted["http.local"] = free if local_network else ""
    if acme is not None:
        wanted["http.tls.acme"] = _acme_directory(present, public, acme)
    roots = present.execution.container.roots
    if added := [folder for folder in dict.fromkeys(map(str, shares)) if folder not in roots]:
        wanted["execution.container.volume_roots"] = [*roots, *added]
    document = (yaml.safe_load(layout.config.read_bytes()) if exists else None) or {}
    changes = {}
    for name, value in wanted.items():
        *path, key = name.split(".")
        section = document
        for part in path:
            section = section.setdefault(part, {})
        if section.get(key) != value:
            changes[name] = section[key] = value
    file = ManagedFile(layout.config, yaml.safe_dump(document, sort_keys=False))
    if changes and file.change == "keep":
        settings = ", ".join(f"{name} to {value}" for name, value in changes.items())
        raise ConfigError(
            f"{layout.config} has been edited, so `jobd install` won't change it",
            remedy=f"In that file, set {settings}. Then repeat this command.",
        )
    return file


def _first_settings(
    defaults: Config, is_free: Callable[[str], bool], inherit_env: Sequence[str]
) -> Settings:
    settings: Settings = {
        "node.data": defaults.node.data,
        "node.wait_when_away": "24h",
        "node.keep_awake": True,
    }
    if inherit_env:
        settings["execution.inherit_env"] = list(inherit_env)
    usual = {
        "http.bind": defaults.http.bind,
        "cluster.bind": defaults.cluster.bind,
        "telemetry.metrics": defaults.telemetry.metrics,
    }
    return settings | {
        key: free for key, address in usual.items() if (free := _free(address, is_free)) != address
    }


def _public_settings(
    present: Config, host: str, cluster_bind: str | None, is_free: Callable[[str], bool]
) -> Settings:
    """Return the settings that open both ports. Ports that are open already keep their address."""
    everywhere = "[::]" if host.startswith("[") else "0.0.0.0"  # noqa: S104 - as the user asks
    bind = cluster_bind or present.cluster.bind
    bound, _, port = bind.rpartition(":")
    advertised_port = present.cluster.advertise.rpartition(":")[2] or port
    return {
        "http.public": present.http.public or _free(f"{everywhere}:{_PUBLIC_PORT}", is_free),
        "cluster.bind": f"{everywhere}:{port}" if is_loopback(bound) else bind,
        "cluster.advertise": f"{host}:{advertised_port}",
    }


def _acme_directory(present: Config, public: str, given: str) -> str:
    if not (public or present.http.public):
        raise ConfigError(
            "--acme needs this machine's domain name", remedy="Add --public jobs.example.org."
        )
    return given or present.http.tls.acme or LETS_ENCRYPT


def _free(address: str, is_free: Callable[[str], bool]) -> str:
    """Return the address, or the same host with the next free port if another program uses it."""
    host, _, port = address.rpartition(":")
    candidates = (f"{host}:{int(port) + step}" for step in range(_PORTS_TO_TRY))
    return next(filter(is_free, candidates), address)
