"""The files in `<data>/tls/acme`. A damaged file counts as missing, and is replaced.

account.key      the key of the node's account with the authority
certificate.pem  the private key and the chain, in one file so that they change together
renewal.json     the progress of the order, and its back-off
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

import msgspec
from cryptography import x509

from actors.errors import ConfigError
from jobd.system.atomic_file import write_atomically
from jobd.tls.acme.renewal import AcmeOrder, Renewal, Validity
from jobd.tls.contexts import CertificateFiles


class AcmeFolder:
    """A node's ACME files. The methods block."""

    def __init__(self, data: Path) -> None:
        self._path = data / "tls" / "acme"
        self._renewal = self._path / "renewal.json"
        self.account_key = self._path / "account.key"
        both = self._path / "certificate.pem"
        self.certificate = CertificateFiles(both, both)

    def validity(self) -> Validity:
        """Describe the stored certificate."""
        try:
            self.certificate.load()
            leaf = x509.load_pem_x509_certificate(self.certificate.chain.read_bytes())
            names = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        except (ConfigError, OSError, ValueError, x509.ExtensionNotFound):
            return Validity()
        return Validity(
            tuple(names.get_values_for_type(x509.DNSName)),
            leaf.not_valid_before_utc.timestamp(),
            leaf.not_valid_after_utc.timestamp(),
        )

    def renewal(self, order: AcmeOrder) -> Renewal:
        """Return the progress of an order. Other names or another authority start afresh."""
        with suppress(OSError, ValueError, msgspec.DecodeError):
            stored = msgspec.json.decode(self._renewal.read_bytes(), type=Renewal)
            if stored.order == order:
                return stored
        return Renewal(order)

    def save(self, renewal: Renewal) -> None:
        """Store the progress. Raises DataDirectory."""
        with suppress(OSError):  # the write reports why
            self._path.mkdir(mode=0o700, parents=True, exist_ok=True)
        write_atomically(self._renewal, msgspec.json.encode(renewal), sync=True)
