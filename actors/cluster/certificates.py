"""The actor that requests this node's TLS certificate, and on a voter signs those of all nodes."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from typing import ClassVar, Final, Protocol

import msgspec

from actors.core.security import authority
from actors.core.security.authority import Signer
from actors.core.security.recovery import seal_link_key
from actors.core.store.view import Change, View
from actors.errors import JobdError
from actors.model import keys
from actors.model.certificate import CertificateRequest
from actors.runtime import After, Context, Effect, Effects, handles
from actors.store.store_actor import StoreActor

_log: Final = logging.getLogger(__name__)
_REVIEW_S: Final = 60.0


class Review(msgspec.Struct, frozen=True):
    """Decide again: time has passed, the voters have changed, or `OwnKeys` has something new."""


class OwnKeys(Protocol):
    """This node's keys. They load in the background, and the actor then gets a `Review`."""

    @property
    def serves_tls(self) -> bool:
        """Whether the node is configured to serve TLS."""

    @property
    def request(self) -> CertificateRequest | None:
        """The certificate that the node needs, or None until it listens."""

    def signer(self) -> Signer | None:
        """Return the signer, or begin to load it and return None."""


class Certificates(StoreActor):
    """One per node. It loads no cryptography while no node of the cluster serves TLS."""

    follows: ClassVar = ("authority", "certificate", "cluster", "node")

    def __init__(
        self, view: View, own: OwnKeys, *, node: str, voters: Callable[[], tuple[str, ...]]
    ) -> None:
        super().__init__(view)
        self._own = own
        self._node = node
        self._voters = voters
        self._logged: set[str] = set()

    def rescan(self) -> Effects:
        """Derive nothing: there is one record for each node, and `decide` reads them all."""
        return None

    def changed(self, change: Change) -> Effects:
        """Derive nothing."""
        return None

    @handles(Review)
    def review(self, message: Review, context: Context) -> Effects:
        """Decide again."""
        return self.decide()

    def decide(self) -> Iterator[Effect]:
        """Store this node's request, and do the work of the CA."""
        view, own, now_ms = self.view, self._own, self.clock.now_ms()
        if own.request is not None or not own.serves_tls:
            asked = authority.ask(view, self._node, own.request, now_ms)
            yield from self.submit(keys.certificate(self._node), asked)
        if not (view.count("certificate") or view.count("authority")):
            return
        yield After(_REVIEW_S, Review(), key="review")
        if (signer := own.signer()) is not None and not self.undecided(keys.AUTHORITY):
            yield from self._keep_authority(signer, now_ms)

    def _keep_authority(self, signer: Signer, now_ms: int) -> Iterator[Effect]:
        view, voters = self.view, self._voters()
        try:
            changed = authority.upkeep(view, self._node, voters, signer, now_ms)
            changed = changed or seal_link_key(view, voters, signer, now_ms)
        except JobdError as error:
            self._warn(f"the key of the cluster's CA can't be shared: {error.message}")
            changed = None
        yield from self.submit(keys.AUTHORITY, changed)
        entry = view.get(keys.AUTHORITY)
        if changed is not None or entry is None or self._node not in voters:
            return
        if authority.can_sign(entry.record, signer.own_key):
            yield from self._sign_due(signer, now_ms)
        elif authority.is_lost(view, entry.record, self._node, signer.own_key):
            self._warn(
                "no node has the key of the cluster's CA, so certificates can't be renewed; "
                "run `jobctl cluster ca replace`"
            )

    def _sign_due(self, signer: Signer, now_ms: int) -> Iterator[Effect]:
        for node in list(authority.due(self.view, now_ms)):
            if self.undecided(keys.certificate(node)):
                continue
            try:
                signed = authority.sign(self.view, node, signer, now_ms)
            except JobdError as error:
                self._warn(f"the certificate of node {node} can't be signed: {error.message}")
            else:
                yield from self.submit(keys.certificate(node), signed)

    def _warn(self, line: str) -> None:
        if line not in self._logged:
            self._logged.add(line)
            _log.warning("%s", line)
