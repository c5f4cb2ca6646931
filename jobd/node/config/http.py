"""The `http` section of the configuration: the plain listener, and the public one with TLS."""

from __future__ import annotations

import ipaddress
import re
from typing import Final

import msgspec

from actors.errors import ConfigError
from jobd.node.config.cluster import check_address
from jobd.system.bound_address import is_wildcard
from jobd.tls import FIXED_NAME
from jobd.tls.acme import LETS_ENCRYPT
from jobd.tls.acme.renewal import AcmeOrder

_HOST: Final = re.compile(r"(?=.{1,253}\Z)[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*", re.ASCII | re.I)
_DOMAIN: Final = re.compile(r"([a-z0-9-]+\.)+[a-z][a-z0-9-]*")
_PRIVATE_DOMAINS: Final = (".local", ".internal", ".lan", ".home", ".arpa", ".localdomain")


class TlsSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """http.tls: the PEM files of your own certificate chain and of its private key.

    Alternatively, `acme` is the directory URL of an authority that supplies the certificate.
    """

    cert: str = ""
    key: str = ""
    acme: str = ""


class HttpSection(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """http: `bind` serves plain HTTP, and `public` serves TLS unless it is empty.

    `advertise` lists each HOST:PORT at which clients reach the public listener.
    """

    bind: str = "127.0.0.1:8080"
    allowed_hosts: tuple[str, ...] = ()
    trusted_proxies: tuple[str, ...] = ()  # addresses or networks
    public: str = ""
    advertise: tuple[str, ...] = ()
    tls: TlsSection = TlsSection()
    local: str = ""  # serves TLS to the private subnets of this machine

    def check(self) -> None:
        """Raise ConfigError for settings of the TLS listeners that can't work."""
        if self.local and not _is_private(self.local):
            raise ConfigError(
                f"http.local {self.local!r} is not a private IPv4 address with a port",
                remedy="use 0.0.0.0:8444 for all private networks of this machine",
            )
        if self.public and not re.fullmatch(r".+:[0-9]{1,5}", self.public):
            raise ConfigError(
                f"http.public {self.public!r} is not HOST:PORT",
                remedy="give the address to listen on, such as 0.0.0.0:8443",
            )
        for key, is_set in (("advertise", self.advertise), ("tls", self.tls != TlsSection())):
            if is_set and not self.public:
                raise ConfigError(
                    f"http.{key} is set, but http.public is not",
                    remedy="set http.public, for example to 0.0.0.0:8443",
                )
        if bool(self.tls.cert) != bool(self.tls.key):
            raise ConfigError(
                "http.tls needs both cert and key", remedy="give the paths of both PEM files"
            )
        for address in self.advertise:
            check_address("http.advertise", address)
            if not is_reachable(address):
                raise ConfigError(
                    f"http.advertise: clients can't connect to {address!r}",
                    remedy="give an ASCII host name or an IP address, as in jobs.example.org:8443",
                )

    def check_acme(self, cluster_address: str) -> None:
        """Raise ConfigError if no authority could supply a certificate for these settings."""
        if not self.tls.acme:
            return
        if not re.fullmatch(r"https://[!-~]+", self.tls.acme):
            raise ConfigError(
                f"http.tls.acme {self.tls.acme!r} is not an https URL",
                remedy=f"give the directory of an ACME authority, such as {LETS_ENCRYPT}",
            )
        if self.tls.cert:
            raise ConfigError(
                "http.tls.acme can't be combined with http.tls.cert",
                remedy="remove http.tls.cert and http.tls.key to let the node obtain a certificate",
            )
        if not self.acme_order(cluster_address).names:
            raise ConfigError(
                "ACME needs a public domain name, and this node advertises none",
                remedy="give a name such as jobs.example.org to --public, or in http.advertise",
            )

    def acme_order(self, cluster_address: str) -> AcmeOrder:
        """Return the order for the advertised names that a public certificate can hold."""
        names = names_of(self.advertised(self.public, cluster_address))
        public = (name for name in names if not name.endswith(_PRIVATE_DOMAINS))
        return AcmeOrder(self.tls.acme, tuple(filter(_DOMAIN.fullmatch, public)))

    def advertised(self, bound: str, cluster_address: str) -> tuple[str, ...]:
        """Return where clients reach the public listener, which is bound at this HOST:PORT.

        By default that is the host of `cluster.advertise`, or else the host that is bound.
        """
        if self.advertise:
            return self.advertise
        host = (cluster_address or bound).rpartition(":")[0]
        address = f"{host}:{bound.rpartition(':')[2]}"
        return (address,) if is_reachable(address) else ()


def _is_private(address: str) -> bool:
    host, _, port = address.rpartition(":")
    try:
        return port.isdecimal() and ipaddress.IPv4Address(host).is_private
    except ValueError:
        return False


def names_of(addresses: tuple[str, ...]) -> tuple[str, ...]:
    """Return the names for the certificate of a node with these addresses."""
    hosts = {address.rpartition(":")[0].strip("[]").lower() for address in addresses}
    return (FIXED_NAME, *sorted(hosts - {FIXED_NAME}))


def is_reachable(address: str) -> bool:
    """Return whether a HOST:PORT names one machine, in a form that a certificate can hold."""
    host = address.rpartition(":")[0]
    if is_wildcard(address):
        return False
    if not (host.startswith("[") and host.endswith("]")):
        return bool(_HOST.fullmatch(host))
    try:
        return ipaddress.IPv6Address(host[1:-1]).scope_id is None
    except ValueError:
        return False
