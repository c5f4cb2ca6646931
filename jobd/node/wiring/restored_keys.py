"""Give a restored node its keys. The rules are in `actors/core/security/recovery.py`."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.backends.security.certificates import X509Signer
from actors.backends.security.seal_box import KeyFileBox
from actors.core.security.authority import can_sign, find_authority, public_addresses
from actors.core.security.recovery import LINK_CONTEXT, lost_voter
from actors.core.security.sealing import rewrapped
from actors.core.store.txn import Op
from actors.core.store.view import View
from actors.errors import ConfigError
from actors.model import keys
from actors.model.certificate import Recovery
from actors.model.codec import encode
from actors.model.secret import SealKey
from jobd.node.data.link_keys import LinkKeys
from jobd.tls.recovery_key import RecoveryKey, ask_for_recovery_key

_WITHOUT_CA: Final = (
    "without the recovery key, this node lacks the key of the cluster's CA: once it is running, "
    "run `jobctl cluster ca replace`, and log in again with new invites"
)


class RestoredKeys(NamedTuple):
    """The node whose keys these are, the changes to the state, and sentences on missing keys."""

    predecessor: str
    ops: tuple[Op, ...]
    lacking: tuple[str, ...] = ()


def restore_keys(view: View, data: Path, old: str, new: str, public: str) -> RestoredKeys:
    """Pass the keys of the node `old` on to `new`. A worker's backup asks for the recovery key.

    With a host name in `public`, the existing logins must be able to reach the node there.
    Raises ConfigError, InvalidInput, SealingKeyLost.
    """
    if public:
        _check_name(view, public)
    box, entry = KeyFileBox(data / "keys"), view.get(keys.AUTHORITY)
    if entry is None or can_sign(entry.record, box.public_key() or b""):
        return RestoredKeys(old, rewrapped(view, box, old, new))
    recovery = entry.record.recovery
    is_sealed = recovery is not None and can_sign(entry.record, recovery.seal_key)
    key = ask_for_recovery_key() if is_sealed else None
    if recovery is not None and key is not None:
        voter, link_key = lost_voter(view, recovery, public)
        own_key, authority = _become_voter(view, data, recovery, key, link_key)
        return RestoredKeys(voter, (authority, *rewrapped(view, box, old, new, own_key)))
    if public:
        raise _no_key(is_sealed)
    return RestoredKeys(old, rewrapped(view, box, old, new), (_WITHOUT_CA,))


def _become_voter(
    view: View, data: Path, recovery: Recovery, key: RecoveryKey, link_key: SealKey | None
) -> tuple[bytes, Op]:
    """Replace the worker's key files. Return the new X25519 key, and the CA wrapped for it."""
    opener = KeyFileBox(data / "keys", key.private_key)
    if opener.public_key() != recovery.seal_key:
        raise ConfigError(
            "the recovery key doesn't belong to this backup, which is from the cluster at "
            + (", ".join(_hosts(view)) or "an unknown address"),
            remedy="Check that this is the right backup, and use the recovery key that its cluster "
            "had when the backup was created.",
        )
    shutil.rmtree(data / "keys", ignore_errors=True)
    if link_key is not None:
        LinkKeys(data).make(opener.unwrap(link_key, LINK_CONTEXT))
    own_key, authority = KeyFileBox(data / "keys").make_key(), find_authority(view).record
    wraps = (*authority.wraps, X509Signer(opener).wrap(authority, own_key))
    return own_key, (keys.AUTHORITY, encode(replace(authority, wraps=wraps)))


def ports_at(view: View, host: str) -> set[str]:
    """Return the ports at which logins and workers expect the cluster on a host."""
    of_nodes = (entry.record.address for _, entry in view.scan(keys.NODES))
    places = (address.rpartition(":") for address in (*public_addresses(view, ""), *of_nodes))
    return {port for name, _, port in places if name == host and port}


def _hosts(view: View) -> list[str]:
    return sorted({address.rpartition(":")[0] for address in public_addresses(view, "")})


def _check_name(view: View, public: str) -> None:
    hosts = _hosts(view)
    if hosts and not ports_at(view, public):
        raise ConfigError(
            f"this is a backup of the cluster at {', '.join(hosts)}, not of a cluster at {public}",
            remedy=f"Check that this is the right backup. To rename the cluster, restore it with "
            f"`--public {hosts[0]}`, and then run `jobd install --public {public}`.",
        )


def _no_key(is_sealed: bool) -> ConfigError:
    otherwise = "Otherwise, use a voter's backup, or `jobctl backup restore` and new logins."
    if is_sealed:
        return ConfigError(
            "this is a worker's backup, so restoring it needs the recovery key",
            remedy=f"Enter the key at the prompt, or pass it on stdin. {otherwise}",
        )
    return ConfigError(
        "this is a worker's backup, and its cluster had no recovery key",
        remedy=f"If a voter is still running, run `jobctl backup key` first. {otherwise}",
    )
