"""Certificates for tests, from the product's own signer."""

from __future__ import annotations

import base64
import ssl
import time
from pathlib import Path

from actors.backends.security.certificates import X509Signer, new_private_key, public_key_of
from actors.backends.security.seal_box import KeyFileBox
from actors.model.certificate import CertificateRequest
from jobd.tls.contexts import CertificateFiles


class Ca:
    """A CA whose certificates are written to one pair of files in a folder."""

    def __init__(self, folder: Path) -> None:
        box = KeyFileBox(folder)
        box.make_key()
        self._signer = X509Signer(box)
        self._authority = self._signer.new_authority([self._signer.own_key])
        self.files = CertificateFiles(folder / "chain.pem", folder / "key.pem")
        self.pem = ssl.DER_cert_to_PEM_cert(self._authority.certificate)
        self.inline = base64.b64encode(self._authority.certificate).decode()

    def issue(self, name: str, days: tuple[int, int] = (-1, 1)) -> bytes:
        """Write a certificate that is valid between these days from now, and return it."""
        key = new_private_key()
        request = CertificateRequest(public_key_of(key), (name,), ())
        times = (int((time.time() + each * 86_400) * 1000) for each in days)
        certificate = self._signer.sign(self._authority, request, *times)
        self.files.chain.write_text(ssl.DER_cert_to_PEM_cert(certificate))
        self.files.key.write_bytes(key)
        return certificate
