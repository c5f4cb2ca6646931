"""Connect the node's TLS certificate to the store, the cryptography and the files in `<data>/tls`.

node.key   the node's private key, which never leaves this machine
node.pem   its certificate and the CA's, copied from the store because `ssl` reads only files
"""

from __future__ import annotations

import asyncio
import logging
import ssl
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors import addresses
from actors.cluster.certificates import Review
from actors.core.security.authority import Signer
from actors.core.store.view import View
from actors.errors import DataDirectory, JobdError
from actors.model import keys
from actors.model.certificate import Authority, CertificateRequest
from actors.runtime import LoopHost
from jobd.node.config import Config
from jobd.node.config.http import names_of
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.data.link_keys import LinkKeys
from jobd.node.wiring.seal_box import open_seal_box
from jobd.system.atomic_file import write_atomically
from jobd.tls.contexts import CertificateFiles, ServerContexts

_log: Final = logging.getLogger(__name__)


class NodeTls:
    """Implements actors.cluster.certificates.OwnKeys, and provides the listeners' contexts.

    `ready_key` creates the node's X25519 key if there is none.
    """

    def __init__(
        self,
        host: LoopHost,
        view: View,
        directory: NodeDirectory,
        config: Config,
        ready_key: Callable[[], Awaitable[None]],
    ) -> None:
        self._host = host
        self._view = view
        self._directory = directory
        self._http = config.http
        self._ready_key = ready_key
        folder = directory.path / "tls"
        self._files = CertificateFiles(folder / "node.pem", folder / "node.key")
        self._loading: asyncio.Task[Signer | None] | None = None
        self._written = b""
        self._local: tuple[str, ...] = ()
        self.serves_tls = (
            bool(config.http.public or config.http.local) or config.streams.kafka.needs_tls
        )
        self.request: CertificateRequest | None = None

    @cached_property
    def contexts(self) -> ServerContexts:
        """The contexts for all TLS listeners. Raises ConfigError for an unusable `http.tls`."""
        tls = self._http.tls
        own = CertificateFiles(Path(tls.cert), Path(tls.key)) if tls.cert else None
        contexts = ServerContexts(self._files, self._write_certificate, own)
        if own is not None:
            _check_expiry(own.chain)
        return contexts

    async def ask_for_certificate(self, public: tuple[str, ...], others: tuple[str, ...]) -> None:
        """Request a certificate for each HOST:PORT of the public listener and of other listeners.

        Raises DataDirectory.
        """
        public_key = await asyncio.to_thread(_own_public_key, self._files)
        self.request = CertificateRequest(
            public_key, names_of((*public, *others)), public, self._local
        )
        self.review()

    def report_local(self, local: tuple[str, ...]) -> None:
        """Tell the cluster each IP:PORT of the local listener."""
        self._local = local
        if self.request is not None and self.request.local != local:
            self.request = replace(self.request, local=local)
            self.review()

    def review(self) -> None:
        """Make the actor decide again."""
        self._host.tell(addresses.CERTIFICATES, Review())

    def _write_certificate(self) -> None:
        """Copy a new certificate from the store. Until there is one, the file's copy is served."""
        entry = self._view.get(keys.certificate(self._directory.node_id))
        authority = self._view.get(keys.AUTHORITY)
        issued = entry.record.issued if entry is not None else None
        if entry is None or authority is None or issued is None:
            return
        is_current = entry.record.request == self.request
        if not is_current or issued.certificate == self._written:
            return
        if issued.authority != authority.record.fingerprint:
            return
        certificates = (issued.certificate, authority.record.certificate)
        try:
            chain = "".join(map(ssl.DER_cert_to_PEM_cert, certificates))
            write_atomically(self._files.chain, chain.encode())
        except DataDirectory as error:
            _log.error("the new certificate is not in use: %s; %s", error.message, error.remedy)
        else:
            self._written = issued.certificate

    # -- the CA

    def signer(self) -> Signer | None:
        """Return the signer, or begin to load it and return None."""
        loading = self._load()
        return loading.result() if loading.done() and not loading.cancelled() else None

    async def new_authority(self, others: Iterable[bytes]) -> Authority:
        """Create a CA for this node and the owners of these keys. Raises DataDirectory."""
        signer = await asyncio.shield(self._load())
        if signer is None:
            raise DataDirectory("this node can't use its key", remedy="its log says why")
        return signer.new_authority(sorted({signer.own_key, *others}))

    def _load(self) -> asyncio.Task[Signer | None]:
        if self._loading is None:
            self._loading = asyncio.create_task(self._open_signer())
            self._loading.add_done_callback(lambda _: self.review())
        return self._loading

    async def _open_signer(self) -> Signer | None:
        await self._ready_key()
        return await asyncio.to_thread(_signer_of, self._directory.path)

    async def close(self) -> None:
        """Wait until no key is being written."""
        if self._loading is not None:
            await self._loading


def _signer_of(data: Path) -> Signer | None:
    """Return the signer, or None if the node has no usable key, which has been logged."""
    from actors.backends.security.certificates import X509Signer

    with suppress(JobdError):
        box, link = open_seal_box(data), LinkKeys(data).own()
        signer = X509Signer(box, link.public, link.secret) if link else X509Signer(box)
        return signer if signer.own_key else None
    return None


def _own_public_key(files: CertificateFiles) -> bytes:
    """Return the node's public key. A missing or damaged key is replaced."""
    from actors.backends.security.certificates import new_private_key, public_key_of

    with suppress(OSError, ValueError, TypeError):
        return public_key_of(files.key.read_bytes())
    with suppress(OSError):  # the write below reports why
        files.key.parent.mkdir(mode=0o700, exist_ok=True)
        files.chain.unlink(missing_ok=True)
    private_key = new_private_key()
    write_atomically(files.key, private_key, sync=True)
    return public_key_of(private_key)


def _check_expiry(chain: Path) -> None:
    """Log an expired certificate. The node starts anyway, because its jobs don't depend on it."""
    from actors.backends.security.certificates import expiry_of

    with suppress(OSError, ValueError):
        if (expiry := expiry_of(chain.read_bytes())) < datetime.now(UTC):
            _log.error(
                "the certificate in %s expired on %s; replace the file, and the node reloads it",
                chain,
                f"{expiry:%Y-%m-%d}",
            )
