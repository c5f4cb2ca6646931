"""The node's server-side SSL contexts, which every TLS listener of the node shares.

A client that asks for the cluster's fixed name gets the certificate from the cluster's CA. Any
other client gets the operator's own certificate (`http.tls`), if there is one. A certificate from
ACME serves only its own names, so clients that use an IP address notice no change.
"""

from __future__ import annotations

import logging
import ssl
from collections.abc import Callable
from pathlib import Path
from typing import Final, NamedTuple, NoReturn

from actors.errors import ConfigError
from jobd.tls import FIXED_NAME

_log: Final = logging.getLogger(__name__)


class CertificateFiles(NamedTuple):
    """The PEM files of a certificate chain and of its private key."""

    chain: Path
    key: Path

    def version(self) -> object:
        """Return a value that changes when either file is replaced or rewritten."""
        try:
            return [(each.st_ino, each.st_size, each.st_ctime_ns) for each in map(Path.stat, self)]
        except OSError:
            return None

    def load(self) -> ssl.SSLContext:
        """Return a context that serves the certificate. Raises ConfigError."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        context.options |= ssl.OP_NO_RENEGOTIATION
        try:
            context.load_cert_chain(self.chain, self.key, password=_no_password)
        except (OSError, ValueError) as error:
            raise ConfigError(
                f"the certificate {self.chain} and key {self.key} can't be used: {_why(error)}",
                remedy="give a chain and its unencrypted key in PEM, readable by the node's user",
            ) from None
        return context


class _Reloading:
    """The context of a pair of files. Files that don't load leave the last good context in use."""

    def __init__(self, files: CertificateFiles, context: ssl.SSLContext | None = None) -> None:
        self._files = files
        self._context = context
        self._version = files.version() if context is not None else None

    def current(self) -> ssl.SSLContext | None:
        if (version := self._files.version()) != self._version:
            self._version = version
            try:
                self._context = self._files.load()
            except ConfigError as error:
                _log.error("%s; %s", error.message, error.remedy)
            else:
                _log.info("serving the certificate in %s", self._files.chain)
        return self._context


class ServerContexts:
    """`update` refreshes the `cluster` files. Raises ConfigError for unusable `own` files."""

    def __init__(
        self, cluster: CertificateFiles, update: Callable[[], None], own: CertificateFiles | None
    ) -> None:
        self._cluster = _Reloading(cluster)
        self._update = update
        self._own = _Reloading(own, own.load()) if own is not None else None

    def current(self) -> ssl.SSLContext | None:
        """Return the context for a new connection, or None while there is no certificate."""
        self._update()
        own = self._own.current() if self._own is not None else None
        if own is None:
            return self._cluster.current()
        own.sni_callback = self._choose
        return own

    def preferring(
        self, files: CertificateFiles, names: Callable[[], tuple[str, ...]]
    ) -> Callable[[], ssl.SSLContext | None]:
        """Return a function like `current` that serves these files for the current `names`."""
        preferred = _Reloading(files)

        def choose(connection: ssl.SSLObject, name: str | None, _: object) -> int | None:
            return None if name and name.lower() in names() else self._use_cluster(connection)

        def current() -> ssl.SSLContext | None:
            usual = self.current()
            if not names() or (context := preferred.current()) is None:
                return usual
            context.sni_callback = choose
            return context

        return current

    def _choose(self, connection: ssl.SSLObject, name: str | None, _: object) -> int | None:
        return self._use_cluster(connection) if name == FIXED_NAME else None

    def _use_cluster(self, connection: ssl.SSLObject) -> int | None:
        cluster = self._cluster.current()
        if cluster is None:
            return ssl.ALERT_DESCRIPTION_UNRECOGNIZED_NAME
        connection.context = cluster
        return None


def _no_password() -> NoReturn:
    """Without this callback, OpenSSL would wait for a password at the terminal."""
    raise ValueError("the key is encrypted")


def _why(error: Exception) -> str:
    if isinstance(error, ssl.SSLError):
        is_mismatch = error.reason in ("KEY_VALUES_MISMATCH", "NO_CERTIFICATE_ASSIGNED")
        return "the key belongs to another certificate" if is_mismatch else "it is not valid PEM"
    return getattr(error, "strerror", None) or str(error)
