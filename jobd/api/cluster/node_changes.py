"""Handlers that upgrade, configure and restart a node without a login on its machine."""

from __future__ import annotations

import hashlib
import secrets
from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta
from msgspec.structs import asdict, replace

from actors.errors import InvalidInput
from jobd.api.cluster.cluster import node_in_path
from jobd.api.gateway.node_view import awaited_by
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.other_node import is_for_this_node, pass_on
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.views.machine_views import BegunChange, NodeChange, NodeMachine
from jobd.upgrade.changes import Change, Progress

_Digest = Annotated[str, Meta(pattern="^[0-9a-f]{64}$", max_length=64)]
_Extra = Annotated[str, Meta(pattern="^[A-Za-z0-9][A-Za-z0-9._-]*$", max_length=64)]
_Scalar = str | bool | int | float
_ID_CHARS: Final = 20
_ERRORS: Final = ("conflict", "node_unreachable")

ROUTES: Final = Routes()


class SentRelease(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A file set whose only file is a release's archive, and the SHA-256 of that file."""

    set: _Digest
    digest: _Digest


class UpgradeBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The release to install, by default that of the node that receives this request.

    The default must not be older than the target's release. `extras` are installed in addition to
    those that the node already has.
    """

    release: SentRelease | None = None
    extras: tuple[_Extra, ...] = ()


class ConfigBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Settings to add or replace, and settings to remove, by keys such as `node.slots`."""

    set: dict[str, _Scalar | list[_Scalar] | dict[str, _Scalar]] = {}
    unset: tuple[str, ...] = ()


@ROUTES.add(
    "GET",
    "/nodes/{id}/machine",
    "admin",
    "Show a node's release, remote settings and last change",
    returns=NodeMachine,
    confidential=True,
    errors=("node_unreachable",),
)
async def get_node_machine(call: Call[ReadQuery, None]) -> Reply:
    """Return a node's release, the settings that were made remotely, and its last change."""
    if not is_for_this_node(call):
        return await pass_on(call, "get_node_machine")
    node, status = call.gateway.node(), call.gateway.changes.status()
    return Reply(
        NodeMachine(
            node=node.id,
            name=node.name,
            version=status.version,
            digest=status.digest,
            extras=status.extras,
            settings=status.settings,
            refusal=status.refusal,
            last_change=_shown(status.last),
            waits_for=awaited_by(node),
            commands=status.commands,
        )
    )


@ROUTES.add(
    "POST",
    "/nodes/{id}/upgrade",
    "admin",
    "Upgrade a node",
    returns=BegunChange,
    status=202,
    repeatable=True,
    errors=_ERRORS,
    example={"extras": ["s3"]},
)
async def upgrade_node(call: Call[ChangeQuery, UpgradeBody]) -> Reply:
    """Install a release on a node and restart the node. Its running jobs continue.

    The node must have been installed with `--remote-upgrades`. If the new release doesn't rejoin
    the cluster, the node returns to the previous one. `GET /nodes/{id}/machine` shows the progress.
    """
    node = node_in_path(call)
    release = call.body.release or SentRelease(*await call.gateway.changes.offer_release(node))
    if not is_for_this_node(call):
        body = msgspec.json.encode(replace(call.body, release=release))
        return await pass_on(call, "upgrade_node", body=body)
    return await _begin(call, Change("", "upgrade", release.digest, call.body.extras), release.set)


@ROUTES.add(
    "POST",
    "/nodes/{id}/config",
    "admin",
    "Change a node's settings",
    returns=BegunChange,
    status=202,
    repeatable=True,
    errors=_ERRORS,
    example={"set": {"execution.gpu.foreign": "evict"}},
    confidential=True,
)
async def configure_node(call: Call[ChangeQuery, ConfigBody]) -> Reply:
    """Change a node's settings and restart the node. Its running jobs continue.

    The node must have been installed with `--remote-upgrades`. If it doesn't rejoin the cluster, it
    returns to the previous settings. `GET /nodes/{id}/machine` shows the progress.
    """
    settings = {key: _as_text(key, value) for key, value in call.body.set.items()}
    if not settings and not call.body.unset:
        raise InvalidInput("the request changes no setting", remedy="Give `set` or `unset`.")
    if not is_for_this_node(call):
        return await pass_on(call, "configure_node", body=msgspec.json.encode(call.body))
    return await _begin(call, Change("", "config", set=settings, unset=call.body.unset))


@ROUTES.add(
    "POST",
    "/nodes/{id}/restart",
    "admin",
    "Restart a node",
    returns=BegunChange,
    status=202,
    repeatable=True,
    errors=_ERRORS,
)
async def restart_node(call: Call[ChangeQuery, None]) -> Reply:
    """Restart a node that was installed with `--remote-upgrades`. Its running jobs continue."""
    if not is_for_this_node(call):
        return await pass_on(call, "restart_node", body=b"{}")
    return await _begin(call, Change("", "restart"))


async def _begin(call: Call[ChangeQuery, Any], change: Change, file_set: str = "") -> Reply:
    """Begin a change. A repeat gets the same id, through whichever node it arrives."""
    key = call.idempotency_key or secrets.token_hex()
    change_id = hashlib.sha256(msgspec.json.encode([key, change])).hexdigest()[:_ID_CHARS]
    last = call.gateway.changes.status().last
    if last is not None and last.id == change_id:
        return Reply(BegunChange(_shown(last)), status=200, headers={"Idempotent-Replayed": "true"})
    begun = await call.gateway.changes.begin(replace(change, id=change_id), file_set)
    return Reply(BegunChange(_shown(begun)), status=None if begun else 200)


def _shown(progress: Progress | None) -> NodeChange | None:
    return NodeChange(**asdict(progress)) if progress is not None else None


def _as_text(key: str, value: _Scalar | list[_Scalar] | dict[str, _Scalar]) -> str:
    """Write a value as in an environment variable. Raises InvalidInput."""
    if isinstance(value, dict):
        value = [f"{name}={_as_text(key, item)}" for name, item in value.items()]
    if isinstance(value, list):
        items = [_as_text(key, item) for item in value]
        if any("," in item or not item for item in items):
            raise InvalidInput(
                f"an item of {key} is empty or contains a comma",
                remedy="Set this key in the configuration file on the node's machine.",
            )
        return ",".join(items)
    return str(value).lower() if isinstance(value, bool) else str(value)
