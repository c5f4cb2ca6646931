"""Create X.509 certificates with the `cryptography` library. All keys are on the curve P-256."""

from __future__ import annotations

import ipaddress
import secrets
from collections.abc import Iterable
from datetime import UTC, datetime
from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from actors.core.security.recovery import LINK_CONTEXT
from actors.core.security.sealing import SealBox
from actors.errors import InvalidInput
from actors.model.certificate import Authority, CertificateRequest, fingerprint_of
from actors.model.secret import SealKey

_DER: Final = serialization.Encoding.DER
_PKCS8: Final = serialization.PrivateFormat.PKCS8
_PLAIN: Final = serialization.NoEncryption()
# The CA never expires (RFC 5280, 4.1.2.5), so a wrong clock at its creation does no lasting harm.
_ALWAYS: Final = (datetime(2000, 1, 1, tzinfo=UTC), datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC))


class X509Signer:
    """Implements actors.core.security.authority.Signer. The box must have this node's key.

    `link_key` and `link_secret` are the key pair of the node's cluster port.
    """

    def __init__(self, box: SealBox, link_key: bytes = b"", link_secret: bytes = b"") -> None:
        self._box = box
        self.own_key = box.public_key() or b""
        self.link_key = link_key
        self._link_secret = link_secret

    def wrap_link_key(self, recipient: bytes) -> SealKey:
        """Wrap the secret key of the cluster port for a public X25519 key."""
        return self._box.wrap(self._link_secret, LINK_CONTEXT, recipient)

    def new_authority(self, recipients: Iterable[bytes]) -> Authority:
        """Create a CA, and wrap its private key for these public keys."""
        key = ec.generate_private_key(ec.SECP256R1())
        name = _name(f"JobD cluster CA {secrets.token_hex(4)}")
        certificate = (
            _builder(name, key.public_key(), *_ALWAYS, is_authority=True)
            .issuer_name(name)
            .sign(key, SHA256())
            .public_bytes(_DER)
        )
        private, context = key.private_bytes(_DER, _PKCS8, _PLAIN), _context(certificate)
        return Authority(
            certificate, tuple(self._box.wrap(private, context, r) for r in recipients)
        )

    def wrap(self, authority: Authority, recipient: bytes) -> SealKey:
        """Wrap the CA's private key for another public key. Raises SealingKeyLost."""
        return self._box.wrap(self._private(authority), _context(authority.certificate), recipient)

    def sign(
        self, authority: Authority, request: CertificateRequest, from_ms: int, until_ms: int
    ) -> bytes:
        """Return a certificate in DER. Raises SealingKeyLost, InvalidInput."""
        key = serialization.load_der_private_key(self._private(authority), None)
        assert isinstance(key, ec.EllipticCurvePrivateKey), "new_authority has made it"
        try:
            public = serialization.load_der_public_key(request.public_key)
            names = x509.SubjectAlternativeName(map(_alternative_name, request.names))
        except ValueError as error:
            raise InvalidInput(f"the request for a certificate is invalid: {error}") from None
        if not isinstance(public, ec.EllipticCurvePublicKey):
            raise InvalidInput("the request for a certificate has an unsupported kind of key")
        signed_by = x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key())
        times = (datetime.fromtimestamp(ms // 1000, UTC) for ms in (from_ms, until_ms))
        return (
            _builder(_name("JobD node"), public, *times, is_authority=False)
            .issuer_name(x509.load_der_x509_certificate(authority.certificate).subject)
            .add_extension(signed_by, critical=False)
            .add_extension(names, critical=False)
            .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
            .sign(key, SHA256())
            .public_bytes(_DER)
        )

    def _private(self, authority: Authority) -> bytes:
        own = next(wrap for wrap in authority.wraps if wrap.recipient == self.own_key)
        return self._box.unwrap(own, _context(authority.certificate))


def new_private_key() -> bytes:
    """Return a new private key for a node, in PEM."""
    key = ec.generate_private_key(ec.SECP256R1())
    return key.private_bytes(serialization.Encoding.PEM, _PKCS8, _PLAIN)


def new_self_signed(common_name: str) -> tuple[str, str]:
    """Return a certificate for a server whose clients pin it, and its private key, both in PEM."""
    key, name = ec.generate_private_key(ec.SECP256R1()), _name(common_name)
    builder = _builder(name, key.public_key(), *_ALWAYS, is_authority=False).issuer_name(name)
    certificate = builder.sign(key, SHA256()).public_bytes(serialization.Encoding.PEM)
    private = key.private_bytes(serialization.Encoding.PEM, _PKCS8, _PLAIN)
    return certificate.decode(), private.decode()


def public_key_of(private_key: bytes) -> bytes:
    """Return the public key in DER of a private key in PEM. Raises ValueError, TypeError."""
    public = serialization.load_pem_private_key(private_key, None).public_key()
    return public.public_bytes(_DER, serialization.PublicFormat.SubjectPublicKeyInfo)


def expiry_of(chain: bytes) -> datetime:
    """Return when the first certificate of a PEM file expires. Raises ValueError."""
    return x509.load_pem_x509_certificate(chain).not_valid_after_utc


def _builder(
    subject: x509.Name,
    key: ec.EllipticCurvePublicKey,
    start: datetime,
    end: datetime,
    *,
    is_authority: bool,
) -> x509.CertificateBuilder:
    """Begin a certificate with the extensions that strict verifiers require of both kinds."""
    usage = x509.KeyUsage(
        digital_signature=not is_authority,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=is_authority,
        crl_sign=is_authority,
        encipher_only=False,
        decipher_only=False,
    )
    constraints = x509.BasicConstraints(ca=is_authority, path_length=0 if is_authority else None)
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(start)
        .not_valid_after(end)
        .add_extension(constraints, critical=True)
        .add_extension(usage, critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
    )


def _name(common_name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)])


def _alternative_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def _context(certificate: bytes) -> bytes:
    """A wrap names its CA but no node, so a node that is restored under a new id can open it."""
    return b"authority " + fingerprint_of(certificate)
